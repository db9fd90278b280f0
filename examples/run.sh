#!/bin/sh
# run.sh EIDER: run three nodes on loopback with the repository's cluster-config.json
# and a sample zone. A terminal gets a console, and other input goes to node 0. Ctrl-C stops all nodes;
# the data in eider-data/ is kept for the next run.
set -u
eider=${1:-bin/eider}
config=cluster-config.json
zone=examples/example.org.zone
report=eider-data/start.txt # node 0 describes its start there, as it would on a terminal
pids=
console=

# Do not start twice: nodes cannot share a data directory, and the logs would be overwritten.
for id in 0 1 2; do
	"$eider" cluster status -c "$config" -n "$id" >/dev/null 2>&1 || continue
	old=
	for pid in $(cat eider-data/pids 2>/dev/null); do
		case $(ps -o args= -p "$pid" 2>/dev/null) in *"$config"*) old="$old $pid" ;; esac
	done
	cat >&2 <<TEXT
run: node $id of an earlier run is still running, so nothing was started.
  use it:    $eider console -c $config
  stop it:   Ctrl-C in its terminal${old:+, or: kill$old}
TEXT
	exit 1
done

# A console that cannot edit lines has no advantage, and its read would suspend a background job.
edits_lines() {
	[ -t 0 ] && [ -t 2 ] && [ "${TERM:-}" != dumb ]
}

stop_nodes() {
	trap - INT TERM HUP EXIT
	[ -z "$pids" ] || kill $console $pids 2>/dev/null
	wait
	rm -f "$report"
}

stop() {
	stop_nodes
	exit "$1"
}
trap 'stop 0' INT TERM HUP # HUP: the terminal was closed
trap 'stop 1' EXIT

mkdir -p eider-data
is_first_run=false
mkdir -m 700 eider-data/0 eider-data/1 eider-data/2 2>/dev/null && is_first_run=true
: >"$report"
# The secret encrypts DNSSEC and TSIG keys.
[ -e eider-data/secret.key ] || "$eider" key init-secret -c "$config" >/dev/null || exit 1
if edits_lines; then exec 3</dev/null; else exec 3<&0; fi
for id in 1 2; do
	"$eider" node -n "$id" -c "$config" </dev/null 2>"eider-data/$id.log" &
	pids="$pids $!"
done
EIDER_START_REPORT=$report "$eider" node -n 0 -c "$config" -z "$zone" <&3 2>eider-data/0.log &
pids="$pids $!"
exec 3<&-
echo $pids >eider-data/pids

# failed REASON: name a port that is in use, or print the last lines of all logs. Then stop all nodes.
failed() {
	taken=$(sed -n 's/.* \([^ ]*\): bind: address already in use.*/\1/p' eider-data/[012].log | head -n 1)
	if [ -n "$taken" ] && $is_first_run; then
		# The other nodes may already have founded a cluster with the old ports.
		stop_nodes
		rm -rf eider-data/0 eider-data/1 eider-data/2
		echo "run: another program uses $taken; stop it, or change that port in $config" >&2
		exit 1
	fi
	if [ -n "$taken" ]; then
		echo "run: another program uses $taken; stop it, or start a new cluster:" \
			"change that port in $config, and move eider-data/ away" >&2
		stop 1
	fi

	echo "run: $1; the last lines of the logs:" >&2
	for id in 0 1 2; do
		echo "--- eider-data/$id.log" >&2
		tail -n 3 "eider-data/$id.log" >&2
	done
	stop 1
}

"$eider" cluster wait -c "$config" --all --zone example.org --timeout 60s >/dev/null 2>&1 &
waiter=$!
while kill -0 "$waiter" 2>/dev/null; do
	for pid in $pids; do # a node exits if it cannot start, for example if its port is in use
		kill -0 "$pid" 2>/dev/null && continue
		kill "$waiter" 2>/dev/null
		failed "a node has exited"
	done
	sleep 0.1 2>/dev/null || sleep 1
done
wait "$waiter" || failed "the nodes did not start in time"

# The report ends with an example of an input line.
for _ in $(seq 300); do
	grep -q '^type ' "$report" && break
	sleep 0.1 2>/dev/null || sleep 1
done

set -- $pids
# With the link, this text must leave room for a few changes on a screen of 80 by 24.
cat <<TEXT
Three nodes are running; Ctrl-C stops them. Logs and data are in eider-data/.
In another terminal:
  query a node    dig @127.0.0.1 -p 10063 www.example.org A  (or 10053, 10073)
  show all nodes  $eider cluster status
  kill node 1     kill -9 $1  (node 2 is $2, node 0 is $3)
  start it again  $eider node -n 1 -c $config
This link signs you in to the web interface for the next 10 minutes:
$("$eider" web -c "$config" -n 0 2>/dev/null)

TEXT
cat "$report"
rm -f "$report"

if edits_lines; then
	# The console is a process of its own, so that it restores the terminal if a node is killed.
	# It runs in the background, since the shell would otherwise delay its traps.
	exec 3<&0
	while :; do
		"$eider" console -c "$config" <&3 &
		console=$!
		wait "$console"
		status=$?
		console=
		[ "$status" = 3 ] || stop 0 # 3: its node has closed the connection, so use another
	done
fi

# The nodes keep running at the end of other input; wait until all have exited.
wait
trap - EXIT
