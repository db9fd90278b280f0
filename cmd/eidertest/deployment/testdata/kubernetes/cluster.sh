#!/bin/bash
# A real Kubernetes with one host. It runs in namespaces of its own, and has no route to the outside. It needs root and cgroup v1.
#
#   cluster.sh PROGRAMS install               put the programs from Debian and conda-forge into the directory PROGRAMS
#   cluster.sh PROGRAMS serve STATE           run until it is killed; the file STATE/ready appears once pods can start
#   cluster.sh PROGRAMS run STATE COMMAND...  run a command inside, where kubectl and helm are set up
#   cluster.sh PROGRAMS import ARCHIVE NAME   inside: import an OCI archive as the image NAME
#   cluster.sh PROGRAMS clean STATE           remove the cgroups after the end of serve
#
# The host is 10.200.0.1, pods are in 10.244.0.0/24, and Services in 10.96.0.0/16. Nothing enforces NetworkPolicies.
set -euo pipefail
self=$(realpath "$0")
programs=$(realpath -m "$1")
verb=$2
shift 2

host=10.200.0.1
api=https://$host:6443
export PATH=$programs/conda/bin:$programs/debian/usr/bin:$programs/debian/bin:$PATH:/usr/sbin:/sbin

install() {
	mkdir -p "$programs/packages"
	micromamba create -q -y -p "$programs/conda" -c conda-forge \
		kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client kubernetes-helm=4 cni-plugins runc etcd coredns

	# Their packages would start a service and replace programs of the host, so they are only unpacked.
	cd "$programs/packages"
	apt-get download -qq containerd busybox-static
	for package in *.deb; do dpkg -x "$package" "$programs/debian"; done
}

# retry runs a command until it succeeds, for up to five minutes.
retry() {
	local deadline=$((SECONDS + 300))
	until "$@" >/dev/null 2>&1; do
		[ $SECONDS -lt $deadline ] || { echo "gave up: $*" >&2; exit 1; }
		sleep 0.5
	done
}

# The cluster gets a cgroup in each hierarchy, below that of the caller, whose limits thus still apply.
serve() {
	local state=$1 controller path group file
	mkdir -p "$state"/{log,lib}

	while IFS=: read -r _ controller path; do
		controller=${controller#name=}
		echo "/sys/fs/cgroup/${controller:-unified}${path%/}/eider-kubernetes-$$"
	done </proc/self/cgroup >"$state/cgroups"

	while read -r group; do
		mkdir "$group"
		for file in cpuset.cpus cpuset.mems; do
			[ ! -e "$group/$file" ] || cat "$group/../$file" >"$group/$file"
		done
		[ ! -e "$group/cpu.shares" ] || echo 8192 >"$group/cpu.shares" # on a busy host, it weighs as much as eight processes
		echo $$ >"$group/cgroup.procs"
	done <"$state/cgroups"

	echo $$ >"$state/pid"
	exec env -i PATH="$PATH" unshare --net --mount --pid --uts --ipc --cgroup --fork --kill-child --mount-proc bash "$self" "$programs" inside "$state"
}

run() {
	local state=$1
	exec nsenter -t "$(pgrep -P "$(cat "$state/pid")")" -n -m -p -u --wdns="$PWD" \
		env -i HOME="$state" PATH="$PATH" KUBECONFIG="$state/kubeconfig" "${@:2}"
}

clean() {
	local group
	remove() { [ ! -d "$1" ] || find "$1" -depth -type d -exec rmdir {} +; }
	while read -r group; do retry remove "$group"; done <"$1/cgroups"
}

# ctr names an image only if its archive does not, so the name becomes a tag of the digest.
import() {
	local digest
	digest=$(tar -xOf "$1" index.json | jq -r '.manifests[0].digest')
	ctr -n k8s.io images import --digests --base-name imported "$1" >/dev/null
	ctr -n k8s.io images tag --force "$(ctr -n k8s.io images ls | awk -v digest="$digest" '$3 == digest && !found++ { print $1 }')" "$2"
}

# The kubelet writes to all cgroups that it finds. Here it finds only those of the cluster.
isolate_cgroups() {
	local controller name
	umount -R /sys/fs/cgroup
	mount -t sysfs -o ro sysfs /sys
	mount -t tmpfs cgroups /sys/fs/cgroup

	while IFS=: read -r _ controller _; do
		name=${controller#name=}
		mkdir "/sys/fs/cgroup/${name:-unified}"
		case $controller in
		'') mount -t cgroup2 cgroup2 /sys/fs/cgroup/unified ;;
		name=*) mount -t cgroup -o "none,$controller" cgroup "/sys/fs/cgroup/$name" ;;
		*) mount -t cgroup -o "$controller" cgroup "/sys/fs/cgroup/$name" ;;
		esac
	done </proc/self/cgroup
}

# The kubelet and kube-proxy set sysctls of the whole host. Here only those of their network are writable, and files stand in
# for the others that they insist on.
isolate_kernel() {
	local setting file
	mount --bind /proc/sys /proc/sys
	mount --bind /proc/sys/net /proc/sys/net
	mount -o remount,bind,ro /proc/sys

	for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
		kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
		file=$state/sysctl-${setting//\//-}
		echo "${setting#*=}" >"$file"
		[ ! -e "/proc/sys/${setting%=*}" ] || mount --bind "$file" "/proc/sys/${setting%=*}"
	done

	mkfifo "$state/kmsg"
	exec 9<>"$state/kmsg"
	mount --bind "$state/kmsg" /dev/kmsg
}

isolate_files() {
	umount -R /run/netns 2>/dev/null || true
	mount -t tmpfs run /run
	mount -t tmpfs opt /opt
	mount --bind "$state/lib" /var/lib
	mount --bind "$state/log" /var/log
	echo "nameserver $host" >"$state/resolv.conf"
	mount --bind "$state/resolv.conf" /etc/resolv.conf
	mount --make-rshared /
}

# Services need a default route. This one leads nowhere.
set_up_network() {
	hostname host1
	ip link set lo up
	ip link add outside type veth peer name nowhere
	ip addr add $host/24 dev outside
	ip link set outside up
	ip link set nowhere up
	ip route add default via 10.200.0.254
	echo 1 >/proc/sys/net/ipv4/ip_forward
}

start() { "$@" >"/var/log/$1" 2>&1 & }

start_control_plane() {
	local token
	token=$(openssl rand -hex 16)
	echo "$token,admin,admin,system:masters" >tokens.csv
	openssl req -x509 -newkey rsa:2048 -nodes -days 30 -subj /CN=kubernetes -keyout api.key -out api.crt \
		-addext "subjectAltName=IP:$host,IP:10.96.0.1,DNS:kubernetes.default.svc" 2>/dev/null

	kubectl config set-cluster test --server $api --certificate-authority "$state/api.crt"
	kubectl config set-credentials admin --token "$token"
	kubectl config set-context test --cluster test --user admin
	kubectl config use-context test

	start etcd --data-dir etcd --unsafe-no-fsync --log-level warn
	start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $host --service-cluster-ip-range 10.96.0.0/16 \
		--tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens.csv --authorization-mode RBAC \
		--service-account-key-file api.crt --service-account-signing-key-file api.key \
		--service-account-issuer https://kubernetes.default.svc --kubelet-preferred-address-types InternalIP
	retry curl -sf --cacert api.crt -H "Authorization: Bearer $token" $api/readyz

	start kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --root-ca-file api.crt \
		--service-account-private-key-file api.key --flex-volume-plugin-dir "$state/flex" --node-monitor-grace-period 5m
	start kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
}

# Each pod has a container that only holds its namespaces. Its image is made from BusyBox.
import_sandbox_image() {
	mkdir -p sandbox/root/bin
	cp "$programs/debian/bin/busybox" sandbox/root/bin/
	tar -C sandbox/root -cf sandbox/layer.tar bin

	jq -n --arg architecture "$(dpkg --print-architecture)" --arg layer "sha256:$(sha256sum <sandbox/layer.tar | cut -d ' ' -f 1)" '{
		$architecture, os: "linux", rootfs: {type: "layers", diff_ids: [$layer]},
		config: {User: "65535:65535", Entrypoint: ["/bin/busybox", "sleep", "2147483647"]}
	}' >sandbox/config.json
	echo '[{"Config": "config.json", "RepoTags": ["registry.example.org/sandbox:1"], "Layers": ["layer.tar"]}]' >sandbox/manifest.json
	tar -C sandbox -cf - manifest.json config.json layer.tar | ctr -n k8s.io images import -
}

start_containerd() {
	mkdir cni
	jq -n '{cniVersion: "1.0.0", name: "pods", plugins: [
		{type: "ptp", ipam: {type: "host-local", subnet: "10.244.0.0/24", routes: [{dst: "0.0.0.0/0"}]}}
	]}' >cni/10-pods.conflist

	cat >containerd.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "registry.example.org/sandbox:1"
  restrict_oom_score_adj = true # root may lack CAP_SYS_RESOURCE
  disable_apparmor = true
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "$(dirname "$(find "$programs/conda" -name host-local -type f -print -quit)")"
    conf_dir = "$state/cni"
END
	start containerd --config containerd.toml
	retry ctr version
	import_sandbox_image
}

start_kubelet() {
	cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
protectKernelDefaults: true
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
makeIPTablesUtilChains: false
enforceNodeAllocatable: []
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100
syncFrequency: 10s # pods see a changed ConfigMap sooner
volumePluginDir: $state/flex
clusterDNS: [$host]
clusterDomain: cluster.local
END
	start kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip $host --housekeeping-interval 30s
	start kube-proxy --kubeconfig kubeconfig --proxy-mode nftables --cluster-cidr 10.244.0.0/24 --oom-score-adj 0 \
		--conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0
}

# The TTL and the cache are those of the chart of CoreDNS.
start_dns() {
	cat >Corefile <<END
cluster.local in-addr.arpa {
  bind $host
  kubernetes {
    kubeconfig $state/kubeconfig test
    ttl 30
  }
  cache 30
}
. {
  bind $host
  template ANY ANY {
    rcode NXDOMAIN
  }
}
END
	start coredns -conf Corefile
}

# Local volumes, unlike those of hostPath, get the fsGroup of their pod. Each has a lost+found, like a new ext4, and is used once.
print_volumes() {
	local n
	jq -n '{
		apiVersion: "storage.k8s.io/v1", kind: "StorageClass",
		metadata: {name: "local", annotations: {"storageclass.kubernetes.io/is-default-class": "true"}},
		provisioner: "kubernetes.io/no-provisioner", volumeBindingMode: "WaitForFirstConsumer"
	}'

	for n in $(seq 30); do
		mkdir -p "volumes/$n"
		mkdir -m 700 "volumes/$n/lost+found"
		jq -n --arg name "volume-$n" --arg path "$state/volumes/$n" '{
			apiVersion: "v1", kind: "PersistentVolume", metadata: {$name},
			spec: {
				storageClassName: "local", capacity: {storage: "10Gi"}, accessModes: ["ReadWriteOnce"], local: {$path},
				nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: "kubernetes.io/hostname", operator: "Exists"}]}]}}
			}
		}'
	done
}

inside() {
	[ $$ = 1 ] || { echo "this verb is only for serve" >&2; exit 2; }
	state=$1
	export HOME=$state KUBECONFIG=$state/kubeconfig
	cd "$state"

	isolate_cgroups
	isolate_kernel
	isolate_files
	set_up_network

	start_control_plane
	start_containerd
	start_kubelet
	start_dns
	print_volumes | kubectl create -f - >/dev/null
	retry kubectl wait --for condition=Ready node/host1
	touch ready

	while :; do # process 1 must reap orphans
		sleep 3600 &
		wait $! || true
	done
}

case $verb in
install | serve | run | import | clean | inside) "$verb" "$@" ;;
*)
	echo "unknown verb $verb" >&2
	exit 2
	;;
esac
