# Simulates four hosts, each with a network namespace and an overlay of the local file system. Runs
# the script on standard input on a fifth host, which reaches the others with `ssh`, by address or
# as ns1 to ns4.
# Usage: unshare --net --mount --pid --fork --kill-child --mount-proc --propagation private bash machines.sh
#
# $HOSTS can list other addresses within one /24. The eider in $PATH must be the script of package
# timelimit; each host gets a copy that runs its installed program.
#
# ssh, sudo and systemctl are stubs: the hosts are local, the caller is already root, and systemd is
# not running. The systemctl stub runs the commands of the unit with its user and capabilities.
set -euo pipefail
hosts=${HOSTS:-192.0.2.1 192.0.2.2 192.0.2.3 192.0.2.4}
first=${hosts%% *}
mount -t tmpfs tmpfs /run
mkdir -p /run/tools /run/machines
ip link set lo up
ip link add name switch type bridge
ip addr add ${first%.*}.254/24 dev switch
ip link set switch up

cat > /run/tools/ssh <<'END'
#!/bin/sh
while case $1 in -o) shift 2 ;; -*) shift ;; *) false ;; esac; do :; done
host=$1; shift
case $host in ns?) host=192.0.2.${host#ns} ;; esac
exec nsenter --net=/run/netns/$host chroot /run/machines/$host/root \
	env -i HOME=/root EIDER_IGNORE_LOW_DISK=1 PATH=/run/tools:/usr/sbin:/usr/bin:/sbin:/bin sh -c "$*"
END
cat > /run/tools/sudo <<'END'
#!/bin/sh
while case $1 in -u) shift 2 ;; -*) shift ;; *) false ;; esac; do :; done
exec "$@"
END
cat > /run/tools/systemctl <<'END'
#!/bin/sh -e
unit=/usr/lib/systemd/system/eider.service pid=/run/eider.pid log=/var/log/eider.log
runs() { [ -f $pid ] && kill -0 "$(cat $pid)" 2>/dev/null; }
answers() { cat $log 2>/dev/null | grep -c msg=answering || true; }
# unit_value KEY: print a value of the unit, with an empty ${NODE}.
unit_value() { sed -n "s/^$1=//p" $unit | sed 's/\${NODE}/""/'; }
start() {
	install -d -o eider -g eider -m 750 /var/lib/eider
	cd /etc/eider
	rights=$(unit_value AmbientCapabilities | sed 's/CAP_/+/g; s/ /,/g' | tr A-Z a-z)
	before=$(answers)
	eval "exec setsid setpriv --reuid eider --regid eider --init-groups --inh-caps=-all,$rights --ambient-caps=-all,$rights" \
		"--bounding-set=-all,$rights --no-new-privs $(unit_value ExecStart)" < /dev/null >> $log 2>&1 &
	echo $! > $pid
	while [ "$(answers)" = "$before" ]; do # Type=notify
		runs || { echo "Job for eider.service failed." >&2; exit 1; }
		sleep 0.1
	done
}
stop() {
	kill "$(cat $pid)" 2>/dev/null || true # it may have left its cluster
	while runs; do sleep 0.1; done
	rm $pid
}
case "$*" in
"enable --now eider" | "start eider") start ;;
"enable eider") touch /etc/eider.enabled ;;
"disable eider") rm -f /etc/eider.enabled ;;
"is-enabled eider"*) [ -e /etc/eider.enabled ] && echo enabled ;;
"show eider") echo "LoadState=loaded"; if runs; then echo "ActiveState=active"; else echo "ActiveState=inactive"; fi ;;
"restart eider") stop; start ;;
"try-restart eider") if runs; then stop; start; fi ;;
"disable --now eider") if [ -f $pid ]; then stop; fi ;;
"is-active eider") if runs; then echo active; else echo inactive; exit 3; fi ;;
"reload eider") cd /etc/eider; eval "exec setpriv --reuid eider --regid eider --init-groups $(unit_value ExecReload)" ;;
"reload nginx") touch /run/nginx.reloaded ;;
daemon-reload) ;;
*) echo "systemctl $*: not implemented by this stub" >&2; exit 1 ;;
esac
END
chmod +x /run/tools/*

for host in $hosts; do
	port=port${host##*.} top=/run/machines/$host
	ip netns add $host
	ip link add $port type veth peer name eth0 netns /run/netns/$host
	ip link set $port master switch up
	nsenter --net=/run/netns/$host sh -c "ip link set lo up; ip addr add $host/24 dev eth0; ip link set eth0 up"
	mkdir -p $top
	mount -t tmpfs tmpfs $top
	mkdir $top/up $top/work $top/root
	mount -t overlay overlay -o lowerdir=/,upperdir=$top/up,workdir=$top/work $top/root
	mount -t proc proc $top/root/proc
	mount --rbind /dev $top/root/dev
	mkdir -p $top/root/run/systemd/system $top/root/run/tools
	cp /run/tools/sudo /run/tools/systemctl $top/root/run/tools/
	sed 's,^exec .*,exec /usr/bin/eider "$@",' "$(command -v eider)" | install /dev/stdin $top/root/run/tools/eider
	rm -f $top/root/usr/sbin/policy-rc.d # images of containers forbid packages to restart services
	rm -f $top/root/var/lib/man-db/auto-update # indexing all manual pages is slow
done
export PATH=/run/tools:$PATH
set -x
. /dev/stdin
