# Starts a real Kubernetes API server and etcd, and sets KUBECONFIG. BIN is the directory of the programs that `make kubernetes` builds.
# Source it in a private network with the interface "switch" and a private /run.
ip route add default dev switch
etc=/run/kubernetes
mkdir $etc
cd $etc
token=$(openssl rand -hex 16)
openssl genrsa -out accounts.key 2048 2>/dev/null
openssl rsa -in accounts.key -pubout -out accounts.pem 2>/dev/null
(umask 077; echo "$token,admin,1,system:masters" > tokens)
cat > config <<END
{"apiVersion": "v1", "kind": "Config", "current-context": "test",
 "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
 "clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:6443", "insecure-skip-tls-verify": true}}],
 "users": [{"name": "admin", "user": {"token": "$token"}}]}
END
export KUBECONFIG=$etc/config

etcd --data-dir $etc/etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \
	--listen-peer-urls http://127.0.0.1:2380 > etcd.log 2>&1 &
"$BIN/kube-apiserver" --etcd-servers=http://127.0.0.1:2379 --service-cluster-ip-range=10.96.0.0/24 --advertise-address=10.99.0.254 \
	--endpoint-reconciler-type=none \
	--service-account-issuer=https://kubernetes.default.svc --service-account-key-file=accounts.pem \
	--service-account-signing-key-file=accounts.key \
	--token-auth-file=tokens --authorization-mode=RBAC --cert-dir=$etc/server > server.log 2>&1 &
server=$!
until kubectl get --raw /readyz > /dev/null 2>&1; do
	kill -0 $server || { tail -5 server.log; exit 1; }
	sleep 0.5
done
cd "$OLDPWD"
PATH=$BIN:$PATH
