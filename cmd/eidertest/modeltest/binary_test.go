package modeltest_test

import (
	"errors"
	"flag"
	"os"
	"os/exec"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/cmd/eidertest/modeltest"
)

var nodes = flag.Int("model.nodes", 3, "number of nodes of each cluster")

func TestMain(m *testing.M) {
	eidertest.SelectEndToEndTests()
	os.Exit(m.Run())
}

// processes runs the binary. It stops nodes with SIGKILL.
type processes struct {
	*eidertest.Cluster
	t *testing.T
}

func (processes) Start(n *eidertest.Node) error { return n.Start() }

func (p processes) Stop(n *eidertest.Node) {
	n.Kill()
	if crash := n.Crash(); crash != "" {
		p.t.Errorf("node %s: %s", n.ID, crash)
	}
}

func (p processes) Run(args ...string) (string, int) {
	out, err := p.Cluster.Run(args...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return out, exit.ExitCode()
	}
	if err != nil {
		return err.Error(), -1
	}
	return out, 0
}

func TestClusterMatchesModel(t *testing.T) {
	if eidertest.Signed() {
		t.Skip("decides itself which zones its clusters sign")
	}
	bin, err := eidertest.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := timelimit.Wrap(bin); err != nil {
		t.Fatal(err)
	}

	modeltest.Run(t, modeltest.Options{Steps: 250, Nodes: *nodes, Driver: func(c *eidertest.Cluster) modeltest.Driver {
		c.Bin = bin
		return processes{c, t}
	}})
}
