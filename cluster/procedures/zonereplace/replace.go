// Package zonereplace gives a zone the content of a file or of a zone transfer, by committing the difference.
package zonereplace

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// Options are the choices of the user. Messages refer to them by the flags of `eider zone replace`.
type Options struct {
	FromTransfer bool // keep what a transfer cannot have: pools, ALIAS records, views, owners and leases
	Lenient      bool // accept records that violate DNS rules
	Change       operator.ChangeOptions
	Marks        zoneload.MarkOptions
}

// Replacer has the steps of a replacement: Read, CatchUp, Complete, Plan, and then Preview or Apply.
type Replacer struct {
	Options

	Warnf   zoneload.Warnf
	Signing func(progress string) // see draft.Sender
}

// Result describes a replacement. It is also the output of --json.
type Result struct {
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

	IsCommitted bool `json:"-"`
}

// Plan is a replacement that has not been committed.
type Plan struct {
	Draft   *draft.Draft
	Summary Result // with the serial before the change

	marks *zoneload.MarkPlan
}

// dryRunPatience is the time for which a dry run waits for a quorum.
const dryRunPatience = 2 * time.Second

// CatchUp waits until the node has all acknowledged changes. A file that equals an outdated copy causes
// no change, so no precondition would reveal that. A dry run continues with a warning.
func (r *Replacer) CatchUp(ctx context.Context, node *client.Client, apex record.Name, isDryRun bool) error {
	level := client.Level{Consistency: client.Linearizable}
	if isDryRun {
		level.Wait = dryRunPatience
	}

	_, err := node.WithLevel(level).Zone(ctx, apex)
	if refusal, ok := errors.AsType[*client.RequestError](err); ok && refusal.Status == http.StatusNotFound {
		return fmt.Errorf("%w; to create a zone from a file: `eider zone load`", err)
	}
	if err != nil && isDryRun {
		r.Warnf("the node's copy of the zone may be outdated: %v", err)
		return nil
	}
	return err
}

// Complete returns the content that a file gives the zone. It completes a transfer, and warns if another
// file lacks pools, ALIAS records or views. An edited dump does not need it, since the user has seen these.
func (r *Replacer) Complete(current *draft.Content, file *File, generated draft.Generated) (*draft.Content, error) {
	if file.traits.IsTransfer {
		return zoneload.CompleteTransfer(current, file.Content, generated, r.Warnf)
	}
	zoneload.WarnRemovedLocalRRsets(current, file.Content, r.Warnf)
	return file.Content, nil
}

// Plan computes the difference between a zone and a file.
func (r *Replacer) Plan(ctx context.Context, node *client.Client, current *draft.Content, file *File, generated draft.Generated,
) (Plan, error) {
	marks, err := r.planMarks(ctx, node, current, file)
	if err != nil {
		return Plan{}, err
	}

	next := file.Content
	d := r.draftReplacement(current, next, generated)
	r.FromTransfer = file.traits.IsTransfer
	if r.FromTransfer && !file.traits.HasMarks() {
		if d.More, err = r.inheritOwnership(ctx, node, d.Diff); err != nil {
			return Plan{}, err
		}
	}
	marks.AddTo(d)

	if d.Diff.Empty() && !generated.Signatures {
		r.warnInvalidSOASignature(current)
	}

	summary := Result{Zone: next.Apex().String(), Status: "OK", Serial: current.Serial()}
	summary.Removed, summary.Added = d.Diff.Count()
	return Plan{Draft: d, Summary: summary, marks: marks}, nil
}

// Preview applies a plan to a sandbox. Its result is also valid with the error of a refusal.
func (r *Replacer) Preview(ctx context.Context, node *client.Client, plan Plan) (out Result, err error) {
	out = plan.Summary
	if plan.Draft.Diff.Empty() {
		return out, nil
	}

	out.Preview, err = client.InSandbox(ctx, node, func(sandbox *client.Client) error {
		res, whole, err := r.commitReplacement(ctx, sandbox, plan.Draft)
		if err != nil {
			return err
		}

		out.Whole = whole
		out.Note = res.Reason
		return plan.marks.Finish(ctx, sandbox)
	})
	return out, err
}

// Apply commits a plan.
func (r *Replacer) Apply(ctx context.Context, node *client.Client, plan Plan) (Result, error) {
	d := plan.Draft
	out := plan.Summary

	// So many owners are set after the records have changed, when their refusal would come too late.
	if exceedsChange(d.More) {
		_, err := client.InSandbox(ctx, node, func(sandbox *client.Client) error {
			_, _, err := r.commitReplacement(ctx, sandbox, d)
			return err
		})
		if err != nil && !client.CannotPreview(err) {
			return out, err
		}
	}

	res, whole, err := r.commitReplacement(ctx, node, d)
	if err != nil && res.Status == record.OK {
		return out, fmt.Errorf("zone %s was replaced, but some records may lack their owners and leases: %w; "+
			"run `%s`, and repeat the command",
			d.Diff.Apex, err, suggest.Command("eider zone rollback --force %v %v", d.Diff.Apex, out.Serial))
	}
	if err != nil {
		return out, err
	}

	out.IsCommitted = true
	out.Status = res.Status.String()
	out.Index = res.Index
	out.Change = res.Change
	out.Whole = whole
	out.Note = res.Reason
	for _, z := range res.Zones {
		out.Serial = z.Serial
	}

	if plan.marks.NeedsFurtherChanges() {
		out.Change = 0 // no single undo reverses all changes
	}
	return out, plan.marks.Finish(ctx, node)
}

// draftReplacement returns the difference between two versions of a zone. It warns if it omits
// automatic records of next.
func (r *Replacer) draftReplacement(current, next *draft.Content, generated draft.Generated) *draft.Draft {
	var flags uint8
	if r.Lenient {
		flags = record.OpLenient
	}

	newKeys := record.WithoutRData(record.TypeDNSKEY, next.AtApex(record.TypeDNSKEY).Data, current.AtApex(record.TypeDNSKEY).Data)
	if generated.Signatures && len(newKeys) > 0 {
		r.Warnf("the DNSKEY records of the file are skipped, since the cluster signs %s; "+
			"add those of another signer with `eider record add`", next.Apex())
	}

	recordsInFile := next.Records()
	d := draft.Of(current.RRsets(), current.Serial(), generated, next, flags)
	if next.Records() < recordsInFile {
		r.Warnf("%s", zonefile.AutomaticSkipped)
	}
	return d
}

// warnInvalidSOASignature warns if the SOA record has signatures, and none is valid. The node adds
// this note to changes, but a file that differs only by an earlier serial causes no change.
func (r *Replacer) warnInvalidSOASignature(zone *draft.Content) {
	soa := zone.AtApex(record.TypeSOA)
	keys := zone.AtApex(record.TypeDNSKEY)
	if len(soa.Sigs) > 0 && len(keys.Data) > 0 && !zonefile.SOASignatureValid(soa, keys) {
		r.Warnf("the SOA record of %s with serial %d has no valid signature, so validating resolvers reject it: "+
			"sign the zone again where its keys are, with a later serial, and load it", zone.Apex(), zone.Serial())
	}
}

// commitReplacement commits a difference. A refusal is an error.
func (r *Replacer) commitReplacement(ctx context.Context, node *client.Client, d *draft.Draft) (record.Result, bool, error) {
	if exceedsChange(d.More) {
		return r.commitBeforeOwners(ctx, node, *d)
	}
	d.Signing = r.Signing
	res, whole, err := d.Commit(ctx, r.Change.WrapProposer(node))
	if err == nil && res.Status == record.Refused {
		err = &RefusedError{Result: res, isTransfer: r.FromTransfer}
	}
	return res, whole, err
}

// RefusedError is the refusal of a replacement by the cluster.
type RefusedError struct {
	Result     record.Result
	isTransfer bool
}

func (e *RefusedError) Error() string {
	text := "refused: " + e.Result.Reason
	switch {
	case e.Result.Cause == record.CauseSerial:
		return text + ": the zone was changed in the meantime; check the difference again"
	case e.Result.IsRefusedByOwner() && !e.isTransfer:
		return text + "; to keep the records of other owners, use `eider zone sync`"
	}
	return text
}
