package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/operator"
)

// Options describes how to reach a cluster. An operator_loc needs CA, and either Token or Cert and
// Key. An admin socket needs only its address.
type Options struct {
	Addresses []string `json:"addresses"`          // host:port of the operator_loc of each node, or the path of an admin socket
	CA        string   `json:"ca"`                 // file with the CA certificate of the cluster
	Cert      string   `json:"cert,omitempty"`     // file with an operator certificate
	Key       string   `json:"cert_key,omitempty"` // file with its key
	Token     string   `json:"token,omitempty"`    // the token itself, of the role admin or read
}

// Connect returns a client that switches between the nodes of a cluster. It fails unless one of them
// accepts the credentials within ten seconds; wrong ones result in a [*RefusedError] or a TLS error.
// ctx applies only to this call. The caller must close the client.
func Connect(ctx context.Context, o Options) (*Client, error) {
	nodes, err := o.nodes()
	if err != nil {
		return nil, fmt.Errorf("cannot connect: %w", err)
	}

	selected := selectWithin(ctx, nodes)
	if selected.Node != nil {
		return selected.WithFailover(ctx, nodes), nil
	}

	for i, node := range nodes {
		node.Close()
		err = errors.Join(err, fmt.Errorf("cannot connect to %s: %w", node.address, asRefusal(selected.Errors[i])))
	}
	return nil, err
}

// ConnectNamed is [Connect] with the options of a context, as in `eider --context NAME`.
// [LoadContexts] returns the name of the current one.
func ConnectNamed(ctx context.Context, name string) (*Client, error) {
	file, err := LoadContexts()
	if err != nil {
		return nil, err
	}
	o, err := file.Find(name)
	if err != nil {
		return nil, err
	}
	return Connect(ctx, o)
}

// nodes checks the options, and returns a client for each address, without connecting.
func (o Options) nodes() (nodes []*Client, err error) {
	var conf *tls.Config
	switch {
	case len(o.Addresses) == 0:
		return nil, errors.New("no addresses; set Options.Addresses to the operator_loc of each node")
	case (o.Cert == "") != (o.Key == ""):
		return nil, errors.New("a certificate needs both Options.Cert and Options.Key")
	case o.Cert != "" && o.Token != "":
		return nil, errors.New("a certificate and a token name different identities; use one of them")
	case o.CA != "":
		if conf, err = (pki.Client{CA: o.CA, Cert: o.Cert, Key: o.Key}).Config(); err != nil {
			return nil, err
		}
	case o.Cert != "" || o.Token != "":
		return nil, errors.New("credentials need Options.CA, the file of the cluster's CA")
	}

	for _, addr := range o.Addresses {
		if network, _ := SplitAddr(addr); network == "unix" && conf != nil {
			return nil, fmt.Errorf("%q is not host:port; add the port, or for an admin socket omit the CA and the credentials", addr)
		}
		nodes = append(nodes, NewRemote(addr, conf, strings.TrimSpace(o.Token))) // a token file ends with a newline
	}
	return nodes, nil
}

// The reason for the changes of a request is in the header ReasonHeader. On a line connection, it
// follows ReasonLine before the RequestLine and the changes; the response is OK.
const ReasonHeader, ReasonLine = "Eider-Reason", "REASON: "

type reasonKey struct{}

// WithReason returns a context whose changes get a reason in the history.
func WithReason(ctx context.Context, reason string) context.Context {
	return context.WithValue(ctx, reasonKey{}, operator.UserReason(reason))
}

// reasonFor returns the reason to send with a request, or "". A sandbox has no history.
func (c *Client) reasonFor(ctx context.Context) string {
	if reason, ok := ctx.Value(reasonKey{}).(string); ok && c.sandbox == "" {
		return reason
	}
	return ""
}

// sendReason sends a ReasonLine, if there is a reason.
func (c *Client) sendReason(ctx context.Context, conn net.Conn) error {
	reason := c.reasonFor(ctx)
	if reason == "" {
		return nil
	}

	return sendSetupLine(conn, ReasonLine+reason)
}
