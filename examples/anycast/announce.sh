#!/bin/sh
# announce.sh [URL]: make BIRD announce the routes in bird.conf while the node is ready, and withdraw them if it is not
# ready or does not respond within two seconds. eider-anycast.service runs this script.
url=${1:-http://127.0.0.1:8080/ready}
previous=
# The certificate is not verified: it is for the name of the node, and the request stays on this host.
poll() { curl -fsk -m 2 -o /dev/null "$url"; }
# http_loc uses TLS once it has a certificate, so try the other scheme after any failure but a timeout.
is_ready() {
	poll
	case $? in 0) return 0 ;; 28) return 1 ;; esac
	case $url in https:*) url=http:${url#*:} ;; *) url=https:${url#*:} ;; esac
	poll
}
# Withdraw the routes on exit, since BIRD keeps running without this script.
trap 'birdc disable "\"eider*\"" >/dev/null; exit' INT TERM HUP
while :; do
	if is_ready; then action=enable; else action=disable; fi
	# Repeat the command every time: after a restart, BIRD announces nothing.
	birdc "$action" '"eider*"' >/dev/null && [ "$action" != "$previous" ] && previous=$action && echo "$action: $url"
	sleep 1
done
