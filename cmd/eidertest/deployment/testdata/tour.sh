# Uses the features that depend on the user, the file modes and the mounts of a node.
# Usage: bash tour.sh EXEC QUERY SECRET RESTART, the fields of shippedNode
set -euxo pipefail
exec=$1 address=${2%:*} port=${2#*:} secret=$3 restart=$4
eider() { $exec eider "$@"; }

# A busy host can hold an election at any time.
eventually() {
	local deadline=$((SECONDS + 120))
	until "$@"; do
		[ $SECONDS -lt $deadline ] || return 1
		sleep 0.5
	done
}
update() { printf '%s\n' "server $address $port" "zone tour.test" "add $1.tour.test 60 A 192.0.2.99" send | nsupdate -v -k tour.key; }
is_signed() { [[ $(dig @$address -p $port +tcp +dnssec +short $1.tour.test A) == 192.0.2.99$'\nA '* ]]; }
# Other tests can make the disk slow, and the host may have little space.
is_healthy() {
	local problems
	problems=$(eider cluster health --json |
		jq -c '.problems | map(select(.severity != "notice" and .code != "disk_slow" and .code != "disk_low"))')
	[ "$problems" = '[]' ]
}

eider cluster wait --all --timeout 2m
eider zone create tour.test dnssec=on
eider key add tour
eider acl add --zone tour.test --key tour --allow update
eider key export tour > tour.key
eventually update before
eventually is_signed before

eider backup /tmp/tour.backup
eider backup verify --deep --secret-file $secret /tmp/tour.backup

eval "$restart"
eider cluster wait --all --timeout 2m
eventually is_signed before
eventually update after
eventually is_signed after
eider dnssec check tour.test
eventually is_healthy
