package apply

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// Preview applies changes to a private copy of the state, with the same code as Apply. It blocks
// nothing, changes nothing in the store and needs no other node. Use it from one goroutine, while
// the view is open.
type Preview struct {
	m     Machine
	base  *btree.Node // the state without the changes
	at    dbfile.Meta
	now   int64
	zones []string // apex keys of the zones that changes have used, in order

	violations violationList
	restores   bool // a change was an undo or a rollback
}

// NewPreview returns a preview on a root with that number of entries, at a log index and feature
// level. now is the time for all of its changes, in Unix nanoseconds.
func NewPreview(root *btree.Node, entries int, index uint64, level uint16, now int64) *Preview {
	pv := &Preview{base: root, at: dbfile.Meta{Index: index, Level: level}, now: now}
	pv.at.Chain.Since = math.MaxUint64 // never compared
	pv.m.tree.Tree = btree.Fork(root, entries)
	pv.m.counters = codec.ReadCounters(scan.Reader{Root: root})
	pv.m.scratch.signed.isPreview = true
	return pv
}

// AcceptParts prepares the preview for testing the parts of a change one by one. They need no signature of
// another signer for their serial, since only the whole change shows whether the zone stays signed.
func (pv *Preview) AcceptParts() { pv.m.scratch.signed.isProbe = true }

// PreviewChange applies one change to a new preview. For a known request id, it returns the stored
// result.
func PreviewChange(pv *Preview, c record.Change) (Previewed, error) {
	pv.loadStoredResults(c.ID)
	results, err := pv.Propose(context.Background(), []record.Change{c})
	if err != nil {
		return Previewed{}, err
	}
	return Previewed{Result: results[0], Zones: pv.Differences()}, nil
}

// RRsets iterates over the content of a zone after the changes so far, like View.RRsets. Apply no
// changes during the iteration.
func (pv *Preview) RRsets(apex record.Name) iter.Seq[record.RRset] {
	z, _ := codec.ReadZone(pv.m.tree.Root, apex.Key()) // id 0 has no content
	return scan.Reader{Root: pv.m.tree.Root}.RRsets(z.ID, "")
}

// Propose applies changes one after the other, each in a log entry of its own.
func (pv *Preview) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	out := make([]record.Result, 0, len(changes))
	for i := range changes {
		if err := ctx.Err(); err != nil {
			return out, err
		}

		encoded, err := changes[i].AppendProposal(nil)
		if err != nil {
			return out, fmt.Errorf("invalid change: %w", err)
		}

		out = append(out, pv.applyAndList(changes[i], encoded))
	}
	return out, nil
}

// applyEncoded applies one change as the next entry.
func (pv *Preview) applyEncoded(encoded []byte) record.Result {
	entry := Entry{Index: pv.at.Index + 1, Time: pv.now, Level: record.Level(encoded), Changes: [][]byte{encoded}}
	results := pv.m.applyBatch([]Entry{entry}, &pv.at)[0]
	results[0].Change = 0 // another change will get this number
	pv.m.tree.written.Reset()

	ch := &pv.m.scratch.ch
	for i := range ch.zones {
		if z := &ch.zones[i]; !z.isLoad() {
			pv.zones = append(pv.zones, string(z.apexKey))
		}
	}

	pv.restores = pv.restores || ch.restoring
	ch.reset()

	for _, z := range results[0].Zones { // a change of independent ops has reset the list of zones
		pv.zones = append(pv.zones, string(z.Zone.Key()))
	}
	return record.FormatReasons(results)[0]
}

// loadStoredResults finds the stored results of a request id. It scans all of them, since views
// have no index for them.
func (pv *Preview) loadStoredResults(id record.RequestID) {
	if id == (record.RequestID{}) {
		return
	}

	same, first := id.Equivalents()
	for key, val := range (scan.Reader{Root: pv.base}).Prefix([]byte{keyformat.Request}) {
		known, _, ok := codec.SplitRequest(val)
		isSameRequest := known == id || known == same || known == first
		if ok && isSameRequest {
			pv.m.requests.load(known, binary.BigEndian.Uint64(key[1:]))
		}
	}
}

// ZoneDiff is the effect of a change on a zone.
type ZoneDiff struct {
	Zone         record.Name // apex
	journal.Diff             // From is 0 and Start is set if the change creates the zone; Deleted is set if it deletes the zone
	Cut          bool        // Removed and Added are incomplete
}

// maxPreviewDiff is the maximum size of the diffs in a preview, in bytes. They use memory of a node
// that answers queries.
const maxPreviewDiff = 1 << 20

// Differences returns the effects of the changes so far on the zones that they have used.
func (pv *Preview) Differences() []ZoneDiff { return slices.Collect(pv.ZoneDiffs()) }

// ZoneDiffs is Differences for a caller that may stop early. Apply no changes during the iteration.
func (pv *Preview) ZoneDiffs() iter.Seq[ZoneDiff] {
	return func(yield func(ZoneDiff) bool) {
		left := maxPreviewDiff
		seen := map[string]bool{}
		for _, apexKey := range pv.zones {
			if seen[apexKey] {
				continue
			}

			seen[apexKey] = true
			d, size, differs := pv.diffZone([]byte(apexKey), left)
			if differs && !yield(d) {
				return
			}
			left -= size
		}
	}
}

// diffZone returns the difference between a zone in the view and in the preview, and its size in
// bytes.
func (pv *Preview) diffZone(apexKey []byte, maxBytes int) (out ZoneDiff, size int, differs bool) {
	before := pv.base
	after := pv.m.tree.Root
	previous, had := codec.ReadZone(before, apexKey)
	current, has := codec.ReadZone(after, apexKey)

	w := journal.Writer{From: previous.Serial, To: current.Serial, Index: pv.at.Index, Time: pv.now, Start: !had, Deleted: !has}
	attributesFit := pv.at.Level < record.AttributesLevel || !has ||
		w.CompareAttributes(attributesOf(before, apexKey), attributesOf(after, apexKey), maxBytes/2, pv.restores)
	sameRecords := previous.ID == current.ID && previous.Serial == current.Serial
	if sameRecords && len(w.Attributes) == 0 {
		return out, 0, false
	}

	w.By = pv.m.scratch.ch.by.text
	w.Attribution = pv.m.scratch.ch.by.fields
	out.Zone = current.Apex
	if !has {
		out.Zone = previous.Apex
		w.To = previous.Serial
	}

	switch {
	case sameRecords:
	case previous.ID == current.ID:
		out.Cut = !pv.diffContent(current.ID, apexKey, maxBytes, &w)
	default:
		c := journal.Comparison{
			Root:         after,
			PreviousRoot: before,
			PreviousID:   previous.ID,
			CurrentID:    current.ID,
			MaxBytes:     maxBytes,
			MaxRRsets:    math.MaxInt,
			Diff:         &w,
		}
		out.Cut = !c.Run(apexKey)
	}

	out.Cut = out.Cut || !attributesFit
	out.Diff, _ = w.Append(nil).Decode() // cannot fail
	return out, w.Size(), true
}

// errStop ends a comparison of trees early.
var errStop = errors.New("comparison stopped")

// setSpaces are the key spaces for which keyformat.HoldsSet is true, in the order of their keys.
var setSpaces = slices.DeleteFunc(slices.Clone(keyformat.OfContent[:]), func(space byte) bool { return !keyformat.HoldsSet(space) })

// errEndOfContent stops a comparison of two trees at the first key of another content.
var errEndOfContent = errors.New("end of the content")

// diffSpaces is btree.Diff for the keys of one content in some key spaces. The differences of other
// contents add nothing to its cost.
func diffSpaces(before, after *btree.Node, id uint32, spaces []byte, fn func(key, old, val []byte, had, has bool) error) error {
	for _, space := range spaces {
		prefix := keyformat.AppendID(nil, space, id)
		err := btree.DiffFrom(before, after, prefix, func(key, old, val []byte, had, has bool) error {
			if !bytes.HasPrefix(key, prefix) {
				return errEndOfContent
			}
			return fn(key, old, val, had, has)
		})
		if err != nil && !errors.Is(err, errEndOfContent) {
			return err
		}
	}
	return nil
}

// diffContent adds the differences within one content to w. It returns false if they are too large.
// The cost depends on the writes to this content.
func (pv *Preview) diffContent(id uint32, apexKey []byte, maxBytes int, w *journal.Writer) bool {
	soa := keyformat.AppendSet(nil, keyformat.RRset, id, apexKey, record.TypeSOA)

	before := pv.base
	after := pv.m.tree.Root
	w.AddRRset(soa, nameindex.SetIn(before, id, apexKey, record.TypeSOA), nameindex.SetIn(after, id, apexKey, record.TypeSOA), true, true)

	err := diffSpaces(before, after, id, setSpaces, func(key, old, val []byte, had, has bool) error {
		if bytes.Equal(key, soa) {
			return nil
		}
		if len(w.Removed)+len(w.Added) > maxBytes {
			return errStop
		}
		w.AddRRset(key, old, val, had, has)
		return nil
	})
	return err == nil
}

// Previewed is the effect that a change would have if it were applied next.
type Previewed struct {
	Result record.Result // as returned by Apply; its index is the next one after that of the view
	Zones  []ZoneDiff    // zones with new content or a new serial, in the order of Result
}

// ChangedZone is a zone after the changes of a Preview.
type ChangedZone struct {
	record.Zone
	Content  dnssec.Content
	Replaced bool             // by a load or a retained version, so that any RRset may differ
	Touched  []dnssec.Touched // the RRsets that differ, unless Replaced is set
}

// ProposeOnce applies a change like Propose. For a known request ID, it returns the stored result.
func (pv *Preview) ProposeOnce(ctx context.Context, c record.Change) (record.Result, error) {
	pv.loadStoredResults(c.ID)
	results, err := pv.Propose(ctx, []record.Change{c})
	if err != nil {
		return record.Result{}, err
	}
	return results[0], nil
}

// ChangedZone returns a zone after the changes so far. ok is false if it does not exist or its
// content is unchanged. Use the result before the next change.
func (pv *Preview) ChangedZone(apex record.Name) (z ChangedZone, ok bool) {
	after := pv.m.tree.Root
	previous, _ := codec.ReadZone(pv.base, apex.Key())
	current, exists := codec.ReadZone(after, apex.Key())
	if !exists || (previous.ID == current.ID && previous.Serial == current.Serial) {
		return z, false
	}

	z.Zone = record.Zone{ID: current.ID, Apex: current.Apex, Serial: current.Serial}
	z.Content = scan.Reader{Root: after}.Content(current.ID)
	z.Replaced = previous.ID != current.ID
	if z.Replaced {
		return z, true
	}

	_ = diffSpaces(pv.base, after, current.ID, setSpaces, func(key, _, _ []byte, _, _ bool) error { // fails only if the callback does
		if _, name, t, isSet := keyformat.SplitSet(key); isSet {
			z.Touched = append(z.Touched, dnssec.Touched{Key: bytes.Clone(name), Type: t})
		}
		return nil
	})
	return z, true
}

// ZoneSetting returns the value of a setting after the changes so far, or nil.
func (pv *Preview) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	value, _ := pv.m.tree.Root.Get(codec.AppendZoneSettingKey(nil, apex.Key(), n))
	return value
}

// NewEmptyPreview returns a preview on a state without zones and settings, at the latest feature
// level.
func NewEmptyPreview() *Preview { return NewEmptyPreviewAt(record.LatestLevel()) }

// NewEmptyPreviewAt is NewEmptyPreview for a cluster at another feature level.
func NewEmptyPreviewAt(level uint16) *Preview { return NewPreview(btree.New().Root, 0, 0, level, 0) }

// State returns the state after the changes so far: an immutable root, its number of entries, and
// the position in the log. Later changes do not affect it.
func (pv *Preview) State() (root *btree.Node, entries int, at dbfile.Meta) {
	if pv.m.counters != codec.ReadCounters(scan.Reader{Root: pv.m.tree.Root}) { // a preview of this state needs them
		pv.m.tree.Put(codec.CountersKey, pv.m.counters.Append(nil))
	}
	return pv.m.tree.Freeze(), pv.m.tree.Entries, pv.at
}
