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

# kubelet start POD DIR: DIR contains the directories nodes and tls, and the files args (one argument per line), group (the fsGroup)
#   and mode (the defaultMode of tls, in octal)
# kubelet sync POD DIR: update the ConfigMap and the Secret of a running pod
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
# project DIR MODE: replace the files of a volume atomically. They belong to root and the fsGroup, which can always read them.
project() {
	local volume=$top/${1##*/} group=$(cat $top/group) files file
	install -d -g $group -m 3777 $volume
	files=$(mktemp -d $volume/..XXXXXX)
	chmod 2755 $files
	install -g $group -m $(printf %o $((0$2 | 0440))) -t $files $1/*
	ln -s ${files##*/} $volume/..data_tmp
	mv -T $volume/..data_tmp $volume/..data
	for file in $(ls $1); do [ -L $volume/$file ] || ln -s ..data/$file $volume/; done
	find $volume -maxdepth 1 -xtype l -delete
}
sync() {
	project $1/nodes 644
	project $1/tls $(cat $1/mode)
}
start() {
	if [ ! -d $top ]; then
		mkdir -p $root/usr/bin $root/etc/eider/{nodes,tls} $top/{nodes,tls} $root/proc $root/dev $root/var/lib
		cp -L "$EIDER" $root/usr/bin/eider
		ln /run/hosts $root/etc/hosts
		mount -t proc proc $root/proc
		ln -s /proc/self/fd/0 $root/dev/stdin
		for volume in nodes tls; do mount --bind -o ro $top/$volume $root/etc/eider/$volume; done
		cp $1/group $top/
		install -d -g $(cat $top/group) -m 2777 $root/tmp
		install -d -g $(cat $top/group) -m 2775 $root/var/lib/eider
		install -d -g $(cat $top/group) -m 2770 $root/var/lib/eider/lost+found
		[ -e /run/netns/$pod ] || network
	fi
	sync $1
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
	umount $root/proc $root/etc/eider/{nodes,tls}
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
exec env -i PATH=/usr/bin EIDER_SOCKET=/var/lib/eider/admin.sock EIDER_POD_CONFIG=/etc/eider/nodes/$pod.json EIDER_IGNORE_LOW_DISK=1 \
	nsenter --net=/run/netns/$pod setpriv --no-new-privs \
	/usr/sbin/chroot --userspec=65532:65532 --groups=$(cat /run/pods/$pod/group) /run/pods/$pod/root /usr/bin/eider "$@"
END
chmod +x /run/tools/*
export PATH=/run/tools:$PATH
ready() { [ "$(curl -s --connect-timeout 2 -m 30 -o /dev/null -w '%{http_code}' "http://10.99.0.1${1##*-}:9153/ready")" = 200 ]; }
export -f ready
trap '[ $? = 0 ] || tail -n 20 /run/pods/*/log' EXIT
