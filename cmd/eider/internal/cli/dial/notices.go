package dial

import (
	"context"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

type noContextNoticeKey struct{}

// WithoutContextNotice returns a ctx whose connections do not name the current context of the user.
func WithoutContextNotice(ctx context.Context) context.Context {
	return context.WithValue(ctx, noContextNoticeKey{}, true)
}

// printTargetNotices prints what the command line does not show about a connection. node is nil if
// the connection has failed.
func printTargetNotices(c *cli.Context, t *Target, node *client.Client) {
	warnExpiringCertificate(c, node)

	usesImplicitContext := t.context != nil && t.context.isImplicit
	if node != nil && usesImplicitContext && c.Context.Value(noContextNoticeKey{}) == nil {
		output.NoticeOnce(c, "using context "+t.context.name)
	}

	if !hasTokenVariable(c) {
		return
	}
	isAdminSocket := !t.credentials.isRemote()
	if node != nil && !isAdminSocket {
		network, _ := client.SplitAddr(node.Addr())
		isAdminSocket = network == "unix"
	}
	switch {
	case isAdminSocket:
		output.NoticeOnce(c, "warning: $"+option.TokenVariable+" is ignored at the admin socket, which allows everything; "+
			"to use the token, select an operator_loc with a context or --ca")
	case os.Getenv(option.CertVariable) != "":
		output.NoticeOnce(c, "warning: $"+option.TokenVariable+" is ignored, because $"+option.CertVariable+" is set")
	}
}

// warnExpiringCertificate warns on a terminal if a certificate of a node is due for renewal. Scripts get
// no such line, since cron would mail it.
func warnExpiringCertificate(c *cli.Context, node *client.Client) {
	if node == nil || !output.IsTerminal(c.App.ErrWriter) {
		return
	}
	ctx, cancel := context.WithTimeout(c.Context, ProbeTimeout)
	defer cancel()
	if status, err := node.Status(ctx); err == nil && monitor.CertificateWarning(&status) != "" {
		output.NoticeOnce(c, "warning: "+monitor.CertificateWarning(&status)+"; `eider cluster health` shows how to renew it")
	}
}
