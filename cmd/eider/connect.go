package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/pki"
)

const (
	// probeTimeout limits how long a node may take to respond before the next address is tried.
	probeTimeout = 2 * time.Second
	// lastProbeTimeout is the limit for the last address, often the only one. It is longer because
	// there is no alternative to a busy node.
	lastProbeTimeout = 10 * time.Second
)

// connect connects to the first node that responds. The addresses come from --socket, else from -n
// and -c, else from the data directory, else from the environment, else from the defaults: the
// working directory or the local service. In a dry run, it returns the client of a sandbox on
// that node. The caller closes the client.
func connect(c *cli.Context) (*client.Client, error) {
	how, err := parseCredentials(c)
	if err != nil {
		return nil, err
	}
	places, err := nodeAddresses(c, how.isRemote())
	if err != nil {
		return nil, err
	}
	open, err := how.clientFactory(c)
	if err != nil {
		return nil, err
	}
	var refused error
	denied := false
	var tried []string
	for i, p := range places {
		wait := probeTimeout
		if i == len(places)-1 {
			wait = lastProbeTimeout
		}
		conn, err := open(p.addr)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(c.Context, wait)
		_, err = conn.Status(ctx)
		cancel()
		if d := dryRunOf(c); err == nil && d != nil {
			return d.enter(c, conn)
		}
		if err == nil {
			return conn, nil
		}
		conn.Close()
		if why := rejection(p, err, how.isRemote()); why != nil {
			refused = cmp.Or(refused, why)
		}
		denied = denied || errors.Is(err, os.ErrPermission)
		tried = append(tried, fmt.Sprintf("   %s (%s): %s", p.addr, p.source, describeDialError(err)))
	}
	if refused != nil {
		return nil, refused
	}
	if denied {
		return nil, deniedError(strings.Join(tried, "\n"))
	}
	hint := "start a node with `eider node`, run the command in the directory of a node, or select a socket with --socket"
	if service := serviceAddresses(); len(service) > 0 && !slices.Contains(places, service[0]) {
		hint += "; the local service uses " + service[0].addr
	}
	if cert := localOperatorCert(); cert != "" && !how.isRemote() {
		hint += "; to connect to another host, use --cert " + cert
	}
	return nil, fmt.Errorf("no node responds; tried\n%s\n%s", strings.Join(tried, "\n"), hint)
}

// deniedError is returned if the user has no permission to connect to any node. It contains the
// addresses that were tried.
type deniedError string

func (e deniedError) Error() string {
	return "permission denied; tried\n" + string(e) + "\nrun the command as the user of the node, or as root with sudo"
}

// rejection returns the error of a node that responded but refused the client, or nil if there was
// no response. hasCredentials reports whether the client sent credentials.
func rejection(p nodeAddress, err error, hasCredentials bool) error {
	var said *client.RequestError
	var foreign *pki.RefusedError
	network, _ := client.SplitAddr(p.addr)
	switch {
	case errors.As(err, &said):
		return fmt.Errorf("%s (%s): %w", p.addr, p.source, said)
	case errors.As(err, &foreign):
		return fmt.Errorf("%s (%s) does not belong to the cluster of the trusted CA: %w", p.addr, p.source, foreign)
	case isTLSAlert(err):
		return fmt.Errorf("%s (%s) rejects the client certificate: %s; "+
			"to issue one: eider certificate operator NAME. To inspect it: eider certificate show FILE",
			p.addr, p.source, describeDialError(err))
	case errors.Is(err, io.EOF) && network == "tcp" && !hasCredentials:
		return fmt.Errorf("%s (%s) closes unencrypted connections; "+
			"an operator_loc requires TLS: add --ca tls/ca.pem, and --cert FILE or --token-file FILE",
			p.addr, p.source)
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

// describeDialError returns a short description of a connection error.
func describeDialError(err error) string {
	var op *net.OpError
	switch {
	case errors.Is(err, os.ErrNotExist):
		return "no such socket"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "connection refused"
	case errors.Is(err, os.ErrPermission):
		return "permission denied; only the user of the node can use the socket"
	case errors.As(err, &op):
		return op.Err.Error()
	}
	return err.Error()
}
