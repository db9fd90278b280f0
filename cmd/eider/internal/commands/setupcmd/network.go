package setupcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"syscall"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/cmd/eider/internal/portowner"
)

// httpAttempts is the number of ports that are tried for http_loc.
const httpAttempts = 20

// adapt adds to a generated configuration what only this host knows, and checks its ports.
func (h *host) adapt(f *nodefiles.Files) error {
	n := f.Node
	listen, err := h.listenAddress(n)
	if err != nil {
		return err
	}
	if listen != "" {
		if err := n.ListenOn(listen); err != nil {
			return cmdline.Errorf(h.c, "--listen: %w", err)
		}
	}
	n.HTTPLoc = h.httpAddress(n.HTTPLoc)

	if h.current != nil && h.current.Node.ID == n.ID { // otherwise the node would start without its data
		n.DataDir = h.current.Node.DataDir
		n.RaftDir = h.current.Node.RaftDir
	}

	wanted := config.HostFile{Base: f.ConfigText, Cluster: f.Config.Cluster, Node: n, Join: f.Config.Join}
	wanted.BackupDir = cmp.Or(f.Config.Backup.Dir, h.backupDir)
	if h.current != nil {
		wanted.BackupDir = cmp.Or(h.current.Config.Backup.Dir, wanted.BackupDir)
	}
	if err := f.Configure(wanted); err != nil {
		return err
	}
	return h.checkPorts(f)
}

// listenAddress returns --listen, or "" without it. If the host lacks the address of the node, it offers
// another one on a terminal, and otherwise returns an error.
func (h *host) listenAddress(n config.Node) (string, error) {
	if h.c.IsSet("listen") || h.keepsConfig() || !errors.Is(tryListen("tcp", n.RaftBind()), syscall.EADDRNOTAVAIL) {
		return h.c.String("listen"), nil
	}
	public, _, _ := net.SplitHostPort(n.RaftLoc)
	private := cmp.Or(ownAddress(), netip.IPv4Unspecified()).String()
	question := fmt.Sprintf("This host does not have the address %s. Is it node %s behind NAT, to listen on %s? [y/n]",
		public, n.ID, private)
	if output.MayAsk(h.c) && output.PromptChoice(h.c.Context, h.c, question, "yn") == 'y' {
		return private, nil
	}
	return "", fmt.Errorf("this host does not have the address %s of node %s; "+
		"if it is the right host, and NAT forwards that address to it, add --listen %s", public, n.ID, private)
}

// httpAddress returns the http_loc of the node: with the port of --http-port, or else the current one
// without a certificate, or else with the first free port from that of preferred.
func (h *host) httpAddress(preferred string) string {
	address, text, _ := net.SplitHostPort(preferred)
	if port := h.c.Uint("http-port"); port != 0 {
		return net.JoinHostPort(address, strconv.Itoa(int(port)))
	}
	if h.current != nil && h.current.Node.HTTPLoc != "" && h.current.Node.HTTPCert == "" {
		return h.current.Node.HTTPLoc
	}

	first, _ := strconv.Atoi(text) // the configuration is valid
	for i := range httpAttempts {
		if loc := net.JoinHostPort(address, strconv.Itoa(first+i)); tryListen("tcp", loc) == nil {
			if i > 0 {
				output.Notice(h.c, "%s is in use; the web interface and metrics use %s", preferred, loc)
			}
			return loc
		}
	}
	return preferred
}

// listener is a socket that a node opens.
type listener struct{ network, address string }

func (l listener) port() string {
	_, port, _ := net.SplitHostPort(l.address)
	return port
}

// listenersOf returns the sockets for queries, the cluster, operators and HTTP. Behind NAT, the operator
// port uses the private address, like the cluster port.
func listenersOf(n config.Node) []listener {
	var list []listener
	for _, loc := range n.QueryLoc {
		list = append(list, listener{"udp", loc}, listener{"tcp", loc})
	}

	public, _, _ := net.SplitHostPort(n.RaftLoc)
	private, _, _ := net.SplitHostPort(n.RaftBind())
	if host, port, _ := net.SplitHostPort(n.OperatorLoc); host == public {
		n.OperatorLoc = net.JoinHostPort(private, port)
	}
	return append(list, listener{"tcp", n.RaftBind()}, listener{"tcp", n.OperatorLoc}, listener{"tcp", n.HTTPLoc})
}

// checkPorts returns an error if a port of the node is in use by another program, or if the host lacks its
// address. A missing permission causes only a warning.
func (h *host) checkPorts(f *nodefiles.Files) error {
	var own []listener // those of the running node, which will release them
	if h.isRunning() {
		if h.keepsConfig() {
			return nil
		}
		own = listenersOf(cmp.Or(h.current, f).Node)
	}

	for _, l := range listenersOf(h.effective(f).Node) {
		host, _, _ := net.SplitHostPort(l.address)
		isOwn := slices.ContainsFunc(own, func(other listener) bool { return other.port() == l.port() })
		switch err := tryListen(l.network, l.address); {
		case errors.Is(err, syscall.EADDRINUSE) && !isOwn:
			alternative := ""
			if host == "" && !h.c.IsSet("files") {
				alternative = ", or select one address of this host with --listen"
			}
			return fmt.Errorf("%s (%s) is in use by %s; stop it or move it to another address%s, and repeat the command",
				l.address, l.network, cmp.Or(portowner.ProcessAtPort(l.network, l.address), "another program"), alternative)
		case errors.Is(err, syscall.EADDRNOTAVAIL):
			return fmt.Errorf("this host does not have the address %s of node %s; behind NAT, "+
				"name its private address with --listen of `eider setup` or `eider cluster init`", host, f.Node.ID)
		case errors.Is(err, os.ErrPermission):
			output.NoticeOnce(h.c, "warning: the node needs root or CAP_NET_BIND_SERVICE to listen on "+l.address)
		}
	}
	return nil
}

// tryListen opens and closes a socket. It skips host names, which the node resolves and retries.
func tryListen(network, address string) error {
	host, _, err := net.SplitHostPort(address)
	if err != nil || (host != "" && net.ParseIP(host) == nil) {
		return nil
	}

	var socket io.Closer
	if network == "udp" {
		socket, err = net.ListenPacket(network, address)
	} else {
		socket, err = net.Listen(network, address)
	}
	if err != nil {
		return err
	}
	return socket.Close()
}

// ownAddress returns the first IPv4 address that other hosts may reach, or else the first IPv6 address.
// The result may be invalid.
func ownAddress() (best netip.Addr) {
	addresses, _ := net.InterfaceAddrs() // the caller does without
	for _, a := range addresses {
		prefix, err := netip.ParsePrefix(a.String())
		if err != nil || !prefix.Addr().IsGlobalUnicast() {
			continue
		}
		if prefix.Addr().Is4() {
			return prefix.Addr()
		}
		best = cmp.Or(best, prefix.Addr())
	}
	return best
}
