// Package zoneload finds and validates zone files, and loads them into a cluster.
package zoneload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// DefaultLoadTimeout is the timeout of each proposal of a load.
const DefaultLoadTimeout = draft.DefaultTimeout

// Loader loads zone files through any Proposer. Each file is validated completely before anything
// is proposed. Its zone becomes visible atomically, regardless of the number of changes
// (draft.Loader).
//
// Memory is limited for files of any size, except for files with a ZONEMD record, which are read
// completely to verify it. Other records are stored in a temporary file (zonefile/sorted); if there
// is no space for it, the file is read again.
type Loader struct {
	Proposer          operator.Proposer
	IfAbsent          bool // skip zones that exist or were deleted (OpIfAbsent)
	Lenient           bool // accept data that the state machine would refuse, and warn
	Marked            bool // as zonefile.Options
	SkipsInvalidMarks bool // as zonefile.Options
	Strict            bool // stop at the first invalid file and return its error

	// Timeout applies to each proposal; 0: DefaultLoadTimeout. RetryFor limits the retries while
	// there is no leader; 0: until ctx is done.
	Timeout, RetryFor time.Duration

	// Held returns the current version of a zone when its load starts. If the zone has changed when
	// the new content would replace it, the load is refused. If Held is nil, such changes are
	// overwritten.
	Held func(ctx context.Context, apex record.Name) (ZoneVersion, error)

	// Settings returns ops to add to the change that makes a zone visible, for example zone
	// settings; may be nil.
	Settings func(apex record.Name) []record.Op

	// KeepsAutomatic reports whether a load keeps the automatic PTR records of a zone. Those of a
	// dump are then omitted, since they would become manual records. It is called concurrently, and
	// only for files that have such records; may be nil.
	KeepsAutomatic func(apex record.Name) (bool, error)

	// PlanMarks decides what the marks of a dump do to its zone (Traits.PlanMarks). If it is nil, they
	// are ignored.
	PlanMarks func(ctx context.Context, apex record.Name, file *Traits) (*MarkPlan, error)

	// Current returns the content of a zone that a transfer replaces, or nil if it has no records that
	// a transfer cannot have. If Current is nil, a transfer is loaded like any file.
	Current func(ctx context.Context, apex record.Name) (*draft.Content, draft.Generated, error)

	Ready func(ctx context.Context) error // waits until the cluster accepts changes; may be nil
	// With IfAbsent: reports whether this node has the zone, so that its file can be skipped; may
	// be nil.
	Known    func(apex record.Name) bool
	Progress func(Progress)         // called periodically by the goroutine of Load; may be nil
	Signing  func(how string)       // called with the progress of signing by the goroutine of Load; may be nil
	Warn     func(zonefile.Warning) // may be nil
	Check    bool                   // report all findings of zonefile.Check, for files up to maxChecked records
}

// Progress is the progress of loading a file.
type Progress struct {
	Source Source
	Sent   int // records sent to the cluster
	Total  int // records in the file
}

// Loaded is the result for a zone of a file. If the whole file failed, Zone is empty and Err is
// set.
type Loaded struct {
	Source    Source
	Zone      record.Name
	Records   int
	Unchanged bool // skipped, or the content is the same
	Serial    uint32
	Index     uint64
	Change    uint64 // see record.Result
	Note      string // note of the state machine
	Took      time.Duration
	Err       error
	Marks     *MarkPlan     // the caller must Finish it; nil if the zone was skipped or refused
	Ignored   string        // with Unchanged, from Loader.Import: why the user must learn that the file was skipped
	Mixed     []zonefile.RR // from Loader.Import: the records of the file that have joined a typed RRset

	soa map[record.Name][]byte // see readFile; nil: the file was not read
}

// ErrRefused is wrapped by the error of a load that the state machine refused.
var ErrRefused = errors.New("refused")

// Load loads sources in order and passes the result for each zone to each, in the same goroutine.
// Invalid files are reported to each and skipped, unless l.Strict is set. Load returns the error of
// a strict load, of ctx, or of a cluster that accepts no changes within l.RetryFor. The results of
// the affected zones wrap that error.
func (l *Loader) Load(ctx context.Context, sources []Source, each func(Loaded)) error {
	if l.Ready != nil {
		if err := l.Ready(ctx); err != nil {
			return fmt.Errorf("waiting for the cluster before loading: %w", err)
		}
	}
	run := l.newRun(each)
	if err := run.forEachFile(ctx, sources, func(f *readFile) error { return run.loadFile(ctx, f) }); err != nil {
		return err
	}
	return run.zones.Flush(ctx)
}

// loadRun is the state of a call of Load.
type loadRun struct {
	*Loader
	reader Reader
	each   func(Loaded)

	versionsMu sync.Mutex                  // guards versions, and serializes calls of Loader.Held
	versions   map[record.Name]ZoneVersion // by apex in lower case; used with Loader.Held

	lenient        bool                   // the current file is loaded leniently, due to Loader.Lenient or its format
	marks          *MarkPlan              // of the current file
	soa            map[record.Name][]byte // of the current file
	synthesizedSOA map[record.Name]bool   // zones with a generated SOA record, in lower case

	zones draft.Loader
}

func (l *Loader) newRun(each func(Loaded)) *loadRun {
	run := &loadRun{Loader: l, each: each, versions: make(map[record.Name]ZoneVersion), synthesizedSOA: make(map[record.Name]bool)}
	run.reader = Reader{Lenient: l.Lenient, Marked: l.Marked, SkipsInvalidMarks: l.SkipsInvalidMarks, Warn: l.Warn, Check: l.Check}
	run.zones.Sender = draft.Sender{Proposer: l.Proposer, Timeout: l.Timeout, RetryFor: l.RetryFor, Ready: l.Ready, Signing: l.Signing}
	return run
}

// reportError reports a file or zone that was not loaded.
func (r *loadRun) reportError(outcome Loaded) error {
	r.each(outcome)
	if r.Strict {
		return outcome.Err
	}
	return nil
}

// loadFile loads a file. An error stops the whole load.
func (r *loadRun) loadFile(ctx context.Context, f *readFile) error {
	src := f.source
	sum := f.summary
	if f.exists {
		r.each(Loaded{Source: src, Zone: src.Zone, Unchanged: true})
		return nil
	}

	r.lenient = r.Lenient || sum.Form == zonefile.Legacy
	r.soa = f.soa
	err := f.err
	if err == nil {
		err = r.checkSOA(src, sum)
	}
	if err != nil {
		return r.reportError(Loaded{Source: src, Err: err})
	}

	isNew := func(apex record.Name) bool { return !r.Known(apex) }
	if r.IfAbsent && r.Known != nil && !slices.ContainsFunc(sum.Apexes, isNew) {
		for _, apex := range sum.Apexes {
			r.each(Loaded{Source: src, Zone: apex, Unchanged: true, soa: f.soa})
		}
		return nil
	}

	if err := r.reader.checkDigests(f.parsedFile); err != nil {
		return r.reportError(Loaded{Source: src, Err: err})
	}

	r.reader.reportFindings(f.parsedFile)
	if f.records.omitsAutomatic {
		r.reader.warn(zonefile.Warning{File: src.Path, What: zonefile.AutomaticSkipped})
	}

	if r.marks, err = r.adaptToZone(ctx, f); err != nil {
		return r.reportError(Loaded{Source: src, Err: fmt.Errorf("%s: %w", src.Path, err)})
	}

	if len(sum.Apexes) != 1 || !f.records.fits() {
		return r.loadLarge(ctx, src, sum, f.records, time.Now().Add(-f.duration))
	}

	// An earlier file may have queued the same zone. The precondition of this one needs its result.
	if err := r.zones.Settle(ctx, sum.Apexes[0]); err != nil {
		return err
	}
	zone := r.newZone(src, sum.Apexes[0], f.duration)
	zone.Pack = f.records.packed
	return r.zones.Add(ctx, zone)
}

// loadLarge loads a file that needs several changes. A file with more zones than can be loaded
// concurrently is read several times.
func (r *loadRun) loadLarge(ctx context.Context, src Source, sum zonefile.Summary, file *recordBuffer, start time.Time) error {
	if err := r.zones.Flush(ctx); err != nil { // the preconditions depend on the preceding results
		return err
	}
	r.zones.Sent = func(records int) { r.progress(Progress{Source: src, Sent: records, Total: sum.Records}) }
	for apexes := range slices.Chunk(sum.Apexes, draft.MaxTogether) {
		zones := make([]*draft.Zone, len(apexes))
		for i, apex := range apexes {
			zones[i] = r.newZone(src, apex, time.Since(start))
		}
		if err := r.sendZones(ctx, src, sum, file, zones...); err != nil {
			return err
		}
	}
	return nil
}

// sendZones loads some zones of a file in one pass over its records.
func (r *loadRun) sendZones(ctx context.Context, src Source, sum zonefile.Summary, file *recordBuffer, zones ...*draft.Zone) error {
	byApex := make(fileZones, len(sum.Apexes))
	for _, apex := range sum.Apexes {
		// Without this entry, the records of a child zone in another pass would go to its parent.
		byApex[apex.Lower()] = nil
	}
	for _, zone := range zones {
		byApex[zone.Apex.Lower()] = zone
	}
	return r.zones.InParts(ctx, zones, func(add draft.Adder) error { return r.sendRecords(src, file, byApex, add) })
}

// sendRecords passes the records of a file to add.
func (r *loadRun) sendRecords(src Source, file *recordBuffer, zones fileZones, add draft.Adder) error {
	var sendErr error
	var zone *draft.Zone
	err := file.each(src.Path, r.reader.options(src), func(rr draft.Record) error {
		if zone == nil || len(zones) > 1 || !rr.Name.In(zone.Apex) { // most files have one zone
			var ok bool
			if zone, ok = zones.zoneOf(rr.Name); !ok {
				return fmt.Errorf("%s: %s is outside the zones of this file", src.Path, rr.Name)
			}
		}
		if zone != nil {
			sendErr = add(zone, rr)
		}
		return sendErr
	})
	// file.each returns the errors of the cluster, too, which must not be reported as those of the
	// file.
	if err != nil && sendErr == nil {
		return rereadError{err}
	}
	return err
}

// fileZones maps all apexes of a file in lower case to their zone, or to nil if it is not part of
// this pass.
type fileZones map[record.Name]*draft.Zone

// zoneOf returns the zone with the closest apex to owner.
func (f fileZones) zoneOf(owner record.Name) (z *draft.Zone, found bool) {
	for n := owner.Lower(); ; n = n.Parent() {
		z, found = f[n]
		if found || n == record.Root {
			return z, found
		}
	}
}

// rereadError is an error of the second pass over a file. It includes the path.
type rereadError struct{ error }

func (e rereadError) Unwrap() error { return e.error }

// newZone returns the zone to load. reading is the time it took to read the file.
func (r *loadRun) newZone(src Source, apex record.Name, reading time.Duration) *draft.Zone {
	z := &draft.Zone{Apex: apex, Flags: r.flags(), By: sourceAuthor(src), Pre: r.preconditions(apex)}
	if r.Settings != nil {
		z.More = r.Settings(apex)
	}
	z.More = slices.Concat(z.More, r.marks.Ops)

	// Done may be called after later files have replaced these fields.
	marks := r.marks
	soa := r.soa
	z.Done = func(z *draft.Zone) error {
		outcome := LoadedZone(src, z)
		outcome.soa = soa
		outcome.Took += reading
		r.recordResult(&outcome, z.Result)
		if outcome.Err != nil {
			return r.reportError(outcome)
		}

		if !outcome.Unchanged || !r.IfAbsent {
			outcome.Marks = marks
			r.reportMarks(src, marks)
		}
		r.each(outcome)
		return nil
	}
	return z
}

// sourceAuthor returns the author of the changes of a load.
func sourceAuthor(src Source) string { return record.EscapeAuthor(cmp.Or(src.From, "file "+src.Path)) }

func (r *loadRun) flags() (flags uint8) {
	if r.IfAbsent {
		flags |= record.OpIfAbsent
	}
	if r.lenient {
		flags |= record.OpLenient
	}
	return flags
}

// LoadedZone returns the result of loading a zone from src.
func LoadedZone(src Source, z *draft.Zone) Loaded {
	outcome := Loaded{Source: src, Zone: z.Apex, Records: z.Records(), Took: z.Took, Index: z.Result.Index, Note: z.Result.Reason}
	outcome.Change = z.Result.Change
	switch z.Result.Status {
	case 0:
		outcome.Err = fmt.Errorf("%s: zone %s: %w", src.Path, z.Apex, z.Err)
		if readErr, ok := errors.AsType[rereadError](z.Err); ok {
			outcome.Err = readErr.error
		}
	case record.OK:
	case record.Unchanged:
		outcome.Unchanged = true
	default:
		outcome.Err = fmt.Errorf("zone %s: %w: %s%s", z.Apex, ErrRefused, z.Result.Reason, conflictAdvice(z))
		outcome.Note = ""
	}
	for _, s := range z.Result.Zones {
		if s.Zone.Equal(z.Apex) {
			outcome.Serial = s.Serial
		}
	}
	return outcome
}

func (r *loadRun) progress(p Progress) {
	if r.Progress != nil {
		r.Progress(p)
	}
}
