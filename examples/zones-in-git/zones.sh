#!/bin/sh
# zones.sh check|show|apply: deploy the zone files in zones/ to a cluster, from any CI system.
#
#   check   check the files; needs no cluster
#   show    show the changes; requires a token with the role read
#   apply   apply the changes
#
# EIDER_TOKEN contains the token; all other environment variables of the eider commands work, too.
# The script stops at the first command that fails. It skips zones that were changed in the cluster.
set -eu
action=${1:-}
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
if [ -n "${EIDER_TOKEN:-}" ]; then
	(umask 077 && echo "$EIDER_TOKEN" >"$tmp/token")
	export EIDER_TOKEN_FILE="$tmp/token"
fi

# same ZONE FILE: succeeds if the zone in the cluster is the same as in the file.
same() {
	difference=$(eider zone replace --dry-run "$1" "$2") || exit 1
	[ -z "$difference" ]
}

# known ZONE FILE: succeeds if the zone in the cluster is the same as in a recent commit. If not, it was changed in the
# cluster. The whole commit is unpacked, since a zone file may include other files.
known() {
	same "$1" "$2" && return 0
	zone=$1 file=$2
	set -- "$file"
	for other in *; do # changes of included files also change the zone
		[ "$other" = zones ] || set -- "$@" "$other"
	done
	for other in zones/*; do
		case $other in *.zone) ;; *) set -- "$@" "$other" ;; esac
	done
	commits=$(git log -n 20 --format=%h -- "$@") || exit 1
	for commit in $commits; do
		rm -rf "$tmp/commit" && mkdir "$tmp/commit"
		git archive -o "$tmp/commit.tar" "$commit" . && tar -xf "$tmp/commit.tar" -C "$tmp/commit" || exit 1
		eider zone check "$zone=$tmp/commit/$file" >/dev/null 2>&1 || continue # an invalid file was never applied
		same "$zone" "$tmp/commit/$file" && return 0
	done
	return 1
}

case $action in
check) eider zone check zones; exit ;;
show | apply) ;;
*) sed -n '2,6s/^# *//p' "$0" >&2; exit 2 ;;
esac
eider zone check zones >"$tmp/files" # OK zone=ZONE records=N file=FILE
eider zone list >"$tmp/list"
cut -f 1 "$tmp/list" >"$tmp/existing"
status=0
while read -r _ zone _ file <&3; do
	zone=${zone#zone=} file=${file#file=}
	echo "$zone"
	if ! grep -qixF -e "$zone" "$tmp/existing"; then # names are case-insensitive
		if [ "$action" = show ]; then echo "a new zone"; else eider zone load "$zone=$file"; fi
	elif [ "$action" = show ]; then
		eider zone replace --dry-run "$zone" "$file"
	elif known "$zone" "$file"; then
		eider zone replace "$zone" "$file"
	else
		echo "skipped: the zone was changed in the cluster. 'eider zone history --diff $zone' shows the change; commit it separately first" >&2
		status=1
	fi
done 3<"$tmp/files"
exit $status
