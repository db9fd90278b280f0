package update

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/interop"
)

// rcode is a response code (RFC 2136 section 2.2).
type rcode uint8

const (
	noError  rcode = message.NoError
	formErr  rcode = message.FormErr
	servFail rcode = message.ServFail
	nxDomain rcode = message.NXDomain
	refused  rcode = message.Refused
	yxDomain rcode = message.YXDomain
	yxRRset  rcode = message.YXRRset
	nxRRset  rcode = message.NXRRset
	notAuth  rcode = message.NotAuth
	notZone  rcode = message.NotZone
	badVers  rcode = message.BadVers
)

const (
	headerSize = message.HeaderSize
	classIN    = message.ClassIN
	classNONE  = message.ClassNONE
	classANY   = message.ClassANY
)

// updateMessage is a parsed UPDATE message.
type updateMessage struct {
	zone          record.Name
	class         uint16
	questionLen   int // length of the zone section in bytes
	edns          bool
	padded        bool                  // pad the response; only with edns
	lease         lease                 // granted for the Update Lease option
	pre           []record.Precondition // from the prerequisite section
	ops           []record.Op           // from the update section
	replacesPTR   bool                  // the first op removes a PTR RRset, with the records of others ([record.Grant.ReplacesPTR])
	rrsetIndex    map[rrsetKey]int      // indexes in pre, until it is sorted
	invalidRecord error                 // reason why secondaries would refuse the zone with an added record

	// denied lists the ops that no access rule allows, but that stay in the change (denied_names.go).
	// The state machine skips each of them, and all other ops at the same name.
	denied []deniedOp
}

type rrsetKey struct {
	t     record.Type
	owner record.Name
}

// cursor reads the sections after the header.
type cursor struct {
	msg    []byte
	offset int
}

// rr is a record in the message.
type rr struct {
	owner      record.Name
	t          record.Type
	class      uint16
	ttl        uint32
	start, end int // offsets of its RDATA in the message
}

// empty reports whether the record has no RDATA.
func (r *rr) empty() bool { return r.start == r.end }

// next reads a record and moves the cursor past it. ok is false if the record is malformed.
func (c *cursor) next() (r rr, ok bool) {
	const fixedSize = 10 // after the owner: type[2], class[2], TTL[4], length of the RDATA[2]

	var name [record.MaxName]byte
	owner, at, err := record.AppendExpandedName(name[:0], c.msg, c.offset)
	if err != nil || at+fixedSize > len(c.msg) {
		return r, false
	}

	b := c.msg[at:]
	r = rr{
		owner: record.Name(owner), t: record.Type(binary.BigEndian.Uint16(b)), class: binary.BigEndian.Uint16(b[2:]),
		ttl: binary.BigEndian.Uint32(b[4:]), start: at + fixedSize,
	}
	r.end = r.start + int(binary.BigEndian.Uint16(b[8:]))
	c.offset = r.end
	return r, r.end <= len(c.msg)
}

// decodeZone parses the zone section (RFC 2136 section 3.1.1), and returns a cursor after it.
func (m *updateMessage) decodeZone(msg []byte) (c cursor, code rcode) {
	c = cursor{msg: msg, offset: headerSize}
	if binary.BigEndian.Uint16(msg[4:]) != 1 { // the number of zones
		return c, formErr
	}

	name, at, err := record.AppendExpandedName(nil, msg, c.offset)
	if err != nil || at+4 > len(msg) { // type and class follow the name
		return c, formErr
	}

	t := record.Type(binary.BigEndian.Uint16(msg[at:]))
	m.zone = record.Name(name)
	m.class = binary.BigEndian.Uint16(msg[at+2:])
	c.offset = at + 4
	m.questionLen = c.offset - headerSize

	if t != record.TypeSOA {
		return c, formErr
	}
	return c, noError
}

// decode parses the other sections, without the last `signed` records of the additional section.
func (m *updateMessage) decode(c cursor, signed int) rcode {
	const prerequisiteCount, updateCount, additionalCount = 6, 8, 10 // offsets in the header
	count := func(at int) int { return int(binary.BigEndian.Uint16(c.msg[at:])) }

	// The first error of a record decides, but parsing continues: a malformed message gets FORMERR.
	code := noError
	for range count(prerequisiteCount) {
		r, ok := c.next()
		if !ok {
			return formErr
		}
		rrCode := m.addPrerequisite(&r, c.msg)
		if code == noError {
			code = rrCode
		}
	}

	for range count(updateCount) {
		r, ok := c.next()
		if !ok {
			return formErr
		}
		rrCode := m.addUpdate(&r, c.msg)
		if code == noError {
			code = rrCode
		}
	}

	opts := 0
	for range count(additionalCount) - signed {
		r, ok := c.next()
		if ok && r.t == record.TypeOPT {
			opts++
		}
		if !ok || opts > 1 {
			return formErr
		}
	}
	if c.offset != len(c.msg) {
		return formErr
	}

	// RFC 2136 section 3.2.5: whole RRsets are compared after all other prerequisites.
	slices.SortStableFunc(m.pre, func(a, b record.Precondition) int { return rank(&a) - rank(&b) })
	return code
}

// rank is the sort key that moves comparisons of whole RRsets to the end.
func rank(p *record.Precondition) int {
	if p.Kind == record.PreRRsetEquals {
		return 1
	}
	return 0
}

// addPrerequisite parses a prerequisite and checks it as far as possible without the zone (RFC 2136
// section 3.2.5).
func (m *updateMessage) addPrerequisite(r *rr, msg []byte) rcode {
	p := record.Precondition{Zone: m.zone, Name: r.owner, Type: r.t}
	switch {
	case r.ttl != 0:
		return formErr
	case !r.owner.In(m.zone):
		return notZone
	case r.class != m.class && !r.empty():
		return formErr
	}

	whole := r.t == record.TypeANY
	switch {
	case r.t.Local(): // no IANA type; clients must not find out what this number means here
		return formErr
	case r.class == classANY && whole:
		p.Kind = record.PreNameExists
		p.Type = 0
	case r.class == classANY:
		p.Kind = record.PreRRsetExists
	case r.class == classNONE && whole:
		p.Kind = record.PreNameAbsent
		p.Type = 0
	case r.class == classNONE:
		p.Kind = record.PreRRsetAbsent
	case r.class == m.class && !r.t.Meta():
		return m.addRRsetRecord(r, msg)
	default:
		return formErr
	}

	m.pre = append(m.pre, p)
	return noError
}

// addRRsetRecord adds a record to the RRset that a prerequisite compares (RFC 2136 section 3.2.3).
// Records with the same name and type form one prerequisite.
func (m *updateMessage) addRRsetRecord(r *rr, msg []byte) rcode {
	data, code := rdata(r, msg, zonefile.Readable)
	if code != noError {
		return code
	}

	at := rrsetKey{r.t, r.owner.Lower()}
	if i, is := m.rrsetIndex[at]; is {
		m.pre[i].Data = append(m.pre[i].Data, data)
		return noError
	}

	if m.rrsetIndex == nil {
		m.rrsetIndex = make(map[rrsetKey]int)
	}
	m.rrsetIndex[at] = len(m.pre)
	m.pre = append(m.pre, record.Precondition{Kind: record.PreRRsetEquals, Zone: m.zone, Name: r.owner, Type: r.t, Data: [][]byte{data}})
	return noError
}

// addUpdate parses an update, checks it (RFC 2136 section 3.4.1) and adds the op for it (section
// 3.4.2).
func (m *updateMessage) addUpdate(r *rr, msg []byte) rcode {
	op := record.Op{Flags: record.OpUpdate, Zone: m.zone, Name: r.owner, Type: r.t}
	switch {
	case !r.owner.In(m.zone):
		return notZone
	case r.class == m.class:
		if r.t.Meta() {
			return formErr
		}
		op.Kind = record.OpAdd
		op.TTL = r.ttl
		if op.TTL > record.MaxTTL {
			op.TTL = 0 // RFC 2181 section 8
		}
	case r.class == classANY:
		isInvalidType := r.t.Meta() && r.t != record.TypeANY
		if r.ttl != 0 || !r.empty() || isInvalidType {
			return formErr
		}
		op.Kind = record.OpRemoveRRset
		if r.t == record.TypeANY {
			op.Kind = record.OpRemoveName
			op.Type = 0
		}
		m.ops = append(m.ops, op)
		return noError
	case r.class == classNONE:
		if r.ttl != 0 || r.t.Meta() {
			return formErr
		}
		op.Kind = record.OpRemove
	default:
		return formErr
	}

	// An added record has three outcomes. Valid: wireErr stays nil. Malformed (Broken): valid returns
	// false, which gives FORMERR. Well-formed but invalid: valid sets wireErr, which gives REFUSED.
	valid := zonefile.Readable // existing records can be removed even if they are no longer valid
	var wireErr *interop.Error
	if op.Kind == record.OpAdd {
		valid = func(t record.Type, data []byte) bool {
			err := interop.Check(r.owner, t, data)
			if m.invalidRecord == nil {
				m.invalidRecord = err
			}
			return !errors.As(err, &wireErr) || !wireErr.Broken
		}
	}

	data, code := rdata(r, msg, valid)
	if code != noError {
		return code
	}
	if wireErr != nil {
		return refused // the message itself is well-formed
	}

	op.Data = [][]byte{data}
	m.ops = append(m.ops, op)
	return noError
}

// inView returns the preconditions and ops that apply the message to a view, or to the default records
// if view is empty.
func (m *updateMessage) inView(view string) (pre []record.Precondition, ops []record.Op) {
	if view == "" {
		return m.pre, m.ops
	}

	for _, op := range m.ops {
		v := record.InView{View: view, Type: op.Type, TTL: op.TTL, RData: slices.Concat(op.Data...)}
		if op.Kind == record.OpRemoveName {
			v.Type = record.AllInView
			op.Flags |= record.OpWhole
		}

		converted := record.RemoveOp(op.Zone, op.Name, record.TypeView, v.RDataOf())
		if op.Kind == record.OpAdd {
			converted = record.AddOp(op.Zone, op.Name, record.TypeView, 0, v.RDataOf())
		}
		ops = append(ops, converted.WithFlags(op.Flags))
	}

	inView := record.Precondition{Kind: record.PreInView, Name: m.zone, Data: [][]byte{[]byte(view)}}
	return append([]record.Precondition{inView}, m.pre...), ops
}

// rdata returns the uncompressed RDATA of a record without changing the case of names. If valid
// returns false, the code is FORMERR.
func rdata(r *rr, msg []byte, valid func(record.Type, []byte) bool) (data []byte, code rcode) {
	data, err := record.AppendExpanded(make([]byte, 0, r.end-r.start), r.t, msg, r.start, r.end)
	if err != nil || record.CheckRData(r.t, data) != nil || !valid(r.t, data) {
		return nil, formErr
	}
	return data, noError
}
