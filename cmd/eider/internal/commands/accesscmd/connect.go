package accesscmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// Connect returns the command `eider connect`.
func Connect() *cli.Command {
	return command.Client(command.ChangesAccess, "connect", "give a program access, and print its configuration", "CLIENT [NAME...]",
		command.Help("Creates a credential, the narrowest access rule and, for a secondary, the NOTIFY target: all or nothing.\n"+
			"Only the text for the client goes to standard output. A repetition prints the same key.\n"+
			"An existing key that no rule, view or zone setting names, as after the deletion of its zone, gets a new secret.\n"+
			"Each instance of external-dns needs its own key, so once the key owns records, a repetition needs --credential.\n"+
			"CLIENT is certbot, lego or cert-manager, with the names of a certificate; external-dns or terraform, with the name\n"+
			"at and below which it may write; colleague, with such names; router, with its host name; "+
			"or bind, knot or nsd as a secondary, with a zone.\n"+
			"The text for a secondary of a private zone restricts queries to the prefixes of its rules.\n"+
			"If a colleague is already a user with the role rules, the command only adds the access rules.\n"+
			"lego, cert-manager, external-dns and terraform get the name of the working nodes, if `eider zone mname --follow-nodes` or\n"+
			"`eider https enable` has created one. certbot's plug-in takes only one address; with --hooks, certbot tries all nodes.\n"+
			"With --all-zones, a secondary follows a catalog of all current and future zones. Zones with rules for queries or views,\n"+
			"members of other catalogs, zones with feed=off and those that follow the secondary are left out and named.",
			"eider connect certbot example.org www.example.org > rfc2136.ini",
			"eider connect certbot example.org --hooks > eider-hook.sh",
			"eider connect external-dns example.org --server eider.dns.svc",
			"eider connect terraform example.org > eider.tf",
			"eider connect colleague example.org example.net --credential bob@example.org",
			"eider connect router home.example.org",
			"eider connect knot example.org --address 192.0.2.53",
			"eider connect knot --all-zones --address 192.0.2.53"),

		option.RequestFlags(
			option.StringFlag("address", "IP `ADDRESS` of a secondary, optionally with @PORT"),
			option.BoolFlag("all-zones", "give a secondary all current and future zones"),
			option.StringFlag("catalog", "give a secondary the members of the catalog `ZONE`"),
			option.ExposureFlag("accept that the secondary does not restrict queries as the cluster does"),
			option.StringFlag("credential", "`NAME` of the key, token or user; default: derived from the arguments"),
			option.BoolFlag("hooks", "for certbot: print a hook script that tries all nodes, in place of a credentials file"),
			option.StringFlag("server", "`HOST[:PORT]` at which the client reaches the cluster; default port: 53, for a router 443"),
			&cli.StringFlag{Name: "expires", Value: "never", Usage: "validity `DURATION` of a router's token, for example 90d"}),
		parseConnect, connectClient)
}

func parseConnect(c *cli.Context) (client.ConnectRequest, error) {
	in := client.ConnectRequest{
		Client: c.Args().First(), Names: c.Args().Tail(),
		Address: c.String("address"), Credential: c.String("credential"), Life: c.String("expires"),
		Server: c.String("server"), Hooks: c.Bool("hooks"),
		AllZones: c.Bool("all-zones"), Catalog: c.String("catalog"), Force: operator.Accepts(c.Context, operator.Exposure),
	}
	if _, err := accounts.ParseLifetime(in.Life); err != nil {
		return in, cmdline.Errorf(c, "--expires: %w", err)
	}
	for i, text := range in.Names {
		name, err := zoneload.ZoneText(text)
		if err != nil {
			return in, cmdline.Errorf(c, "%w", err)
		}
		in.Names[i] = name
	}

	if in.AllZones && in.Catalog != "" {
		return in, cmdline.Errorf(c, "--all-zones and --catalog exclude each other")
	}
	if in.AllZones || in.Catalog != "" {
		return in, cmdline.CheckArgs(c, 1, 1, "only a CLIENT, such as knot")
	}
	return in, cmdline.CheckArgs(c, 2, max(2, c.NArg()), "a CLIENT, such as certbot, and a NAME")
}

func connectClient(ctx context.Context, c *cli.Context, node *client.Client, in client.ConnectRequest) error {
	out, err := client.RouteConnect.Call(ctx, node, nil, in)
	if needsInstance(in, err) && !c.Bool("json") && output.MayAskBesideOutput(c) {
		out, err = connectSameInstance(ctx, c, node, in, err)
	}
	if err == nil {
		err = addRemainingZones(ctx, c, node, in, &out)
	}
	if err == nil && in.AllZones && !c.Bool("json") {
		defer printMembers(c, &out)
	}
	switch {
	case err != nil:
		return err
	case output.DryRunOf(c) != nil: // its secret is useless
		return output.Changed(c, client.Changed{Index: out.Index}, nil)
	case c.Bool("json"):
		return output.JSON(c, out)
	}
	if _, err := fmt.Fprint(c.App.Writer, out.Text); err != nil {
		return fmt.Errorf("the %s %s exists, but its text was not written: %w", out.Kind, out.Credential, err)
	}
	verb := "created"
	if out.Existed {
		verb = "kept the existing"
	}
	if out.Adopted {
		verb = "gave a new secret to the unused"
	}
	output.Notice(c, "%s %s %s; its access rules: %s", verb, out.Kind, out.Credential, strings.Trim(fmt.Sprint(out.Rules), "[]"))
	output.Notice(c, "%s", out.Usage)
	if out.Kind == "user" && !out.Existed {
		explainTunnel(c, node, strings.TrimSpace(out.Text))
	}
	return nil
}

// needsInstance reports whether the node has refused a request because it may be for a second external-dns.
func needsInstance(in client.ConnectRequest, err error) bool {
	var refused *client.RefusedError
	return strings.EqualFold(in.Client, "external-dns") && errors.As(err, &refused) && refused.Code == client.CodeExists
}

// connectSameInstance shows a refusal, and repeats the request if the user confirms that it is for the
// instance that has the key.
func connectSameInstance(
	ctx context.Context, c *cli.Context, node *client.Client, in client.ConnectRequest, refusal error,
) (client.Connection, error) {
	fmt.Fprintf(output.PromptWriter(c), "eider: %v\n", refusal)
	if output.PromptChoice(c.Context, c, "Is this the same instance? [y]es or [n]o?", "yn") != 'y' {
		return client.Connection{}, exit.QuietError{}
	}

	// The time for the answer must not count against --timeout.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(c.Duration("timeout"), option.DefaultTimeout))
	defer cancel()
	defer context.AfterFunc(c.Context, cancel)()

	in.SameInstance = true
	return client.RouteConnect.Call(ctx, node, nil, in)
}

// addRemainingZones continues a request for all zones, and adds the results to out. --timeout applies
// to each batch.
func addRemainingZones(ctx context.Context, c *cli.Context, node *client.Client, in client.ConnectRequest, out *client.Connection) error {
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	defer context.AfterFunc(c.Context, stop)()
	for out.Next != "" {
		in.After = out.Next
		limited, cancel := context.WithTimeout(ctx, max(c.Duration("timeout"), option.DefaultTimeout))
		batch, err := client.RouteConnect.Call(limited, node, nil, in)
		cancel()
		if err != nil {
			return fmt.Errorf("stopped after adding %s; repeat the command to add the others: %w", phrase.Count(out.Added, "zone"), err)
		}
		out.Added = out.Added + batch.Added
		out.LeftOut = append(out.LeftOut, batch.LeftOut...)
		out.Next = batch.Next
		out.Index = max(out.Index, batch.Index)
	}
	return nil
}

// maxLeftOut is the maximum number of zones that are named for each reason.
const maxLeftOut = 100

func printMembers(c *cli.Context, out *client.Connection) {
	verb := "added"
	if output.DryRunOf(c) != nil {
		verb = "would add"
	}
	output.Notice(c, "%s %s to the catalog %s, which new zones join, too", verb, phrase.Count(out.Added, "zone"), out.Catalog)
	byReason := map[string][]string{}
	for _, z := range out.LeftOut {
		byReason[z.Reason] = append(byReason[z.Reason], z.Zone)
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		zones := byReason[reason]
		if more := len(zones) - maxLeftOut; more > 0 {
			zones = append(zones[:maxLeftOut], fmt.Sprintf("and %d more, which --json lists", more))
		}
		output.Notice(c, "left out (%s): %s", reason, strings.Join(zones, " "))
	}
	if byReason[string(record.ExcludedMember)] != nil {
		output.Notice(c, "to give a secondary the members of another catalog, use --catalog NAME instead of --all-zones")
	}
}

// Disconnect returns the command `eider disconnect`.
func Disconnect() *cli.Command {
	return command.Client(command.ChangesAccess, "disconnect", "remove a client's credential, rules and NOTIFY target", "NAME",
		command.Help("NAME is the key, token or user that `eider connect` has created; `eider acl list` shows it.\n"+
			"All is removed, or nothing. The client's records remain, and so does the catalog of a secondary.",
			"eider disconnect certbot-example-org", "eider disconnect bob@example.org --kind user"),
		option.RequestFlags(option.StringFlag("kind", "`KIND` of the credential if several have the name: key, token or user")),
		cmdline.OneArg("the NAME of a key, token or user"), disconnectClient)
}

func disconnectClient(ctx context.Context, c *cli.Context, node *client.Client, name string) error {
	out, err := client.RouteDisconnect.Call(ctx, node, nil, client.DisconnectRequest{Credential: name, Kind: c.String("kind")})
	if err := output.Changed(c, client.Changed{Index: out.Index}, err); err != nil || output.DryRunOf(c) != nil {
		return err
	}
	output.Notice(c, "removed the %s %s and %s", out.Kind, name, phrase.Count(len(out.Rules), "access rule"))
	if out.Targets > 0 {
		output.Notice(c, "removed its NOTIFY target from %s", phrase.Count(out.Targets, "zone"))
	}
	return nil
}
