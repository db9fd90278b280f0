package zonecmd

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

func printZonePropagation(ctx context.Context, c *cli.Context, node *client.Client, zone string) error {
	w, err := client.RoutePropagation.Call(ctx, node, url.Values{"zone": {zone}}, client.NoBody{})
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, w)
	}
	output.Line(c, "%s serial %d, changed %s", w.Zone, w.Serial, timeOrDash(w.Changed))
	out := output.Columns(c.App.Writer)
	fmt.Fprintln(out, "SERVER\tSERIAL\tSTATE\tSINCE\tREASON")
	for _, n := range w.Nodes {
		fmt.Fprintf(out, "node %s\t%s\t%s\t%s\t%s\n",
			n.Node, serialOrDash(n.Serial), formatPropagation(n.Has, n.Changes, ""), timeOrDash(n.Since), output.OrDash(n.Why))
	}
	for _, s := range w.Secondaries {
		fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s\n",
			s.Secondary, serialOrDash(s.Serial), formatPropagation(s.Has, s.Changes, s.Cause), timeOrDash(s.Since), output.OrDash(s.Why))
	}
	for _, s := range w.Unproven {
		server := s.Name
		why := s.Why
		if s.Address != "" {
			server = s.Address
			why = s.Name + ": " + s.Why
		}
		fmt.Fprintf(out, "%s\t%s\tnot counted\t-\t%s\n", server, serialOrDash(s.Serial), why)
	}
	if err := out.Flush(); err != nil {
		return err
	}
	printHeldCatalog(c, w.Zone, w.Catalog)
	return nil
}

// formatPropagation formats the state of a zone at a server.
func formatPropagation(has bool, changes int, cause string) string {
	switch {
	case has:
		return "up to date"
	case changes > 0:
		return phrase.Count(changes, "change") + " behind"
	case cause == "old":
		return "behind"
	case cause == "ahead", cause == "expired":
		return cause
	}
	return "unknown"
}

func timeOrDash(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Format(time.RFC3339)
}

func serialOrDash(serial *uint32) string {
	if serial == nil {
		return "-"
	}
	return strconv.FormatUint(uint64(*serial), 10)
}

// laggingZone is the output with --json for a zone at which a secondary is behind.
type laggingZone struct {
	Zone      string    `json:"zone"`
	Secondary string    `json:"secondary"`
	Serial    *uint32   `json:"serial,omitempty"`
	Since     time.Time `json:"since"`
	Cause     string    `json:"cause"`
	Why       string    `json:"why,omitempty"`
}

func printLagging(ctx context.Context, c *cli.Context, node *client.Client) error {
	out := output.Columns(c.App.Writer)
	after := ""
	for first := true; first || after != ""; first = false {
		page, err := client.RouteLagging.Call(ctx, node, url.Values{"limit": {"1000"}, "after": {after}}, client.NoBody{})
		if err != nil {
			return err
		}

		if first && len(page.Behind) > 0 && !c.Bool("json") {
			fmt.Fprintln(out, "ZONE\tSECONDARY\tSERIAL\tSINCE\tREASON")
		}
		for _, s := range page.Behind {
			if c.Bool("json") {
				if err := output.JSON(c, laggingZone{s.Zone, s.Secondary, s.Serial, s.Since, s.Cause, s.Why}); err != nil {
					return err
				}
				continue
			}
			fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s\n",
				s.Zone, s.Secondary, serialOrDash(s.Serial), timeOrDash(s.Since), cmp.Or(s.Why, s.Cause))
		}
		if first && len(page.Behind) == 0 && !c.Bool("json") {
			output.Line(c, "no secondary is known to be behind")
		}

		after = page.Next
		if after == "" && !page.Complete {
			output.Notice(c, "the list may be incomplete: some secondaries have not been checked yet, or more zones are behind")
		}
	}
	return out.Flush()
}

func printPropagation(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	if apex == "" {
		return printLagging(ctx, c, node)
	}
	return printZonePropagation(ctx, c, node, apex.String())
}
