package nodecmd

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cmd/eider/internal/commands/accesscmd"
)

// defaultWebLoc is the address of the web interface of a node without a configuration.
const defaultWebLoc = "127.0.0.1:10083"

// freeWebLoc returns defaultWebLoc, or another loopback address if that port is in use, since the
// web interface must not prevent a node from starting. It returns "" if no port is available.
func freeWebLoc() string {
	for _, addr := range []string{defaultWebLoc, "127.0.0.1:0"} {
		if l, err := net.Listen("tcp", addr); err == nil {
			defer l.Close()
			return l.Addr().String()
		}
	}
	return ""
}

// printWelcome shows the first steps with a node that runs without a configuration.
func printWelcome(ctx context.Context, w io.Writer, n config.Node) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	conn := client.New(n.AdminLoc)
	defer conn.Close()
	var link string
	if created, err := conn.WebLink(ctx); err != nil {
		link = "not available: " + err.Error()
	} else {
		link = created.Link
	}
	if tunnel := accesscmd.Tunnel(conn, link); tunnel != "" {
		link += "\n      (on another computer, first run: " + tunnel + ")"
	}
	selectNode := ""
	if n.DataDir != config.DefaultDataDir {
		selectNode = " -d " + n.DataDir
	}
	host, port, _ := net.SplitHostPort(n.QueryLoc[0])
	fmt.Fprintf(w, `Eider is running as a single node, on this host only. Its data is in %s.

DNS:  %s, port %s
Web:  %s
      (this link signs you in, and is valid for 10 minutes)

Try this in another terminal, in this directory:

  %[5]s zone create%[6]s example.com --ns ns1.example.com=192.0.2.1 --ns ns2.example.com=192.0.2.2
  %[5]s query @%[7]s ns1.example.com A

Press Ctrl-C to stop the node.
`, n.DataDir, host, port, link, os.Args[0], selectNode, n.QueryLoc[0])
}
