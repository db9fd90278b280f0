package monitorcmd

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/phrase"
)

// Commands for the health checks of POOL addresses. `eider check` lists them, too, unless it has a
// data directory to verify (commands.go).

func poolAddressArg(c *cli.Context) (a netip.Addr, err error) {
	if err := cmdline.CheckArgs(c, 1, 1, "the ADDRESS"); err != nil {
		return a, err
	}
	if a, err = netip.ParseAddr(c.Args().First()); err != nil {
		return a, cmdline.Errorf(c, "invalid address %.80q; for example 192.0.2.10", c.Args().First())
	}
	if c.IsSet("for") && c.Duration("for") < time.Second {
		return a, cmdline.Errorf(c, "--for %v: the minimum is one second", c.Duration("for"))
	}
	return a, nil
}

// overrideResult is the output with --json when the state of an address is overridden.
type overrideResult struct {
	Status string              `json:"status"`
	Index  uint64              `json:"index"`
	Zones  []output.ZoneSerial `json:"zones"`
	Note   string              `json:"note,omitempty"`
}

func printOverride(c *cli.Context, done client.ChangeReport, err error) error {
	switch {
	case err != nil:
		return err
	case c.Bool("json"):
		return output.JSON(c, overrideResult{done.Status, done.Index, done.Zones, done.Note})
	}
	if done.Index > 0 {
		done.Status += fmt.Sprintf(" index=%d", done.Index)
	}
	output.ResultLine(c, "%s", output.FormatResult(done.Status, done.Zones, 0, done.Note))
	return nil
}

func printChecks(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
	all, err := client.RouteChecks.Call(ctx, node, nil, client.NoBody{})
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, all)
	}
	w := output.Columns(c.App.Writer)
	fmt.Fprintln(w, "ADDRESS\tCHECK\tSTATE\tSINCE\tBY\tNODES\tNAMES\tERROR")
	for i := range all {
		a := &all[i]
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", a.Address, output.OrDash(a.Check), a.State, formatSince(a), output.OrDash(a.By),
			output.OrDash(formatNodeStates(a.Nodes)), firstNames(namesWithWeight(a)), output.OrDash(cmp.Or(a.Note, a.Error)))
	}
	return w.Flush()
}

func formatSince(a *poolcheck.Address) string {
	if a.Since.IsZero() {
		return "-"
	}
	out := a.Since.Format(time.RFC3339)
	if !a.Until.IsZero() {
		out += " until " + a.Until.Format(time.RFC3339)
	}
	return out
}

// formatNodeStates formats the last result of each node.
func formatNodeStates(nodes []poolcheck.NodeResult) string {
	out := make([]string, len(nodes))
	for i, n := range nodes {
		out[i] = n.Node + ":" + n.State()
	}
	return strings.Join(out, " ")
}

// namesWithWeight returns the names whose pools contain an address, with its weight there, if any.
func namesWithWeight(a *poolcheck.Address) []string {
	out := slices.Clone(a.Names)
	for i, name := range out {
		if weight, has := a.Weights[name]; has {
			out[i] = fmt.Sprintf("%s*%d", name, weight)
		}
	}
	return out
}

// firstNames formats up to three names and the number of others.
func firstNames(names []string) string {
	const most = 3
	return phrase.ListFirst(names, most, " ")
}

func poolCheckCommands() []*cli.Command {
	return []*cli.Command{
		command.Client(command.Reads, "list", "list pool addresses and their health", "",
			command.Help("STATE is the state agreed on by the cluster, which determines DNS responses. "+
				"ERROR is the latest failure of a health check.",
				"eider check list",
				"eider check list --json | jq '.[] | select(.state != \"up\")'"),
			option.ConnectionFlags(option.JSONFlag()), cmdline.NoArgs, printChecks),
		command.Client(command.ChangesZones, "drain", "remove an address from all pools for maintenance", "ADDRESS",
			command.Help("DNS responses omit the address as long as another address of the pool is healthy. Clients follow within the TTL.",
				"eider check drain 192.0.2.10 --for 2h",
				"eider check undrain 192.0.2.10"),
			option.RequestFlags(&cli.DurationFlag{
				Name:        "for",
				Usage:       "end maintenance after `DURATION`; default: after `eider check undrain`",
				DefaultText: "until undrained",
			}),
			poolAddressArg, drainAddress),
		command.Client(command.ChangesZones, "undrain", "end the maintenance of an address", "ADDRESS",
			command.Help("It removes an override by `eider check drain` or the API. The address returns to DNS responses if it is healthy.",
				"eider check undrain 192.0.2.10"),
			option.RequestFlags(), poolAddressArg, undrainAddress),
	}
}

func drainAddress(ctx context.Context, c *cli.Context, node *client.Client, a netip.Addr) error {
	override := client.StateOverride{State: "drained"}
	if c.IsSet("for") {
		override.For = c.Duration("for").String()
	}
	done, err := client.RouteSetOverride.Call(ctx, node, url.Values{"address": {a.String()}}, override)
	return printOverride(c, done, err)
}

func undrainAddress(ctx context.Context, c *cli.Context, node *client.Client, a netip.Addr) error {
	done, err := client.RouteRemoveOverride.Call(ctx, node, url.Values{"address": {a.String()}}, client.NoBody{})
	return printOverride(c, done, err)
}
