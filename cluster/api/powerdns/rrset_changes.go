package powerdns

import (
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/interop"
)

// This file translates the RRsets of a request into ops. Each RRset has a changetype:
//
//	DELETE    removes the RRset
//	REPLACE   replaces its records, its comments, or both
//	EXTEND    adds one record
//	PRUNE     removes one record
//
// PowerDNS sends served records, disabled records and comments together. Eider stores the last two
// apart, as the "annotations" of the RRset. So one RRset becomes up to two ops: one for the served
// records, followed by a record.OpAnnotate. An *annotationReader is nil if not all nodes support
// annotations, and for variants, which have none.

// patchBody is a list of changes of RRsets.
type patchBody struct {
	RRsets endpoint.BoundedList[rrset] `json:"rrsets"`
}

func patchZone(c *endpoint.Call) error {
	var body patchBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	c.SkipsAliases = true // external-dns sends one for a CNAME at the apex
	z, res, err := applyPatch(c, &body)
	// A conflict is only a warning, even if nothing was applied. external-dns sends new records first
	// and stops at an error, so one foreign name would block all its updates and deletions.
	if err != nil && !res.HasConflict() {
		return err
	}
	before := z.Serial
	after := z.Serial
	for _, changed := range res.Zones {
		if changed.Zone.Equal(z.Apex) {
			after = changed.Serial
		}
	}
	for _, diff := range c.Admin.ChangesOf(res) {
		before = diff.From
	}
	h := c.W.Header()
	h.Set("X-PDNS-Old-Serial", strconv.FormatUint(uint64(before), 10))
	h.Set("X-PDNS-New-Serial", strconv.FormatUint(uint64(after), 10))
	h.Set("ETag", endpoint.ETag(after))
	return c.NoContent()
}

// applyPatch submits the changes of a PATCH request.
func applyPatch(c *endpoint.Call, body *patchBody) (z record.Zone, res record.Result, err error) {
	if viewName := pathViewName(c); viewName != "" {
		return patchVariant(c, body, viewName)
	}
	z, ops, err := patchOps(c, body)
	if err == nil && (len(ops) > 0 || endpoint.IsPreview(c.R)) {
		res, err = c.SubmitOps(z.Apex, ops)
	}
	return z, res, err
}

// patchOps returns the ops of a PATCH request and their zone.
func patchOps(c *endpoint.Call, body *patchBody) (z record.Zone, ops []record.Op, err error) {
	for open, confirmed := c.OpenLocalZone, false; ; open, confirmed = c.OpenZone, true {
		state, z, err := open()
		if err != nil {
			return z, nil, err
		}

		annotations := newAnnotationReader(state, z.Apex)
		if body.RRsets == nil {
			err = errNoRRsets
		} else {
			ops, err = rrsetOps(z.Apex, body.RRsets, annotations)
		}
		state.Close()

		// Comments that are written back must be up to date, so the second attempt asks the leader.
		mayBeStale := !confirmed && annotations != nil && annotations.copiedExisting
		if err != nil || !mayBeStale {
			return z, ops, err
		}
	}
}

var errNoRRsets = endpoint.Invalidf(`No rrsets given in update request: expected {"rrsets": [...]}`)

// rrsetOps returns the ops for the RRsets of a request in their order, except that deletions come
// first: a CNAME can then replace other records of its name.
func rrsetOps(apex record.Name, sets []rrset, annotations *annotationReader) ([]record.Op, error) {
	type step struct {
		key        rrsetKey
		ops        []record.Op
		isDeletion bool
	}
	steps := make([]step, 0, len(sets))
	stepCount := map[rrsetKey]int{}
	changeTypes := map[rrsetKey]string{} // DELETE and REPLACE are allowed once for each RRset
	for i := range sets {
		set := &sets[i]
		target, changeType, err := parseTarget(apex, set)
		if err != nil {
			return nil, err
		}

		k := rrsetKey{target.Name.Lower(), target.Type}
		if changeType == "DELETE" || changeType == "REPLACE" {
			if strings.Contains(changeTypes[k], changeType) {
				return nil, endpoint.Invalidf("Duplicate RRset %s IN %s with changetype %s", set.Name, set.Type, changeType)
			}
			changeTypes[k] += changeType
		}

		ops, err := opsForRRset(target, changeType, set, annotations)
		if err != nil {
			return nil, err
		}
		if len(ops) == 0 {
			continue
		}

		annotations.track(k, ops)
		stepCount[k]++
		isDeletion := len(ops[0].Data) == 0 && (ops[0].Kind == record.OpRemoveRRset || ops[0].Kind == record.OpReplaceRRset)
		steps = append(steps, step{k, ops, isDeletion})
	}

	// A deletion moves to the front only if it is the sole step for its RRset.
	ops := make([]record.Op, 0, len(steps))
	for _, deletions := range []bool{true, false} {
		for _, st := range steps {
			if (st.isDeletion && stepCount[st.key] == 1) == deletions {
				ops = append(ops, st.ops...)
			}
		}
	}

	return keepNameServer(apex, ops, annotations)
}

// parseTarget returns the RRset to change and the changetype.
func parseTarget(apex record.Name, set *rrset) (op record.Op, changeType string, err error) {
	owner, err := endpoint.ParseAbsoluteName("RRset", set.Name)
	if err != nil {
		return op, "", err
	}
	if !owner.In(apex) {
		return op, "", endpoint.Invalidf("RRset %s IN %s: Name is out of zone %s", set.Name, set.Type, apex)
	}

	t, ok := zonefile.ParseType(set.Type)
	if !ok || (t.Meta() && !t.Local()) {
		return op, "", endpoint.Invalidf("RRset %s IN %.40s: unknown type given", set.Name, set.Type)
	}

	changeType = strings.ToUpper(set.ChangeType)
	if !slices.Contains([]string{"DELETE", "REPLACE", "EXTEND", "PRUNE"}, changeType) {
		return op, changeType,
			endpoint.Invalidf("Changetype %.40q not understood; valid types: REPLACE, DELETE, EXTEND, PRUNE", set.ChangeType)
	}

	if set.TTL.n > maxTTL {
		return op, changeType, endpoint.Invalidf("RRset %s IN %s: the ttl is %d, the maximum is %d seconds (RFC 2181 section 8)",
			set.Name, set.Type, set.TTL.n, maxTTL)
	}
	return record.Op{Zone: apex, Name: owner, Type: t, TTL: uint32(set.TTL.n)}, changeType, nil
}

// maxTTL is the maximum TTL in seconds (RFC 2181 section 8).
const maxTTL = 1<<31 - 1

// checkComplete returns an error if members are missing that the changetype requires. It sets the
// default TTL.
func (r *rrset) checkComplete(op *record.Op, changeType string) error {
	switch {
	case changeType == "REPLACE" && r.Records == nil && r.Comments == nil:
		return endpoint.Invalidf("No change for RRset %s IN %s: records and comments are missing", r.Name, r.Type)
	case changeType == "REPLACE" && r.Records != nil && !r.TTL.present:
		return endpoint.Invalidf("RRset %s IN %s: Key 'ttl' is missing", r.Name, r.Type)
	case changeType != "REPLACE" && len(r.Records) != 1:
		return endpoint.Invalidf("RRset %s IN %s: %s requires exactly one record", r.Name, r.Type, changeType)
	case !r.TTL.present:
		op.TTL = zoneconfig.DefaultTTL // for a new RRset
	}
	return nil
}

// opsForRRset returns the ops for one RRset of a request.
func opsForRRset(op record.Op, changeType string, set *rrset, annotations *annotationReader) ([]record.Op, error) {
	if annotations != nil {
		op.Flags = record.OpAnnotated
	}
	if changeType == "DELETE" {
		op.Kind = record.OpRemoveRRset
		if op.Type == record.TypeSOA {
			return nil, nil // a zone always has a SOA
		}
		return []record.Op{op}, nil
	}

	if err := set.checkComplete(&op, changeType); err != nil {
		return nil, err
	}
	served, disabled, originals, err := parseRecordData(&op, changeType, set)
	if err != nil {
		return nil, err
	}

	// Choose the op for the served records. The kind 0 means that there is none.
	var ops []record.Op
	op.Data = served
	switch {
	case changeType == "PRUNE":
		op.Kind = record.OpRemove
		op.Data = nil
		for _, data := range slices.Concat(served, disabled) {
			op.Data = append(op.Data, record.StoredForms(op.Name, op.Type, data)...)
		}
		disabled = nil
	case changeType == "EXTEND" && len(disabled) > 0: // the record may currently be served
		op.Kind = record.OpRemove
		op.Data = disabled
	case changeType == "EXTEND":
		op.Kind = record.OpAdd
		if !set.TTL.present {
			op.Flags |= record.OpKeepTTL
		}
	case set.Records == nil: // only comments
	case len(set.Records) == 0:
		op.Kind = record.OpRemoveRRset
		if op.Type == record.TypeSOA {
			op.Kind = 0
		}
	default:
		op.Kind = record.OpReplaceRRset // without data, because all records are disabled, the comments stay
		if op.Type == record.TypeView {
			op.Flags |= record.OpWhole
		}
	}

	if op.Kind != 0 {
		ops = append(ops, op)
	}

	// Add the op for the comments and disabled records, if it has anything to store or to clear.
	comments, err := parseComments(set)
	if err != nil {
		return nil, err
	}
	comments = annotations.commentsAfter(&op, changeType, set, comments, originals, disabled)
	clearsComments := comments != nil && annotations != nil
	if len(disabled) == 0 && len(comments) == 0 && !clearsComments {
		return ops, nil
	}

	if !set.TTL.present {
		op.TTL = annotations.ttlOf(&op)
	}
	commentOp, err := record.AnnotateOp(op.Zone, op.Name, op.Type, op.TTL, comments, disabled)
	if err != nil {
		return nil, endpoint.Invalidf("RRset %s IN %s: %v", set.Name, set.Type, err)
	}
	return append(ops, commentOp), nil
}

// parseRecordData parses the records of an RRset. It returns the data of served and disabled
// records, and the texts that the client sent for them.
func parseRecordData(op *record.Op, changeType string, set *rrset) (served, disabled [][]byte, originals []record.Comment, err error) {
	seen := make(map[string]bool, len(set.Records))
	needsOrder := len(set.Comments) > 1 && len(set.Records) > 1 // for sortAsSent
	for _, rec := range set.Records {
		if rec.SetPTR {
			return nil, nil, nil, endpoint.Invalidf("Record %s/%s '%s': set-ptr is not supported; "+
				"send the PTR record as a separate RRset, or set reverse=auto on the reverse zone",
				set.Name, set.Type, rec.Content)
		}

		data, err := parseContent(op.Type, rec.Content)
		if err == nil && changeType != "PRUNE" { // invalid records can still be removed
			data = record.WithServerName(op.Name, op.Type, data)
			err = interop.Check(op.Name, op.Type, data)
		}
		if err != nil {
			return nil, nil, nil, endpoint.Invalidf("Record %s/%s '%s': %v", set.Name, set.Type, rec.Content, err)
		}

		if seen[string(data)] {
			return nil, nil, nil, endpoint.Invalidf("Duplicate record in RRset %s IN %s with content %q", set.Name, set.Type, rec.Content)
		}
		seen[string(data)] = true

		if original, differs := originalText(op.Type, data, rec.Content); differs || needsOrder {
			originals = append(originals, original)
		}

		if rec.Disabled {
			disabled = append(disabled, data)
		} else {
			served = append(served, data)
		}
	}
	return served, disabled, originals, nil
}
