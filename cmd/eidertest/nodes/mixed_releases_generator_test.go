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

func pickRandom[T any](g *changeGenerator, from ...T) T { return from[g.IntN(len(from))] }

func (g *changeGenerator) chance(percent int) bool { return g.IntN(100) < percent }

// rememberSerial records a serial of a zone as a target for later rollbacks and preconditions.
func (g *changeGenerator) rememberSerial(apex string, serial uint32) {
	apex = strings.ToLower(apex)
	g.serials[apex] = append(g.serials[apex], serial)
}

func (g *changeGenerator) serial(apex string) uint32 {
	if all := g.serials[apex]; len(all) > 0 && !g.chance(5) {
		return all[len(all)-1-min(g.IntN(8)*g.IntN(8), len(all)-1)]
	}
	return g.Uint32()
}

// randomCase randomly flips the case of some letters.
func (g *changeGenerator) randomCase(name string) string {
	if g.chance(70) {
		return name
	}
	b := []byte(name)
	for i, c := range b {
		if (c|0x20 >= 'a' && c|0x20 <= 'z') && g.chance(30) {
			b[i] ^= 0x20
		}
	}
	return string(b)
}

func (g *changeGenerator) nameIn(apex string) string {
	label := pickRandom(g, "", "", "www.", "x.", "y.", "y.", "*.", "*.x.", "w.*.", "cut.", "ns.cut.", "a.b.cut.",
		"dn.", "w.dn.", "deep.ent.", "sub.", "_sip._tcp.", `o\.dd\200.`)
	if g.chance(20) {
		label = fmt.Sprintf("h%d.", g.IntN(200))
	}
	return g.randomCase(label + apex)
}

func (g *changeGenerator) owner() string {
	if g.chance(1) {
		return "elsewhere.example."
	}
	return g.nameIn(pickRandom(g, generatedApexes...))
}

func (g *changeGenerator) ttl() uint32 {
	return pickRandom[uint32](g, 0, 60, 60, 300, 300, 3600, 86400, 1<<31-1)
}

// typeAndRData returns a type and matching rdata as text. The choice is small, so that changes
// collide.
func (g *changeGenerator) typeAndRData() (rrtype, rdata string) {
	n := g.IntN(8)
	name := g.owner()
	hex := strings.Repeat(fmt.Sprintf("%02x", n), 32)
	choices := [][2]string{
		{"A", fmt.Sprintf("192.0.2.%d", n)},
		{"A", fmt.Sprintf("192.0.2.%d", n)},
		{"AAAA", fmt.Sprintf("2001:db8::%d", n)},
		{"TXT", fmt.Sprintf(`"t%d" "%s"`, n, strings.Repeat("x", n*n*n/2))},
		{"TXT", fmt.Sprintf("%q", g.keywords())},
		{"MX", fmt.Sprintf("%d %s", n, name)},
		{"SRV", fmt.Sprintf("1 %d 53 %s", n, name)},
		{"CNAME", name},
		{"CNAME", name},
		{"DNAME", name},
		{"NS", name},
		{"NS", name},
		{"DS", fmt.Sprintf("%d 13 2 %s", n, hex)},
		{"DS", fmt.Sprintf("%d 13 2 %s", n, hex)},
		{"SOA", fmt.Sprintf("%s %s %d 3600 600 86400 %d", name, name, g.serial(pickRandom(g, generatedApexes...)), n)},
		{"CAA", fmt.Sprintf(`0 issue "ca%d.example"`, n)},
		{"PTR", name},
		{"TYPE65280", fmt.Sprintf(`\# 1 %02x`, n)},
		{"DNSKEY", "257 3 13 " + strings.Repeat("AAAA", n+1)},
		{"CDS", fmt.Sprintf("%d 13 2 %s", n, hex)},
		{"NSEC", name + " A RRSIG"},
		{"NSEC3PARAM", fmt.Sprintf("1 0 %d -", n)},
		{"ZONEMD", fmt.Sprintf("%d 1 1 %s%s", g.serial(pickRandom(g, generatedApexes...)), hex, hex[:32])},
		{
			"RRSIG",
			fmt.Sprintf("%s 13 2 300 20300101000000 20200101000000 %d %s AAAA",
				pickRandom(g, "A", "TXT", "SOA", "NS"), n, pickRandom(g, generatedApexes...)),
		},
	}
	pair := choices[g.IntN(len(choices))]
	return pair[0], pair[1]
}

// rr returns a record as text. It may be invalid.
func (g *changeGenerator) rr() string {
	t, rdata := g.typeAndRData()
	return fmt.Sprintf("%s %d %s %s", g.owner(), g.ttl(), t, rdata)
}

// line returns a line for the admin socket.
func (g *changeGenerator) line() string {
	t, rdata := g.typeAndRData()
	switch n := g.IntN(100); {
	case n < 10 && g.level >= 5:
		return fmt.Sprintf("%s: %s@%s TXT %q", pickRandom(g, "ADD", "SET", "REMOVE"), g.owner(), generatedView, g.keywords())
	case n < 50:
		return "ADD: " + g.rr()
	case n < 60:
		return fmt.Sprintf("ADD: %s %s %s", g.owner(), t, rdata)
	case n < 70:
		return fmt.Sprintf("REMOVE: %s %s %s", g.owner(), t, rdata)
	case n < 76:
		return fmt.Sprintf("REMOVE: %s %s", g.owner(), t)
	case n < 79:
		return "REMOVE: " + g.owner()
	case n < 88:
		return "SET: " + g.rr()
	case n < 94:
		return fmt.Sprintf("TTL: %s %s %d", g.owner(), t, g.ttl())
	}
	return pickRandom(g, "BEGIN", "COMMIT", "COMMIT", "COMMIT", "ABORT")
}

// updateMessage returns a DNS UPDATE message.
func (g *changeGenerator) updateMessage() *dns.Msg {
	apex := pickRandom(g, generatedApexes...)
	m := new(dns.Msg).SetUpdate(g.randomCase(apex))
	for range 1 + g.IntN(3) {
		t, rdata := g.typeAndRData()
		rr, err := dns.NewRR(fmt.Sprintf("%s %d %s %s", g.nameIn(apex), g.ttl(), t, rdata))
		if err != nil || rr == nil {
			continue
		}
		rrs := []dns.RR{rr}
		switch n := g.IntN(100); {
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
func (g *changeGenerator) zoneCommand() (args []string, file string) {
	apex := pickRandom(g, generatedApexes...)
	switch g.IntN(12) {
	case 0, 1, 2:
		return []string{"zone", "load"}, g.zoneFile(apex)
	case 3, 4:
		return []string{"zone", "replace", apex}, g.zoneFile(apex)
	case 5, 6, 7:
		return []string{"zone", "rollback", apex, fmt.Sprint(g.serial(apex))}, ""
	case 8:
		return []string{"zone", "create", apex}, ""
	case 9:
		return []string{"zone", "delete", apex}, ""
	case 10:
		return []string{"zone", "undelete", apex}, ""
	}
	return []string{
		"zone", "set", apex,
		pickRandom(g, "serial=dateserial", "serial=increment", "serial=unixtime", "journal=count:20", "zonemd=sha384", "zonemd=off"),
	}, ""
}

func (g *changeGenerator) zoneFile(apex string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s 300 SOA ns.%s h.%s %d 3600 600 86400 60\n%s 300 NS ns.%s\n",
		g.randomCase(apex), apex, apex, g.serial(apex), apex, apex)
	for i := range g.IntN(60) {
		fmt.Fprintf(&b, "f%d.%s %d A 192.0.2.%d\n", i, g.randomCase(apex), g.ttl(), g.IntN(8))
	}
	for range g.IntN(4) { // these records make some files invalid
		t, rdata := g.typeAndRData()
		fmt.Fprintf(&b, "%s %d %s %s\n", g.nameIn(apex), g.ttl(), t, rdata)
	}
	return b.String()
}

// rrset returns an RRset of one to three records.
func (g *changeGenerator) rrset() (owner record.Name, t record.Type, data [][]byte) {
	for len(data) == 0 {
		text, rdata := g.typeAndRData()
		for range 1 + g.IntN(3) {
			rr, err := zonefile.ParseRR(fmt.Sprintf("%s 60 %s %s", g.owner(), text, rdata), zonefile.LineOptions{})
			if err == nil {
				owner = rr.Name
				t = rr.Type
				data = append(data, rr.Data)
			}
			for next := ""; next != text; { // draw until the type matches
				next, rdata = g.typeAndRData()
			}
		}
	}
	return owner, t, data
}

// repairChanges returns changes that make a random zone exist and accept changes again.
func (g *changeGenerator) repairChanges() (changes []record.Change) {
	text := pickRandom(g, generatedApexes...)
	apex := record.MustName(text)
	for _, op := range []record.Op{
		{Kind: record.OpZoneCreate, Name: apex, TTL: 60, Data: g.apexData(text)},
		{Kind: record.OpZoneSetting, Name: apex, Type: record.ZoneSecondary},
		{Kind: record.OpZoneSetting, Name: apex, Type: record.ZoneCatalog},
	} {
		changes = append(changes, record.Change{Ops: []record.Op{op}})
	}
	return changes
}

// change returns an encoded change, possibly one that no other interface would accept.
func (g *changeGenerator) change() record.Change {
	c := record.Change{By: pickRandom(g, "", "", "person ann", "token robot", g.keywords())}
	binary.BigEndian.PutUint64(c.ID[:], g.Uint64())
	binary.BigEndian.PutUint64(c.ID[8:], g.Uint64())
	if len(g.ids) > 0 && g.chance(3) {
		c.ID = pickRandom(g, g.ids...) // a retry
	}
	g.ids = append(g.ids, c.ID)
	switch {
	case g.chance(8):
		c.Ops = g.loadOps(c.ID)
		return c
	case g.level >= 4 && g.chance(15):
		c.Independent = true
		for range 1 + g.IntN(30) {
			c.Ops = append(c.Ops, g.rrsetOp())
		}
		return c
	}
	for g.chance(12) {
		c.Pre = append(c.Pre, g.precondition())
	}
	for len(c.Ops) == 0 || g.chance(40) {
		if g.chance(85) {
			c.Ops = append(c.Ops, g.rrsetOp())
		} else {
			c.Ops = append(c.Ops, g.zoneOp())
		}
	}
	if g.level >= 5 && g.chance(2) {
		c.Ops = append(c.Ops, record.Confirm(time.Hour))
	}
	if g.level >= 6 && g.chance(10) {
		c.SetWriter(record.Writer{ID: pickRandom[record.OwnerID](g, "git", "key:dhcp"), Limited: g.chance(30)})
	}
	return c
}

func (g *changeGenerator) flags() (f uint8) {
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
		{record.OpAnnotated, 5, 4},
	} {
		if g.level >= option.level && g.chance(option.percent) {
			f |= option.flag
		}
	}
	return f
}

// rrsetOp returns an operation on an RRset or a name.
func (g *changeGenerator) rrsetOp() record.Op {
	op := record.Op{Flags: g.flags(), TTL: g.ttl()}
	op.Name, op.Type, op.Data = g.rrset()
	if g.chance(10) {
		op.Zone = record.MustName(pickRandom(g, generatedApexes...))
	}
	switch n := g.IntN(100); {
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
func (g *changeGenerator) zoneOp() record.Op {
	text := pickRandom(g, generatedApexes...)
	apex := record.MustName(g.randomCase(text))
	setting := func(n record.ZoneSetting, values ...string) record.Op {
		op := record.Op{Kind: record.OpZoneSetting, Name: apex, Type: n}
		if !g.chance(20) {
			op.Data = [][]byte{[]byte(pickRandom(g, values...))}
		}
		return op
	}
	bounds := record.JournalBounds{Count: uint32(g.IntN(50)), Bytes: uint32(g.IntN(20000))}
	choices := []record.Op{
		{Kind: record.OpZoneCreate, Name: apex, TTL: g.ttl(), Flags: pickRandom(g, 0, record.OpIfAbsent), Data: g.apexData(text)},
		{Kind: record.OpZoneCreate, Name: apex, TTL: g.ttl(), Data: g.apexData(text)},
		{Kind: record.OpZoneEnsure, Name: record.MustName(g.nameIn(text)), Zone: apex, TTL: g.ttl(), Data: g.apexData(text)},
		{Kind: record.OpZoneDelete, Name: apex, Flags: pickRandom(g, 0, record.OpLenient)},
		setting(record.ZoneSerialPolicy, "increment", "unixtime", "dateserial", "wrong"),
		setting(record.ZoneJournal, string(bounds.Append(nil)), "wrong"),
		setting(record.ZoneZONEMD, "sha384", "sha512", "wrong"),
		setting(record.ZoneCatalog, record.CatalogProducer, "wrong"),
		setting(record.ZoneMember, string(record.Member{Catalog: record.MustName(pickRandom(g, generatedApexes...))}.Encode()), "wrong"),
		setting(record.ZoneSecondary, "{}"),
		{Kind: record.OpSetting, Type: 0x900, Data: [][]byte{make([]byte, pickRandom(g, 1, 9, record.MaxSetting, record.MaxSetting+1))}},
		{Kind: record.OpSetting, Type: record.SettingSerialJump, Data: [][]byte{{byte(g.IntN(200))}}},
	}
	if g.level >= 4 {
		owner, t, data := g.rrset()
		note, _ := record.AnnotateOp("", owner, t, g.ttl(), pickRandom(g, nil, []record.Comment{{Text: "x"}}), data)
		choices = append(choices, note, note,
			record.Op{Kind: record.OpZoneUndelete, Name: apex, TTL: pickRandom(g, 0, g.serial(text))},
			record.Op{Kind: record.OpZoneReturn, Name: apex, TTL: g.serial(text)},
			record.Op{Kind: record.OpZoneReturn, Name: apex, TTL: g.serial(text)},
			record.Op{Kind: record.OpTouch, Name: apex},
			record.Op{
				Kind: record.OpSetting,
				Type: record.SettingRetention,
				Data: [][]byte{record.RetentionBounds{Age: 3600, Octets: uint64(g.IntN(1 << 20))}.Append(nil)},
			},
		)
	}
	return choices[g.IntN(len(choices))]
}

// apexData returns the rdata of an SOA and an NS record.
func (g *changeGenerator) apexData(apex string) (data [][]byte) {
	for _, text := range []string{fmt.Sprintf("SOA ns.%s h.%s %d 3600 600 86400 60", apex, apex, g.serial(apex)), "NS ns." + apex} {
		rr, err := zonefile.ParseRR(apex+" 60 "+text, zonefile.LineOptions{})
		if err != nil {
			panic(err)
		}
		data = append(data, rr.Data)
	}
	return data
}

// loadOps returns the operations of a whole load or of one step of it.
func (g *changeGenerator) loadOps(id record.LoadID) (ops []record.Op) {
	if g.apex == "" || g.chance(50) {
		apex := pickRandom(g, generatedApexes...)
		g.load = id
		g.apex = record.MustName(apex)
		data := g.apexData(apex)
		ops = append(ops, record.Op{Kind: record.OpLoadBegin, Name: g.apex, Load: id, Flags: g.flags()},
			record.Op{Kind: record.OpLoadAdd, Name: g.apex, Load: id, Type: record.TypeSOA, TTL: 60, Data: data[:1]},
			record.Op{Kind: record.OpLoadAdd, Name: g.apex, Load: id, Type: record.TypeNS, TTL: 60, Data: data[1:]})
	}

	for range g.IntN(20) {
		op := record.Op{Kind: record.OpLoadAdd, Load: g.load, TTL: g.ttl()}
		op.Name, op.Type, op.Data = g.rrset()
		if !op.Name.In(g.apex) || g.chance(50) {
			op.Name = record.MustName(fmt.Sprintf("l%d.%s", g.IntN(50), g.apex))
		}
		ops = append(ops, op)
	}

	if len(ops) == 0 || g.chance(60) {
		ops = append(ops, record.Op{
			Kind: pickRandom(g, record.OpLoadCommit, record.OpLoadCommit, record.OpLoadCommit, record.OpLoadAbort),
			Load: g.load,
		})
	}
	return ops
}

// precondition returns a random precondition, which is sometimes met.
func (g *changeGenerator) precondition() record.Precondition {
	apex := pickRandom(g, generatedApexes...)
	p := record.Precondition{Kind: record.PreKind(1 + g.IntN(int(record.PreZoneSettingIs))), Serial: g.serial(apex)}
	p.Name, p.Type, p.Data = g.rrset()
	switch p.Kind {
	case record.PreZoneExists, record.PreZoneAbsent, record.PreSerialIs:
		p.Name = record.MustName(apex)
		p.Type = 0
		p.Data = nil

	case record.PreZoneSettingIs:
		p.Name, p.Type, p.Data = record.MustName(apex), record.ZoneSerialPolicy, pickRandom(g, nil, [][]byte{[]byte("dateserial")})
	case record.PreSettingIs:
		p.Name = ""
		p.Type = 0x900
		p.Data = nil
	}

	return p
}
