package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

func parseRecordFilter(c *cli.Context) (f client.Filter, err error) {
	if err := cmdline.CheckArgs(c, 0, 2, "[NAME [TYPE]]"); err != nil {
		return f, err
	}
	return parseFilterArgs(c, 0, "NAME")
}

// parseFilterArgs parses --zone, --type, --below, and a name and a type in the arguments from the
// index first on. label is the placeholder for the name in the help.
func parseFilterArgs(c *cli.Context, first int, label string) (f client.Filter, err error) {
	typeName := c.String("type")
	if t := c.Args().Get(first + 1); t != "" {
		if typeName != "" {
			return f, cmdline.Errorf(c, "two types given: %s and --type %s", t, typeName)
		}
		typeName = t
	}
	if typeName != "" {
		if f.Type, err = cmdline.ParseType(c, typeName); err != nil {
			return f, err
		}
	}
	if owner := c.Args().Get(first); owner != "" {
		if f.Owner, err = cmdline.ParseName(c, label, owner); err != nil {
			return f, err
		}
	}
	f.Below = c.Bool("below")
	if f.Below && f.Owner == "" {
		return f, cmdline.Errorf(c, "--below requires the argument %s", label)
	}
	f.Zone, err = cmdline.NameFlag(c, "zone")
	return f, err
}

func listRecords(ctx context.Context, c *cli.Context, node *client.Client, f client.Filter) error {
	n, err := printRecords(ctx, c, node, f)
	if err == nil && n == 0 && !c.Bool("json") {
		return errNoRecord
	}
	return explainViewInName(c, err, "`eider record show NAME@VIEW` prints the records of a view")
}

// explainViewInName adds advice to the error of a command that takes no view, if its name has one.
func explainViewInName(c *cli.Context, err error, advice string) error {
	if err == nil {
		return nil
	}
	if target, _ := zonefile.ParseTarget(c.Args().First()); target.Type != record.TypeView {
		return err
	}
	return fmt.Errorf("%w; this command takes a name without @VIEW: %s", err, advice)
}

var errNoRecord = errors.New("no such record")

// printRecords prints the records that match a filter, and returns their number.
func printRecords(ctx context.Context, c *cli.Context, node *client.Client, f client.Filter) (n int, err error) {
	err = output.Stream(c, func(each func(history.Record) error) (uint64, error) {
		return node.Records(ctx, f, func(r history.Record) error {
			n++
			return each(r)
		})
	}, printRecord)
	return n, err
}

func printRecord(w io.Writer, r history.Record) error {
	_, err := fmt.Fprintf(w, "%s\t%d\tIN\t%s\t%s%s\n", r.Owner, r.TTL, r.Type, r.RData, ownershipComment(r.OwnerID, r.Expires))
	return err
}

// ownershipComment returns the comment that follows a record with an owner or a lease.
func ownershipComment(id record.OwnerID, expires time.Time) string {
	if text := operator.DescribeClaim(id, expires); text != "" {
		return "\t; " + text
	}
	return ""
}
