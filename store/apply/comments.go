package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// Users store comments and disabled records with RRsets. Queries never return them.
// They are separate content, whose id is a setting of the zone. They therefore stay when the data
// of the zone is replaced, and are deleted, retained and restored with the zone without being
// moved.

// setCommentsAndDisabled applies OpAnnotate. Data[0] has the new comments, or is empty to keep them. The
// rest are records to add as disabled ones.
func (ar *attributeRules) setCommentsAndDisabled(op *record.Op) error {
	if op.Type == 0 && len(op.Data) == 0 && op.Zone == "" {
		return ar.dropComments(op.Name)
	}

	hasValidType := !op.Type.Meta() || op.Type.Local()
	if !hasValidType || len(op.Data) == 0 || op.Flags != 0 {
		return refuse(record.ReasonBadAnnotation, op.Kind)
	}
	if err := checkTTL(op.TTL); err != nil {
		return err
	}
	disabled, err := ar.rrsets.checkRData(op.Type, op.Data[1:])
	if err != nil {
		return err
	}

	ar.name = op.Name.AppendKey(ar.name[:0])
	z, err := ar.ch.zoneFor(op.Zone, op.Name, ar.name, op.Type)
	if err != nil {
		return err
	}
	id, err := ar.attributes.ensureID(z)
	if err != nil {
		return err
	}

	annotation := ar.attributes.readCommentsAndDisabled(id, ar.name, op.Type)
	if encodedComments := op.Data[0]; len(encodedComments) > 0 {
		if annotation.Comments, err = record.DecodeComments(encodedComments); err != nil {
			return refuse(record.ReasonBadComments, op.Name, op.Type, err)
		}
		ar.dateComments(&annotation)
	}
	if len(disabled) > 0 {
		annotation.TTL = op.TTL
		annotation.Disabled = union(op.Type, annotation.Disabled, disabled)
	}

	z.writes |= clientAttributes
	if err := ar.attributes.writeCommentsAndDisabled(id, op.Name, ar.name, op.Type, &annotation); err != nil {
		return err
	}
	if len(disabled) == 0 {
		return nil
	}
	return ar.ownDisabled(rrsetRef{z, op.Name.Key(), op.Type}, op)
}

// dateComments gives the comments without a time that of the entry, in Unix seconds.
func (ar *attributeRules) dateComments(annotation *record.Annotation) {
	for i := range annotation.Comments {
		if c := &annotation.Comments[i]; c.Time == 0 {
			c.Time = uint64(max(ar.time, 0)) / 1e9
		}
	}
}

// ownDisabled gives the records that an OpAnnotate disables the owner and the lease of the writer,
// like records that it adds.
func (ar *attributeRules) ownDisabled(ref rrsetRef, op *record.Op) error {
	w := &ar.ch.writer
	if ar.level < ownedValueLevel || *w == (record.Writer{}) || !record.IsOwnable(ref.t, ref.z.isApex(ref.name)) {
		return nil
	}

	disabling := record.Op{Kind: record.OpAnnotate, Name: op.Name, Data: op.Data[1:]} // without the comments
	return ar.assignOwnership(ref, &disabling, ar.attributes.readOwnership(ref), servedOnly)
}

// removesOnlyDisabled reports whether an op removes disabled records next to a POOL or an ALIAS,
// which would refuse any op on served ones.
func (ar *attributeRules) removesOnlyDisabled(op *record.Op) bool {
	removesRecords := op.Kind == record.OpRemove && len(op.Data) > 0
	if ar.level < record.AttributesLevel || !removesRecords || !ar.rrsets.excludedBySource(op.Type) {
		return false
	}

	ref, err := ar.ch.resolveSet(op)
	if err != nil || !ar.rrsets.hasSource(ref.z, ref.name) {
		return false
	}
	_, err = ar.rrsets.checkRData(op.Type, op.Data)
	return err == nil && len(record.WithoutRDataFold(op.Type, op.Data, ar.attributes.disabledRecords(ref))) == 0
}

// updateDisabled applies the flag OpAnnotated after an op.
func (ar *attributeRules) updateDisabled(op *record.Op) error {
	ar.name = op.Name.AppendKey(ar.name[:0])
	z, err := ar.ch.zoneFor(op.Zone, op.Name, ar.name, op.Type)
	if err != nil {
		return err
	}

	id := ar.attributes.idOf(z)
	if id == 0 {
		return nil
	}

	ar.key = keyformat.AppendSet(ar.key[:0], keyformat.Annotation, id, ar.name, op.Type)
	if val, ok := ar.tree.Get(ar.key); !ok || (op.Kind != record.OpRemoveRRset && record.DisabledIn(val) == 0) {
		return nil // most RRsets have none, or only comments
	}

	z.writes |= clientAttributes
	n := ar.attributes.readCommentsAndDisabled(id, ar.name, op.Type)
	switch op.Kind {
	case record.OpRemoveRRset:
		n = record.Annotation{}
	case record.OpReplaceRRset:
		n.Disabled = nil
	case record.OpAdd, record.OpRemove:
		n.Disabled = slices.DeleteFunc(n.Disabled, func(d []byte) bool { return contains(op.Type, op.Data, d) })
	}

	return ar.attributes.writeCommentsAndDisabled(id, op.Name, ar.name, op.Type, &n)
}

// dropComments removes all comments and disabled records of a zone.
func (ar *attributeRules) dropComments(apex record.Name) error {
	z := ar.ch.zoneAt(apex.AppendKey(ar.name[:0]))
	if z == nil {
		return refuse(record.ReasonNoSuchZone, apex)
	}

	id := ar.attributes.idOf(z)
	if id == 0 {
		ar.ch.absentTargets++
		return nil
	}

	if ar.level < record.AttributesLevel {
		ar.dropCommentsAtOnce(z, id)
		return nil
	}

	// They are deleted one by one, so that the history has them.
	for key := range (scan.Reader{Root: ar.tree.Freeze()}).Prefix(keyformat.AppendID(nil, keyformat.Annotation, id)) {
		z.writes |= clientAttributes
		ar.ch.changed = ar.delete(key)
		ar.ch.removed++
	}
	return nil
}
