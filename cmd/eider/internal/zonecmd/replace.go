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

	isCommitted bool
}

// zoneText is the text that is to replace the content of a zone.
type zoneText struct {
	apex record.Name
	path string
	text []byte
}

// zoneFile is a parsed zoneText.
type zoneFile struct {
	content     *draft.Content
	warnings    []string // those that were printed, without their positions
	lastRecord  int      // line of the last record outside of included files
	inheritsTTL bool     // a record states no TTL
}

// read parses the text, and prints its warnings. For acceptsWrongDigest, see zoneload.Reader.
func (z zoneText) read(c *cli.Context, acceptsWrongDigest func() bool) (*zoneFile, error) {
	src := zoneload.TextSource(z.path, z.apex, bytes.NewReader(z.text))
	src.Form = zonefile.Auto
	src.IncludeAny = true

	file := &zoneFile{content: draft.New(z.apex, draft.Bounds{})}
	reader := zoneload.Reader{
		Lenient:            c.Bool("lenient"),
		NeedsSOA:           true,
		AcceptsWrongDigest: acceptsWrongDigest,
		Check:              true,
		ForDifference:      true,
		Warn: func(w zonefile.Warning) {
			output.Warning(c, "%s", w)
			file.warnings = append(file.warnings, w.What)
		},
	}

	err := reader.Read(src, func(rr zonefile.RR) error {
		if rr.File == z.path {
			file.lastRecord = max(file.lastRecord, rr.Line)
		}
		file.inheritsTTL = file.inheritsTTL || !rr.HasTTL

		if rr.IsAutomatic() {
			file.content.MarkAutomatic(rr.Owner, rr.Data)
		}
		if err := file.content.Add(rr.Owner, rr.Type, rr.TTL, rr.Data); err != nil {
			return fmt.Errorf("%s:%d: %w", rr.File, rr.Line, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	if c.Bool(flagFromTransfer) {
		switch isCertain, err := checkTransferEnd(z.text, file.lastRecord); {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", z.path, err)
		case !isCertain:
			output.Warning(c, "%s has no final SOA record; if its transfer was incomplete, the missing records are removed", z.path)
		}
	}

	warnTooMany(c, file.content, file.warnings)
	return file, file.content.Check()
}

// replaceZone gives a zone the content of a file, by committing the difference.
func replaceZone(ctx context.Context, c *cli.Context, node *client.Client, text zoneText) error {
	apex := text.apex

	// The edited dump of a zone is valid if the cluster computes the digest again.
	file, err := text.read(c, func() bool {
		generated, err := node.GeneratedRecords(ctx, apex)
		return err == nil && generated.Digest
	})
	if err != nil {
		return err
	}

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
		if file.content, err = completeTransfer(c, current, file.content, generated); err != nil {
			return err
		}
	}
	warnRemovedLocalRRsets(c, current, file.content)

	r := replacement{c: c, node: node, current: current, generated: generated}
	_, err = r.replace(ctx, file)
	return err
}

// replacement is the sequence with which `zone replace` and `zone edit` change a zone.
type replacement struct {
	c         *cli.Context
	node      *client.Client
	current   *draft.Content
	generated draft.Generated

	// confirm is nil for `zone replace`. `zone edit` shows the difference, and commits it unless
	// confirm returns an error. For its dry run, node is a sandbox that lists the difference itself.
	confirm func(ctx context.Context) error
}

// replace computes the difference to a file, warns about it, commits it and prints the result.
func (r *replacement) replace(ctx context.Context, file *zoneFile) (out replaceResult, err error) {
	c := r.c
	next := file.content
	d := draftReplacement(c, r.current, next, r.generated)
	if c.Bool(flagFromTransfer) {
		if d.More, err = inheritOwnership(ctx, c, r.node, d.Diff); err != nil {
			return out, err
		}
	}

	out = replaceResult{Zone: next.Apex().String(), Status: "OK", Serial: r.current.Serial()}
	out.Removed, out.Added = d.Diff.Count()
	isEdit := r.confirm != nil
	if isEdit && !c.Bool("json") && !c.Bool(option.DryRun) {
		if err := printDiff(c, d.Diff, out); err != nil {
			return out, err
		}
	}

	ctx, passWarnings := omitWarnings(ctx, append(warnLikelyMistakes(c, d.Diff, next), file.warnings...))
	defer passWarnings()
	if d.Diff.Empty() && !r.generated.Signatures {
		warnInvalidSOASignature(c, r.current)
	}

	switch {
	case c.Bool(option.DryRun) && !isEdit:
		return out, previewReplacement(ctx, c, r.node, d, out)
	case d.Diff.Empty():
		out.Status = "UNCHANGED"
		return out, printReplaced(c, out)
	case isEdit:
		if err := r.confirm(ctx); err != nil {
			return out, err
		}
	}

	if out, err = applyReplacement(ctx, c, r.node, d, out); err != nil {
		return out, err
	}
	if isEdit && next.Serial() == r.current.Serial() && !bytes.Equal(next.SOA(), r.current.SOA()) {
		out.Note = "" // omit the note about the increased serial, which the edited text announces
	}

	if err := printReplaced(c, out); err != nil {
		return out, err
	}
	return out, command.WaitForSecondaries(c, r.node, output.ZoneSerial{Zone: out.Zone, Serial: out.Serial})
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

// applyReplacement commits a difference, and returns the result. out has the serial before the change.
func applyReplacement(ctx context.Context, c *cli.Context, node *client.Client, d *draft.Draft, out replaceResult) (replaceResult, error) {
	// So many owners are set after the records have changed, when their refusal would come too late.
	if exceedsChange(d.More) {
		_, err := connect.InSandbox(ctx, node, func(sandbox *client.Client) error {
			_, _, err := commitReplacement(ctx, c, sandbox, d)
			return err
		})
		if err != nil && !client.CannotPreview(err) {
			return out, err
		}
	}

	res, whole, err := commitReplacement(ctx, c, node, d)
	if err != nil && res.Status == record.OK {
		return out, fmt.Errorf("zone %s was replaced, but some records may lack their owners and leases: %w; "+
			"run `%s`, and repeat the command",
			d.Diff.Apex, err, suggest.Command("eider zone rollback --force %v %v", d.Diff.Apex, out.Serial))
	}
	if err != nil {
		return out, err
	}

	out.isCommitted = true
	out.Status = res.Status.String()
	out.Index = res.Index
	out.Change = res.Change
	out.Whole = whole
	out.Note = res.Reason
	for _, z := range res.Zones {
		out.Serial = z.Serial
	}
	return out, nil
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
	if err == nil && res.Status == record.Refused {
		err = &refusedError{result: res, isTransfer: c.Bool(flagFromTransfer)}
	}
	return res, whole, err
}

// refusedError is the refusal of a replacement by the cluster.
type refusedError struct {
	result     record.Result
	isTransfer bool
}

func (e *refusedError) Error() string {
	text := "refused: " + e.result.Reason
	switch {
	case e.result.Cause == record.CauseSerial:
		return text + ": the zone was changed in the meantime; check the difference again"
	case e.result.IsRefusedByOwner() && !e.isTransfer:
		return text + "; to keep the records of other owners, use `eider zone sync`"
	}
	return text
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

func parseZoneReplacement(c *cli.Context) (z zoneText, err error) {
	zone := c.Args().First()
	z.path = c.Args().Get(1)
	if c.NArg() == 2 && cmdline.IsFile(zone) && !cmdline.FileExists(z.path) {
		return z, cmdline.Errorf(c, "wrong order of arguments; did you mean: %s", suggest.Command("eider zone replace %v %v", z.path, zone))
	}

	if name, path, _ := strings.Cut(zone, "="); c.NArg() == 1 && path != "" {
		zone = name
		z.path = path
	} else if err := cmdline.CheckArgs(c, 2, 2, "ZONE FILE"); err != nil {
		return z, err
	}

	if z.apex, err = cmdline.ParseName(c, "ZONE", zone); err != nil {
		return z, err
	}
	z.text, err = os.ReadFile(z.path) // read only once, since it may be a pipe
	return z, err
}
