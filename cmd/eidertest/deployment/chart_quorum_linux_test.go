package deployment_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// upgradeWithPodDown fails at the first command that does not succeed.
const upgradeWithPodDown = `
kubectl create namespace dns
eider cluster init eider-cluster --cluster eider $(for n in 0 1 2; do echo --node eider-$n=eider-$n.eider-nodes.dns.svc; done) > /dev/null
kubectl -n dns create secret generic eider-nodes --from-file=eider-cluster/secret.key \
	$(printf -- '--from-file=%s ' eider-cluster/tls/ca.pem eider-cluster/tls/node-*)
release="eider $CHART -n dns --no-hooks --set image.repository=registry.example.org/eider,certificates.nodes=eider-nodes"
rollout() { kubectl -n dns rollout status statefulset/eider --timeout 4m; }
await() { kubectl -n dns wait --timeout 4m "$@"; }
run() { within "$@" < /dev/null; }
stop_pod() { touch /run/down/$1; await --for condition=Ready=False pod/$1; }
helm install $release
rollout
run eider-1 cluster wait --all --timeout 2m
run eider-1 zone create example.org

: An upgrade is refused while the quorum needs the pod that it would restart.
stop_pod eider-0
if helm upgrade $release --set config.auto_zone=true 2> refusal; then exit 1; fi
grep 'Not ready: eider-0. Restarting eider-1' refusal

: Without that check, the controller deletes eider-2, which keeps running until eider-0 is back.
pid=$(cat /run/pods/eider-2/pid)
helm upgrade $release --set config.auto_zone=true,allowQuorumLoss=true
await --for 'jsonpath={.metadata.deletionGracePeriodSeconds}' pod/eider-2
if run eider-2 cluster wait --can-stop --timeout 10s 2> refusal; then exit 1; fi
grep 'the quorum needs node eider-2: .*eider-0' refusal
run eider-1 record add www.example.org A 192.0.2.1
[ "$(cat /run/pods/eider-2/pid)" = $pid ]
rm /run/down/eider-0
rollout
run eider-0 cluster wait --all --timeout 2m
run eider-0 query @127.0.0.1:10053 www.example.org A | grep 192.0.2.1

: The last pod is replaced first, so an upgrade can repair it.
stop_pod eider-2
helm upgrade $release --dry-run=server > /dev/null
rm /run/down/eider-2
await --for condition=Ready pod/eider-2
run eider-0 cluster wait --all --timeout 2m

: Pods that stop together do not wait for each other.
helm uninstall eider -n dns
await --for delete pod/eider-0 pod/eider-1 pod/eider-2
`

// The StatefulSet controller replaces pods although another one is down. The chart keeps the quorum.
func TestLongAPIServerUpgradeKeepsQuorum(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	bin := filepath.Dir(chartTool(t, "kube-apiserver"))
	chartTool(t, "helm")
	controller := RequireProgram(t, "kube-controller-manager", "conda-forge: kubernetes-server")
	RequireTools(t, "etcd", "kubectl", "openssl", "ip", "unshare", "setpriv", "nsenter", "curl", "jq")
	requireStaticBinary(t)
	chartPath, err := filepath.Abs(chartDir)
	require.NoError(t, err)
	path, err := filepath.Abs("testdata/kubernetes/controller.sh")
	require.NoError(t, err)
	cmd := exec.Command("unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "--propagation", "private",
		"bash", path)
	cmd.Dir = t.TempDir()
	cmd.Stdin = strings.NewReader(upgradeWithPodDown)
	cmd.Env = append(os.Environ(), "BIN="+bin, "CHART="+chartPath, "EIDER="+Binary, "CONTROLLER="+controller)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "the script failed: %v\n%s", err, out)
}
