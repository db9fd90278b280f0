#!/bin/sh
# run.sh EIDER: run three nodes on loopback with the repository's cluster-config.json
# and a sample zone. Lines on standard input go to node 0. Ctrl-C stops all nodes;
# the data in eider-data/ is kept for the next run.
set -u
eider=${1:-bin/eider}
config=cluster-config.json
zone=examples/example.org.zone
pids=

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

stop() {
	trap - INT TERM HUP EXIT
	[ -z "$pids" ] || kill $pids 2>/dev/null
	wait
	exit "${1:-0}"
}
trap 'stop 0' INT TERM HUP # HUP: the terminal was closed
trap 'stop 1' EXIT

mkdir -p eider-data
# The secret encrypts DNSSEC and TSIG keys.
[ -e eider-data/secret.key ] || "$eider" key init-secret -c "$config" >/dev/null || exit 1
exec 3<&0
for id in 1 2; do
	"$eider" node -n "$id" -c "$config" </dev/null 2>"eider-data/$id.log" &
	pids="$pids $!"
done
"$eider" node -n 0 -c "$config" -z "$zone" <&3 2>eider-data/0.log &
pids="$pids $!"
exec 3<&-
echo $pids >eider-data/pids

# failed REASON: print the last lines of all logs and stop all nodes.
failed() {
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

set -- $pids
cat <<TEXT
Three nodes are running, and each accepts changes. This link signs you in to the web interface for the next 10 minutes:

  $("$eider" web -c "$config" -n 0 2>/dev/null)

Try these queries in another terminal:

  dig @127.0.0.1 -p 10053 www.example.org A
  dig @127.0.0.1 -p 10063 example.org MX
  dig @127.0.0.1 -p 10073 missing.example.org TXT +dnssec
  (without dig: $eider query @127.0.0.1:10053 www.example.org A)

Type changes here. They go to node 0, which responds when each is committed:

  ADD: new.example.org A 192.0.2.77
  ADD: newdomain.com A 1.3.3.7
  REMOVE: new.example.org A 192.0.2.77

Send changes to another node:     $eider console -c $config -n 2
Show the cluster status:          $eider cluster status -c $config
Kill a node, then query again:    kill -9 $1    (node 1; node 2 is $2, node 0 is $3)
Start it again:                   $eider node -n 1 -c $config -s
Stop all nodes:                   Ctrl-C        (logs and data are in eider-data/)

TEXT
# The nodes keep running at the end of standard input; wait until all have exited.
wait
trap - EXIT
