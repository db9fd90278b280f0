package nodes_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// `cluster init --witness` writes a witness, and suggests commands that only query full nodes. It
// starts nothing.
func TestInitWithWitness(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 0, nil)
	out := RunEider(t, c, "cluster", "init", "new", "--node", "ns1=192.0.2.1", "--node", "ns2=192.0.2.2", "--witness", "nas=192.0.2.3")
	for _, want := range []string{"node-nas.pem", "--ns ns1.example.org=192.0.2.1 --ns ns2.example.org=192.0.2.2\n", "dig @192.0.2.1 "} {
		if !strings.Contains(out, want) {
			t.Errorf("missing %q in:\n%s", want, out)
		}
	}
	text, err := os.ReadFile(filepath.Join(c.Dir, "new", "cluster-config.json"))
	if err != nil || !strings.Contains(string(text), `"nas": {"raft_loc": "192.0.2.3:4321", "witness": true,`) {
		t.Errorf("configuration: %s, %v", text, err)
	}
}

// A witness serves no zone, so `zone propagation` does not list it.
func TestPropagationOmitsWitness(t *testing.T) {
	t.Parallel()
	c, _, full := NewWitnessCluster(t)
	StartWitnessCluster(t, c)
	out := RunEider(t, c, "zone", "propagation", "zone.test", SocketOption(full[0]))
	if strings.Contains(out, "node 0") || !strings.Contains(out, "node 2") {
		t.Errorf("zone propagation:\n%s", out)
	}
}
