package main

import (
	"context"
	"io"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/cmd/eidertest/modeltest"
)

// parsing guards the package variables to which urfave/cli writes while it parses a command line.
var parsing sync.Mutex

// raiseTimeLimit does for a command in this process what package timelimit does for the binary.
func raiseTimeLimit(cmd *cli.Command) {
	for _, f := range cmd.Flags {
		if limit, ok := f.(*cli.DurationFlag); ok && strings.HasPrefix(limit.Usage, "time limit") && limit.Name == "timeout" {
			limit.Value = max(limit.Value, timelimit.Limit)
		}
	}
}

// runConcurrently runs a command line while others are running, and returns its exit status.
func runConcurrently(ctx context.Context, out io.Writer, args ...string) int {
	return runConcurrentlyWith(ctx, strings.NewReader(""), out, out, args)
}

// runConcurrentlyWith is like runConcurrently, with all three standard streams.
func runConcurrentlyWith(ctx context.Context, stdin io.Reader, stdout, stderr io.Writer, args []string) int {
	parsing.Lock()
	parsed := sync.OnceFunc(parsing.Unlock)
	defer parsed()
	app := newApp(stdin, stdout, stderr)
	var wrap func([]*cli.Command)
	wrap = func(commands []*cli.Command) {
		for _, cmd := range commands {
			if action := cmd.Action; action != nil {
				cmd.Action = func(c *cli.Context) error {
					parsed()
					return action(c)
				}
			}
			raiseTimeLimit(cmd)
			wrap(cmd.Subcommands)
		}
	}
	wrap(app.Commands)
	return runApp(ctx, app, append([]string{"eider"}, args...))
}

// inProcess runs nodes and commands in the process of the test.
type inProcess struct {
	t      *testing.T
	config string
	stop   map[string]func() // of the running nodes, by ID
}

func (p *inProcess) Start(n *eidertest.Node) error {
	ctx, cancel := context.WithCancel(p.t.Context())
	exited := make(chan int, 1)
	go func() { exited <- runConcurrently(ctx, io.Discard, "node", "-c", p.config, "-n", n.ID) }()
	p.stop[n.ID] = func() {
		cancel()
		if status := <-exited; status != exit.OK {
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
	status := runConcurrently(p.t.Context(), &out, args...)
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
