package powerdns

import (
	"slices"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

// PowerDNS allows zones without name servers; Eider does not. A zone that is created without them
// gets the placeholder ns1 below its apex, which is hidden from clients of the API. Otherwise
// Terraform would create the zone again on each run, or refuse to add the name servers.

// placeholderMark is the comment that marks the NS RRset as a placeholder. It is ignored once the
// RRset has other data.
var placeholderMark = record.Comment{Time: 1, Account: originalTextAccount}

// isPlaceholderNS reports whether the RRset is the placeholder.
func (n *annotatedRRset) isPlaceholderNS(apex record.Name) bool {
	if n.Type != record.TypeNS || len(n.Data) != 1 || !n.Owner.Equal(apex) || !slices.Contains(n.annotation.Comments, placeholderMark) {
		return false
	}
	defaults, err := zoneconfig.DefaultZoneData(apex)
	return err == nil && record.EqualRData(record.TypeNS, n.Data[0], defaults[1])
}

// keepNameServer adds the placeholder if ops would remove the last name server of a zone. For a
// limited caller it drops the removal instead: dnscontrol sends one in every run, and the conflict
// would skip its other deletions at the apex.
func keepNameServer(apex record.Name, ops []record.Op, annotations *annotationReader) ([]record.Op, error) {
	lastNS := -1
	for i := range ops {
		if ops[i].Type == record.TypeNS && ops[i].Kind.ChangesRecords() && ops[i].Owner.Equal(apex) {
			lastNS = i
		}
	}
	if annotations == nil || lastNS < 0 || ops[lastNS].Kind != record.OpRemoveRRset {
		return ops, nil
	}
	if endpoint.IsLimited(annotations.state, apex) {
		return slices.Delete(ops, lastNS, lastNS+1), nil
	}
	data, err := zoneconfig.DefaultZoneData(apex)
	if err != nil {
		return nil, err
	}
	commentOp, err := markPlaceholder(apex)
	add := record.Op{Kind: record.OpReplaceRRset, Zone: apex, Owner: apex, Type: record.TypeNS, TTL: zoneconfig.DefaultTTL, Data: data[1:]}
	return append(ops, add, commentOp), err
}

// markPlaceholder returns the op that marks the NS RRset of a zone as a placeholder.
func markPlaceholder(apex record.Name) (record.Op, error) {
	return record.NoteOp(apex, apex, record.TypeNS, zoneconfig.DefaultTTL, []record.Comment{placeholderMark}, nil)
}
