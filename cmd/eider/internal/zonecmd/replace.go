package zonecmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/command"
	"github.com/eider-dns/eider/cmd/eider/internal/connect"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// replaceResult is the output of --json.
type replaceResult struct {
	Zone    string   `json:"zone"`
	Status  string   `json:"status"` // OK, UNCHANGED, DRY-RUN
	Index   uint64   `json:"index,omitempty"`
	Serial  uint32   `json:"serial"`
	Removed int      `json:"removed"`
	Added   int      `json:"added"`
	Whole   bool     `json:"whole,omitempty"` // loaded completely, because the difference was too large
	Note    string   `json:"note,omitempty"`
	Diff    []string `json:"diff,omitempty"` // with --dry-run

	Preview *client.Effect `json:"preview,omitempty"` // with --dry-run

	Change uint64 `json:"change,omitempty"` // number for `eider undo`
}

// readZoneFile reads a zone file, which must contain only the zone apex.
func readZoneFile(c *cli.Context, apex record.Name, path string) (*draft.Content, error) {
	out := draft.New(apex, draft.Bounds{})
	o := zonefile.Options{
		Origin:     apex,
		DefaultTTL: zoneconfig.DefaultTTL,
		Lenient:    c.Bool("lenient"),
		Warn:       output.WarningPrinter(c),
		IncludeAny: true,
	}

	var transfer []byte
	if c.Bool(flagFromTransfer) { // read only once, since it may be a pipe
		var err error
		if transfer, err = os.ReadFile(path); err != nil {
			return nil, err
		}
		o.Content = bytes.NewReader(transfer)
	}

	lastRecord := 0
	sum, err := zonefile.ReadFile(path, o, func(r zonefile.RR) error {
		if r.File == path {
			lastRecord = max(lastRecord, r.Line)
		}
		if r.IsAutomatic() {
			out.MarkAutomatic(r.Owner, r.Data)
		}
		if err := out.Add(r.Owner, r.Type, r.TTL, r.Data); err != nil {
			return fmt.Errorf("%s:%d: %w", r.File, r.Line, err)
		}
		return nil
	})

	if err == nil && transfer != nil {
		switch isCertain, err := checkTransferEnd(transfer, lastRecord); {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", path, err)
		case !isCertain:
			output.Warning(c, "%s has no final SOA record; if its transfer was incomplete, the missing records are removed", path)
		}
	}

	for _, r := range sum.Synthesized {
		if r.Type == record.TypeSOA {
			return nil, zoneload.NoSOA(path, r.Owner)
		}
	}
	if err == nil && (len(sum.Apexes) != 1 || !sum.Apexes[0].Equal(apex)) {
		return nil, fmt.Errorf("%s: it must contain only the zone %s", path, apex)
	}
	if err == nil {
		err = out.Check()
	}
	if err == nil {
		warnTooMany(c, out)
	}
	return out, err
}

// replaceZone gives a zone the content next, by committing the difference.
func replaceZone(ctx context.Context, c *cli.Context, node *client.Client, next *draft.Content) error {
	apex := next.Apex()
	current, err := connect.FetchZone(ctx, node, apex)
	var refusal *client.RequestError
	if errors.As(err, &refusal) && refusal.Status == http.StatusNotFound {
		return fmt.Errorf("%w; to create a zone from a file: `eider zone load`", err)
	}
	if err != nil {
		return err
	}

	generated, err := node.GeneratedContent(ctx, current)
	if err != nil {
		return err
	}
	if c.Bool(flagFromTransfer) {
		if next, err = completeTransfer(c, current, next, generated); err != nil {
			return err
		}
	}
	warnRemovedLocalRRsets(c, current, next)

	d := draftReplacement(c, current, next, generated)
	if c.Bool(flagFromTransfer) {
		if d.More, err = inheritOwnership(ctx, c, node, d.Diff); err != nil {
			return err
		}
	}

	ctx, passWarnings := omitWarnings(ctx, warnLikelyMistakes(c, d.Diff, next))
	defer passWarnings()
	if d.Diff.Empty() && !generated.Signatures {
		warnInvalidSOASignature(c, current)
	}

	out := replaceResult{Zone: apex.String(), Status: "OK", Serial: current.Serial()}
	out.Removed, out.Added = d.Diff.Count()
	switch {
	case c.Bool(option.DryRun):
		return previewReplacement(ctx, c, node, d, out)
	case d.Diff.Empty():
		out.Status = "UNCHANGED"
		return printReplaced(c, out)
	}
	return applyReplacement(ctx, c, node, apex, d, out)
}

// draftReplacement returns the difference between two versions of a zone. It warns if it omits
// automatic records of next.
func draftReplacement(c *cli.Context, current, next *draft.Content, generated draft.Generated) *draft.Draft {
	var flags uint8
	if c.Bool("lenient") {
		flags = record.OpLenient
	}

	recordsInFile := next.Records()
	d := draft.Of(current.RRsets(), current.Serial(), generated, next, flags)
	if next.Records() < recordsInFile {
		output.Warning(c, "%s", zonefile.AutomaticSkipped)
	}
	return d
}

// applyReplacement commits a difference, and prints the result. out has the serial before the change.
func applyReplacement(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name, d *draft.Draft, out replaceResult) error {
	// So many owners are set after the records have changed, when their refusal would come too late.
	if exceedsChange(d.More) {
		_, err := connect.InSandbox(ctx, node, func(sandbox *client.Client) error {
			_, _, err := commitReplacement(ctx, c, sandbox, d)
			return err
		})
		if err != nil && !client.CannotPreview(err) {
			return err
		}
	}

	res, whole, err := commitReplacement(ctx, c, node, d)
	if err != nil && res.Status == record.OK {
		return fmt.Errorf("zone %s was replaced, but some records may lack their owners and leases: %w; run `%s`, and repeat the command",
			apex, err, suggest.Command("eider zone rollback --force %v %v", apex, out.Serial))
	}
	if err != nil {
		return err
	}

	out.Status = res.Status.String()
	out.Index = res.Index
	out.Change = res.Change
	out.Whole = whole
	out.Note = res.Reason
	for _, z := range res.Zones {
		out.Serial = z.Serial
	}

	if err := printReplaced(c, out); err != nil {
		return err
	}
	return command.WaitForSecondaries(c, node, output.ZoneSerial{Zone: out.Zone, Serial: out.Serial})
}

// warnInvalidSOASignature warns if the SOA record has signatures, and none is valid. The node adds
// this note to changes, but a file that differs only by an earlier serial causes no change.
func warnInvalidSOASignature(c *cli.Context, zone *draft.Content) {
	soa := apexRRset(zone, record.TypeSOA)
	keys := apexRRset(zone, record.TypeDNSKEY)
	if len(soa.Sigs) > 0 && len(keys.Data) > 0 && !zonefile.SOASignatureValid(soa, keys) {
		output.Warning(c, "the SOA record of %s with serial %d has no valid signature, so validating resolvers reject it: "+
			"sign the zone again where its keys are, with a later serial, and load it", zone.Apex(), zone.Serial())
	}
}

// commitReplacement commits a difference. A refusal is an error.
func commitReplacement(ctx context.Context, c *cli.Context, node *client.Client, d *draft.Draft) (record.Result, bool, error) {
	if exceedsChange(d.More) {
		return commitBeforeOwners(ctx, c, node, *d)
	}
	d.Signing = output.SigningProgress(c)
	res, whole, err := d.Commit(ctx, option.OfChange(c).WrapProposer(node))
	switch {
	case err != nil || res.Status != record.Refused:
	case res.Cause == record.CauseSerial:
		err = fmt.Errorf("refused: %s: the zone was changed in the meantime; check the difference again", res.Reason)
	case res.IsRefusedByOwner() && !c.Bool(flagFromTransfer):
		err = fmt.Errorf("refused: %s; to keep the records of other owners, use `eider zone sync`", res.Reason)
	default:
		err = fmt.Errorf("refused: %s", res.Reason)
	}
	return res, whole, err
}

// previewReplacement prints a difference, and returns the error with which committing it would fail.
func previewReplacement(ctx context.Context, c *cli.Context, node *client.Client, d *draft.Draft, out replaceResult) (err error) {
	out.Status = output.DryRunStatus
	if d.Diff.Empty() {
		return printDiff(c, d.Diff, out)
	}
	out.Preview, err = connect.InSandbox(ctx, node, func(sandbox *client.Client) error {
		res, whole, err := commitReplacement(ctx, c, sandbox, d)
		if err == nil {
			out.Whole = whole
			out.Note = res.Reason
		}
		return err
	})
	printErr := printDiff(c, d.Diff, out)
	switch {
	case out.Preview == nil && (client.CannotPreview(err) || errors.Is(err, operator.ErrNoLeader)):
		output.Warning(c, "the node has not checked the difference: %v", err)
		err = nil
	case out.Preview != nil && !c.Bool("json"):
		output.Consequences(c, out.Preview)
	}
	return errors.Join(printErr, err)
}

func printReplaced(c *cli.Context, out replaceResult) error {
	switch {
	case c.Bool("json"):
		return output.JSON(c, out)
	case out.Status == "UNCHANGED":
		output.Line(c, "UNCHANGED zone=%s serial=%d", out.Zone, out.Serial)
	default:
		how := ""
		if out.Whole {
			how = " loaded whole"
		}
		output.ResultLine(c, "%s index=%d zone=%s serial=%d removed=%d added=%d%s%s%s",
			out.Status, out.Index, out.Zone, out.Serial, out.Removed, out.Added, how, output.FormatChangeNumber(out.Change),
			output.FormatNote(out.Note))
	}
	return nil
}

// printDiff prints removed records with - and added ones with +.
func printDiff(c *cli.Context, d *draft.Diff, out replaceResult) error {
	var b []byte
	for _, part := range []struct {
		sign string
		sets []record.RRset
	}{{"- ", d.Removed}, {"+ ", d.Added}} {
		for i := range part.sets {
			b = zonefile.AppendRRset(b[:0], part.sets[i])
			for text := range strings.Lines(string(b)) {
				out.Diff = append(out.Diff, part.sign+strings.TrimSuffix(text, "\n"))
			}
		}
	}
	if c.Bool("json") {
		return output.JSON(c, out)
	}
	for _, text := range out.Diff {
		output.Line(c, "%s", text)
	}
	return nil
}

func parseZoneReplacement(c *cli.Context) (*draft.Content, error) {
	zone := c.Args().First()
	path := c.Args().Get(1)
	if c.NArg() == 2 && cmdline.IsFile(zone) && !cmdline.FileExists(path) {
		return nil, cmdline.Errorf(c, "wrong order of arguments; did you mean: %s", suggest.Command("eider zone replace %v %v", path, zone))
	}

	apex, err := cmdline.FirstNameArg(c, "ZONE", 2, 2, "ZONE FILE")
	if err != nil {
		return nil, err
	}
	return readZoneFile(c, apex, c.Args().Get(1))
}
