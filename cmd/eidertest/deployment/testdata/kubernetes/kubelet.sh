# Runs the pods of the chart without containers. Each has a network namespace and, like the image, a root with only the binary
# and the mounts of the chart. EIDER is the path of the binary.
# Source it under: unshare --net --mount --pid --fork --kill-child --mount-proc --propagation private bash
set -euo pipefail
mount -t tmpfs tmpfs /run
mkdir -p /run/tools /run/netns /run/pods
echo "127.0.0.1 localhost" > /run/hosts
ip link set lo up
ip link add name switch type bridge
ip addr add 10.99.0.254/24 dev switch
ip link set switch up
ln -s "$EIDER" /run/tools/eider

# kubelet start POD DIR: DIR contains the file args, one argument per line, and the directories nodes and tls
# kubelet stop POD
# kubelet clear POD: delete the volume of the pod
cat > /run/tools/kubelet <<'END'
#!/bin/bash
set -euo pipefail
pod=$2 top=/run/pods/$2
root=$top/root
network() {
	ip netns add $pod
	ip link add port-$pod type veth peer name eth0 netns $pod
	ip link set port-$pod master switch up
	ip -n $pod link set lo up
	ip -n $pod addr add 10.99.0.1${pod##*-}/24 dev eth0
	ip -n $pod link set eth0 up
	echo "10.99.0.1${pod##*-} $pod.eider-nodes.dns.svc eider-nodes.dns.svc" >> /run/hosts
}
start() {
	if [ ! -d $top ]; then
		mkdir -p $root/usr/bin $root/etc/eider $root/proc $root/dev $root/tmp $root/var/lib/eider/lost+found
		cp -L "$EIDER" $root/usr/bin/eider
		ln /run/hosts $root/etc/hosts
		mount -t proc proc $root/proc
		ln -s /proc/self/fd/0 $root/dev/stdin
		chown 65532 $root/tmp $root/var/lib/eider
		[ -e /run/netns/$pod ] || network
	fi
	rm -rf $root/etc/eider/*
	cp -r $1/nodes $1/tls $root/etc/eider/
	chgrp 65532 $root/etc/eider/tls/*
	chmod 440 $root/etc/eider/tls/*
	mapfile -t args < <(sed "s/\$(POD)/$pod/g" $1/args)
	setsid within $pod "${args[@]}" < /dev/null >> $top/log 2>&1 &
	echo $! > $top/pid
}
stop() {
	kill "$(cat $top/pid)" 2>/dev/null || true
	while kill -0 "$(cat $top/pid)" 2>/dev/null; do sleep 0.1; done
	rm $top/pid
}
clear() {
	umount $root/proc
	rm -r $top
}
verb=$1; shift 2
$verb "$@"
END

# within POD ARG...: run eider in the pod, with the user and environment of the image
cat > /run/tools/within <<'END'
#!/bin/bash
pod=$1; shift
[ ! -p /dev/stdin ] || chown 65532 /dev/stdin
exec env -i PATH=/usr/bin EIDER_SOCKET=/var/lib/eider/admin.sock nsenter --net=/run/netns/$pod setpriv --no-new-privs \
	/usr/sbin/chroot --userspec=65532:65532 --groups= /run/pods/$pod/root /usr/bin/eider "$@"
END
chmod +x /run/tools/*
export PATH=/run/tools:$PATH
ready() { [ "$(curl -s --connect-timeout 2 -m 30 -o /dev/null -w '%{http_code}' "http://10.99.0.1${1##*-}:9153/ready")" = 200 ]; }
export -f ready
trap '[ $? = 0 ] || tail -n 20 /run/pods/*/log' EXIT
