package main

import (
	"context"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
)

// readingCommands lists the commands that do not name the current context. They change nothing, and
// scripts do not run them to prepare a change, as they do with `cluster wait`.
var readingCommands = []string{
	"zone list", "zone show", "zone dump", "zone history", "zone diff", "zone propagation", "changes",
	"record list", "record show", "record explain", "owner list", "view list", "template list", "check", "check list",
	"dnssec status", "dnssec ds", "dnssec check", "dnssec export", "key list", "key export", "acl list", "token list", "user list",
	"session list", "certificate revoked", "cluster status", "cluster members", "cluster health", "backup", "compare", "tail",
}

// printTargetNotices prints what the command line does not show about a connection. node is nil if
// the connection has failed.
func printTargetNotices(c *cli.Context, t *target, node *client.Client) {
	warnIgnoredReason(c, node)
	if node != nil && t.context != nil && t.context.isImplicit && !slices.Contains(readingCommands, commandName(c)) {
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
