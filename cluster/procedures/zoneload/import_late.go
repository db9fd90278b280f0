package zoneload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// A user may type a record before the node with the file has started, and auto_zone then creates
// the zone with an invented SOA and NS record. Such a zone takes its file as if the file had come
// first: one change loads the file, and adds the typed records again. This requires that
//
//   - the history is complete and has only additions, so that no removed record returns, and
//   - the zone has not changed since that history was read, so that no typed record is lost.
//
// The history then has a load, so the zone takes no file again.

var errKeptChanging = errors.New("the zone kept changing while the file was being sent")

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
	if f.hasSignatures || len(f.digests) > 0 {
		return Loaded{}, errors.New("the signatures or the ZONEMD record of the file do not cover the typed records")
	}
	run.lenient = run.Lenient || f.summary.Form == zonefile.Legacy

	marks, err := run.adaptToZone(ctx, f)
	if err != nil {
		return Loaded{}, err
	}

	start := time.Now()
	var zone *draft.Zone
	result, err := record.Retry(record.BasisRecords, func() (record.Result, error) {
		typed, version, err := im.typedRecords(apex)
		if err != nil {
			return record.Result{}, err
		}

		zone = &draft.Zone{Apex: apex, Flags: run.flags(), By: sourceAuthor(src), Pre: version.Precondition(apex)}
		zone.More = slices.Concat(marks.Ops, typed)
		if err := run.sendZones(ctx, src, f.summary, f.records, zone); err != nil {
			return record.Result{}, err
		}
		return zone.Result, zone.Err
	})
	if err != nil {
		return Loaded{}, err
	}
	if result.LostRace(record.BasisRecords) {
		return Loaded{}, errKeptChanging
	}
	if result.Status == record.Refused {
		finding := record.ParseMessage(result.Reason).Detail // its advice assumes that the zone has the records of the file
		return Loaded{}, fmt.Errorf("together with the typed records, it is refused: %s", finding)
	}

	run.reader.reportFindings(f.parsedFile)
	loaded := LoadedZone(src, zone)
	loaded.Took = f.duration + time.Since(start)
	run.reportMarks(src, marks)
	loaded.Err = marks.Finish(ctx, run.Proposer)

	err = f.records.each(src.Path, run.reader.options(src), im.collectMixed(&loaded, zone.More[len(marks.Ops):]))
	if err != nil && run.Warn != nil {
		run.Warn(zonefile.Warning{File: src.Path, What: "cannot compare the imported file with the typed records: " + err.Error()})
	}
	return loaded, nil
}

// collectMixed returns a callback for the records of a file, which sets Loaded.Mixed. The history does
// not show whether a line was ADD or SET, so only the user knows whether these records should stay.
func (im *importer) collectMixed(loaded *Loaded, typed []record.Op) func(draft.Record) error {
	rrsetKey := func(name record.Name, t record.Type) string { return string(record.AppendTypeKey(name.Key(), t)) }
	typedData := map[string][][]byte{}
	for _, op := range typed {
		typedData[rrsetKey(op.Name, op.Type)] = op.Data
	}

	return func(rr draft.Record) error {
		data, isTyped := typedData[rrsetKey(rr.Name, rr.Type)]
		if isTyped && !containsRData(data, &rr) && im.hasRecord(loaded.Zone, &rr) { // a typed CNAME replaces that of the file
			loaded.Mixed = append(loaded.Mixed, zonefile.RR{Name: rr.Name, Type: rr.Type, TTL: rr.TTL, Data: bytes.Clone(rr.Data)})
		}
		return nil
	}
}

func (im *importer) hasRecord(apex record.Name, rr *draft.Record) bool {
	view := im.store.View()
	defer view.Close()

	zone, exists := view.FindZone(apex)
	return exists && containsRData(draft.RRsetIn(view, zone.ID, rr.Name, rr.Type).Data, rr)
}

func containsRData(list [][]byte, rr *draft.Record) bool {
	return slices.ContainsFunc(list, func(data []byte) bool { return record.EqualRData(rr.Type, data, rr.Data) })
}

// typedRecords returns the ops that add the typed records of a zone again, and its version. It fails
// unless the zone consists of them.
func (im *importer) typedRecords(apex record.Name) ([]record.Op, ZoneVersion, error) {
	view := im.store.View()
	defer view.Close()

	if !isUnloadedAutoZone(view, apex) {
		return nil, ZoneVersion{}, errKeptChanging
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

		if set.Type == record.TypeNS && set.Name.Equal(apex) {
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

	op := record.AddOp(apex, set.Name, set.Type, set.TTL, data...)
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
	addRecords(&added, diff.Added)
	return hasRecords(&added, diff.Removed) && !diff.ChangesSOA()
}

// wasLoadedMeanwhile reports whether a zone of auto_zone has got a file from another node, or was deleted.
// A history that has merely lost its beginning is no evidence of that.
func (im *importer) wasLoadedMeanwhile(apex record.Name, fileSOA []byte) bool {
	zoneSOA, _ := im.inspect(apex)
	hasFileSOA := sameExceptSerial(zoneSOA, fileSOA) && !isInventedSOA(apex, zoneSOA)
	if zoneSOA == nil || hasFileSOA {
		return true
	}

	view := im.store.View()
	defer view.Close()
	for diff := range view.History(apex) {
		if !diff.AutoZone && (diff.Start || diff.Replaced) {
			return true
		}
	}
	return false
}
