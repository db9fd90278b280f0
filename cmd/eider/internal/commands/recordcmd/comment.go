package recordcmd

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// commentedRRset is the output of `eider record show --json`.
type commentedRRset struct {
	Zone       string               `json:"zone"`
	Name       string               `json:"name"`
	Type       string               `json:"type"`
	TTL        uint32               `json:"ttl"`
	Records    []string             `json:"records"`
	Comments   []operator.Comment   `json:"comments"`
	Ownerships []operator.Ownership `json:"claims,omitempty"`
}

// viewType is the type of records that replace others for the clients of a view.
var viewType = zonefile.TypeString(record.TypeView)

// rrsetArg selects RRsets: NAME or NAME@VIEW, and TYPE and --zone, which may be "".
type rrsetArg struct{ name, rrtype, view, zone string }

func optionalTypeArg(c *cli.Context, args arguments) (rrsetArg, error) {
	return parseRRsetArg(c, args, 1, 2, "NAME [TYPE]")
}

func requiredTypeArg(c *cli.Context, args arguments) (rrsetArg, error) {
	return parseRRsetArg(c, args, 2, -1, "NAME TYPE")
}

func parseRRsetArg(c *cli.Context, args arguments, low, high int, what string) (a rrsetArg, err error) {
	if err := cmdline.CheckCount(c, args.words, low, high, what); err != nil {
		return a, err
	}
	if text := args.word(1); text != "" {
		if _, err := cmdline.ParseType(c, text); err != nil {
			return a, err
		}
		a.rrtype = strings.ToUpper(text)
	}
	if args.zone != "" {
		a.zone = args.zone.String()
	}

	name, view, err := args.nameAndView(c)
	a.name = name.String()
	a.view = view
	return a, err
}

// fetchRRsets returns the selected RRsets with their comments and disabled records.
func fetchRRsets(ctx context.Context, node *client.Client, a rrsetArg) ([]client.ZoneRRset, error) {
	if a.view != "" {
		a.rrtype = viewType
	}

	query := url.Values{"name": {a.name}, "type": {a.rrtype}, "details": {"1"}}
	got, err := client.RouteRRsets.Call(ctx, node, query, client.NoBody{})
	isInOtherZone := func(set client.ZoneRRset) bool { return a.zone != "" && !strings.EqualFold(set.Zone, a.zone) }
	return slices.DeleteFunc(got.RRsets, isInOtherZone), err
}

// parseListed parses a record of a list. Lists do not escape a # at the start of a name, as a line must.
func parseListed(set *client.ZoneRRset, data string) (zonefile.RR, error) {
	name := zonefile.QuoteArgs([]string{set.Name})[0]
	return zonefile.ParseRR(name+" "+set.Type+" "+data, zonefile.LineOptions{})
}

func showRecords(ctx context.Context, c *cli.Context, node *client.Client, a rrsetArg) error {
	sets, err := fetchRRsets(ctx, node, a)
	if err != nil {
		return err
	}

	for _, set := range sets {
		for _, data := range set.Disabled {
			fmt.Fprintf(c.App.ErrWriter, "eider: disabled, and not served: %s %s %s\n", set.Name, set.Type, data)
		}
	}
	sets = slices.DeleteFunc(sets, func(set client.ZoneRRset) bool { return len(set.Records) == 0 })

	for _, set := range sets {
		if c.Bool("json") {
			if set.Comments == nil {
				set.Comments = []operator.Comment{}
			}
			shown := commentedRRset{set.Zone, set.Name, set.Type, set.TTL, set.Records, set.Comments, set.Ownerships}
			if err := output.JSON(c, shown); err != nil {
				return err
			}
			continue
		}

		for _, comment := range set.Comments {
			_, _ = c.App.Writer.Write(zonefile.AppendComment(nil, comment.Text))
		}

		for _, data := range set.Records {
			rr, err := parseListed(&set, data)
			if err == nil && rr.Type == record.TypeView {
				output.Line(c, "%s", zonefile.FormatRR(rr))
				continue
			}

			ownership := ""
			if i := slices.IndexFunc(set.Ownerships, func(claim operator.Ownership) bool { return claim.Record == data }); i >= 0 {
				ownership = ownershipComment(set.Ownerships[i].OwnerID, set.Ownerships[i].Expires)
			}
			output.Line(c, "%s\t%d\tIN\t%s\t%s%s", set.Name, set.TTL, set.Type, data, ownership)
		}
	}

	if len(sets) == 0 && !c.Bool("json") {
		return errors.New("no such record")
	}
	return nil
}

// checkInView returns an error if a name has no records of a type for the clients of a view, or if the
// new comments would replace one that may describe another view or type.
func checkInView(ctx context.Context, node *client.Client, a rrsetArg, comments []string) error {
	sets, err := fetchRRsets(ctx, node, a)
	if err != nil {
		return err
	}

	var exists, hasOthers, replaces bool
	for _, set := range sets {
		for _, data := range set.Records {
			rr, err := parseListed(&set, data)
			v, isInView := record.SplitInView(rr.Data)
			isValid := err == nil && isInView
			isNamed := isValid && v.View == a.view && zonefile.TypeString(v.Type) == a.rrtype
			exists = exists || isNamed
			hasOthers = hasOthers || !isNamed
		}
		replaces = slices.ContainsFunc(set.Comments, func(c operator.Comment) bool { return !slices.Contains(comments, c.Text) })
	}

	switch {
	case !exists:
		return fmt.Errorf("%s has no %s records for the view %s", a.name, a.rrtype, a.view)
	case hasOthers && replaces:
		return fmt.Errorf("the views and types of %s share their comments, and this would remove one; "+
			"repeat the existing comments, which `eider record show` lists, or replace them all: %s",
			a.name, suggest.Command("eider record comment %v VIEW TEXT", a.name))
	}
	return nil
}

func setComments(ctx context.Context, c *cli.Context, node *client.Client, a rrsetArg) error {
	if a.view != "" { // the zone stores the records of all views at a name as one RRset
		if err := checkInView(ctx, node, a, c.Args().Slice()[2:]); err != nil {
			return err
		}
		a.rrtype = viewType
	}
	step := client.Step{Do: "comment", Zone: a.zone, Name: a.name, Type: a.rrtype, Comments: c.Args().Slice()[2:]}
	done, err := client.RouteTransaction.Call(ctx, node, nil, client.Transaction{Ops: []client.Step{step}})
	var refused *client.RequestError
	switch {
	case errors.As(err, &refused):
		return errors.New(refused.Detail) // the request has only one step
	case err != nil:
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, client.ChangeResult{Status: done.Status, Index: done.Index, Change: done.Change})
	}
	output.Line(c, "%s index=%d%s", done.Status, done.Index, output.FormatChangeNumber(done.Change))
	return nil
}
