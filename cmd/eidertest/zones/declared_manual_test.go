package zones_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// writeManualFiles writes a variant of the file of docs/git.md to a directory, with the files that it names.
func writeManualFiles(t *testing.T, dir, text string) {
	writeFileIn(t, dir, "eider.json", text)
	writeFileIn(t, dir, "secrets/external-dns", secretNumber(1)+"\n")
	for _, apex := range []string{"example.org", "corp.internal"} {
		writeFileIn(t, dir, "zones/"+apex+".zone", declaredZoneStart+"www A 192.0.2.80\n")
	}
}

func TestDeclaredFileOfManualServesRealClients(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the file decides which zones are signed")
	RequireTools(t, "nsupdate")
	RequireServers(t, otherservers.Knot)
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)

	c := startClusterWithSecret(t)
	c.Env = append(c.Env, "NS2_SECRET="+secretNumber(2))
	node := c.Nodes[0]
	text := strings.Replace(ManualBlock(t, "declared file:"), "192.0.2.53", fmt.Sprint("127.0.0.1@", ports[0]), 1)
	writeManualFiles(t, c.Dir, text)
	shown := Run(t, c, "sync", "--yes", "eider.json")

	startKnot := func() *otherservers.Server {
		dir := t.TempDir()
		zone := otherservers.Zone{Apex: "example.org", File: filepath.Join(dir, "zone"), Primaries: []string{node.Query}, Key: "ns2"}
		return otherservers.Knot.StartForTest(t, otherservers.Setup{
			Dir: dir, Port: ports[0], Keys: []otherservers.Key{{Name: "ns2", Secret: secretNumber(2)}},
			Zones: []otherservers.Zone{zone},
		})
	}
	host, port := HostPort(t, node)
	update := func(name string) (string, error) {
		script := fmt.Sprintf("server %s %s\nzone example.org\nupdate add %s.example.org 60 A 192.0.2.7\nsend\n", host, port, name)
		return RunProgram(t, nil, script, "nsupdate", "-v", "-y", "hmac-sha256:external-dns:"+secretNumber(1))
	}

	// Both clients work.
	knot := startKnot()
	testenv.Until(t, "Knot DNS has the zone", func() bool { return FirstAnswer(knot.Addr, "www.example.org.", dns.TypeA) != "" })
	out, err := update("app")
	require.NoError(t, err, out)
	testenv.Until(t, "Knot DNS has the update", func() bool { return FirstAnswer(knot.Addr, "app.example.org.", dns.TypeA) != "" })
	wantNoAnswer(t, node, "www.corp.internal.", dns.TypeA)
	Run(t, c, "sync", "--check", "eider.json")

	// Their keys leave the file.
	withoutKeys := regexp.MustCompile(`(?m)^.*("secret_|--key).*\n|, "notify": "[^"]*"`).ReplaceAllString(text, "")
	writeManualFiles(t, c.Dir, withoutKeys)
	RunLines(t, c, "sync --yes eider.json", "sync --check eider.json")

	out, err = update("late")
	require.Error(t, err, out)
	assert.Contains(t, out, "BADKEY")
	WaitData(t, node, "app.example.org.", dns.TypeA, "192.0.2.7")

	knot.Stop()
	knot = startKnot()
	refusal := regexp.MustCompile(`BADKEY|failed to verify TSIG`) // depends on its release
	testenv.Until(t, "Knot DNS is refused", func() bool { return refusal.MatchString(knot.Log()) })
	assert.Empty(t, FirstAnswer(knot.Addr, "www.example.org.", dns.TypeA))

	// The manual also shows the conflict after a rotation.
	writeManualFiles(t, c.Dir, text)
	RunLines(t, c, "sync --yes eider.json", "key rotate ns2")
	conflict, err := c.Run("sync", "--yes", "eider.json", SocketOption(node))
	require.Error(t, err, conflict)
	CheckShownOutput(t, "declared", shown+conflict)
}

func TestAnsibleAppliesDeclaredFile(t *testing.T) {
	t.Parallel()
	RequireTools(t, "ansible-playbook")
	c := startClusterWithSecret(t)
	examples, err := filepath.Abs("../../../examples")
	require.NoError(t, err)
	require.NoError(t, os.Symlink(examples, filepath.Join(c.Dir, "examples")))
	writeManualFiles(t, filepath.Join(c.Dir, "dns"), ManualBlock(t, "declared file:"))

	// All hosts of the inventory are this one.
	play := strings.TrimSpace(ManualBlock(t, "declared with Ansible:")) +
		` -e '{"ansible_connection": "local", "ansible_become": false, "ansible_python_interpreter": "{{ ansible_playbook_python }}"}'`
	env := []string{"HOME=" + t.TempDir(), "LC_ALL=C.UTF-8", "ANSIBLE_NOCOLOR=1", "ANSIBLE_PIPELINING=1", "NS2_SECRET=" + secretNumber(2)}

	first := RunShell(t, c, play, env...)
	second := RunShell(t, c, play, env...)

	assert.Contains(t, first, "changed=1")
	assert.NotContains(t, second, "changed=1")
	assert.Equal(t, secretNumber(1), secretOf(t, c, "external-dns."))
}
