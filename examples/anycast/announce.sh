#!/bin/sh
# announce.sh [URL]: make BIRD announce the routes in bird.conf while the node is ready, and withdraw them if it is not
# ready or does not respond within two seconds. eider-anycast.service runs this script.
url=${1:-http://127.0.0.1:8080/ready}
previous=
# Withdraw the routes on exit, since BIRD keeps running without this script.
trap 'birdc disable "\"eider*\"" >/dev/null; exit' INT TERM HUP
while :; do
	if curl -fs -m 2 -o /dev/null "$url"; then action=enable; else action=disable; fi
	# Repeat the command every time: after a restart, BIRD announces nothing.
	birdc "$action" '"eider*"' >/dev/null && [ "$action" != "$previous" ] && previous=$action && echo "$action: $url"
	sleep 1
done
