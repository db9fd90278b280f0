package draft

import (
	"context"
	"iter"
	"math"

	"github.com/eider-dns/eider/store/record"
)

// Draft is a proposed version of a zone. It is not safe for concurrent use.
type Draft struct {
	Diff  *Diff    // from the current version; nil: load the whole zone
	Whole *Content // loaded if the difference is too large for one change
	// Source provides the new content if it is not in memory. Whole is nil then.
	Source Source
	Flags  uint8 // flags of the ops
	Pre    []record.Precondition
	More   []record.Op      // further operations of the same change
	By     string           // the author of the change (record.Change)
	ID     record.RequestID // repeated requests with the same ID are applied once; zero: a new ID
	Steps  bool             // see Zone.Steps

	// DiffPre replaces Pre if it is not empty, and fits into one change with Diff. A load always has Pre,
	// since it would discard concurrent changes of any RRset.
	DiffPre []record.Precondition

	// AfterLoad has the ops of Diff that the content cannot express, since they change only attributes.
	// They are part of the last change if the whole zone is loaded.
	AfterLoad []record.Op

	Signing func(how string) // see Load.Signing
	// TooLarge is the reason for refusing a diff that does not fit into one change. If it is empty, the
	// whole zone is loaded instead.
	TooLarge string
	// IsStored reports whether the zone already has a record of the new content, with any TTL. Like a
	// change, the load is not refused for such records. If it is nil, all records count as new.
	IsStored func(Record) bool
	// StoredName returns the name of a record in the case that its RRset has in the zone, or "". Like a
	// change, the load keeps that case. It may be nil.
	StoredName func(Record) record.Name

	apex     record.Name    // apex of Source
	original *record.Change // the argument of OfChange; may be nil

	// Spelling is the apex in the case that a load of Whole gives it; empty: lower case.
	Spelling record.Name
}

// Of returns a draft that replaces the current content of a zone, at the given serial, with next.
// The draft is refused if the serial has changed in the meantime. Generated records stay if their
// source remains. Of may remove records from next (Content.MarkAutomatic).
func Of(current iter.Seq[record.RRset], serial uint32, generated Generated, next *Content, flags uint8) *Draft {
	if generated.Reverse {
		next.removeAutomatic()
	}

	diff := compare(next.apex, current, next.RRsets(), generated, flags, false, math.MaxInt)
	return &Draft{
		Diff: diff, Whole: next, Flags: flags, IsStored: storedBefore(diff), StoredName: diff.storedName,
		Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: next.apex, Serial: serial}},
	}
}

// Commit proposes the diff as one change. If that is too large or needs too many signatures, it
// loads the whole zone, which secondaries must then transfer completely; whole reports this. A
// refusal is returned as a result, not an error.
func (d *Draft) Commit(ctx context.Context, p Proposer) (res record.Result, whole bool, err error) {
	load := *d
	if d.Diff != nil && d.Diff.countOps() <= record.MaxOps {
		change, ok := d.Diff.Change(d.Pre, d.More...)
		change.By = d.By
		change.ID = d.ID

		narrow := change
		narrow.Pre = d.DiffPre
		if len(d.DiffPre) > 0 && !narrow.TooLarge(credentialBytes) {
			change = narrow
		}

		if ok && !change.TooLarge(credentialBytes) {
			if change.ID == (record.RequestID{}) {
				change.ID = newID()
			}

			sender := Sender{Proposer: p, RetryFor: DefaultTimeout, Signing: d.Signing}
			res, err := sender.proposeOne(ctx, change)
			if err != nil || !res.TooLarge() {
				return res, false, err
			}
			load.Steps = true
		}
	}

	if d.TooLarge != "" {
		return record.Result{Status: record.Refused, Cause: record.CauseRule, Reason: d.TooLarge}, false, nil
	}
	res, err = load.loadAlone(ctx, p)
	return res, true, err
}

// credentialBytes is the room in a change for the preconditions on the credential of the caller, which
// the node adds: the longest setting, and the other fields of a precondition.
const credentialBytes = record.MaxSetting + 13
