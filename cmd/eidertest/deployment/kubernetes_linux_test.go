package deployment_test

import (
	"fmt"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/record"
)

const (
	chartArchive = "eider-" + manualVersion + "-chart.tgz"

	upgradeRelease = "helm upgrade eider " + chartArchive + " -n dns -f values.yaml"
	inFirstPod     = "kubectl -n dns exec eider-0 -- eider "
	// listPods changes its output whenever one of the first three pods restarts.
	listPods = "kubectl -n dns get pod eider-0 eider-1 eider-2 -o jsonpath='{.items[*].status.containerStatuses[*].containerID}'"
)

// The chart does on a real kubelet what the manual says.
func TestLongKubernetes(t *testing.T) {
	eidertest.Long(t)
	k := startKubernetes(t)
	makeChart(t, k.dir)
	k.importImage(makeImage(t, t.TempDir(), manualVersion), manualVersion)

	// The two releases have their own namespaces, and wait most of the time.
	k.step("release of the manual", func(k *kubernetes) {
		client := k.install()
		traffic := k.scaleUnderTraffic(client)
		k.restoreDeletedNamespace(client)
		traffic.requireNamesAt("eider-2")
		k.giveAddresses()
		k.renewCertificates()
		k.recoverQuorum()
		k.replaceRemovedPod()
		traffic.requireNamesAt("eider-1")
	})
	k.step("upgrade from 1.7.0", (*kubernetes).upgradeEarlierRelease)
}

// step runs a parallel subtest.
func (k *kubernetes) step(name string, run func(*kubernetes)) {
	k.t.Run(name, func(t *testing.T) {
		t.Parallel()
		own := *k
		own.t = t
		run(&own)
	})
}

// makeChart builds chartArchive in a directory.
func makeChart(t *testing.T, dir string) {
	t.Helper()
	out, err := exec.Command("make", "-C", "../../..", "chart", "VERSION=v"+manualVersion, "DIST="+dir).CombinedOutput()
	require.NoError(t, err, "make chart:\n%s", out)
}

// install needs only the image and the value sync, under the Pod Security level "restricted".
func (k *kubernetes) install() *serviceClient {
	k.run("kubectl create namespace dns; kubectl label namespace dns pod-security.kubernetes.io/enforce=restricted")
	k.write("values.yaml", kubernetesBlock(k.t, "values"))
	assert.Contains(k.t, k.manual("install"), chartZone)
	assert.Contains(k.t, k.run("kubectl get namespace dns --show-labels"), "enforce=restricted")

	client := k.newServiceClient()
	client.nsupdate("first")
	assert.Contains(k.t, k.manual("external-dns"), "EXTERNAL_DNS_RFC2136_TSIG_SECRET="+client.secret)
	assert.Contains(k.t, k.run(inFirstPod+"config check"), "OK /etc/eider/nodes/eider-0.json")

	k.run("kubectl -n dns rollout status statefulset/eider")
	k.refused(upgradeRelease+" --set 'sync.rules={--allow nothing}'", "eider.json:")
	k.run("kubectl -n dns logs job/eider-sync -c sync | grep nothing")

	const withOwnKey = upgradeRelease + " --set sync.keys.ns2.secretName=ns2-tsig"
	k.refused(withOwnKey, "cannot read the file of its secret")
	k.run("kubectl -n dns create secret generic ns2-tsig --from-literal=secret=$(head -c 32 /dev/urandom | base64)")
	assert.Contains(k.t, k.run(withOwnKey), "1 key to add")
	return client
}

// scaleUnderTraffic takes 5, 3 and 5 replicas, a rollback, and 1 replica.
func (k *kubernetes) scaleUnderTraffic(client *serviceClient) *serviceTraffic {
	const listSecrets = "kubectl -n dns get secret -l eider/generated-for=eider -o jsonpath='{.items[*].data}' | sha256sum"
	pods := k.run(listPods)
	secrets := k.run(listSecrets)
	traffic := client.startTraffic()

	scale := func(command string, replicas int) {
		k.run(command)
		k.requireVoters("dns", replicas)
		traffic.awaitProgress()
	}
	scale(upgradeRelease+" --set replicas=5", 5)
	scale(upgradeRelease+" --set replicas=3", 3)
	k.run("kubectl -n dns get pvc data-eider-3 data-eider-4")
	scale(upgradeRelease+" --set replicas=5", 5)
	scale("helm rollback eider -n dns", 3)
	assert.Equal(k.t, pods, k.run(listPods), "scaling has restarted a pod")

	// The leader is among the nodes to remove.
	k.run(inFirstPod + "cluster transfer-leader eider-2")
	scale(upgradeRelease+" --set replicas=1", 1)

	traffic.stop()
	traffic.requireNamesAt("eider-0")
	assert.Equal(k.t, secrets, k.run(listSecrets), "an upgrade has replaced a Secret")
	return traffic
}

// requireVoters waits until the pods of a release are ready, and checks that they are exactly the voters.
func (k *kubernetes) requireVoters(namespace string, replicas int) {
	k.t.Helper()
	kubectl := "kubectl -n " + namespace
	k.run(kubectl + " rollout status statefulset/eider --timeout 5m")

	var want []string
	for ordinal := range replicas {
		want = append(want, fmt.Sprintf(`"eider-%d true"`, ordinal))
	}
	const listVoters = ` exec eider-0 -- eider cluster members --json | jq -c '[.nodes[] | "\(.id) \(.voter)"]'`
	k.await(kubectl+listVoters, "["+strings.Join(want, ",")+"]")
}

// restoreDeletedNamespace checks that the DS record and the key from before the loss still work.
func (k *kubernetes) restoreDeletedNamespace(client *serviceClient) {
	keys, _ := client.signedRRset(chartZone, dns.TypeDNSKEY)
	i := slices.IndexFunc(keys, func(key dns.RR) bool { return key.(*dns.DNSKEY).Flags&dns.SEP != 0 })
	require.GreaterOrEqual(k.t, i, 0, "no key-signing key in %v", keys)
	ds := keys[i].(*dns.DNSKEY).ToDS(dns.SHA256)

	k.manual("backup")
	k.run("kubectl delete namespace dns")
	k.manual("restore")
	k.requireVoters("dns", 3)

	client.address = k.serviceAddress()
	client.nsupdate("restored")
	k.run(inFirstPod + "cluster wait --all")
	client.requireSignedWith(ds, "first."+chartZone)
	client.requireSignedWith(ds, "restored."+chartZone)
}

// giveAddresses checks that clients get the public addresses, and never those of pods.
func (k *kubernetes) giveAddresses() {
	const (
		connectSecondary = inFirstPod + "connect bind example.org --address 10.200.0.1@9"
		printUnbound     = inFirstPod + "zone list --format unbound"
		followNodes      = inFirstPod + "zone mname example.org update.example.org --follow-nodes"
		listAddresses    = inFirstPod + "record list update.example.org A | cut -f 5 | xargs"
		addresses        = "192.0.2.1 192.0.2.2 192.0.2.3"
	)
	for _, command := range []string{connectSecondary, printUnbound, followNodes} {
		k.refused(command, "service.publicAddresses")
	}

	pods := k.run(listPods)
	k.write("addresses.yaml", kubernetesBlock(k.t, "addresses"))
	k.run(upgradeRelease + " -f addresses.yaml")
	k.await(printUnbound, "stub-addr: 192.0.2.1@53\n  stub-addr: 192.0.2.2@53\n  stub-addr: 192.0.2.3@53")
	assert.Contains(k.t, k.run(connectSecondary), "192.0.2.3 port 53")
	k.run(followNodes)
	assert.Equal(k.t, addresses, k.run(listAddresses))

	// Without the value, the name keeps its records.
	k.run(upgradeRelease + " --set sync=null")
	k.await(inFirstPod+"cluster status --json | jq -c '[.nodes[].only_pod_address]'", "[true,true,true]")
	k.await(inFirstPod+"cluster health", "public_address_missing")
	assert.Equal(k.t, addresses, k.run(listAddresses))
	assert.Equal(k.t, pods, k.run(listPods), "a change of the addresses has restarted a pod")
}

// renewCertificates rebuilds the directory of the CA. The Jobs still work afterwards.
func (k *kubernetes) renewCertificates() {
	k.manual("directory")
	k.manual("certificates")
	k.await("kubectl -n dns logs eider-0", "certificates reloaded")
	k.write("values.yaml", kubernetesBlock(k.t, "values")+"  views: {office: [10.0.0.0/8]}\n")
	k.manual("upgrade")
	assert.Contains(k.t, k.run(inFirstPod+"view list"), "office")
	k.refused(upgradeRelease+" --set replicas=11", "no certificate for the pod eider-9")
}

// recoverQuorum first stops two of three pods, and then loses their volumes.
func (k *kubernetes) recoverQuorum() {
	k.run(`kubectl -n dns scale statefulset eider --replicas=1
kubectl -n dns delete pod eider-1 eider-2 --now --ignore-not-found`)

	// Without a leader, nothing confirms that the volumes are useless.
	k.refused(upgradeRelease, "kubectl -n dns delete pvc data-eider-1 data-eider-2")

	k.run("kubectl -n dns scale statefulset eider --replicas=3")
	k.requireVoters("dns", 3)

	k.manual("lost volumes")
	k.await(kubernetesBlock(k.t, "lost quorum"), "eider cluster recover --yes -n eider-0")
	k.manual("recover")
	k.requireVoters("dns", 3)
}

// replaceRemovedPod repairs a pod whose node was removed by hand.
func (k *kubernetes) replaceRemovedPod() {
	k.run(inFirstPod + "cluster remove --force eider-2")
	k.await("kubectl -n dns get pod eider-2", "CrashLoopBackOff")
	k.run("kubectl -n dns delete pvc/data-eider-2 pod/eider-2")
	k.requireVoters("dns", 3)
}

// upgradeEarlierRelease starts with the chart, the image and the supplied Secret of 1.7.0.
func (k *kubernetes) upgradeEarlierRelease() {
	const (
		inPod   = "kubectl -n earlier exec eider-0 -- eider "
		upgrade = "helm upgrade eider " + chartArchive + " -n earlier -f earlier/values.yaml"
	)
	k.importEarlierRelease()
	k.run(`cd earlier
kubectl create namespace earlier
eider cluster init . --cluster eider $(for n in 0 1 2; do echo --node eider-$n=eider-$n.eider-nodes.earlier.svc; done) > /dev/null
kubectl -n earlier create secret generic eider-nodes --from-file=secret.key $(printf -- '--from-file=%s ' tls/ca.pem tls/node-*)
cat > values.yaml <<END
image: {repository: registry.example.org/eider}
certificates: {nodes: eider-nodes}
resources: {limits: {memory: 300Mi}, requests: {cpu: 50m}}
END
helm install eider examples/kubernetes/eider -n earlier -f values.yaml --set image.tag=earlier`)
	k.requireVoters("earlier", 3)
	k.run(inPod + "zone create kept.example dnssec=on")

	// The same values work, and so does the return.
	k.run(upgrade + " --reset-then-reuse-values --set image.tag=")
	k.requireVoters("earlier", 3)
	assert.Equal(k.t, fmt.Sprint(300<<20), k.run(inPod+"cluster status --json | jq '.nodes[0].memory.limit_bytes'"))
	k.run("helm rollback eider -n earlier")
	k.requireVoters("earlier", 3)

	// The Jobs need a certificate. The sync then waits for the new pods.
	const declared = " --set sync.owner=chart,sync.keys.acme.algorithm=hmac-sha512"
	refusal := k.refused(upgrade+declared, "needs the certificate operator-chart.pem")
	commands := regexp.MustCompile(`eider certificate operator .* apply -f -`).FindString(refusal)
	require.NotEmpty(k.t, commands, refusal)
	k.run("cd earlier\n" + commands)
	k.run(upgrade + declared)
	k.requireVoters("earlier", 3)

	k.run(upgrade + declared + ",replicas=1")
	k.requireVoters("earlier", 1)
	assert.Contains(k.t, k.run(inPod+"key list"), "acme.")
	k.run(inPod + "record add www.kept.example A 192.0.2.1")
	k.run(inPod + "dnssec check kept.example")
}

// importEarlierRelease imports the image of 1.7.0 with the tag "earlier", and puts its chart below the directory earlier.
func (k *kubernetes) importEarlierRelease() {
	commit := record.Release(record.Level15)
	binary, err := eidertest.Released(commit)
	require.NoError(k.t, err)

	dist := k.t.TempDir()
	out, err := exec.Command("make", "-C", "../../..", "image", "VERSION=v0.0.0", "DIST="+dist,
		"LINUX="+runtime.GOARCH, "BUILT="+binary).CombinedOutput()
	require.NoError(k.t, err, "make image:\n%s", out)
	k.importImage(dist+"/eider-0.0.0-image.tar", "earlier")

	out, err = exec.Command("git", "-C", "../../..", "archive", "--prefix=earlier/", "-o", k.dir+"/earlier.tar", commit,
		"examples/kubernetes").CombinedOutput()
	require.NoError(k.t, err, "git archive:\n%s", out)
	k.run("tar -xf earlier.tar")
}
