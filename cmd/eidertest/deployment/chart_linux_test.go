package deployment_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

const chartDir = "../../../examples/kubernetes/eider"

// chartTool returns the path of a program that `make chart-tools` builds, or skips the test.
func chartTool(t *testing.T, name string) string {
	t.Helper()
	return RequireProgram(t, name, "make bin/"+name)
}

// renderChart renders the chart with values. It returns either the objects or helm's error output.
func renderChart(t *testing.T, release, values string) (objects, helmError string) {
	t.Helper()
	cmd := exec.Command(chartTool(t, "helm"), "template", release, chartDir, "--namespace", "dns",
		"--kube-version", "1.30.0", "--values", "-")
	var out, problems bytes.Buffer
	cmd.Stdin = strings.NewReader(values)
	cmd.Stdout = &out
	cmd.Stderr = &problems
	if err := cmd.Run(); err != nil {
		return "", problems.String()
	}
	return out.String(), ""
}

// kubecheckErrors returns the reasons why an API server would reject the objects, or "" if there
// are none. It omits the hooks, which [TestLongKubernetes] runs.
func kubecheckErrors(t *testing.T, objects string) string {
	t.Helper()
	const separator = "\n---\n"
	isHook := func(object string) bool { return strings.Contains(object, "helm.sh/hook:") }

	cmd := exec.Command(chartTool(t, "kubecheck"))
	cmd.Stdin = strings.NewReader(strings.Join(slices.DeleteFunc(strings.Split(objects, separator), isHook), separator))
	out, err := cmd.CombinedOutput()
	var failed *exec.ExitError
	if err != nil {
		require.ErrorAs(t, err, &failed)
	}
	if err == nil {
		require.True(t, strings.HasSuffix(string(out), " 0 refused\n"), "kubecheck: %s", out)
	}
	if err == nil {
		return ""
	}
	return string(out)
}

const minimalChartValues = "image: {repository: registry.example.org/eider}\n"

// An API server accepts all objects of the chart, and eider accepts each generated configuration.
func TestChart(t *testing.T) {
	t.Parallel()
	out, err := exec.Command(chartTool(t, "helm"), "lint", "--strict", chartDir,
		"--set", "image.repository=eider").CombinedOutput()
	assert.NoError(t, err, "helm lint:\n%s", out)

	tests := []struct {
		name, values string
		wants        []string
	}{
		{
			name:   "minimal values",
			values: minimalChartValues,
			wants: []string{
				"replicas: 3", "whenScaled: Retain", "startupProbe:", "targetPort: dns-tls", "targetPort: dns-quic",
				`image: "registry.example.org/eider:0.0.0"`, `secretName: "eider-nodes"`, "resources: [secrets], verbs: [create]",
			},
		},
		{
			name:   "zones and keys as in the manual",
			values: kubernetesBlock(t, "values") + "syncForce: [exposure]\n",
			wants:  []string{"example.org.zone: |", "--key-secret=eider-key-external-dns", "- --force=exposure"},
		},
		{
			name: "a proxy and a private CA",
			values: `
image: {repository: registry.example.org/eider}
certificates: {nodes: eider-nodes, extraCA: company-ca}
env: [{name: HTTPS_PROXY, value: "http://proxy.example.org:3128"}]
`,
			wants: []string{"name: HTTPS_PROXY", "name: EIDER_EXTRA_CA_FILE", `secretName: "company-ca"`},
		},
		{name: "one node", values: minimalChartValues + "replicas: 1\nnetworkPolicy: false\n", wants: nil},
		{
			name:   "public addresses as in the manual",
			values: minimalChartValues + kubernetesBlock(t, "addresses"),
			wants:  []string{`name: "eider-2"`, "metallb.io/loadBalancerIPs: 192.0.2.3", "\"public_addrs\": [\n            \"192.0.2.3\""},
		},
		{
			name: "all certificates, a port for each protocol",
			values: `
image: {repository: registry.example.org/eider, tag: "1.0", pullPolicy: Always, pullSecrets: [{name: registry}]}
certificates: {nodes: eider-nodes, dns: ns-example-org, http: ns-example-org}
dnsOver: [tls, quic, https]
service: {type: LoadBalancer, perNode: true, split: true, externalTrafficPolicy: Cluster, annotations: {a: b},
  spec: {loadBalancerClass: example.org/internal}}
api: {type: LoadBalancer, annotations: {a: b}}
metrics:
  annotations: false
  serviceMonitor: {enabled: true, labels: {release: prometheus}, endpoint: {interval: 10s}}
  prometheusRule: {enabled: true, labels: {release: prometheus}}
`,
			wants: []string{
				`name: "eider-2-tcp"`, "name: dns-quic", "query_https_loc", "port: 853", "scheme: HTTPS", "insecureSkipVerify: true",
				`expr: up{job="eider-api",namespace="dns"} == 0`, "{{ $labels.instance }} has no leader",
			},
		},
		{
			name: "configuration keys, a backup volume and pod placement",
			values: minimalChartValues + `
replicas: 5
config:
  cluster: prod
  auto_zone: true
  auto_join: false
  http_auth: true
  query_acl: {deny: [192.0.2.0/24]}
  limits: {rrl: 500, transfer_rate: 67108864}
  backup: {every: 6h}
nodeConfig: {stale_limit: 24h, labels: {site: "north & south"}}
backupVolume: {persistentVolumeClaim: {claimName: dns-backups}}
storage: {size: 10Gi, className: "on"}
args: [--log-level, debug]
extraVolumes: [{name: geoip, configMap: {name: countries}}]
extraVolumeMounts: [{name: geoip, mountPath: /etc/geoip}]
podAnnotations: {a: b}
podLabels: {c: d}
nodeSelector: {disk: ssd}
tolerations: [{key: dns, operator: Exists, effect: NoSchedule}]
affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution:
  {nodeSelectorTerms: [{matchExpressions: [{key: dns, operator: Exists}]}]}}}
priorityClassName: system-cluster-critical
fullnameOverride: "no"
`,
			wants: []string{
				"no-4.json: |", `"cluster": "prod"`, `"auto_join": false`, `"dir": "/var/backups/eider"`,
				`"transfer_rate": 67108864`, `storageClassName: "on"`, "mountPath: /etc/geoip", "name: countries",
			},
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			objects, helmError := renderChart(t, "eider", tt.values)
			require.Empty(t, helmError)

			t.Run("kubecheck", func(t *testing.T) {
				assert.Empty(t, kubecheckErrors(t, objects), "kubecheck rejects the chart:\n%s", objects)
			})

			for _, want := range tt.wants {
				assert.Contains(t, objects, want)
			}

			for pod, config := range podConfigs(t, objects) {
				path := filepath.Join(t.TempDir(), pod+".json")
				require.NoError(t, os.WriteFile(path, []byte(config), 0o600))
				out, err := exec.Command(Binary, "config", "check", "-c", path).CombinedOutput()
				assert.NoError(t, err, "config check failed %s:\n%s", config, out)
			}
		})
	}
}

// podConfigs returns the configuration of each pod by pod name.
func podConfigs(t *testing.T, objects string) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^  (\S+-\d+)\.json: \|\n((?:    .*\n)+)`).FindAllStringSubmatch(objects, -1) {
		found[m[1]] = strings.ReplaceAll(m[2], "\n    ", "\n")
	}
	require.NotEmpty(t, found, "no configurations in\n%s", objects)
	return found
}

// Adding replicas does not restart running pods; changing the configuration does.
func TestChartRestartsPodsOnConfigChange(t *testing.T) {
	t.Parallel()
	checksum := func(extra string) string {
		objects, helmError := renderChart(t, "eider", minimalChartValues+extra)
		m := regexp.MustCompile(`checksum/config: (\w+)`).FindStringSubmatch(objects)
		require.NotNil(t, m, "no checksum: %s%s", helmError, objects)
		return m[1]
	}
	three := checksum("replicas: 3\n")
	assert.Equal(t, three, checksum("replicas: 5\n"), "scaling from three to five replicas restarts the existing pods")
	assert.Equal(t, three, checksum(kubernetesBlock(t, "addresses")), "public addresses restart the pods")
	assert.NotEqual(t, three, checksum("config: {auto_zone: true}\n"), "a configuration change does not restart the pods")
}

// Argo CD renders the chart again and again, and applies each difference.
func TestChartIsDeterministic(t *testing.T) {
	t.Parallel()
	const keys = `
sync:
  owner: chart
  keys: {a: {}, b: {}, c: {secretName: own}, d: {}}
  zones: {a.test: {records: first}, 0/25.test: {records: second}}
`
	first, helmError := renderChart(t, "eider", minimalChartValues+keys)
	require.Empty(t, helmError)

	second, _ := renderChart(t, "eider", minimalChartValues+keys)
	assert.Equal(t, first, second)
}

// An empty list of names in a Role would allow all claims of the namespace.
func TestChartWithOneReplicaMayDeleteNothing(t *testing.T) {
	t.Parallel()
	objects, helmError := renderChart(t, "eider", minimalChartValues+"replicas: 1\ncertificates: {nodes: own}\n")
	require.Empty(t, helmError)

	require.Contains(t, objects, "verbs: [list]")
	assert.NotContains(t, objects, "verbs: [delete]")
	assert.NotContains(t, objects, "resources: [secrets]")
}

// Invalid values are rejected with a message that explains the fix.
func TestChartRejectsInvalidValues(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ release, values, want string }{
		{"eider", "", "--set image.repository=registry.example.org/eider"},
		{"eider", minimalChartValues + "sync: {zones: {a.test: {}}}\n", "sync.owner is not set"},
		{"eider", minimalChartValues + "sync: {owner: a, zones: {a.test: {dnssec: on}}}\n", "dnssec"},
		{"eider", minimalChartValues + "sync: {owner: a, zones: {a.test: {file: a.zone}}}\n", `Give its text as "records"`},
		{"eider", minimalChartValues + "sync: {owner: a, keys: {dhcp_key: {}}}\n", "give it a secretName"},
		{"eider", minimalChartValues + "service: {publicAddresses: [192.0.2.1, 192.0.2.2]}\n", "all pods share one Service"},
		{"eider", minimalChartValues + "service: {publicAddresses: [192.0.2.256]}\n", "publicAddresses"},
		{"eider", minimalChartValues + "metrics: {prometheusRule: {enabled: true}}\n", "metrics.serviceMonitor.enabled=true"},
		{"eider", minimalChartValues + "replicas: 4\n", "4 nodes tolerate no more failures than 3. Use 3 or 5."},
		{"eider", minimalChartValues + "replicas: 0\n", "replicas"},
		{"eider", minimalChartValues + "replica: 3\n", "replica"},
		{"a-name-that-is-much-too-long-for-pods-of-the-chart", minimalChartValues, "--set fullnameOverride=dns"},
		{"9dns", minimalChartValues, "must start with a letter"},
		{"eider", minimalChartValues + "config: {nodes: {}, plaintext: true}\n", "config.plaintext is set by the chart"},
		{"eider", minimalChartValues + "nodeConfig: {http_loc: ':80'}\n", "nodeConfig.http_loc is set by the chart"},
		{"eider", minimalChartValues + "nodeConfig: {voter: false}\n", "eider cluster demote"},
		{"eider", minimalChartValues + "service: {nodeAnnotations: [{a: b}]}\n", "--set service.perNode=true"},
		{"eider", minimalChartValues + "service: {type: loadbalancer}\n", "service"},
		{"eider", minimalChartValues + "storage: {size: 2 GB}\n", "storage"},
	} {
		_, helmError := renderChart(t, tt.release, tt.values)
		assert.Contains(t, helmError, tt.want, "release %s, values %q: no %q in %q", tt.release, tt.values, tt.want, helmError)
	}
}

// kubecheck detects mistakes that are injected into the rendered chart.
func TestChartCheckerFindsMistakes(t *testing.T) {
	t.Parallel()
	objects, helmError := renderChart(t, "eider", minimalChartValues)
	require.Empty(t, helmError)
	for _, tt := range []struct{ right, wrong, want string }{
		{"maxUnavailable: 1", "maxUnavailble: 1", "unknown field"},
		{"containerPort: 8053", "containerPort: 80530", "must be between 1 and 65535"},
		{"allowPrivilegeEscalation: false", "allowPrivilegeEscalation: true", "restricted"},
		{"name: eider-api", "name: eider", "duplicate name"},
		{"serviceName: eider-nodes", "serviceName: Eider", "serviceName"},
	} {
		require.Contains(t, objects, tt.right, "no %q in\n%s", tt.right, objects)
		problems := kubecheckErrors(t, strings.Replace(objects, tt.right, tt.wrong, 1))
		assert.Contains(t, problems, tt.want, "%s: kubecheck printed %q, want %q", tt.wrong, problems, tt.want)
	}
}

// The commands of docs/containers.md build a cluster from the chart's pods.
func TestManualKubernetes(t *testing.T) {
	t.Parallel()
	runKubernetesManual(t, "standins.sh", "HELM="+chartTool(t, "helm"))
}

// A real API server accepts the chart, and an upgrade that enables encrypted DNS keeps all ports.
func TestLongAPIServer(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	bin := filepath.Dir(chartTool(t, "kube-apiserver"))
	chartTool(t, "helm")
	RequireTools(t, "etcd", "kubectl", "openssl", "ip", "unshare")
	chartPath, err := filepath.Abs(chartDir)
	require.NoError(t, err)
	script := `
kubectl create namespace dns
kubectl label namespace dns pod-security.kubernetes.io/enforce=restricted
base="-n dns --no-hooks --set image.repository=registry.example.org/eider,certificates.nodes=eider-nodes"
helm install eider "$CHART" $base
helm upgrade eider "$CHART" $base --set certificates.dns=ns
helm upgrade eider "$CHART" $base --set certificates.dns=ns --set 'dnsOver={tls,quic,https}' \
  --set service.type=LoadBalancer,service.perNode=true
ports='{range .ports[*]}{.name}:{.port}{.containerPort}/{.protocol}{"\n"}{end}'
echo service: $(kubectl -n dns get service eider-0 -o jsonpath="${ports/.ports/.spec.ports}" | sort)
echo common: $(kubectl -n dns get service eider -o jsonpath="${ports/.ports/.spec.ports}" | sort)
echo pod: $(kubectl -n dns get statefulset eider -o jsonpath="${ports/.ports/.spec.template.spec.containers[0].ports}" | sort | grep dns)
`
	path, err := filepath.Abs("testdata/kubernetes/apiserver.sh")
	require.NoError(t, err)
	cmd := exec.Command("unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
		"--propagation", "private", "bash", path)
	cmd.Dir = t.TempDir()
	cmd.Stdin = strings.NewReader(script)
	cmd.Env = append(os.Environ(), "BIN="+bin, "CHART="+chartPath)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "the script failed: %v\n%s", err, out)
	served := "dns-https:443/TCP dns-quic:853/UDP dns-tcp:53/TCP dns-tls:853/TCP dns:53/UDP"
	for _, want := range []string{
		"service: " + served,
		"common: " + served,
		"pod: dns-https:10443/TCP dns-quic:10854/UDP dns-tcp:10053/TCP dns-tls:10853/TCP dns:10053/UDP",
	} {
		assert.Contains(t, "\n"+string(out), "\n"+want+"\n", "no line %q in\n%s", want, out)
	}
}

// runKubernetesManual runs those commands of docs/containers.md that need no Job. The cluster starts,
// renews its certificates, grows, restarts pod by pod for a new configuration while it receives changes,
// and pauses. No change is lost.
func runKubernetesManual(t *testing.T, hostsScript string, env ...string) {
	t.Helper()
	RequireTools(t, "ip", "setpriv", "nsenter", "unshare", "curl")
	requireStaticBinary(t)
	namespaces := []string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "--propagation", "private"}
	if out, err := exec.Command("unshare", append(namespaces, "mount", "-t", "tmpfs", "tmpfs", "/run")...).CombinedOutput(); err != nil {
		t.Skipf("namespaces are unavailable: %v: %s", err, out)
	}

	dir := t.TempDir()
	makeChart(t, dir)

	block := func(name string) string { return kubernetesBlock(t, name) }
	const rollout = "kubectl -n dns rollout status statefulset/eider"
	upgrade := block("upgrade") + rollout

	script := strings.Join([]string{
		block("files"),
		"cat > values.yaml <<'END'\n" + minimalChartValues + block("own secret") + "END",
		"helm install eider " + chartArchive + " -n dns -f values.yaml", rollout,
		block("first zone"),
		tour(t, shippedNode{
			exec: "kubectl -n dns exec eider-0 --", query: "10.99.0.10:10053", secret: "/etc/eider/tls/secret.key",
			restart: "kubelet stop eider-0; kubelet start eider-0 /run/chart",
		}),
		"printf 'a 60 A 192.0.2.11\n@ 60 SOA ns1 h 1 2 3 4 5\n@ 60 NS ns1\nns1 60 A 192.0.2.1\n" +
			"' | kubectl -n dns exec -i eider-0 -- eider zone load example.com=/dev/stdin",
		block("certificates"),
		"for pod in eider-0 eider-1 eider-2; do " +
			`timeout 120 sh -c "until grep -q 'certificates reloaded' /run/pods/$pod/log; do sleep 0.1; done"; done`,
		"echo 'replicas: 5' >> values.yaml", upgrade,
		"kubectl -n dns exec eider-0 -- eider config reload", // the file now expects five nodes, which only matters for bootstrapping
		"echo five: $(kubectl -n dns exec eider-4 -- eider query @127.0.0.1:10053 a.example.com A | grep -c 192.0.2.11)",
		// Add records until the upgrade is done. If a node is restarting, try the next one.
		"(set +x; n=0; until [ -e upgraded ]; do n=$((n+1)); for pod in eider-0 eider-1 eider-2; do kubectl -n dns exec $pod -- eider " +
			"record add r$n.example.net A 192.0.2.1 && break; done && echo $n >> added; done) > log 2>&1 & adds=$!",
		"echo 'config: {auto_zone: true}' >> values.yaml", upgrade,
		"touch upgraded; wait $adds",
		strings.ReplaceAll(block("pause"), "--replicas=3", "--replicas=5"), rollout,
		"kubectl -n dns exec eider-0 -- eider cluster wait --all --timeout 60s",
		"for pod in eider-0 eider-1 eider-2; do echo $pod misses " +
			"$(($(wc -l < added) - $(kubectl -n dns exec $pod -- eider zone dump example.net | grep -c '^r[0-9]'))); done",
		"wc -l added",
		"kubectl -n dns exec eider-0 -- eider cluster members",
	}, "\n")

	path, err := filepath.Abs("testdata/kubernetes/" + hostsScript)
	require.NoError(t, err)
	cmd := exec.Command("unshare", append(namespaces, "bash", path)...)
	cmd.Dir = dir
	cmd.Stdin = strings.NewReader(script)
	cmd.Env = append(append(os.Environ(), "EIDER="+Binary), env...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "the commands of the manual failed:\n%s", out)

	for _, want := range []string{
		"OK /etc/eider/nodes/eider-0.json: 0 changes applied, 0 pending a restart", "five: 1", "eider-0 misses 0",
		"eider-1 misses 0", "eider-2 misses 0",
	} {
		assert.Contains(t, "\n"+string(out), "\n"+want+"\n")
	}
}
