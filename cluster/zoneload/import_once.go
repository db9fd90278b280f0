package zoneload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// A node gets the same files at each start, so it imports a file only if the cluster has never had
// its zone. Otherwise removed records would return.
//
// But a user may type a record before the node with the file has started, and auto_zone then creates
// the zone with an invented SOA and NS record. Such a zone takes its file as if the file had come
// first: one change loads the file, and adds the typed records again. This requires that
//
//   - the history is complete and has only additions, so that no removed record returns, and
//   - the zone has not changed since that history was read, so that no typed record is lost.
//
// The history then has a load, so the zone takes no file again.

// Import is Load for the files of a starting node, whose store is s. It skips zones that exist or
// were deleted, unless they consist of typed records. It sets IfAbsent and Known itself.
func (l *Loader) Import(ctx context.Context, s *store.Store, sources []Source, each func(Loaded)) error {
	once := importer{loader: *l, store: s}
	once.loader.IfAbsent = true
	once.loader.Known = once.hasZone

	return once.loader.Load(ctx, sources, func(outcome Loaded) {
		// This includes a zone that was created while its file was being sent.
		if outcome.Unchanged {
			outcome = once.reconsider(ctx, outcome)
		} else if outcome.Err == nil && l.Warn != nil {
			once.warnAboutHiddenRecords(&outcome)
		}
		each(outcome)
	})
}

// CompareCommand returns the command that shows how a skipped file differs from its zone.
func (l *Loaded) CompareCommand() string {
	if len(l.soa) > 1 { // zone replace accepts only one zone
		return suggest.Command("eider zone load --dry-run %v", l.Source.Path)
	}
	return suggest.Command("eider zone replace --dry-run %v %v", l.Zone, l.Source.Path)
}

// importer is the state of a call of Import.
type importer struct {
	loader Loader
	store  *store.Store
}

func (im *importer) hasZone(apex record.Name) bool {
	view := im.store.View()
	defer view.Close()
	_, exists := view.FindZone(apex)
	return exists
}

// warnAboutHiddenRecords warns if a new zone hides records of its parent. auto_zone cannot know the
// apex of a file, and puts www.corp.example.net into the zone example.net.
func (im *importer) warnAboutHiddenRecords(loaded *Loaded) {
	view := im.store.View()
	defer view.Close()

	parent, ok := view.ZoneOf(loaded.Zone.Parent())
	if !ok || view.Get(parent.ID, loaded.Zone.Key(), record.TypeNS) != nil { // a delegation has glue on purpose
		return
	}

	for set := range view.RRsets(parent.ID, loaded.Zone) {
		if set.Owner.In(loaded.Zone) {
			what := fmt.Sprintf("the zone %s hides records that were added to %s, such as %s %s; add them again. To list them: %s",
				loaded.Zone, parent.Apex, set.Owner, zonefile.TypeString(set.Type), suggest.Command("eider zone dump %v", parent.Apex))
			im.loader.Warn(zonefile.Warning{File: loaded.Source.Path, What: what})
		}
		return // the names below an apex follow it directly
	}
}

// reconsider loads a skipped file if its zone can take it. Otherwise it sets Loaded.Ignored if the
// user probably expects the zone to have the records of the file.
func (im *importer) reconsider(ctx context.Context, skipped Loaded) Loaded {
	fileSOA := skipped.soa[skipped.Zone.Lower()]
	if fileSOA == nil { // the file was not read, since its argument names the zone
		first, _ := firstSOA(skipped.Source)
		fileSOA = first.Data
	}

	zoneSOA, isAutoZone := im.inspect(skipped.Zone)
	if zoneSOA == nil { // the zone was deleted
		return skipped
	}

	isInvented := isInventedSOA(skipped.Zone, zoneSOA)
	hasFileSOA := sameExceptSerial(zoneSOA, fileSOA)
	wasReplaced := hasFileSOA && !isInvented // by zone replace, which is no load
	if isAutoZone && !wasReplaced {
		loaded, err := im.loadBeforeTypedRecords(ctx, skipped.Source, skipped.Zone)
		if err == nil {
			return loaded
		}

		// Another node may have loaded its file in the meantime.
		if _, isStill := im.inspect(skipped.Zone); isStill && ctx.Err() == nil {
			skipped.Ignored = "auto_zone created the zone first, and it cannot take the file: " + err.Error()
		}
		return skipped
	}

	inFile, hasSOA := record.ParseSOA(fileSOA)
	inZone, _ := record.ParseSOA(zoneSOA)
	switch {
	case !hasSOA:
	case isInvented && !hasFileSOA:
		skipped.Ignored = "the zone was created without the file, and still has the default SOA record"
	case record.SerialLess(inZone.Serial, inFile.Serial):
		skipped.Ignored = fmt.Sprintf("a file is imported only once, but its serial %d is later than the zone's %d",
			inFile.Serial, inZone.Serial)
	case im.wasEditedLast(&skipped, inFile.Serial):
		skipped.Ignored = fmt.Sprintf("a file is imported only once, but it was edited since, and has the serial %d", inFile.Serial)
	}
	return skipped
}

// wasEditedLast reports whether a file has a later serial than the last load of its zone, and was saved
// after the last change. Typed changes raise the serial of the zone, so that of an edit may not exceed it.
func (im *importer) wasEditedLast(skipped *Loaded, serial uint32) bool {
	view := im.store.View()
	defer view.Close()

	zone, _ := view.FindZone(skipped.Zone)
	_, changedAt, hasHistory := view.LastChange(zone)
	file, err := os.Stat(skipped.Source.Path)
	if !hasHistory || err != nil || file.ModTime().UnixNano() <= changedAt {
		return false
	}

	isLater := false
	for diff := range view.History(skipped.Zone) {
		if diff.Start || diff.Replaced {
			isLater = record.SerialLess(diff.To, serial)
		}
	}
	return isLater
}

// inspect returns the SOA rdata of a zone, or nil if there is no such zone, and the result of
// isUnloadedAutoZone.
func (im *importer) inspect(apex record.Name) (soa []byte, isAutoZone bool) {
	view := im.store.View()
	defer view.Close()

	zone, exists := view.FindZone(apex)
	if !exists {
		return nil, false
	}
	return bytes.Clone(view.Get(zone.ID, apex.Key(), record.TypeSOA).First()), isUnloadedAutoZone(view, apex)
}

// loadBeforeTypedRecords replaces the content of a zone with that of a file and its typed records.
func (im *importer) loadBeforeTypedRecords(ctx context.Context, src Source, apex record.Name) (Loaded, error) {
	replacer := im.loader
	replacer.IfAbsent = false
	run := replacer.newRun(nil)

	f := run.read(ctx, src, false)
	defer f.records.close()
	if f.err != nil {
		return Loaded{}, f.err
	}
	if f.isSigned || len(f.digests) > 0 {
		return Loaded{}, errors.New("the signatures or the ZONEMD record of the file do not cover the typed records")
	}
	run.lenient = run.Lenient || f.summary.Form == zonefile.Legacy

	start := time.Now()
	var zone *draft.Zone
	result, err := record.Retry(record.BasisRecords, func() (record.Result, error) {
		typed, version, err := im.typedRecords(apex)
		if err != nil {
			return record.Result{}, err
		}

		zone = &draft.Zone{Apex: apex, Flags: run.flags(), By: sourceAuthor(src), Pre: version.Still(apex), More: typed}
		if err := run.sendZones(ctx, src, f.summary, f.records, zone); err != nil {
			return record.Result{}, err
		}
		return zone.Result, zone.Err
	})
	if err != nil {
		return Loaded{}, err
	}
	if result.Status == record.Refused {
		finding, _, _ := strings.Cut(result.Reason, "; ") // its advice assumes that the zone has the records of the file
		return Loaded{}, fmt.Errorf("together with the typed records, it is refused: %s", finding)
	}

	run.reader.reportFindings(f.parsedFile)
	loaded := LoadedZone(src, zone)
	loaded.Took = f.duration + time.Since(start)
	return loaded, nil
}

// typedRecords returns the ops that add the typed records of a zone again, and its version. It fails
// unless the zone consists of them.
func (im *importer) typedRecords(apex record.Name) ([]record.Op, ZoneVersion, error) {
	view := im.store.View()
	defer view.Close()

	if !isUnloadedAutoZone(view, apex) {
		return nil, ZoneVersion{}, errors.New("the zone was replaced in the meantime")
	}
	for diff := range view.History(apex) {
		if !onlyAddsRecords(&diff) {
			return nil, ZoneVersion{}, fmt.Errorf("change %d did more than add records", diff.Change)
		}
	}

	var ops []record.Op
	zone, _ := view.FindZone(apex)
	for set := range draft.Written(view.RRsets(zone.ID, "")) {
		if set.Type == record.TypeSOA {
			if !isInventedSOA(apex, set.Data[0]) {
				return nil, ZoneVersion{}, errors.New("the file would replace a typed SOA record")
			}
			continue
		}

		if set.Type == record.TypeNS && set.Owner.Equal(apex) {
			set.Data = record.WithoutRData(set.Type, set.Data, [][]byte{zonefile.DefaultNS(apex)})
		}
		if len(set.Data) > 0 {
			ops = append(ops, addAsTyped(apex, set))
		}
	}
	return ops, ZoneVersion{Exists: true, Serial: zone.Serial}, nil
}

// addAsTyped returns the op of the lines that added an RRset. It shares no memory with set.
func addAsTyped(apex record.Name, set record.RRset) record.Op {
	data := make([][]byte, len(set.Data))
	for i := range data {
		data[i] = bytes.Clone(set.Data[i])
	}

	op := record.AddOp(apex, set.Owner, set.Type, set.TTL, data...)
	if set.TTL == zoneconfig.DefaultTTL { // a line without a TTL keeps that of the file's RRset
		return op.WithFlags(record.OpKeepTTL)
	}
	return op
}

// isUnloadedAutoZone reports whether the history of a zone begins with its creation by auto_zone,
// and has no load or deletion. Journals lose their oldest diffs first, so such a history is complete.
func isUnloadedAutoZone(view *store.View, apex record.Name) bool {
	isCreated := false
	for diff := range view.History(apex) {
		switch {
		case diff.AutoZone:
			isCreated = true
		case !isCreated:
			return false
		case diff.Start, diff.Replaced, diff.Deleted:
			return false
		}
	}
	return isCreated
}

// onlyAddsRecords reports whether a diff is like that of ADD lines. A line with another TTL removes
// the records of its RRset, and adds them again.
func onlyAddsRecords(diff *journal.Diff) bool {
	if diff.Signed || len(diff.Attributes) > 0 || diff.Attribution.Owner != "" {
		return false
	}

	var added draft.RecordSet
	for _, set := range diff.Added {
		for _, data := range set.Data {
			added.Add(set.Owner, set.Type, data)
		}
	}

	for _, set := range diff.Removed {
		isGone := func(data []byte) bool { return !added.Has(set.Owner, set.Type, data) }
		if set.Type != record.TypeSOA && slices.ContainsFunc(set.Data, isGone) {
			return false
		}
	}
	return !diff.ChangesSOA()
}

// isInventedSOA reports whether a zone has the SOA rdata that auto_zone gives it.
func isInventedSOA(apex record.Name, soa []byte) bool {
	invented, err := zoneconfig.DefaultZoneData(apex)
	return err == nil && sameExceptSerial(soa, invented[0])
}

func sameExceptSerial(soa, other []byte) bool {
	return len(soa) == len(other) && record.EqualRData(record.TypeSOA, record.WithSerial(soa, 0), record.WithSerial(other, 0))
}
