#!/bin/sh
# demo.sh EIDER: demonstrate replication and node failures with three local nodes.
# Exits with status 0 if every step succeeds, and removes all its files.
set -eu
eider=$(cd "$(dirname "${1:-bin/eider}")" && pwd)/$(basename "${1:-bin/eider}")
here=$(cd "$(dirname "$0")" && pwd)
dir=$(mktemp -d)
config=$dir/cluster-config.json
pid0= pid1= pid2=

cleanup() {
	status=$?
	trap - INT TERM EXIT
	for p in $pid0 $pid1 $pid2; do kill -9 "$p" 2>/dev/null || true; done
	wait 2>/dev/null || true
	[ "$status" = 0 ] || { echo "demo: a step failed; the last lines of the logs:" >&2; tail -n 5 "$dir"/*.log >&2; }
	rm -rf "$dir"
	exit "$status"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

cat >"$config" <<TEXT
{"cluster": "demo", "nodes": {
  "0": {"raft_loc": "127.0.0.1:14321", "query_loc": "127.0.0.1:14053", "data_dir": "$dir/0"},
  "1": {"raft_loc": "127.0.0.1:14322", "query_loc": "127.0.0.1:14063", "data_dir": "$dir/1"},
  "2": {"raft_loc": "127.0.0.1:14323", "query_loc": "127.0.0.1:14073", "data_dir": "$dir/2"}}}
TEXT

step() { printf '\n\033[1m%s\033[0m\n' "$*"; }
show() { printf '  $ %s\n' "$*"; }
# start ID [ARGS]: start a node in the background.
start() {
	id=$1
	shift
	"$eider" node -n "$id" -c "$config" -s "$@" </dev/null 2>>"$dir/$id.log" &
	eval "pid$id=$!"
}
# expect ID WANT: fail unless the node resolves new.example.org to WANT.
expect() {
	port=$((14053 + 10 * $1))
	got=$("$eider" query --short @127.0.0.1:$port new.example.org A)
	printf '  node %s: new.example.org A %s\n' "$1" "${got:-(no such name)}"
	[ "$got" = "$2" ] || { echo "demo: expected '$2'" >&2; exit 1; }
}

step "Starting three nodes, node 0 with a zone file. Every node is a primary."
start 0 -z "$here/example.org.zone"
start 1
start 2
"$eider" cluster wait -c "$config" --all --zone example.org --timeout 20s
"$eider" cluster status -c "$config"

leader=$("$eider" cluster status -c "$config" --leader)
follower=$(((leader + 1) % 3))
third=$(((leader + 2) % 3))
step "Node $leader is the leader. Adding a record on node $follower, a follower:"
show "eider record add -n $follower new.example.org A 192.0.2.77"
"$eider" record add -c "$config" -n "$follower" new.example.org A 192.0.2.77

step "Every node serves the record from its own store:"
"$eider" cluster wait -c "$config" --all --timeout 10s >/dev/null
for id in 0 1 2; do expect $id 192.0.2.77; done

step "Killing nodes $leader and $follower (kill -9). Node $third has no quorum but still answers queries:"
eval "kill -9 \$pid$leader \$pid$follower"
eval "wait \$pid$leader \$pid$follower 2>/dev/null" || true
eval "pid$leader= pid$follower="
expect $third 192.0.2.77

step "Without a quorum, a change fails and is not visible:"
show "eider record add -n $third lost.example.org A 192.0.2.78"
if "$eider" record add -c "$config" -n "$third" lost.example.org A 192.0.2.78; then
	echo "demo: a change was accepted without a quorum" >&2
	exit 1
fi
got=$("$eider" query --short @127.0.0.1:$((14053 + 10 * third)) lost.example.org A)
[ -z "$got" ] || { echo "demo: an uncommitted change is visible" >&2; exit 1; }

step "Restarting both nodes. They rejoin automatically, and changes work again:"
start "$leader"
start "$follower"
"$eider" cluster wait -c "$config" --all --timeout 20s
show "eider record remove -n $leader new.example.org A"
"$eider" record remove -c "$config" -n "$leader" new.example.org A
"$eider" cluster wait -c "$config" --all --timeout 10s >/dev/null
for id in 0 1 2; do expect $id ''; done

step "Done. Start your own cluster with: make run"
