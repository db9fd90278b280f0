package endpoint

import (
	"bytes"
	"net/http"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// rrsetRef identifies an RRset for which a caller needs an access rule.
type rrsetRef struct {
	zone, name record.Name
	t          record.Type
}

// isRecordOp reports whether an op changes a single RRset, which an access rule can allow.
func isRecordOp(op *record.Op) bool {
	switch op.Kind {
	case record.OpAdd, record.OpRemove, record.OpRemoveRRset, record.OpReplaceRRset, record.OpAnnotate:
		return true
	case record.OpAttributes:
		return op.Type != 0
	}
	return false
}

// rrsetsToAuthorize returns the RRsets for which an op needs access rules. A new POOL or ALIAS in a
// view needs a rule for its type, too, since it makes the nodes contact other hosts.
func rrsetsToAuthorize(view store.Reader, op *record.Op) []rrsetRef {
	sets := []rrsetRef{{op.Zone, op.Name, op.Type}}
	if op.Type != record.TypeView {
		return sets
	}
	zone, _ := record.ZoneAt(view, op.Zone)
	current := record.AddOp("", "", op.Type, 0, draft.RRsetIn(view, zone.ID, op.Name, op.Type).Data...)
	for t, data := range op.AddressSources() {
		if !hasAddressSource(&current, t, data) { // an op may repeat the records of other views
			sets = append(sets, rrsetRef{op.Zone, op.Name, t})
		}
	}
	return sets
}

func hasAddressSource(op *record.Op, t record.Type, data []byte) bool {
	for otherType, other := range op.AddressSources() {
		if otherType == t && bytes.Equal(other, data) {
			return true
		}
	}
	return false
}

// checkRRsets returns an error unless the rules allow the caller to change all RRsets.
func (c *Call) checkRRsets(rules *access.Snapshot, sets []rrsetRef) error {
	identity := c.AccessIdentity()
	for _, set := range sets {
		if set.t == 0 || !rules.Allows(identity, access.Update, set.zone, set.name, set.t) {
			return Errorf(http.StatusForbidden, "no access rule allows %s to change %s %s; %s",
				c.Caller.Who, set.name, zonefile.TypeString(set.t), c.AdminContacts())
		}
	}
	return nil
}

// IsReadOnly reports whether a view is that of a caller whose access rules forbid every change of an
// RRset. The result does not depend on the records.
func IsReadOnly(view store.Reader, apex, name record.Name, t record.Type) bool {
	v, restricted := view.(*restrictedView)
	if !restricted {
		return false
	}

	if !v.rules.Allows(v.identity, access.Update, apex, name, t) {
		return true
	}
	return v.writerIn(apex).Limited && !record.IsOwnable(t, name.Equal(apex))
}
