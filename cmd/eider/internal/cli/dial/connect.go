// Package dial finds the node that the flags, the environment or a context select, and returns a
// client for it.
package dial

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

const (
	// ProbeTimeout limits how long a node may take to respond before the next address is tried.
	ProbeTimeout = 2 * time.Second
	// lastProbeTimeout is the limit for the last address, often the only one. It is longer because
	// there is no alternative to a busy node.
	lastProbeTimeout = 10 * time.Second
)

// Node connects to a node. The addresses come from the flags, else from the environment, else from
// the defaults: the working directory, the current context or the local service. In a dry run, it
// returns the client of a sandbox on that node. The caller closes the client.
//
// Node also stores the Target in c.Context, where functions such as RememberRevocations find it.
func Node(c *cli.Context) (*client.Client, error) {
	t, err := ParseTarget(c)
	if err != nil {
		return nil, err
	}
	c.Context = context.WithValue(c.Context, targetKey{}, t)

	node, err := t.Connect(c)
	printTargetNotices(c, t, node)
	if err == nil && t.distrusted != "" {
		output.Warning(c, "the certificate of %s is not trusted, so another node was used; "+
			"if the CA was replaced, that node may be outdated or stolen: get the new ca.pem", t.distrusted)
	}

	if request, ok := c.Context.Value(sandboxKey{}).(*SandboxRequest); ok && err == nil {
		return request.enter(c, node)
	}
	return node, err
}

// targetKey is the context key of the target to which a command has connected.
type targetKey struct{}

// Target contains the nodes to which a command may connect.
type Target struct {
	Addresses   []nodeAddress
	credentials Credentials
	open        func(addr string) (*client.Client, error)
	NodeID      string         // of the only acceptable node; empty: any
	context     *chosenContext // nil: none
	moreHint    string         // appended to the advice if no node responds
	distrusted  string         // address whose certificate Connect has refused, although another node responded
}

// ParseTarget returns the nodes that the command selects, without connecting to them.
func ParseTarget(c *cli.Context) (*Target, error) {
	given, err := ParseCredentials(c)
	if err != nil {
		return nil, err
	}

	t := &Target{credentials: given, NodeID: c.String(option.Node)}
	chosen, err := chooseContext(c, given)
	switch {
	case err != nil:
		return nil, err
	case chosen != nil:
		if err := chosen.checkOneNode(c); err != nil {
			return nil, err
		}
		t.context = chosen
		t.Addresses = chosen.addresses(c)
		t.credentials = chosen.complete(given)
	default:
		if t.Addresses, err = NodeAddresses(c, given.isRemote()); err != nil {
			return nil, err
		}

		isSelectedByFlag := c.IsSet("socket") || c.IsSet(option.DataDir) || c.IsSet(option.Config)
		if isSelectedByFlag || selectsInDefaultConfig(c) {
			t.NodeID = "" // these have selected the node
		}
		if !isSelectedByFlag && os.Getenv(option.SocketVariable) == "" {
			t.moreHint = overriddenContextHint()
		}
	}

	t.open, err = t.credentials.clientFactory(c)
	return t, err
}

// ContextCA returns the CA file of the context that has selected the nodes, or "".
func (t *Target) ContextCA() string {
	if t.context == nil {
		return ""
	}
	return t.context.CA
}

// isRemoteCluster reports whether all addresses are the operator_loc of nodes of one cluster.
func (t *Target) isRemoteCluster() bool {
	return t.credentials.isRemote() && !slices.ContainsFunc(t.Addresses, func(a nodeAddress) bool {
		network, _ := client.SplitAddr(a.Addr)
		return network == "unix"
	})
}

// Connect returns the client of one of the nodes. Unlike Node, it prints no notices and opens no sandbox.
// The client fails over if there are several addresses of a remote cluster, and no NodeID.
func (t *Target) Connect(c *cli.Context) (*client.Client, error) {
	nodes := make([]*client.Client, len(t.Addresses))
	for i, p := range t.Addresses {
		var err error
		if nodes[i], err = t.open(p.Addr); err != nil {
			return nil, err
		}
	}

	start := time.Now()
	found := t.selectNode(c.Context, nodes)
	for i, err := range found.Errors {
		if _, ok := errors.AsType[*pki.RefusedError](err); ok {
			t.distrusted = t.Addresses[i].Addr
		}
	}

	hasAlternatives := t.NodeID == "" && len(nodes) > 1
	if found.Node != nil && hasAlternatives && t.isRemoteCluster() {
		if time.Since(start) >= slowSelection {
			defer t.context.startWith(c, slices.Index(nodes, found.Node)) // once the node has caught up
		}
		return found.WithFailover(c.Context, nodes), nil
	}

	for _, node := range nodes {
		if node != found.Node {
			node.Close()
		}
	}
	switch {
	case found.Node == nil:
		return nil, t.explainFailure(found.Errors)
	case t.NodeID != "" && found.Status.ID != t.NodeID:
		defer found.Node.Close()
		return t.connectThrough(c, found)
	}
	return found.Node, nil
}

// selectNode returns the first node that responds. In a remote cluster, it prefers the node with the
// NodeID, or else one that knows a leader.
func (t *Target) selectNode(ctx context.Context, nodes []*client.Client) client.Selection {
	preferred := client.KnowsLeader
	if t.NodeID != "" {
		preferred = func(st *monitor.NodeStatus) bool { return st.ID == t.NodeID }
	}

	selectWithin := func(timeout time.Duration, nodes ...*client.Client) client.Selection {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return client.Select(ctx, nodes, preferred)
	}

	if t.isRemoteCluster() {
		return selectWithin(lastProbeTimeout, nodes...)
	}

	var failures []error
	for i, node := range nodes { // one at a time, since they may belong to different clusters
		timeout := ProbeTimeout
		if i == len(nodes)-1 {
			timeout = lastProbeTimeout
		}
		found := selectWithin(timeout, node)
		if found.Node != nil {
			return found
		}
		failures = append(failures, found.Errors...)
	}
	return client.Selection{Errors: failures}
}

// connectThrough connects to the node with the NodeID, whose address it gets from another node.
func (t *Target) connectThrough(c *cli.Context, other client.Selection) (*client.Client, error) {
	if !t.isRemoteCluster() {
		return nil, fmt.Errorf("-n %s: the node on this host is %s; to connect to other hosts, create a context: eider context add",
			t.NodeID, other.Status.ID)
	}

	ctx, cancel := context.WithTimeout(c.Context, lastProbeTimeout)
	defer cancel()
	status, err := other.Node.Cluster(ctx)
	if err != nil {
		return nil, fmt.Errorf("-n %s: %w", t.NodeID, err)
	}
	addr, err := operatorAddress(status.Nodes, t.NodeID)
	if err != nil {
		return nil, fmt.Errorf("-n: %w", err)
	}

	direct := &Target{
		Addresses:   []nodeAddress{{addr, "operator_loc of node " + t.NodeID}},
		credentials: t.credentials, open: t.open,
	}
	node, err := direct.Connect(c)
	if err != nil {
		return nil, err
	}

	if st, err := node.Status(ctx); err != nil || st.ID != t.NodeID {
		node.Close()
		return nil, fmt.Errorf("-n: node %s does not respond at its operator_loc %s; select its address with --socket", t.NodeID, addr)
	}
	return node, nil
}

// operatorAddress returns the address at which one of nodes accepts operators.
func operatorAddress(nodes []monitor.NodeStatus, id string) (string, error) {
	var ids []string
	for i := range nodes {
		n := &nodes[i]
		ids = append(ids, n.ID)
		host, port, err := net.SplitHostPort(n.OperatorAddr)
		switch {
		case n.ID != id:
			continue
		case n.AwaitsAdmission():
			return "", fmt.Errorf("node %s is running, but no leader has admitted it; omit -n to use another node", id)
		case n.Failure == consensus.FailureHandshake:
			return "", fmt.Errorf("another member cannot use the connection to node %s: %s; "+
				"if a node has missed a new CA, see members.md#renew-the-certificate-of-a-member", id, n.Error)
		case n.Role == monitor.RoleUnreachable:
			return "", fmt.Errorf("node %s does not respond; omit -n to use another node", id)
		case err != nil:
			return "", fmt.Errorf("node %s reports no operator_loc; run the command on its host, or select its address with --socket", id)
		case host == "" || net.ParseIP(host).IsUnspecified():
			host, _, _ = net.SplitHostPort(n.RaftAddr)
		}
		return net.JoinHostPort(host, port), nil
	}
	return "", fmt.Errorf("unknown node %q; valid nodes: %s", id, strings.Join(ids, ", "))
}

// explainFailure returns the error for the failures of all addresses, which are in the order of t.Addresses.
func (t *Target) explainFailure(failures []error) error {
	denied := false
	hangs := false
	var tried []string
	for i, p := range t.Addresses {
		if why := rejection(p, failures[i], t.credentials); why != nil {
			return why
		}
		denied = denied || errors.Is(failures[i], os.ErrPermission)
		hangs = hangs || errors.Is(failures[i], context.DeadlineExceeded)
		tried = append(tried, fmt.Sprintf("   %s (%s): %s", p.Addr, p.source, DescribeDialError(failures[i])))
	}

	if denied {
		return DeniedError(strings.Join(tried, "\n"))
	}
	if hangs && !t.isRemoteCluster() {
		hint := "the node may be overloaded, be suspended or hang"
		if installed.HasService() {
			hint += "; if it is the service, restart it: sudo systemctl restart eider"
		}
		return &NoNodeError{tried, hint}
	}
	return &NoNodeError{tried, t.startHint() + t.moreHint}
}

// NoNodeError is returned if no address responds.
type NoNodeError struct {
	Tried []string // one indented line for each address
	Hint  string
}

func (e *NoNodeError) Error() string {
	return "no node responds; tried\n" + strings.Join(e.Tried, "\n") + "\n" + e.Hint
}

// startHint returns the advice for a command that has found no node.
func (t *Target) startHint() string {
	if t.isRemoteCluster() && len(t.Addresses) == 1 {
		return "try another node: -n OTHER in the directory of `eider cluster init`, or a context with all nodes (`eider context add`); " +
			"check that this node runs (on its host: systemctl status eider), and that you can reach its operator_loc"
	}
	if t.isRemoteCluster() {
		return "check that the nodes run (on their hosts: systemctl status eider), and that this host can reach their operator_loc"
	}

	start := "eider node"
	if members := MembersBeside(config.DefaultDataDir); len(members) > 0 {
		start = StartCommand(members[0].ID)
	}

	hint := "start a node with `" + start + "`, run the command in the directory of a node, or select a socket with --socket"
	service := serviceAddresses()
	usesOtherNode := len(service) > 0 && !slices.ContainsFunc(t.Addresses, func(a nodeAddress) bool { return a.Addr == service[0].Addr })
	switch {
	case usesOtherNode:
		hint = "start that node, or select a socket with --socket; the local service uses " + service[0].Addr
	case len(service) == 0 && installed.HasService() && !installed.HasDataDir():
		hint = "this host has no node; for a remote cluster, see `eider context add --help`; to run a node, see `eider setup --help`"
	case installed.HasService(): // `eider node` would start an empty node that is unrelated to it
		hint = "start the service: sudo systemctl start eider; if it fails, see journalctl -u eider"
	}

	if slices.ContainsFunc(t.Addresses, isInDataDir) {
		hint += "; if the node is running, restart it: a late mount may hide its socket"
	}
	if cert := localOperatorCert(); cert != "" && !t.credentials.isRemote() {
		hint += "; to connect to another host, use --cert " + cert
	}
	return hint
}

// isInDataDir reports whether an address is a socket next to the store of a node.
func isInDataDir(a nodeAddress) bool {
	network, path := client.SplitAddr(a.Addr)
	return network == "unix" && hasStore(filepath.Dir(path))
}

// DeniedError is returned if the user has no permission to connect to any node. It contains the
// addresses that were tried.
type DeniedError string

func (e DeniedError) Error() string {
	return "permission denied; tried\n" + string(e) + "\nrun the command as the user of the node, or as root with sudo"
}

// rejection explains a failure that shows that a node is there: it has refused the client, or the client
// has refused its certificate. It returns nil for other failures.
func rejection(a nodeAddress, err error, sent Credentials) error {
	var said *client.RequestError
	var foreign *pki.RefusedError
	var validity *pki.ValidityError
	isRejected := isTLSAlert(err) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) // a reset can overtake the alert
	network, _ := client.SplitAddr(a.Addr)

	switch {
	case errors.As(err, &said):
		return fmt.Errorf("%s (%s): %w", a.Addr, a.source, said)
	case errors.As(err, &validity):
		return fmt.Errorf("%s (%s): %w", a.Addr, a.source, validity)
	case errors.As(err, &foreign):
		return fmt.Errorf("%s (%s) does not belong to the cluster of the trusted CA: %w; "+
			"if the CA was replaced, get the new ca.pem, or renew the certificate of the node",
			a.Addr, a.source, foreign)
	case isRejected && sent.checkValidity() != nil:
		return fmt.Errorf("%s (%s) rejects the client certificate: %w", a.Addr, a.source, sent.checkValidity())
	case isTLSAlert(err):
		return fmt.Errorf("%s (%s) rejects the client certificate: %s; "+
			"to issue one: eider certificate operator NAME; to inspect it: eider certificate show FILE; "+
			"if it is valid, check that the node has the newest ca.pem and the correct time",
			a.Addr, a.source, DescribeDialError(err))
	case errors.Is(err, io.EOF) && network == "tcp" && !sent.isRemote():
		return fmt.Errorf("%s (%s) closes unencrypted connections; "+
			"an operator_loc requires TLS: add --ca tls/ca.pem, and --cert FILE or --token-file FILE",
			a.Addr, a.source)
	}
	return nil
}

// isTLSAlert reports whether the peer closed the connection with a TLS alert.
func isTLSAlert(err error) bool {
	var op *net.OpError
	for errors.As(err, &op) {
		if op.Op == "remote error" { // crypto/tls does not export a type for it
			return true
		}
		err = op.Err
	}
	return false
}

// DescribeDialError returns a short description of a connection error.
func DescribeDialError(err error) string {
	var op *net.OpError
	switch {
	case errors.Is(err, os.ErrNotExist):
		return "no such socket"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "connection refused"
	case errors.Is(err, os.ErrPermission):
		return "permission denied; only the user of the node can use the socket"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return "no response in time"
	case errors.As(err, &op):
		return op.Err.Error()
	}
	return err.Error()
}

// HintContext returns the context for requests after a change, whose result is only a hint:
// --timeout was for the change.
func HintContext(c *cli.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(c.Context, option.DefaultTimeout)
}

// WithNode connects to a node and calls do, with a context that ends after --timeout, if the command
// has that flag.
func WithNode(c *cli.Context, do func(ctx context.Context, node *client.Client) error) error {
	node, err := Node(c)
	if err != nil {
		return err
	}
	defer node.Close()

	ctx := c.Context
	if d := c.Duration("timeout"); d > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d)
		defer cancel()
	}
	return do(ctx, node)
}
