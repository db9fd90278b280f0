package powerdns

import (
	"slices"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// sentTypes are the types in a request, by name in lower case.
type sentTypes map[record.Name][]record.Type

// keepsAddresses reports whether an RRset has generated addresses whose source is in the request.
func (s sentTypes) keepsAddresses(name record.Name, t record.Type) bool {
	return t.Address() && slices.ContainsFunc(s[name.Lower()], record.Type.IsAddressSource)
}

// contentOps returns the ops that replace all RRsets of a zone. The SOA is only replaced if the
// request contains one. VIEW records stay, and so do generated records whose source remains.
func (b *zoneBody) contentOps(state operator.Reader, z record.Zone) ([]record.Op, error) {
	annotations, sent := newAnnotationReader(state, z.Apex), sentTypes{}
	targets := make([]record.Op, len(b.RRsets))
	for i := range b.RRsets {
		b.RRsets[i].ChangeType = "REPLACE"
		op, _, err := parseTarget(z.Apex, &b.RRsets[i])
		if err != nil {
			return nil, err
		}
		targets[i], sent[op.Owner.Lower()] = op, append(sent[op.Owner.Lower()], op.Type)
	}
	for i := range b.RRsets {
		set := &b.RRsets[i]
		isEmpty := len(set.Records) == 0
		if isEmpty && set.Comments == nil && annotations != nil {
			set.Comments = endpoint.BoundedList[comment]{}
		}
		if isEmpty && sent.keepsAddresses(targets[i].Owner, targets[i].Type) { // only their comments are listed
			set.Records = nil
		}
	}
	replacements, err := rrsetOps(z.Apex, b.RRsets, annotations)
	if err != nil {
		return nil, err
	}
	var ops []record.Op
	classes := record.NewClassifier(state, z.Apex)
	for set := range annotatedRRsets(state, z, "") {
		has := func(t record.Type) bool { return slices.Contains(sent[set.Owner.Lower()], t) }
		hasOnlyComments := len(set.Data) == 0 && len(set.annotation.Disabled) == 0
		if set.Type == record.TypeSOA || set.Type == record.TypeView || has(set.Type) ||
			hasOnlyComments && sent.keepsAddresses(set.Owner, set.Type) {
			continue
		}
		if len(ops)+len(replacements) >= record.MaxOps {
			return nil, endpoint.Invalidf("the zone has too many RRsets to replace them in one change; "+
				"use `eider zone replace`, or POST the zone file to %s/%s/import",
				endpoint.EiderPath+"/zones", formatZoneID(z.Apex))
		}
		op := record.Op{Kind: record.OpRemoveRRset, Zone: z.Apex, Owner: set.Owner, Type: set.Type}
		if annotations != nil {
			op.Flags = record.OpNoted
		}
		ownerships := operator.ClaimsOf(state, z.Apex, set.Owner, set.Type)
		written := slices.DeleteFunc(slices.Clone(set.Data), func(data []byte) bool {
			return classes.ClassOf(set.Owner, set.Type, ownerships.Of(set.Type, data)) == record.ClassGenerated
		})
		if len(written) < len(set.Data) && record.SurvivesReplacement(set.Type, has) {
			op.Kind, op.Data = record.OpRemove, append(written, set.annotation.Disabled...)
		}
		if op.Kind == record.OpRemoveRRset || len(op.Data) > 0 {
			ops = append(ops, op)
		}
	}
	return keepNameServer(z.Apex, append(ops, replacements...), annotations)
}
