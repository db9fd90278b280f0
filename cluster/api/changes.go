package api

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/wire"
)

// changesBody is a transaction on any number of zones. It is applied completely or not at all.
type changesBody struct {
	Ops    endpoint.BoundedList[opBody]           `json:"ops"`
	Expect endpoint.BoundedList[preconditionBody] `json:"expect"`
	Reason string                                 `json:"reason"`
}

// opBody is one operation of a transaction.
type opBody struct {
	Do      string   `json:"do"` // replace, add, remove, delete, comment, create-zone, delete-zone, set-zone
	Name    string   `json:"name"`
	Type    string   `json:"type"`
	TTL     *uint32  `json:"ttl"` // seconds
	Records []string `json:"records"`
	Force   bool     `json:"force"` // delete-zone: even if the parent zone may have a DS record for it

	Servers  []string          `json:"servers"`  // create-zone: its name servers; empty: those of the template, or ns1 below the apex
	Template string            `json:"template"` // create-zone: name of the template
	Comments []string          `json:"comments"` // comment: all comments of the RRset; empty: removes them
	Settings map[string]string `json:"settings"` // set-zone: as in `eider zone set`; an empty value removes a setting
}

// RejectUnknownMembers makes endpoint.BoundedList decode steps strictly.
func (opBody) RejectUnknownMembers() {}

// opMembers lists the members that each operation has besides do and name.
var opMembers = map[string][]string{
	"replace":     {"type", "ttl", "records"},
	"add":         {"type", "ttl", "records"},
	"remove":      {"type", "records"},
	"delete":      {"type"},
	"comment":     {"type", "comments"},
	"create-zone": {"servers", "template"},
	"delete-zone": {"force"},
	"set-zone":    {"settings"},
}

// checkMembers rejects an unknown operation, and members that the operation would ignore. Empty
// members are accepted, since generated clients send all of them.
func (b *opBody) checkMembers() error {
	allowed, ok := opMembers[b.Do]
	if !ok {
		return endpoint.Invalidf("do: unknown operation %.40q; valid operations: %s", b.Do, strings.Join(slices.Sorted(maps.Keys(opMembers)), ", "))
	}
	for _, m := range []struct {
		name, advice string
		isSet        bool
	}{
		{"type", "use separate steps for records", b.Type != ""},
		{"records", "use remove for single records, or add or replace", len(b.Records) > 0},
		{"ttl", "only add and replace set a TTL", b.TTL != nil && *b.TTL != 0},
		{"force", "to override a guard, use the parameter force=1", b.Force},
		{"servers", "only create-zone has servers", len(b.Servers) > 0},
		{"template", "only create-zone has a template", b.Template != ""},
		{"comments", "add a comment step", len(b.Comments) > 0},
		{"settings", "only set-zone has settings", len(b.Settings) > 0},
	} {
		if m.isSet && !slices.Contains(allowed, m.name) {
			return endpoint.Invalidf("%s: %s has no member %q; %s", b.Name, b.Do, m.name, m.advice)
		}
	}
	return nil
}

// addsRecordsTo reports whether the transaction adds records to the RRset of a step.
func (b *changesBody) addsRecordsTo(op *opBody) bool {
	return slices.ContainsFunc(b.Ops, func(s opBody) bool {
		return (s.Do == "add" || s.Do == "replace") && strings.EqualFold(s.Name, op.Name) && strings.EqualFold(s.Type, op.Type)
	})
}

func postChanges(c *endpoint.Call) error {
	var body changesBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	if len(body.Ops) == 0 {
		return endpoint.Invalidf(`ops is empty; for example {"do": "replace", "name": "www.example.org.", "type": "A", "ttl": 300, "records": ["192.0.2.1"]}`)
	}
	change := record.Change{Reason: body.Reason}
	var errs endpoint.ErrorList
	level := uint16(0)
	if here := c.Backend.Here(); here != nil {
		level = operator.FeatureLevel(here)
		here.Close()
	}
	for i := range body.Expect {
		pre, err := body.Expect[i].precondition(level)
		errs.Add(fmt.Sprintf("expect[%d]", i), err)
		change.Pre = append(change.Pre, pre)
	}
	var view operator.Reader
	if slices.ContainsFunc(body.Ops, func(b opBody) bool { return b.Do == "comment" || b.Template != "" }) {
		var err error
		if view, err = c.OpenView(); err != nil {
			return err
		}
		defer view.Close()
	}
	for i := range body.Ops {
		var ops []record.Op
		b := &body.Ops[i]
		err := b.checkMembers()
		switch {
		case err != nil:
		case b.Do == "comment":
			ops = make([]record.Op, 1)
			ops[0], err = commentOp(c, view, b, body.addsRecordsTo(b))
		case b.Do == "create-zone":
			ops, err = b.createZoneOps(view)
		default:
			ops, err = b.ops()
		}
		errs.Add(fmt.Sprintf("ops[%d]", i), err)
		change.Ops = append(change.Ops, ops...)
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

// submitAndRespond submits a change of one zone and responds with the result.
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
	if c.R.Header.Get("If-Match") == "" {
		return "", nil
	}
	view, err := c.OpenView()
	if err != nil {
		return "", err
	}
	defer view.Close()
	for i := range ops {
		zone, _ := record.ZoneFor(view, ops[i].Owner, ops[i].Type)
		if i > 0 && zone.Apex != apex {
			return "", endpoint.Invalidf("If-Match refers to one zone, but these ops change %s and %s; use `expect` instead", apex, zone.Apex)
		}
		apex = zone.Apex
	}
	if apex == "" {
		return "", endpoint.Errorf(http.StatusPreconditionFailed, "If-Match: no zone contains %s", ops[0].Owner)
	}
	return apex, nil
}

// deletionsFirst moves the deletion of each RRset that has no other op to the front. A CNAME can
// then replace other records of its name, whatever the order of the ops. No op moves past the
// creation or deletion of a zone.
func deletionsFirst(ops []record.Op) []record.Op {
	type rrsetID struct {
		owner record.Name
		t     record.Type
	}
	idOf := func(op *record.Op) rrsetID { return rrsetID{op.Owner.Lower(), op.Type} }
	opCount := map[rrsetID]int{}
	for i := range ops {
		opCount[idOf(&ops[i])]++
	}
	out := make([]record.Op, 0, len(ops))
	for len(ops) > 0 {
		next := 0
		for next < len(ops) && ops[next].Kind != record.OpZoneCreate && ops[next].Kind != record.OpZoneDelete {
			next++
		}
		for _, deletions := range []bool{true, false} {
			for i := range ops[:next] {
				if (ops[i].Kind == record.OpRemoveRRset && opCount[idOf(&ops[i])] == 1) == deletions {
					out = append(out, ops[i])
				}
			}
		}
		if ops = ops[next:]; len(ops) > 0 {
			out, ops = append(out, ops[0]), ops[1:]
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
	if !ok || t.Meta() && !t.Local() {
		return owner, 0, endpoint.Invalidf("%s: unknown record type %.40q", name, typ)
	}
	return owner, t, nil
}

// parseRecords parses the data of records. New records must also be valid for secondaries.
func parseRecords(owner record.Name, t record.Type, records []string, isNew bool) (data [][]byte, err error) {
	seen := make(map[string]bool, len(records))
	for _, text := range records {
		d, err := zonefile.ParseRData(t, text)
		if err == nil && isNew {
			d = record.WithServerName(owner, t, d)
			err = wire.Check(owner, t, d)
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

func (b *opBody) op() (op record.Op, err error) {
	if b.Do == "delete-zone" {
		apex, err := endpoint.ParseAbsoluteName("name", b.Name)
		return endpoint.DeleteZoneOp(apex, b.Force), err
	}
	owner, t, err := parseOwnerAndType(b.Name, b.Type)
	if err != nil {
		return op, err
	}
	op = record.Op{Owner: owner, Type: t, TTL: zoneconfig.DefaultTTL}
	if b.TTL != nil {
		op.TTL = *b.TTL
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
	default:
		if op.Kind = record.OpAdd; b.TTL == nil {
			op.Flags = record.OpKeepTTL
		}
	}
	return op, nil
}

// preconditionBody is a precondition of a change: the serial of a zone, or the records of an RRset.
type preconditionBody struct {
	Zone    string    `json:"zone"`
	Serial  *uint32   `json:"serial"`
	Name    string    `json:"name"`
	Type    string    `json:"type"`
	Records *[]string `json:"records"`       // null or empty: the RRset must not exist
	TTL     *uint32   `json:"ttl,omitempty"` // of the records

	// These describe an RRset in responses, which clients send back. They are not compared.
	By       string             `json:"by,omitempty"`
	Time     string             `json:"time,omitempty"`
	Comments []endpoint.Comment `json:"comments,omitempty"`
	Claims   []endpoint.Claim   `json:"claims,omitempty"`
	Answered []string           `json:"answered,omitempty"`
}

// RejectUnknownMembers makes endpoint.BoundedList decode preconditions strictly.
func (preconditionBody) RejectUnknownMembers() {}

func (b *preconditionBody) precondition(level uint16) (p record.Precondition, err error) {
	if b.Zone != "" || b.Serial != nil {
		hasRRset := b.Name != "" || b.Type != "" || b.Records != nil && len(*b.Records) > 0
		if b.Zone == "" || b.Serial == nil || hasRRset {
			return p, endpoint.Invalidf(`%s: expected a zone with its serial, or the name, type and records of an RRset`, cmp.Or(b.Zone, b.Name))
		}
		apex, err := endpoint.ParseAbsoluteName("zone", b.Zone)
		return record.Precondition{Kind: record.PreSerialIs, Owner: apex, Serial: *b.Serial}, err
	}
	owner, t, err := parseOwnerAndType(b.Name, b.Type)
	if err != nil {
		return p, err
	}
	if b.Records == nil || len(*b.Records) == 0 {
		return record.Precondition{Kind: record.PreRRsetAbsent, Owner: owner, Type: t}, nil
	}
	data, err := parseRecords(owner, t, *b.Records, false)
	p = record.Precondition{Kind: record.PreRRsetEquals, Owner: owner, Type: t, Data: data}
	if b.TTL != nil && *b.TTL != 0 && t != record.TypeView && level >= record.CorrectedLevel { // generated clients send 0
		p.Kind, p.Serial = record.PreRRsetAndTTL, *b.TTL
	}
	return p, err
}

// createZoneOps returns the ops of a create-zone step.
func (b *opBody) createZoneOps(view operator.Reader) ([]record.Op, error) {
	apex, err := endpoint.ParseAbsoluteName("name", b.Name)
	if err != nil {
		return nil, err
	}
	t := zoneconfig.Template{}
	if b.Template != "" {
		if t, err = zoneconfig.TemplateNamed(zoneconfig.Templates(view), b.Template); err != nil {
			return nil, endpoint.Invalidf("%s: %v", b.Name, err)
		}
	}
	var servers []record.Name
	for _, text := range b.Servers {
		name, err := endpoint.ParseAbsoluteName("servers", text)
		if err != nil {
			return nil, err
		}
		servers = append(servers, name)
	}
	ops, err := t.Zone(apex, servers, "")
	if err != nil {
		return nil, endpoint.Invalidf("%s: %v", b.Name, err)
	}
	return ops, nil
}
