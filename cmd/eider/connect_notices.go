package main

import (
	"context"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
)

type noContextNoticeKey struct{}

// withoutContextNotice returns a ctx whose connections do not name the current context of the user.
func withoutContextNotice(ctx context.Context) context.Context {
	return context.WithValue(ctx, noContextNoticeKey{}, true)
}

// printTargetNotices prints what the command line does not show about a connection. node is nil if
// the connection has failed.
func printTargetNotices(c *cli.Context, t *target, node *client.Client) {
	warnIgnoredReason(c, node)
	if node != nil && t.context != nil && t.context.isImplicit && c.Context.Value(noContextNoticeKey{}) == nil {
		printNoticeOnce(c, "using context "+t.context.name)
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
		printNoticeOnce(c, "warning: $"+tokenVariable+" is ignored at the admin socket, which allows everything; "+
			"to use the token, select an operator_loc with a context or --ca")
	case os.Getenv(certVariable) != "":
		printNoticeOnce(c, "warning: $"+tokenVariable+" is ignored, because $"+certVariable+" is set")
	}
}

// printedNotice is the context key of a notice that a command has printed.
type printedNotice string

// printNoticeOnce is printNotice for commands that may connect several times.
func printNoticeOnce(c *cli.Context, text string) {
	if c.Context.Value(printedNotice(text)) == nil {
		c.Context = context.WithValue(c.Context, printedNotice(text), true)
		printNotice(c, "%s", text)
	}
}
