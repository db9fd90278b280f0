package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// parseRecordFilter parses [NAME [TYPE]], --zone, --type and --below.
func parseRecordFilter(c *cli.Context, args arguments) (f client.Filter, err error) {
	if err := cmdline.CheckCount(c, args.words, 0, 2, "[NAME [TYPE]]"); err != nil {
		return f, err
	}

	typeName := c.String("type")
	if t := args.word(1); t != "" {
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
	if args.word(0) != "" {
		if f.Name, err = parseFilterName(c, args); err != nil {
			return f, err
		}
	}

	f.Zone = args.zone
	f.Below = c.Bool("below")
	if f.Below && f.Name == "" {
		return f, cmdline.Errorf(c, "--below requires the argument NAME")
	}
	return f, nil
}

// parseFilterName parses the NAME of a filter. Unlike that of a record, it may be outside of --zone: with
// a final dot, or as an ancestor of the zone with --below.
func parseFilterName(c *cli.Context, args arguments) (record.Name, error) {
	absolute, err := zonefile.ParseName(args.words[0])
	if err != nil || args.zone == "" {
		return args.name(c)
	}

	coversZone := c.Bool("below") && args.zone.In(absolute)
	if coversZone || strings.HasSuffix(args.words[0], ".") {
		return absolute, nil
	}
	return args.name(c)
}

func listRecords(ctx context.Context, c *cli.Context, node *client.Client, f client.Filter) error {
	n, err := printRecords(ctx, c, node, f)
	isOneName := f.Name != "" && f.Zone == "" && !f.Below

	// With --json, an empty list is a success, unless the name may have been meant as one of another zone.
	typed, _ := zonefile.ParseName(c.Args().First())
	wasCompleted := f.Zone != "" && f.Name != "" && !typed.Equal(f.Name)
	needsMatch := !c.Bool("json") || (wasCompleted && strings.Contains(c.Args().First(), "."))
	isEmpty := err == nil && n == 0 && needsMatch
	if isOneName && (isEmpty || output.IsTerminal(c.App.ErrWriter)) {
		if _, err := node.Zone(ctx, f.Name); err == nil {
			output.Notice(c, "this lists only the apex; for the whole zone, run `%s`",
				suggest.Command("eider record list --zone=%v", f.Name))
		}
	}

	if isEmpty && f.Zone != "" && f.Name != "" { // the name may have been completed
		return fmt.Errorf("%w at %s", errNoRecord, f.Name)
	}
	if isEmpty {
		return errNoRecord
	}
	if err != nil && isOneName && diagnose.LooksUnqualified(f.Name) {
		return fmt.Errorf("%w; names are absolute unless you add --zone ZONE", err)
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

// printRecords prints the records that match a filter, and returns their number. On a terminal, the list of
// a zone omits signatures and the denial of existence, which would outnumber the other records.
func printRecords(ctx context.Context, c *cli.Context, node *client.Client, f client.Filter) (n int, err error) {
	omitsSigning := f.Zone != "" && f.Name == "" && f.Type == 0 && isForTerminal(c)
	omitted := 0
	err = output.Stream(c, func(each func(history.Record) error) (uint64, error) {
		return node.Records(ctx, f, func(r history.Record) error {
			n++
			if omitsSigning && slices.Contains([]string{"RRSIG", "NSEC", "NSEC3"}, r.Type) {
				omitted++
				return nil
			}
			return each(r)
		})
	}, new(recordPrinter).print)

	if err == nil && omitted > 0 {
		output.Notice(c, "this list omits %s of the types RRSIG, NSEC and NSEC3; select these with --type",
			phrase.Count(omitted, "record"))
	}
	return n, err
}

// recordPrinter prints records as lines of a zone file.
type recordPrinter struct {
	line []byte // reused, since a list can have millions of lines
}

func (p *recordPrinter) print(w io.Writer, r history.Record) error {
	p.line = append(p.line[:0], r.Name...)
	p.line = append(p.line, '\t')
	p.line = strconv.AppendUint(p.line, uint64(r.TTL), 10)
	for _, part := range []string{"\tIN\t", r.Type, "\t", r.RData, ownershipComment(r.OwnerID, r.Expires), "\n"} {
		p.line = append(p.line, part...)
	}

	_, err := w.Write(p.line)
	return err
}

// ownershipComment returns the comment that follows a record with an owner or a lease.
func ownershipComment(id record.OwnerID, expires time.Time) string {
	if text := operator.DescribeOwnership(id, expires); text != "" {
		return "\t; " + text
	}
	return ""
}
