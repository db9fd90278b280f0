package zoneload

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// A node gets the same files at each start, so it imports a file only if the cluster has never had
// its zone. Otherwise removed records would return. import_late.go has the one exception.

// Import is Load for the files of a starting node, whose store is s. It skips zones that exist or
// were deleted, unless they consist of typed records. It sets IfAbsent and Known itself.
func (l *Loader) Import(ctx context.Context, s *store.Store, sources []Source, each func(Loaded)) error {
	once := importer{loader: *l, store: s}
	once.loader.IfAbsent = true
	once.loader.Known = once.hasZone
	once.loader.PlanMarks = once.planMarks

	return once.loader.Load(ctx, sources, func(outcome Loaded) {
		if outcome.Marks != nil {
			outcome.Err = outcome.Marks.Finish(ctx, l.Proposer)
		}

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

// ReplaceCommand returns the command that replaces a zone with its skipped file.
func (l *Loaded) ReplaceCommand() string {
	if len(l.soa) > 1 {
		return suggest.Command("eider zone load %v", l.Source.Path)
	}
	return suggest.Command("eider zone replace %v %v", l.Zone, l.Source.Path)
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

func (im *importer) planMarks(_ context.Context, apex record.Name, file *Traits) (*MarkPlan, error) {
	view := im.store.View()
	defer view.Close()
	return file.PlanMarks(TargetIn(view, apex), MarkOptions{}), nil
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
		if set.Name.In(loaded.Zone) {
			what := fmt.Sprintf("the zone %s hides records that were added to %s, such as %s %s; add them again. To list them: %s",
				loaded.Zone, parent.Apex, set.Name, zonefile.TypeString(set.Type), suggest.Command("eider zone dump %v", parent.Apex))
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

	inFile, hasSOA := record.ParseSOA(fileSOA)
	isInvented := isInventedSOA(skipped.Zone, zoneSOA)
	hasFileSOA := sameExceptSerial(zoneSOA, fileSOA)
	wasReplaced := hasFileSOA && !isInvented // by zone replace, which is no load
	if isAutoZone && !wasReplaced {
		loaded, err := im.loadBeforeTypedRecords(ctx, skipped.Source, skipped.Zone)
		if err == nil {
			return loaded
		}

		hasFile := im.wasLoadedMeanwhile(skipped.Zone, fileSOA) || im.wasApplied(ctx, &skipped, inFile.Serial)
		if !hasFile && ctx.Err() == nil {
			skipped.Ignored = "auto_zone created the zone first, and it cannot take the file: " + err.Error()
		}
		return skipped
	}

	inZone, _ := record.ParseSOA(zoneSOA)
	switch {
	case !hasSOA:
	case isInvented && !hasFileSOA:
		skipped.Ignored = "the zone was created without the file, and still has the default SOA record"
	case record.SerialLess(inZone.Serial, inFile.Serial):
		skipped.Ignored = fmt.Sprintf("a file is imported only once, but its serial %d is later than the zone's %d",
			inFile.Serial, inZone.Serial)
	case im.wasEditedLast(&skipped, inFile.Serial) && !im.wasApplied(ctx, &skipped, inFile.Serial):
		skipped.Ignored = fmt.Sprintf("a file is imported only once, but it was edited since, and has the serial %d", inFile.Serial)
	}
	return skipped
}

// wasApplied reports whether a zone equals its file, apart from the changes since it had the file's serial.
func (im *importer) wasApplied(ctx context.Context, skipped *Loaded, serial uint32) bool {
	var content *draft.Content
	reader := Loader{Lenient: im.loader.Lenient}
	err := reader.Read(ctx, []Source{skipped.Source}, func(zone FileZone, err error) error {
		if err == nil && zone.Apex.Equal(skipped.Zone) {
			content = zone.Content
		}
		return err
	})
	if err != nil || content == nil {
		return false
	}

	view := im.store.View()
	defer view.Close()

	var changed draft.RecordSet
	hasChangedSOA := false
	for diff := range view.History(skipped.Zone) {
		if !record.SerialLess(diff.From, serial) {
			addRecords(&changed, slices.Concat(diff.Removed, diff.Added))
			hasChangedSOA = hasChangedSOA || diff.ChangesSOA()
		}
	}

	replacement, exists := draft.On(view, content, 0)
	if !exists {
		return false
	}

	isSOA := func(set record.RRset) bool { return set.Type == record.TypeSOA }
	differences := slices.Concat(replacement.Diff.Removed, replacement.Diff.Added)
	return hasRecords(&changed, differences) && (hasChangedSOA || !slices.ContainsFunc(differences, isSOA))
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

func addRecords(records *draft.RecordSet, sets []record.RRset) {
	for _, set := range sets {
		for _, data := range set.Data {
			records.Add(set.Name, set.Type, bytes.Clone(data))
		}
	}
}

// hasRecords reports whether records contains those of sets, apart from the SOA record.
func hasRecords(records *draft.RecordSet, sets []record.RRset) bool {
	for _, set := range sets {
		isMissing := func(data []byte) bool { return !records.Has(set.Name, set.Type, data) }
		if set.Type != record.TypeSOA && slices.ContainsFunc(set.Data, isMissing) {
			return false
		}
	}
	return true
}

// isInventedSOA reports whether a zone has the SOA rdata that auto_zone gives it.
func isInventedSOA(apex record.Name, soa []byte) bool {
	invented, err := zoneconfig.DefaultZoneData(apex)
	return err == nil && sameExceptSerial(soa, invented[0])
}

func sameExceptSerial(soa, other []byte) bool {
	return len(soa) == len(other) && record.EqualRData(record.TypeSOA, record.WithSerial(soa, 0), record.WithSerial(other, 0))
}
