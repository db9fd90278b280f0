package main

import (
	"bytes"
	"net"
	"slices"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
)

func TestWarnBlockedPort(t *testing.T) {
	for _, tt := range []struct {
		name, link string
		warns      bool
	}{
		{"a port that browsers block", "http://127.0.0.1:10080/ui/#link=a", true},
		{"an allowed port", "http://127.0.0.1:10083/ui/#link=a", false},
		{"the default port", "https://dns.example.org/ui/#link=a", false},
	} {
		var stderr bytes.Buffer
		warnBlockedPort(cli.NewContext(&cli.App{ErrWriter: &stderr}, nil, nil), tt.link)
		if (stderr.Len() > 0) != tt.warns {
			t.Errorf("%s: %q", tt.name, stderr.String())
		}
	}
}

// Browsers can open the sign-in link that `make run` prints.
func TestExampleConfigAvoidsBlockedPorts(t *testing.T) {
	conf, err := config.Load("../../cluster-config.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range conf.Nodes {
		if _, port, _ := net.SplitHostPort(n.HTTPLoc); port == "" || slices.Contains(blockedPorts, port) {
			t.Errorf("node %s: browsers block the port of %s", n.ID, n.HTTPLoc)
		}
	}
}
