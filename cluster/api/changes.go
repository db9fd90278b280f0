package api

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/interop"
)

// This file handles transactions of the Eider API. A transaction has steps (opBody) and conditions
// (preconditionBody). Each step becomes one or more record.Op, each condition some
// record.Precondition, and all of them are submitted as one record.Change.

// changesBody is a transaction on any number of zones. It is applied completely or not at all.
type changesBody struct {
	Ops    endpoint.BoundedList[opBody]           `json:"ops"`
	Expect endpoint.BoundedList[preconditionBody] `json:"expect"`
	Reason string                                 `json:"reason"`
}

// opBody is one operation of a transaction.
type opBody client.Step

// opMembers lists the members that each operation has in addition to do and name.
var opMembers = map[string][]string{
	"replace":         {"zone", "type", "ttl", "records", "expires"},
	"add":             {"zone", "type", "ttl", "records", "expires", "succeeds", "as_new"},
	"remove":          {"zone", "type", "ttl", "records"},
	"delete":          {"zone", "type", "ttl"},
	"comment":         {"zone", "type", "comments"},
	"disable":         {"zone", "type", "records"},
	"enable":          {"zone", "type", "records"},
	"remove-disabled": {"zone", "type", "records"},
	"create-zone":     {"servers", "template", "settings"},
	"delete-zone":     {"force"},
	"set-zone":        {"settings"},
}

// checkMembers rejects an unknown operation, and members that the operation would ignore. Empty
// members are accepted, since generated clients send all of them.
func (b *opBody) checkMembers() error {
	allowed, ok := opMembers[b.Do]
	if !ok {
		return endpoint.Invalidf("do: unknown operation %.40q; valid operations: %s",
			b.Do, strings.Join(slices.Sorted(maps.Keys(opMembers)), ", "))
	}

	for _, m := range []struct {
		name, advice string
		isSet        bool
	}{
		{"type", "use separate steps for records", b.Type != ""},
		{"zone", "its name is that of the zone", b.Zone != ""},
		{"expires", "only add and replace set a lease", b.Expires != ""},
		{"succeeds", "only add passes on an owner and a lease", b.hasPredecessor()},
		{"as_new", "only add resets an owner and a lease", b.AsNew},
		{"records", "use remove for single records, or add or replace", len(b.Records) > 0},
		{"ttl", "only add and replace set a TTL", b.hasTTL()},
		{"force", "to override a guard, use the parameter force=1", b.Force},
		{"servers", "only create-zone has servers", len(b.Servers) > 0},
		{"template", "only create-zone has a template", b.Template != ""},
		{"comments", "add a comment step", len(b.Comments) > 0},
		{"settings", "only set-zone and create-zone have settings", len(b.Settings) > 0},
	} {
		if m.isSet && !slices.Contains(allowed, m.name) {
			return endpoint.Invalidf("%s: %s has no member %q; %s", b.Name, b.Do, m.name, m.advice)
		}
	}
	return nil
}

// hasTTL reports whether a step states a TTL. Generated clients send 0 for none.
func (b *opBody) hasTTL() bool { return b.TTL != nil && *b.TTL != 0 }

// removesWithTTL reports whether a step removes records and repeats their TTL, as from a client that
// sends back an RRset that it has read.
func (b *opBody) removesWithTTL() bool { return (b.Do == "remove" || b.Do == "delete") && b.hasTTL() }

// checkRemovedTTL returns an error if the TTL of a removal is not that of its RRset. The client may
// then expect it to set the TTL, or to select records.
func (b *opBody) checkRemovedTTL(view store.Reader, op *record.Op) error {
	stored := operator.ReadRRset(view, operator.ZoneOfRRset(view, op.Zone, op.Name, op.Type), op.Name, op.Type)
	if len(stored.Data) == 0 || stored.TTL == *b.TTL || op.Type == record.TypeView { // records of views contain their TTLs
		return nil
	}
	return endpoint.Invalidf("%s %s: the RRset has the TTL %d, not %d; omit ttl in %s, since only add and replace set a TTL",
		b.Name, b.Type, stored.TTL, *b.TTL, b.Do)
}

// addsRecordsTo reports whether the transaction adds records to the RRset of a step.
func (b *changesBody) addsRecordsTo(op *opBody) bool {
	return slices.ContainsFunc(b.Ops, func(s opBody) bool {
		return s.writesRecords() && strings.EqualFold(s.Name, op.Name) && strings.EqualFold(s.Type, op.Type)
	})
}

// writesRecords reports whether a step adds or replaces records.
func (b *opBody) writesRecords() bool { return b.Do == "add" || b.Do == "replace" }

// postChanges applies the transaction in the body of the request.
func postChanges(c *endpoint.Call) error {
	var body changesBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	if len(body.Ops) == 0 {
		return endpoint.Invalidf(`ops is empty; for example {"do": "replace", "name": "www.example.org.", ` +
			`"type": "A", "ttl": 300, "records": ["192.0.2.1"]}`)
	}

	c.Caller.EditsRecords = true
	isConditional := len(body.Expect) > 0 || c.R.Header.Get("If-Match") != ""
	// Some steps require that their RRset does not change until they are applied.
	return c.Retry(isConditional, func() error { return submitTransaction(c, &body) })
}

// submitTransaction builds the change of a transaction from the current state, and submits it.
func submitTransaction(c *endpoint.Call, body *changesBody) error {
	var view store.Reader // may stay nil if the transaction does not read the state
	if body.readsState() {
		var err error
		if view, err = c.OpenView(); err != nil {
			return err
		}
	} else {
		view, _ = c.Admin.LocalView() // nil on a node without data
	}

	if view != nil {
		defer view.Close()
	}

	// The errors of all conditions and steps are reported together.
	change := record.Change{Reason: body.Reason}
	var errs endpoint.Problems
	for i := range body.Expect {
		pre, err := body.Expect[i].preconditions(c, view)
		errs.Add(endpoint.Problem{Expect: &i}, err)
		change.Pre = append(change.Pre, pre...)
	}

	earlier := earlierOps{}
	predecessors := body.predecessors()
	for i := range body.Ops {
		step := &body.Ops[i]
		ops, err := body.stepOps(c, view, step, predecessors)
		err = cmp.Or(err, earlier.check(step))
		earlier.add(ops)
		errs.Add(endpoint.Problem{Op: &i}, err)
		change.Ops = append(change.Ops, ops...)
		if err == nil && (step.isDisabling() || step.Expires != "") {
			change.Pre = append(change.Pre, step.expectUnchanged(c, view)...)
		}
	}
	if err := errs.Err(); err != nil {
		return err
	}

	change.Ops = deletionsFirst(change.Ops)
	apex, err := zoneForIfMatch(c, change.Ops)
	if err != nil {
		return err
	}
	return submitAndRespond(c, apex, change)
}

// readsState reports whether the change of a transaction depends on the current state.
func (b *changesBody) readsState() bool {
	expectsState := slices.ContainsFunc(b.Expect, func(p preconditionBody) bool { return p.Version != "" || len(p.Settings) > 0 })
	return expectsState || slices.ContainsFunc(b.Ops, func(body opBody) bool { return body.readsState() })
}

// readsState reports whether the ops of a step depend on the current state.
func (b *opBody) readsState() bool {
	setsAttributes := b.Do == "comment" || b.isDisabling() || b.setsOwnership()
	return setsAttributes || b.Do == "create-zone" || b.removesWithTTL()
}

// isDisabling reports whether a step affects disabled records, which are stored but not served.
func (b *opBody) isDisabling() bool {
	return b.Do == "disable" || b.Do == "enable" || b.Do == "remove-disabled"
}

// stepOps returns the ops of a step. view may be nil unless the step reads the state (readsState).
func (b *changesBody) stepOps(c *endpoint.Call, view store.Reader, step *opBody, predecessors map[recordID]bool) ([]record.Op, error) {
	switch err := step.checkMembers(); {
	case err != nil:
		return nil, err
	case step.Do == "comment":
		op, err := commentOp(c, view, step, b.addsRecordsTo(step))
		return []record.Op{op}, err
	case step.Do == "create-zone":
		return step.createZoneOps(view)
	case step.isDisabling():
		return step.disablingOps(c, view)
	}

	ops, err := step.ops()
	if err == nil && step.removesWithTTL() && !b.addsRecordsTo(step) { // otherwise the transaction determines the TTL
		err = step.checkRemovedTTL(view, &ops[0])
	}

	if err != nil || !step.setsOwnership() {
		return ops, err
	}
	ownerships, err := step.ownershipOps(c, view, ops[0], predecessors)
	return append(ops, ownerships...), err
}

// submitAndRespond submits a change and responds with the result. apex is the zone to which If-Match
// refers. It may be empty if the request lacks that header.
func submitAndRespond(c *endpoint.Call, apex record.Name, change record.Change) error {
	res, err := c.SubmitForZone(apex, change)
	if err != nil {
		return err
	}
	return c.WriteResult(res)
}

// zoneForIfMatch returns the zone that If-Match refers to, which must be that of all ops. Without
// the header it returns an empty name.
func zoneForIfMatch(c *endpoint.Call, ops []record.Op) (apex record.Name, err error) {
	if c.R.Header.Get("If-Match") == "" || len(ops) == 0 {
		return "", nil
	}

	view, err := c.OpenView()
	if err != nil {
		return "", err
	}
	defer view.Close()

	for i := range ops {
		zone := operator.ZoneOfRRset(view, ops[i].Zone, ops[i].Name, ops[i].Type)
		if i > 0 && zone.Apex != apex {
			return "", endpoint.Invalidf("If-Match refers to one zone, but these ops change %s and %s; use `expect` instead",
				apex, zone.Apex)
		}
		apex = zone.Apex
	}

	if apex == "" {
		return "", endpoint.Errorf(http.StatusPreconditionFailed, "If-Match: no zone contains %s", ops[0].Name)
	}
	return apex, nil
}

// deletionsFirst moves the deletion of each RRset that has no other op to the front. A CNAME can
// then replace other records of its name, whatever the order of the ops. No op moves past the
// creation or deletion of a zone.
func deletionsFirst(ops []record.Op) []record.Op {
	type rrsetID struct {
		zone, owner record.Name
		t           record.Type
	}
	idOf := func(op *record.Op) rrsetID { return rrsetID{op.Zone, op.Name.Lower(), op.Type} }

	opCount := map[rrsetID]int{}
	for i := range ops {
		opCount[idOf(&ops[i])]++
	}
	movesToFront := func(op *record.Op) bool { return op.Kind == record.OpRemoveRRset && opCount[idOf(op)] == 1 }

	out := make([]record.Op, 0, len(ops))
	for len(ops) > 0 {
		end := 0
		for end < len(ops) && ops[end].Kind != record.OpZoneCreate && ops[end].Kind != record.OpZoneDelete {
			end++
		}

		for _, isFront := range []bool{true, false} {
			for i := range ops[:end] {
				if movesToFront(&ops[i]) == isFront {
					out = append(out, ops[i])
				}
			}
		}

		ops = ops[end:]
		if len(ops) > 0 { // the creation or deletion of a zone
			out = append(out, ops[0])
			ops = ops[1:]
		}
	}
	return out
}

// parseOwnerAndType parses the name and type of an RRset.
func parseOwnerAndType(name, typ string) (owner record.Name, t record.Type, err error) {
	if owner, err = endpoint.ParseAbsoluteName("name", name); err != nil {
		return owner, 0, err
	}
	t, ok := zonefile.ParseType(typ)
	if !ok || (t.Meta() && !t.Local()) {
		return owner, 0, endpoint.Invalidf("%s: unknown record type %.40q", name, typ)
	}
	return owner, t, nil
}

// parseZoneOf parses the optional zone of an RRset.
func parseZoneOf(owner record.Name, zone string) (record.Name, error) {
	if zone == "" {
		return "", nil
	}
	apex, err := endpoint.ParseAbsoluteName("zone", zone)
	if err == nil && !owner.In(apex) {
		err = endpoint.Invalidf("%s is not in the zone %s", owner, apex)
	}
	return apex.Lower(), err
}

// target returns an op with the zone, owner and type of a step.
func (b *opBody) target() (op record.Op, err error) {
	if op.Name, op.Type, err = parseOwnerAndType(b.Name, b.Type); err == nil {
		op.Zone, err = parseZoneOf(op.Name, b.Zone)
	}
	return op, err
}

// parseRecords parses the data of records. New records must also be valid for secondaries.
func parseRecords(owner record.Name, t record.Type, records []string, isNew bool) (data [][]byte, err error) {
	seen := make(map[string]bool, len(records))
	for _, text := range records {
		d, err := zonefile.ParseRData(t, text)
		if err == nil && isNew {
			d = record.WithServerName(owner, t, d)
			err = interop.Check(owner, t, d)
		}

		if err != nil {
			return nil, endpoint.Invalidf("%s %s %q: %v", owner, zonefile.TypeString(t), text, err)
		}

		if seen[string(d)] {
			return nil, endpoint.Invalidf("%s %s: duplicate record %q", owner, zonefile.TypeString(t), text)
		}
		seen[string(d)] = true
		data = append(data, d)
	}
	return data, nil
}

// ops returns the ops of a step: one, or one for each setting.
func (b *opBody) ops() ([]record.Op, error) {
	if b.Do != "set-zone" {
		op, err := b.op()
		return []record.Op{op}, err
	}

	apex, err := endpoint.ParseAbsoluteName("name", b.Name)
	if err != nil {
		return nil, err
	}

	ops, err := zoneconfig.SettingOps(apex, b.Settings)
	if err != nil {
		return nil, endpoint.Invalidf("%s: %v", b.Name, err)
	}
	return ops, nil
}

// op returns the op of a step that deletes a zone, or adds, replaces or removes records. The step
// must have passed checkMembers.
func (b *opBody) op() (op record.Op, err error) {
	if b.Do == "delete-zone" {
		apex, err := endpoint.ParseAbsoluteName("name", b.Name)
		return endpoint.DeleteZoneOp(apex, b.Force), err
	}

	if op, err = b.target(); err != nil {
		return op, err
	}
	owner := op.Name
	t := op.Type
	op.TTL = zoneconfig.DefaultTTL
	if b.TTL != nil {
		op.TTL = *b.TTL
	}

	hasUnescapedAt := strings.Count(b.Name, "@") > strings.Count(b.Name, `\@`)
	isServiceName := strings.Contains(b.Name, "._tcp.") || strings.Contains(b.Name, "._udp.") // RFC 6763 section 4.1.1

	// An escaped @ would be another name than the one that is meant.
	if b.writesRecords() && strings.HasSuffix(strings.TrimSuffix(b.Name, "."), ".@") {
		return op, endpoint.Invalidf("%s: an @ does not stand for the zone here; write the name in full", b.Name)
	}
	if b.writesRecords() && hasUnescapedAt && !isServiceName {
		return op, endpoint.Invalidf(`%s: an @ selects no view here; use the type VIEW, or write \@ for an @ in a name`, b.Name)
	}

	if b.Do == "delete" {
		op.Kind = record.OpRemoveRRset
		return op, nil
	}

	if op.Data, err = parseRecords(owner, t, b.Records, b.Do != "remove"); err != nil {
		return op, err
	}
	switch {
	case len(op.Data) == 0:
		return op, endpoint.Invalidf("%s %s: %s requires records", b.Name, b.Type, b.Do)
	case b.Do == "replace":
		op.Kind = record.OpReplaceRRset
		if t == record.TypeView { // replaces the records of all views
			op.Flags |= record.OpWhole
		}
	case b.Do == "remove":
		op.Kind = record.OpRemove
		if len(op.Data) == 1 {
			op.Data = record.StoredForms(owner, t, op.Data[0])
		}
	default: // add
		op.Kind = record.OpAdd
	}

	if b.TTL == nil && op.Kind != record.OpRemove && !op.HasFlag(record.OpWhole) { // records of views contain their TTLs
		op.Flags |= record.OpKeepTTL
	}
	return op, nil
}

// preconditionBody is a precondition of a change: the serial or settings of a zone, or the records
// or the version of an RRset.
type preconditionBody struct {
	Zone    string    `json:"zone"`
	Serial  *uint32   `json:"serial"`
	Name    string    `json:"name"`
	Type    string    `json:"type"`
	Records *[]string `json:"records"`           // null or empty: the RRset must not exist
	TTL     *uint32   `json:"ttl,omitempty"`     // of the records
	Version string    `json:"version,omitempty"` // from GET rrsets?details=1; the records and the TTL are then not compared

	Settings map[string]string `json:"settings,omitempty"` // of the zone, as they are listed; empty for one that is not set

	// These describe an RRset in responses, which clients send back. They are not compared.
	By         string               `json:"by,omitempty"`
	Time       string               `json:"time,omitempty"`
	Comments   []endpoint.Comment   `json:"comments,omitempty"`
	Ownerships []endpoint.Ownership `json:"claims,omitempty"`
	Answered   []string             `json:"answered,omitempty"`

	Disabled         []string `json:"disabled,omitempty"`
	ReadableName     string   `json:"readable_name,omitempty"`
	ReadableRecords  []string `json:"readable_records,omitempty"`
	ReadableDisabled []string `json:"readable_disabled,omitempty"`
	PreviousVersion  string   `json:"previous_version,omitempty"`
}

// preconditions returns the preconditions for a condition on settings, on a serial, or on an RRset.
func (b *preconditionBody) preconditions(c *endpoint.Call, view store.Reader) ([]record.Precondition, error) {
	hasRecords := b.Records != nil && len(*b.Records) > 0
	namesRRset := b.Name != "" || b.Type != ""
	hasRRset := namesRRset || b.Version != "" || hasRecords
	hasSerial := b.Serial != nil
	switch {
	case len(b.Settings) > 0 && (hasSerial || hasRRset):
		return nil, endpoint.Invalidf("%s: settings need a condition of their own, with only the zone", cmp.Or(b.Zone, b.Name))
	case len(b.Settings) > 0:
		return b.settingPreconditions(c, view)
	case hasSerial && b.Zone != "" && !hasRRset:
		apex, err := endpoint.ParseAbsoluteName("zone", b.Zone)
		return []record.Precondition{{Kind: record.PreSerialIs, Name: apex, Serial: *b.Serial}}, err
	case hasSerial || !hasRRset:
		return nil, endpoint.Invalidf(`%s: expected a zone with its serial, or the name, type and records of an RRset`,
			cmp.Or(b.Zone, b.Name))
	}

	owner, t, err := parseOwnerAndType(b.Name, b.Type)
	if err != nil {
		return nil, err
	}
	p := record.Precondition{Kind: record.PreRRsetAbsent, Name: owner, Type: t}
	if p.Zone, err = parseZoneOf(owner, b.Zone); err != nil {
		return nil, err
	}

	if b.Version != "" {
		return c.ExpectVersion(view, p.Zone, owner, t, b.Version), nil
	}
	if !hasRecords {
		return []record.Precondition{p}, nil
	}

	p.Kind = record.PreRRsetEquals
	p.Data, err = parseRecords(owner, t, *b.Records, false)
	hasTTL := b.TTL != nil && *b.TTL != 0 // generated clients send 0
	if hasTTL && t != record.TypeView {
		p.Kind = record.PreRRsetAndTTL
		p.Serial = *b.TTL // with this kind, the field holds the TTL
	}
	return []record.Precondition{p}, err
}

// settingPreconditions returns the preconditions on the settings of a zone.
func (b *preconditionBody) settingPreconditions(c *endpoint.Call, view store.Reader) ([]record.Precondition, error) {
	apex, err := endpoint.ParseAbsoluteName("zone", b.Zone)
	if err != nil {
		return nil, err
	}
	if c.IsRestricted() {
		return nil, endpoint.Invalidf("%s: a condition on settings requires the permission to read them", b.Zone)
	}
	return zoneconfig.ExpectSettings(view, apex.Lower(), b.Settings)
}

// The ops of some steps are built from the state before the transaction. Such a step is refused if an
// earlier one has changed the records that it needs.

// stepTarget identifies the RRset that a step changes.
type stepTarget struct {
	name record.Name // in lower case
	t    record.Type
}

// earlierOps are the ops of the previous steps of a transaction.
type earlierOps map[stepTarget][]record.Op

func (e earlierOps) add(ops []record.Op) {
	for _, op := range ops {
		target := stepTarget{op.Name.Lower(), op.Type}
		e[target] = append(e[target], op)
	}
}

// check returns an error if a step comments on an RRset that an earlier step has deleted, or affects
// disabled records (isDisabling) that an earlier step has changed. Call it before adding the ops of
// the step itself.
func (e earlierOps) check(step *opBody) error {
	if !step.isDisabling() && step.Do != "comment" {
		return nil
	}

	target, _ := step.target() // stepOps reports the errors
	ops := e[stepTarget{target.Name.Lower(), target.Type}]

	if step.Do == "comment" {
		if len(ops) > 0 && ops[len(ops)-1].Kind == record.OpRemoveRRset && len(step.Comments) > 0 {
			return endpoint.Invalidf("%s %s: an earlier step deletes the RRset; add records before the comment", step.Name, step.Type)
		}
		return nil
	}

	records, _ := parseRecords(target.Name, target.Type, step.Records, false)
	records = record.SortRData(target.Type, records)
	isNamed := func(data []byte) bool { return record.HasRData(target.Type, records, data) }
	for _, op := range ops {
		if op.Kind == record.OpRemoveRRset || op.Kind == record.OpReplaceRRset || slices.ContainsFunc(op.Data, isNamed) {
			return endpoint.Invalidf("%s %s: an earlier step changes these records; send %s in a request of its own",
				step.Name, step.Type, step.Do)
		}
	}
	return nil
}
