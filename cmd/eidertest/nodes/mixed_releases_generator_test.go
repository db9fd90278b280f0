package nodes_test

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// changeGenerator generates valid and invalid random changes from a seed.
type changeGenerator struct {
	*rand.Rand
	level   int // highest feature level that a change may require
	serials map[string][]uint32
	ids     []record.RequestID // request IDs of earlier changes
	load    record.LoadID      // the most recent load
	apex    record.Name        // the zone of that load
}

func newChangeGenerator(seed uint64, level int) *changeGenerator {
	return &changeGenerator{Rand: rand.New(rand.NewPCG(seed, 1)), level: level, serials: map[string][]uint32{}}
}

// generatedApexes are sibling and nested zones. The first is signed if all releases support DNSSEC.
var generatedApexes = []string{"signed.test.", "a.test.", "sub.a.test.", "x.sub.a.test.", "b.test.", "cut.b.test."}

// generatedView is the view of some records, if all releases support views.
const generatedView = "office"

func pickRandom[T any](d *changeGenerator, from ...T) T { return from[d.IntN(len(from))] }

func (d *changeGenerator) chance(percent int) bool { return d.IntN(100) < percent }

// rememberSerial records a serial of a zone as a target for later rollbacks and preconditions.
func (d *changeGenerator) rememberSerial(apex string, serial uint32) {
	apex = strings.ToLower(apex)
	d.serials[apex] = append(d.serials[apex], serial)
}

func (d *changeGenerator) serial(apex string) uint32 {
	if all := d.serials[apex]; len(all) > 0 && !d.chance(5) {
		return all[len(all)-1-min(d.IntN(8)*d.IntN(8), len(all)-1)]
	}
	return d.Uint32()
}

// randomCase randomly flips the case of some letters.
func (d *changeGenerator) randomCase(name string) string {
	if d.chance(70) {
		return name
	}
	b := []byte(name)
	for i, c := range b {
		if (c|0x20 >= 'a' && c|0x20 <= 'z') && d.chance(30) {
			b[i] ^= 0x20
		}
	}
	return string(b)
}

func (d *changeGenerator) nameIn(apex string) string {
	label := pickRandom(d, "", "", "www.", "x.", "y.", "y.", "*.", "*.x.", "w.*.", "cut.", "ns.cut.", "a.b.cut.",
		"dn.", "w.dn.", "deep.ent.", "sub.", "_sip._tcp.", `o\.dd\200.`)
	if d.chance(20) {
		label = fmt.Sprintf("h%d.", d.IntN(200))
	}
	return d.randomCase(label + apex)
}

func (d *changeGenerator) owner() string {
	if d.chance(1) {
		return "elsewhere.example."
	}
	return d.nameIn(pickRandom(d, generatedApexes...))
}

func (d *changeGenerator) ttl() uint32 {
	return pickRandom[uint32](d, 0, 60, 60, 300, 300, 3600, 86400, 1<<31-1)
}

// typeAndRData returns a type and matching rdata as text. The choice is small, so that changes
// collide.
func (d *changeGenerator) typeAndRData() (rrtype, rdata string) {
	n := d.IntN(8)
	name := d.owner()
	hex := strings.Repeat(fmt.Sprintf("%02x", n), 32)
	choices := [][2]string{
		{"A", fmt.Sprintf("192.0.2.%d", n)},
		{"A", fmt.Sprintf("192.0.2.%d", n)},
		{"AAAA", fmt.Sprintf("2001:db8::%d", n)},
		{"TXT", fmt.Sprintf(`"t%d" "%s"`, n, strings.Repeat("x", n*n*n/2))},
		{"TXT", fmt.Sprintf("%q", d.keywords())},
		{"MX", fmt.Sprintf("%d %s", n, name)},
		{"SRV", fmt.Sprintf("1 %d 53 %s", n, name)},
		{"CNAME", name},
		{"CNAME", name},
		{"DNAME", name},
		{"NS", name},
		{"NS", name},
		{"DS", fmt.Sprintf("%d 13 2 %s", n, hex)},
		{"DS", fmt.Sprintf("%d 13 2 %s", n, hex)},
		{"SOA", fmt.Sprintf("%s %s %d 3600 600 86400 %d", name, name, d.serial(pickRandom(d, generatedApexes...)), n)},
		{"CAA", fmt.Sprintf(`0 issue "ca%d.example"`, n)},
		{"PTR", name},
		{"TYPE65280", fmt.Sprintf(`\# 1 %02x`, n)},
		{"DNSKEY", "257 3 13 " + strings.Repeat("AAAA", n+1)},
		{"CDS", fmt.Sprintf("%d 13 2 %s", n, hex)},
		{"NSEC", name + " A RRSIG"},
		{"NSEC3PARAM", fmt.Sprintf("1 0 %d -", n)},
		{"ZONEMD", fmt.Sprintf("%d 1 1 %s%s", d.serial(pickRandom(d, generatedApexes...)), hex, hex[:32])},
		{
			"RRSIG",
			fmt.Sprintf("%s 13 2 300 20300101000000 20200101000000 %d %s AAAA",
				pickRandom(d, "A", "TXT", "SOA", "NS"), n, pickRandom(d, generatedApexes...)),
		},
	}
	pair := choices[d.IntN(len(choices))]
	return pair[0], pair[1]
}

// rr returns a record as text. It may be invalid.
func (d *changeGenerator) rr() string {
	t, rdata := d.typeAndRData()
	return fmt.Sprintf("%s %d %s %s", d.owner(), d.ttl(), t, rdata)
}

// line returns a line for the admin socket.
func (d *changeGenerator) line() string {
	t, rdata := d.typeAndRData()
	switch n := d.IntN(100); {
	case n < 10 && d.level >= 5:
		return fmt.Sprintf("%s: %s@%s TXT %q", pickRandom(d, "ADD", "SET", "REMOVE"), d.owner(), generatedView, d.keywords())
	case n < 50:
		return "ADD: " + d.rr()
	case n < 60:
		return fmt.Sprintf("ADD: %s %s %s", d.owner(), t, rdata)
	case n < 70:
		return fmt.Sprintf("REMOVE: %s %s %s", d.owner(), t, rdata)
	case n < 76:
		return fmt.Sprintf("REMOVE: %s %s", d.owner(), t)
	case n < 79:
		return "REMOVE: " + d.owner()
	case n < 88:
		return "SET: " + d.rr()
	case n < 94:
		return fmt.Sprintf("TTL: %s %s %d", d.owner(), t, d.ttl())
	}
	return pickRandom(d, "BEGIN", "COMMIT", "COMMIT", "COMMIT", "ABORT")
}

// updateMessage returns a DNS UPDATE message.
func (d *changeGenerator) updateMessage() *dns.Msg {
	apex := pickRandom(d, generatedApexes...)
	m := new(dns.Msg).SetUpdate(d.randomCase(apex))
	for range 1 + d.IntN(3) {
		t, rdata := d.typeAndRData()
		rr, err := dns.NewRR(fmt.Sprintf("%s %d %s %s", d.nameIn(apex), d.ttl(), t, rdata))
		if err != nil || rr == nil {
			continue
		}
		rrs := []dns.RR{rr}
		switch n := d.IntN(100); {
		case n < 60:
			m.Insert(rrs)
		case n < 75:
			m.Remove(rrs)
		case n < 83:
			m.RemoveRRset(rrs)
		case n < 86:
			m.RemoveName(rrs)
		case n < 89:
			m.Used(rrs)
		case n < 92:
			m.NameUsed(rrs)
		case n < 95:
			m.NameNotUsed(rrs)
		case n < 98:
			m.RRsetNotUsed(rrs)
		default:
			m.RRsetUsed(rrs)
		}
	}
	return m
}

// zoneCommand returns the arguments of an `eider zone` command. If file is not empty, it is the
// content of a zone file whose path must be appended.
func (d *changeGenerator) zoneCommand() (args []string, file string) {
	apex := pickRandom(d, generatedApexes...)
	switch d.IntN(12) {
	case 0, 1, 2:
		return []string{"zone", "load"}, d.zoneFile(apex)
	case 3, 4:
		return []string{"zone", "replace", apex}, d.zoneFile(apex)
	case 5, 6, 7:
		return []string{"zone", "rollback", apex, fmt.Sprint(d.serial(apex))}, ""
	case 8:
		return []string{"zone", "create", apex}, ""
	case 9:
		return []string{"zone", "delete", apex}, ""
	case 10:
		return []string{"zone", "undelete", apex}, ""
	}
	return []string{
		"zone", "set", apex,
		pickRandom(d, "serial=dateserial", "serial=increment", "serial=unixtime", "journal=count:20", "zonemd=sha384", "zonemd=off"),
	}, ""
}

func (d *changeGenerator) zoneFile(apex string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s 300 SOA ns.%s h.%s %d 3600 600 86400 60\n%s 300 NS ns.%s\n",
		d.randomCase(apex), apex, apex, d.serial(apex), apex, apex)
	for i := range d.IntN(60) {
		fmt.Fprintf(&b, "f%d.%s %d A 192.0.2.%d\n", i, d.randomCase(apex), d.ttl(), d.IntN(8))
	}
	for range d.IntN(4) { // these records make some files invalid
		t, rdata := d.typeAndRData()
		fmt.Fprintf(&b, "%s %d %s %s\n", d.nameIn(apex), d.ttl(), t, rdata)
	}
	return b.String()
}

// rrset returns an RRset of one to three records.
func (d *changeGenerator) rrset() (owner record.Name, t record.Type, data [][]byte) {
	for len(data) == 0 {
		text, rdata := d.typeAndRData()
		for range 1 + d.IntN(3) {
			rr, err := zonefile.ParseRR(fmt.Sprintf("%s 60 %s %s", d.owner(), text, rdata), zonefile.LineOptions{})
			if err == nil {
				owner = rr.Owner
				t = rr.Type
				data = append(data, rr.Data)
			}
			for next := ""; next != text; { // draw until the type matches
				next, rdata = d.typeAndRData()
			}
		}
	}
	return owner, t, data
}

// repairChanges returns changes that make a random zone exist and accept changes again.
func (d *changeGenerator) repairChanges() (changes []record.Change) {
	text := pickRandom(d, generatedApexes...)
	apex := record.MustName(text)
	for _, op := range []record.Op{
		{Kind: record.OpZoneCreate, Owner: apex, TTL: 60, Data: d.apexData(text)},
		{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneSecondary},
		{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneCatalog},
	} {
		changes = append(changes, record.Change{Ops: []record.Op{op}})
	}
	return changes
}

// change returns an encoded change, possibly one that no other interface would accept.
func (d *changeGenerator) change() record.Change {
	c := record.Change{By: pickRandom(d, "", "", "person ann", "token robot", d.keywords())}
	binary.BigEndian.PutUint64(c.ID[:], d.Uint64())
	binary.BigEndian.PutUint64(c.ID[8:], d.Uint64())
	if len(d.ids) > 0 && d.chance(3) {
		c.ID = pickRandom(d, d.ids...) // a retry
	}
	d.ids = append(d.ids, c.ID)
	switch {
	case d.chance(8):
		c.Ops = d.loadOps(c.ID)
		return c
	case d.level >= 4 && d.chance(15):
		c.Each = true
		for range 1 + d.IntN(30) {
			c.Ops = append(c.Ops, d.rrsetOp())
		}
		return c
	}
	for d.chance(12) {
		c.Pre = append(c.Pre, d.precondition())
	}
	for len(c.Ops) == 0 || d.chance(40) {
		if d.chance(85) {
			c.Ops = append(c.Ops, d.rrsetOp())
		} else {
			c.Ops = append(c.Ops, d.zoneOp())
		}
	}
	if d.level >= 5 && d.chance(2) {
		c.Ops = append(c.Ops, record.Confirm(time.Hour))
	}
	if d.level >= 6 && d.chance(10) {
		c.SetWriter(record.Writer{ID: pickRandom[record.OwnerID](d, "git", "key:dhcp"), Limited: d.chance(30)})
	}
	return c
}

func (d *changeGenerator) flags() (f uint8) {
	for _, option := range []struct {
		flag    uint8
		percent int
		level   int
	}{
		{record.OpKeepTTL, 15, 0},
		{record.OpLenient, 8, 0},
		{record.OpIfAbsent, 3, 0},
		{record.OpUpdate, 15, 0},
		{record.OpTransferred, 2, 0},
		{record.OpNoted, 5, 4},
	} {
		if d.level >= option.level && d.chance(option.percent) {
			f |= option.flag
		}
	}
	return f
}

// rrsetOp returns an operation on an RRset or a name.
func (d *changeGenerator) rrsetOp() record.Op {
	op := record.Op{Flags: d.flags(), TTL: d.ttl()}
	op.Owner, op.Type, op.Data = d.rrset()
	if d.chance(10) {
		op.Zone = record.MustName(pickRandom(d, generatedApexes...))
	}
	switch n := d.IntN(100); {
	case n < 50:
		op.Kind = record.OpAdd
	case n < 70:
		op.Kind = record.OpRemove
	case n < 90:
		op.Kind = record.OpReplaceRRset
	case n < 97:
		op.Kind = record.OpRemoveRRset
		op.Data = nil
	default:
		op.Kind = record.OpRemoveName
		op.Data = nil
		op.Type = 0
	}
	return op
}

// zoneOp returns an operation on a whole zone, its metadata or a cluster setting.
func (d *changeGenerator) zoneOp() record.Op {
	text := pickRandom(d, generatedApexes...)
	apex := record.MustName(d.randomCase(text))
	setting := func(n record.ZoneSetting, values ...string) record.Op {
		op := record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: n}
		if !d.chance(20) {
			op.Data = [][]byte{[]byte(pickRandom(d, values...))}
		}
		return op
	}
	bounds := record.JournalBounds{Count: uint32(d.IntN(50)), Bytes: uint32(d.IntN(20000))}
	choices := []record.Op{
		{Kind: record.OpZoneCreate, Owner: apex, TTL: d.ttl(), Flags: pickRandom(d, 0, record.OpIfAbsent), Data: d.apexData(text)},
		{Kind: record.OpZoneCreate, Owner: apex, TTL: d.ttl(), Data: d.apexData(text)},
		{Kind: record.OpZoneEnsure, Owner: record.MustName(d.nameIn(text)), Zone: apex, TTL: d.ttl(), Data: d.apexData(text)},
		{Kind: record.OpZoneDelete, Owner: apex, Flags: pickRandom(d, 0, record.OpLenient)},
		setting(record.ZoneSerialPolicy, "increment", "unixtime", "dateserial", "wrong"),
		setting(record.ZoneJournal, string(bounds.Append(nil)), "wrong"),
		setting(record.ZoneZONEMD, "sha384", "sha512", "wrong"),
		setting(record.ZoneCatalog, record.CatalogProducer, "wrong"),
		setting(record.ZoneMember, string(record.Member{Catalog: record.MustName(pickRandom(d, generatedApexes...))}.Encode()), "wrong"),
		setting(record.ZoneSecondary, "{}"),
		{Kind: record.OpSetting, Type: 0x900, Data: [][]byte{make([]byte, pickRandom(d, 1, 9, record.MaxSetting, record.MaxSetting+1))}},
		{Kind: record.OpSetting, Type: record.SettingSerialJump, Data: [][]byte{{byte(d.IntN(200))}}},
	}
	if d.level >= 4 {
		owner, t, data := d.rrset()
		note, _ := record.NoteOp("", owner, t, d.ttl(), pickRandom(d, nil, []record.Comment{{Text: "x"}}), data)
		choices = append(choices, note, note,
			record.Op{Kind: record.OpZoneUndelete, Owner: apex, TTL: pickRandom(d, 0, d.serial(text))},
			record.Op{Kind: record.OpZoneReturn, Owner: apex, TTL: d.serial(text)},
			record.Op{Kind: record.OpZoneReturn, Owner: apex, TTL: d.serial(text)},
			record.Op{Kind: record.OpTouch, Owner: apex},
			record.Op{
				Kind: record.OpSetting,
				Type: record.SettingKept,
				Data: [][]byte{record.KeptBounds{Age: 3600, Octets: uint64(d.IntN(1 << 20))}.Append(nil)},
			},
		)
	}
	return choices[d.IntN(len(choices))]
}

// apexData returns the rdata of an SOA and an NS record.
func (d *changeGenerator) apexData(apex string) (data [][]byte) {
	for _, text := range []string{fmt.Sprintf("SOA ns.%s h.%s %d 3600 600 86400 60", apex, apex, d.serial(apex)), "NS ns." + apex} {
		rr, err := zonefile.ParseRR(apex+" 60 "+text, zonefile.LineOptions{})
		if err != nil {
			panic(err)
		}
		data = append(data, rr.Data)
	}
	return data
}

// loadOps returns the operations of a whole load or of one step of it.
func (d *changeGenerator) loadOps(id record.LoadID) (ops []record.Op) {
	if d.apex == "" || d.chance(50) {
		apex := pickRandom(d, generatedApexes...)
		d.load = id
		d.apex = record.MustName(apex)
		data := d.apexData(apex)
		ops = append(ops, record.Op{Kind: record.OpLoadBegin, Owner: d.apex, Load: id, Flags: d.flags()},
			record.Op{Kind: record.OpLoadAdd, Owner: d.apex, Load: id, Type: record.TypeSOA, TTL: 60, Data: data[:1]},
			record.Op{Kind: record.OpLoadAdd, Owner: d.apex, Load: id, Type: record.TypeNS, TTL: 60, Data: data[1:]})
	}

	for range d.IntN(20) {
		op := record.Op{Kind: record.OpLoadAdd, Load: d.load, TTL: d.ttl()}
		op.Owner, op.Type, op.Data = d.rrset()
		if !op.Owner.In(d.apex) || d.chance(50) {
			op.Owner = record.MustName(fmt.Sprintf("l%d.%s", d.IntN(50), d.apex))
		}
		ops = append(ops, op)
	}

	if len(ops) == 0 || d.chance(60) {
		ops = append(ops, record.Op{
			Kind: pickRandom(d, record.OpLoadCommit, record.OpLoadCommit, record.OpLoadCommit, record.OpLoadAbort),
			Load: d.load,
		})
	}
	return ops
}

// precondition returns a random precondition, which is sometimes met.
func (d *changeGenerator) precondition() record.Precondition {
	apex := pickRandom(d, generatedApexes...)
	p := record.Precondition{Kind: record.PreKind(1 + d.IntN(int(record.PreZoneSettingIs))), Serial: d.serial(apex)}
	p.Owner, p.Type, p.Data = d.rrset()
	switch p.Kind {
	case record.PreZoneExists, record.PreZoneAbsent, record.PreSerialIs:
		p.Owner = record.MustName(apex)
		p.Type = 0
		p.Data = nil

	case record.PreZoneSettingIs:
		p.Owner, p.Type, p.Data = record.MustName(apex), record.ZoneSerialPolicy, pickRandom(d, nil, [][]byte{[]byte("dateserial")})
	case record.PreSettingIs:
		p.Owner = ""
		p.Type = 0x900
		p.Data = nil
	}

	return p
}
