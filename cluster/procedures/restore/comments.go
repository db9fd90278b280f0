package restore

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// restoreComments restores the comments and disabled records of each zone, and removes newer ones.
func (s *attributeSteps) restoreComments(ctx context.Context) error {
	current, err := s.currentState(ctx)
	if err != nil {
		return err
	}
	keeper := s.newRecordKeeper(current)

	queue := s.newQueue()
	for _, zone := range s.zones {
		what := "comments and disabled records of zone " + zone.Apex.String()
		ops, err := s.commentOps(current, zone, keeper.keptIn(zone))
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		for part := range chunkOps(ops) {
			if err := queue.add(ctx, what, record.Change{Ops: part}); err != nil {
				return err
			}
		}
	}
	return queue.flush(ctx)
}

// commentOps returns the ops that restore the comments and disabled records of a zone.
func (s *attributeSteps) commentOps(current *store.View, zone *savedZone, kept *keptRecords) (ops []record.Op, err error) {
	replace := s.currentZones[zone.Apex.Lower()] != nil // the zone may already have some
	for set := range s.annotatedRRsets(zone) {
		set.Annotation = s.withoutKeptRecords(zone, &set, kept)
		if set.Annotation.Empty() {
			continue
		}

		op, err := record.AnnotateOp(zone.Apex, set.Name, set.Type, set.Annotation.TTL, set.Annotation.Comments, set.Annotation.Disabled)
		if err != nil {
			return nil, err
		}
		if replace {
			ops = append(ops, s.automaticPTRRemovals(zone, &set)...)
		}
		ops = append(ops, op)
	}
	if !replace {
		return ops, nil
	}

	// Removing all is safe only if the same change adds those of the backup.
	all := slices.Concat([]record.Op{{Kind: record.OpAnnotate, Name: zone.Apex}}, ops)
	if chunkLen(all) == len(all) && !kept.mayChangeContent() {
		return all, nil
	}

	var removals []record.Op
	saved := s.savedAnnotations(zone)
	for set := range current.Annotations(zone.Apex, "") {
		wanted := saved[rrsetID{set.Name.Lower(), set.Type}]
		if len(set.Annotation.Comments) > 0 && len(wanted.Comments) == 0 && !kept.hasLive(set.Name, set.Type) {
			op, _ := record.AnnotateOp(zone.Apex, set.Name, set.Type, 0, []record.Comment{}, nil) // only long comments fail
			removals = append(removals, op)
		}
		for _, d := range record.WithoutRDataFold(set.Type, set.Annotation.Disabled, wanted.Disabled) {
			if !kept.has(set.Name, set.Type, d) {
				removals = append(removals, s.removeDisabledOp(zone, &set, d))
			}
		}
	}
	return append(removals, ops...), nil
}

// withoutKeptRecords returns the annotation of a saved RRset without the disabled records that the restore
// leaves alone. It has no comments if these describe only records that do not return.
func (s *attributeSteps) withoutKeptRecords(zone *savedZone, set *store.AnnotatedSet, kept *keptRecords) record.Annotation {
	isKept := func(data []byte) bool { return kept.has(set.Name, set.Type, data) }
	annotation := set.Annotation
	annotation.Disabled = slices.DeleteFunc(slices.Clone(annotation.Disabled), isKept)

	described := slices.Concat(draft.RRsetIn(s.view, zone.ID, set.Name, set.Type).Data, set.Annotation.Disabled)
	if len(described) > 0 && len(slices.DeleteFunc(described, isKept)) == 0 && !kept.hasLive(set.Name, set.Type) {
		annotation.Comments = nil
	}
	return annotation
}

// automaticPTRRemovals returns the op that removes the served copies of the disabled PTR records of
// a saved RRset, if any. reverse=auto may have added them, and they would displace the disabled ones.
func (s *attributeSteps) automaticPTRRemovals(zone *savedZone, set *store.AnnotatedSet) []record.Op {
	isReversePTR := set.Type == record.TypePTR && zonefile.IsReverse(zone.Apex)
	if !isReversePTR || !s.restoresOwnership(zone) {
		return nil
	}

	data := record.WithoutRDataFold(set.Type, set.Annotation.Disabled, draft.RRsetIn(s.view, zone.ID, set.Name, set.Type).Data)
	if len(data) == 0 {
		return nil
	}
	return []record.Op{record.RemoveOp(zone.Apex, set.Name, set.Type, data...)}
}

// rrsetID identifies an RRset by its name in lower case and its type.
type rrsetID struct {
	name record.Name
	t    record.Type
}

// savedAnnotations returns the result of annotatedRRsets by RRset.
func (s *attributeSteps) savedAnnotations(zone *savedZone) map[rrsetID]record.Annotation {
	annotations := map[rrsetID]record.Annotation{}
	for set := range s.annotatedRRsets(zone) {
		annotations[rrsetID{set.Name.Lower(), set.Type}] = set.Annotation
	}
	return annotations
}

// removeDisabledOp returns the op that removes a disabled record of an RRset, and leaves the
// restored records as they are.
func (s *attributeSteps) removeDisabledOp(zone *savedZone, set *store.AnnotatedSet, data []byte) record.Op {
	op := record.RemoveOp(zone.Apex, set.Name, set.Type, data).WithFlags(record.OpAnnotated)
	restored := draft.RRsetIn(s.view, zone.ID, set.Name, set.Type) // a renamed zone is new, so it has nothing to remove
	if record.HasRData(set.Type, restored.Data, data) {
		op.Kind = record.OpAdd
		op.Flags = record.OpAnnotated | record.OpKeepTTL | record.OpLenient
		op.TTL = restored.TTL
	}
	return op
}

// annotatedRRsets returns the RRsets of a zone in the backup that have comments or disabled
// records, under the new name of the zone.
func (s *attributeSteps) annotatedRRsets(zone *savedZone) iter.Seq[store.AnnotatedSet] {
	sets := s.savedNotes(zone)
	if zone.Apex.Equal(zone.originalName) {
		return sets
	}
	return func(yield func(store.AnnotatedSet) bool) {
		for set := range sets {
			var disabled [][]byte
			for _, d := range set.Annotation.Disabled {
				d = record.RDataUnder(set.Type, d, zone.originalName, zone.Apex)
				if d != nil {
					disabled = append(disabled, d)
				}
			}
			slices.SortFunc(disabled, func(a, b []byte) int { return record.CompareRData(set.Type, a, b) })
			set.Annotation.Disabled = disabled
			set.Name = set.Name.Under(zone.originalName, zone.Apex)
			if set.Name != "" && !yield(set) {
				return
			}
		}
	}
}

// savedNotes is annotatedRRsets under the original name of the zone.
func (s *source) savedNotes(zone *savedZone) iter.Seq[store.AnnotatedSet] {
	if zone.deletedVersion != nil {
		return s.view.RetainedAnnotations(zone.deletedVersion)
	}
	return s.view.Annotations(zone.originalName, "")
}
