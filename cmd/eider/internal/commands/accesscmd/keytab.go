package accesscmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/access/gss"
)

func Keytab() *cli.Command {
	return command.Group("keytab", "manage the Kerberos keys for updates with GSS-TSIG",
		command.Client(command.Changes, "import", "import the keys of a DNS service from a keytab", "FILE",
			command.Help("The cluster stores the AES keys of the services DNS/HOST in the file, encrypted with its secret. "+
				"FILE may be - for standard input.\n"+
				"Other key versions remain, so that existing tickets work after a rotation. "+
				"A version that exists with other keys is replaced.\n"+
				"A keytab grants nothing until an access rule names a principal or a realm: see `eider acl add`.",
				"eider keytab import dns.keytab"),
			option.RequestFlags(), readKeytab, importKeytab),
		command.Client(command.Other, "list", "list the services and key versions without their keys", "",
			command.Help("Entries that the connected node cannot decrypt are marked: it lacks the cluster's secret file.",
				"eider keytab list", "eider keytab list --json"),
			option.RequestFlags(), cmdline.NoArgs,
			command.PrintList((*client.Client).Keytabs, "PRINCIPAL\tKVNO\tENCRYPTION TYPES", formatKeytabEntry)),
		command.Client(command.Changes, "remove", "remove the keys of a service, or one key version", "PRINCIPAL",
			command.Help("Nodes refuse tickets for these keys, and the contexts that were negotiated with them. "+
				"Access rules and records remain.",
				"eider keytab remove DNS/ns.example.com@EXAMPLE.COM --kvno 2",
				"eider keytab remove DNS/ns.example.com@EXAMPLE.COM"),
			option.RequestFlags(&cli.Int64Flag{Name: "kvno", Usage: "remove only this key `VERSION`", DefaultText: "all"}),
			parseKeytabSelection, command.RunChange((*client.Client).RemoveKeytab)))
}

// readKeytab reads the file that the only argument names.
func readKeytab(c *cli.Context) ([]byte, error) {
	if err := cmdline.CheckArgs(c, 1, 1, "a keytab FILE, or - for standard input"); err != nil {
		return nil, err
	}
	in := c.App.Reader
	if path := c.Args().First(); path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	return io.ReadAll(io.LimitReader(in, gss.MaxKeytab+1)) // the node refuses a larger file
}

func importKeytab(ctx context.Context, c *cli.Context, node *client.Client, file []byte) error {
	done, err := node.ImportKeytab(ctx, file)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, done)
	}
	for _, e := range done.Entries {
		output.Line(c, "%s %s kvno=%d", e.Outcome, e.Principal, e.Version)
	}
	output.Line(c, "OK index=%d", done.Index)
	for _, text := range done.Skipped {
		output.Notice(c, "keytab import: skipped %s", text)
	}
	return nil
}

func parseKeytabSelection(c *cli.Context) (client.KeytabSelection, error) {
	which := client.KeytabSelection{Principal: c.Args().First()}
	if c.IsSet("kvno") {
		which.Version = new(c.Int64("kvno"))
	}
	return which, cmdline.CheckArgs(c, 1, 1, "the PRINCIPAL of a service")
}

func formatKeytabEntry(e *client.KeytabEntry) string {
	text := fmt.Sprintf("%s\t%d\t%s", e.Principal, e.Version, strings.Join(e.Types, ","))
	if !e.Usable {
		text += " (this node cannot decrypt it)"
	}
	return text
}
