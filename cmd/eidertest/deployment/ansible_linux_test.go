package deployment_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

// An invalid configuration stops the playbook of docs/offline-ca.md before it contacts any host.
func TestManualAnsible(t *testing.T) {
	t.Parallel()
	RequireTools(t, "ansible-playbook")
	dir := t.TempDir()
	examples, err := filepath.Abs("../../../examples")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(examples, filepath.Join(dir, "examples")))
	files, play, _ := strings.Cut(strings.TrimSpace(ManualBlock(t, "ansible:")), "\n")
	cmd := exec.Command("bash",
		"-c", strings.Join([]string{files, `sed -i 's/"cluster"/"auto_zoen": true, &/' prod/cluster-config.json`, play}, " &&\n"))
	cmd.Dir = dir
	cmd.Env = append(ansibleEnv(dir), "ANSIBLE_SSH_COMMON_ARGS=-o ProxyCommand=false") // no host is reachable
	out, err := cmd.CombinedOutput()
	for _, want := range []string{"auto_zoen: unknown key", "unreachable=0    failed=1 "} {
		require.Error(t, err, string(out))
		assert.Contains(t, string(out), want)
	}
}

// ansibleEnv returns the environment for Ansible, which writes its own files to home.
func ansibleEnv(home string) []string {
	return append(os.Environ(), "PATH="+timelimit.Dir(Binary)+":"+os.Getenv("PATH"), "HOME="+home, "LC_ALL=C.UTF-8",
		"ANSIBLE_SSH_TRANSFER_METHOD=piped", "ANSIBLE_PIPELINING=1", "ANSIBLE_NOCOLOR=1", "ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3")
}

// The role in examples/ansible sets up nodes with the commands of docs/offline-ca.md. A second run
// deploys a changed configuration and restarts nodes if a key requires it, also after a failed run.
// An invalid configuration reaches no host.
func TestLongManualAnsible(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	nodes := []string{"ns1", "ns2", "ns3"}
	RequireTools(t, "ansible-playbook", "dpkg", "dig", "setpriv", "nsenter")
	if exec.Command("/usr/bin/python3", "-c", "import apt").Run() != nil {
		t.Skip("python3-apt is not installed; Ansible needs it to install packages")
	}
	dist := os.Getenv(packagesEnv)
	if dist == "" {
		dist = makePackages(t)
	}
	if !RunInNamespaces(t, packagesEnv+"="+dist) {
		return
	}

	hostsScript, err := filepath.Abs("testdata/machines.sh")
	require.NoError(t, err)
	examples, err := filepath.Abs("../../../examples")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(examples, filepath.Join(dist, "examples")))
	block := strings.ReplaceAll(ManualBlock(t, "ansible:"), "amd64", runtime.GOARCH)
	files, play, _ := strings.Cut(strings.TrimSpace(block), "\n")

	cmd := exec.Command("bash", hostsScript)
	cmd.Dir = dist
	cmd.Env = ansibleEnv(dist)
	cmd.Stdin = strings.NewReader(strings.Join([]string{
		// The first run starts only ns1.
		files, "ssh ns2 mkdir /var/cache/eider.deb", "! " + play, "ssh ns2 rm -r /var/cache/eider.deb", play,
		"export EIDER_SOCKET=192.0.2.1:8053 EIDER_CA=$PWD/prod/tls/ca.pem EIDER_CERT=$PWD/prod/tls/operator-admin.pem",
		"eider zone create example.org", "eider record add www.example.org A 192.0.2.10",
		"eider cluster wait --all --zone example.org", fmt.Sprintf("echo answer: $(dig @192.0.2.%d +short www.example.org A)", len(nodes)),
		`sed -i 's/"cluster"/"auto_zone": true, "limits": {"workers": 1}, &/' prod/cluster-config.json`,
		// An earlier run has stopped after it copied the files to ns2, and during an upgrade of ns3.
		"ssh ns2 'cat > /etc/eider/cluster-config.json' < prod/cluster-config.json",
		`ssh ns3 "echo invalid > /etc/eider/cluster-config.json; ! dpkg -i /var/cache/eider.deb"`, play,
		"ssh ns3 dpkg-query -s eider",
		`sed -i 's/"cluster"/"auto_zoen": true, &/' prod/cluster-config.json`, "! " + play,
		fmt.Sprintf("for n in $(seq %d); do echo starts: $(ssh 192.0.2.$n grep -c msg=answering /var/log/eider.log); done", len(nodes)),
		tour(t, packagedNode),
		// A wrong secret gets no further than the first host, which keeps the right one.
		`sed -i 's/"auto_zoen": true, //' prod/cluster-config.json`, "cp prod/secret.key right.key",
		"tr 0-9a-f a-f0-9 < right.key > prod/secret.key", "! " + play,
		"ssh ns1 'cat /etc/eider/secret.key.*~' | cmp right.key", "ssh ns2 cat /etc/eider/secret.key | cmp right.key",
	}, "\n"))

	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	require.NoError(t, err)
	for want, times := range map[string]int{
		"\nanswer: 192.0.2.10\n":     1,
		"\nstarts: 2\n":              len(nodes),
		"install ok installed":       1,
		"auto_zoen: unknown key":     1,
		"unreachable=0    failed=1 ": 3,
	} {
		assert.GreaterOrEqual(t, strings.Count(string(out), want), times, "occurrences of %q", want)
	}
}
