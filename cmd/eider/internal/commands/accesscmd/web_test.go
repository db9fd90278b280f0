package accesscmd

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
			t.Errorf("%s: printed %q, want a warning: %t", tt.name, stderr.String(), tt.warns)
		}
	}
}

// Browsers can open the sign-in link that `make run` prints.
func TestExampleConfigAvoidsBlockedPorts(t *testing.T) {
	conf, err := config.Load("../../../../../cluster-config.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range conf.Nodes {
		if _, port, _ := net.SplitHostPort(n.HTTPLoc); port == "" || slices.Contains(blockedPorts, port) {
			t.Errorf("node %s: browsers block the port of %s", n.ID, n.HTTPLoc)
		}
	}
}

// For a link to a loopback address, the port forwarding command is printed.
func TestTunnelCommand(t *testing.T) {
	for _, tt := range []struct {
		name, link string
		isPod      bool
		want       string
	}{
		{"an IPv4 loopback address", "http://127.0.0.1:10083/ui/#link=a", false, "ssh -N -L 10083:127.0.0.1:10083 ns1"},
		{"an IPv6 loopback address", "http://[::1]:8080/ui/#link=a", false, "ssh -N -L '8080:[::1]:8080' ns1"},
		{"localhost", "http://localhost:8080/ui/#invite=a", false, "ssh -N -L 8080:localhost:8080 ns1"},
		{"in a pod", "http://localhost:9153/ui/#link=a", true, "kubectl port-forward ns1 9153"},
		{"an external URL", "https://dns.example.org/ui/#link=a", false, ""},
		{"a public address", "https://192.0.2.1:8443/ui/#link=a", false, ""},
	} {
		if got := tunnelCommand(tt.link, "ns1", tt.isPod); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}
