package zonecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/zonesync"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/atomicfile"
)

// errLimitReached stops a list at --limit.
var errLimitReached = errors.New("limit reached")

// zoneSelection selects the zones to list.
type zoneSelection struct {
	filter client.ZoneFilter
	after  record.Name // precedes the first zone; may be empty
	limit  int         // 0: none
}

// list passes the selected zones to each.
func (s zoneSelection) list(ctx context.Context, node *client.Client, each func(client.ZoneInfo) error) (index uint64, err error) {
	n := 0
	some := func(z client.ZoneInfo) error {
		if err := each(z); err != nil {
			return err
		}
		n++
		if n == s.limit {
			return errLimitReached
		}
		return nil
	}
	index, err = node.FilterZones(ctx, s.filter, s.after, some)
	if errors.Is(err, errLimitReached) {
		err = nil
	}
	return index, err
}

func formatDeletedZone(z history.DeletedZone) string {
	return fmt.Sprintf("%s\t%d\tdeleted=%s by=%q records=%d until=%s",
		z.Zone, z.Serial, z.Deleted.Format(time.RFC3339), output.OrDash(z.By), z.Records, z.Until.Format(time.RFC3339))
}

func dumpZone(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	dump := func(w io.Writer) error {
		index, err := writeDump(ctx, c, node, apex, w)
		output.Index(c, w, index, err)
		return err
	}
	if c.IsSet("owner") {
		if c.Bool("show-index") {
			return cmdline.Errorf(c, "--owner cannot be combined with --show-index")
		}
		syncer := zonesync.Syncer{Node: node, Options: option.OfChange(c)}
		content, err := syncer.Managed(ctx, apex)
		if err != nil {
			return err
		}
		dump = func(w io.Writer) error { return writeRRsets(c, w, apex, draft.SOAFirst(content.RRsets())) }
	}
	if path := c.String("output"); path != "" && path != "-" {
		return atomicfile.Replace(path, 0o644, dump)
	}
	return dump(output.Unescaped(c.App.Writer))
}

func parseZoneSelection(c *cli.Context) (s zoneSelection, err error) {
	if err := cmdline.CheckArgs(c, 0, 0, "no argument"); err != nil {
		return s, err
	}

	isPaged := c.IsSet("limit") || c.IsSet("after")
	hasInvalidLimit := c.IsSet("limit") && c.Int("limit") < 1
	if hasInvalidLimit || (isPaged && c.Bool("deleted")) {
		return s, cmdline.Errorf(c, "--limit must be at least 1; --limit and --after do not apply to deleted zones")
	}

	hasOtherOutput := c.Bool("deleted") || c.Bool("json") || c.Bool("show-index")
	if c.IsSet("format") && hasOtherOutput {
		return s, cmdline.Errorf(c, "--format cannot be combined with --deleted, --json or --show-index")
	}

	if s.filter, err = parseZoneFilter(c); err != nil {
		return s, err
	}
	s.limit = c.Int("limit")
	if c.IsSet("after") {
		s.after, err = cmdline.ParseName(c, "--after", c.String("after"))
	}
	return s, err
}

func parseZoneFilter(c *cli.Context) (client.ZoneFilter, error) {
	f := client.ZoneFilter{Account: c.String("account"), Problem: c.String("problem")}

	switch {
	case c.Bool("primary") && c.Bool("secondary"):
		return f, cmdline.Errorf(c, "--primary and --secondary exclude each other")
	case c.Bool("primary"):
		f.Role = client.PrimaryZones
	case c.Bool("secondary"):
		f.Role = client.SecondaryZones
	}

	switch {
	case c.Bool("signed") && c.Bool("unsigned"):
		return f, cmdline.Errorf(c, "--signed and --unsigned exclude each other")
	case c.Bool("signed"):
		f.Signing = client.SignedZones
	case c.Bool("unsigned"):
		f.Signing = client.UnsignedZones
	}

	if c.Bool("deleted") && f != (client.ZoneFilter{}) {
		return f, cmdline.Errorf(c, "--primary, --secondary, --signed, --unsigned, --account and --problem do not apply to deleted zones")
	}
	return f, nil
}

func listZones(ctx context.Context, c *cli.Context, node *client.Client, selection zoneSelection) error {
	if c.IsSet("format") {
		return printResolverConfig(ctx, c, node, selection)
	}
	if c.Bool("deleted") {
		return output.Stream(c, func(each func(history.DeletedZone) error) (uint64, error) {
			return node.DeletedZones(ctx, each)
		}, func(w io.Writer, z history.DeletedZone) error {
			_, err := fmt.Fprintln(w, formatDeletedZone(z))
			return err
		})
	}

	list := func(each func(client.ZoneInfo) error) (uint64, error) { return selection.list(ctx, node, each) }
	if c.Bool("json") || !output.IsTerminal(c.App.Writer) {
		return output.Stream(c, list, printZone)
	}

	table := output.Columns(c.App.Writer)
	fmt.Fprintln(table, "ZONE\tSERIAL\tTYPE")
	index, err := list(func(z client.ZoneInfo) error { return printZone(table, z) })
	if err != nil {
		return err
	}
	output.Index(c, table, index, nil)
	return table.Flush()
}

func printZone(w io.Writer, z client.ZoneInfo) error {
	role := "primary"
	switch {
	case z.Expired:
		role = "expired"
	case z.Secondary:
		role = "secondary"
	}
	_, err := fmt.Fprintf(w, "%s\t%d\t%s\n", z.Zone, z.Serial, role)
	return err
}
