package recordcmd

import (
	"context"
	"net/netip"
	"net/url"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

func parseExplainQuery(c *cli.Context, args arguments) (url.Values, error) {
	if err := cmdline.CheckCount(c, args.words, 1, 2, "NAME [TYPE]"); err != nil {
		return nil, err
	}
	owner, err := args.name(c)
	if err != nil {
		return nil, err
	}
	rrtype := args.word(1)
	if rrtype != "" {
		if _, err := cmdline.ParseType(c, rrtype); err != nil {
			return nil, err
		}
	}
	from, err := netip.ParseAddr(c.String("from"))
	if err != nil {
		return nil, cmdline.Errorf(c, "--from: invalid address %q; for example 10.1.2.3", c.String("from"))
	}
	return url.Values{"name": {owner.String()}, "type": {strings.ToUpper(rrtype)}, "from": {from.String()}}, nil
}

func explainRecords(ctx context.Context, c *cli.Context, node *client.Client, query url.Values) error {
	got, err := client.RouteExplain.Call(ctx, node, query, client.NoBody{})
	if err != nil {
		return explainViewInName(c, err, "the address in --from selects the view")
	}
	if c.Bool("json") {
		return output.JSON(c, got)
	}
	view := "in no view"
	if got.View != "" {
		view = "in view " + got.View + " (" + got.Because + ")"
	}
	output.Line(c, "; %v is %s", got.From, view)
	if got.Refusal != nil {
		output.Message(c, "; %s; see `eider acl list`", got.Refusal.Text)
	}
	for _, a := range got.Answers {
		if len(a.Records) == 0 {
			output.Line(c, "; %s %s: %s", got.Name, a.Type, a.Outcome)
		}
		for _, r := range a.Records {
			output.Line(c, "%s\t%d\tIN\t%s\t%s\t; %s", r.Name, r.TTL, r.Type, r.RData, r.Why)
		}
	}
	return nil
}
