package main

import (
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/modeltest"
)

// inProcess runs nodes and commands in the process of the test.
type inProcess struct {
	t      *testing.T
	config string
	stop   map[string]func() // of the running nodes, by ID
}

func (p *inProcess) Start(n *eidertest.Node) error {
	ctx, cancel := context.WithCancel(p.t.Context())
	app, exited := newApp(strings.NewReader(""), io.Discard, io.Discard), make(chan int, 1)
	go func() { exited <- runApp(ctx, app, []string{"eider", "node", "-c", p.config, "-n", n.ID}) }()
	p.stop[n.ID] = func() {
		cancel()
		if status := <-exited; status != exitOK {
			p.t.Errorf("node %s exited with status %d", n.ID, status)
		}
	}
	return nil
}

func (p *inProcess) Stop(n *eidertest.Node) {
	if stop := p.stop[n.ID]; stop != nil {
		delete(p.stop, n.ID)
		stop()
	}
}

func (p *inProcess) Run(args ...string) (string, int) {
	var out strings.Builder
	status := runApp(p.t.Context(), newApp(strings.NewReader(""), &out, &out), append([]string{"eider"}, args...))
	return out.String(), status
}

func TestNodeMatchesModel(t *testing.T) {
	if eidertest.Signed() {
		t.Skip("decides itself which zones are signed")
	}
	dir := "/dev/shm" // saves the disk syncs
	if _, err := os.Stat(dir); err != nil {
		dir = ""
	}
	modeltest.Run(t, modeltest.Options{Steps: 1000, Nodes: 1, Dir: dir, Driver: func(c *eidertest.Cluster) modeltest.Driver {
		return &inProcess{t, c.Config, map[string]func(){}}
	}})
}
