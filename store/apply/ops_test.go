package apply_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const exampleZone = `
$ORIGIN example.org.
$TTL 300
@          SOA   ns1 admin 100 3600 600 86400 60
@          NS    ns1
ns1        A     192.0.2.1
www        A     192.0.2.10
www        AAAA  2001:db8::10
Mixed      TXT   "kept as written"
alias      CNAME www
d          DNAME target.example.net.
a.b.c.ent  A     192.0.2.20
child      NS    ns.child
child      DS    12345 13 2 000102030405060708090A0B0C0D0E0F101112131415161718191A1B1C1D1E1F
ns.child   A     192.0.2.30
`

const childZone = `
$ORIGIN kid.example.org.
$TTL 300
@  SOA ns1.example.org. admin.example.org. 7 3600 600 86400 60
@  NS  ns1.example.org.
`

const signature = `300 RRSIG A 13 3 300 20300101000000 20200101000000 12345 example.org. AAAA`

// opsRow is a change to exampleZone and childZone with its expected result.
type opsRow struct {
	rule   string
	before []record.Op // applied before, as a change of its own
	pre    []record.Precondition
	ops    []record.Op
	status record.Status
	cause  record.Cause
	serial uint32 // of the first zone in the result, if not 0
	has    string // lines that the zones must contain, separated by "|"
	hasNot string // lines that they must not contain
}

func runOps(t *testing.T, rows []opsRow) { runOpsAt(t, record.LatestLevel(), rows) }

func runOpsAt(t *testing.T, level uint16, rows []opsRow) {
	for _, tt := range rows {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.NewAt(t, level)
			s.LoadText(exampleZone, childZone)
			if tt.before != nil {
				s.Must(tt.before...)
			}
			before := digest(s.Store)

			res := s.Apply(record.Change{Pre: tt.pre, Ops: tt.ops})[0]

			require.Equal(t, tt.status, res.Status, res.Reason)
			require.Equal(t, tt.cause, res.Cause, res.Reason)
			if res.Status == record.Refused {
				assert.NotEmpty(t, res.Reason, "refused without a reason")
			}
			assert.Equal(t, tt.status == record.OK, digest(s.Store) != before, "whether the state has changed")

			if tt.serial != 0 {
				require.NotEmpty(t, res.Zones)
				assert.Equal(t, tt.serial, res.Zones[0].Serial)
			}
			if tt.status == record.OK && len(res.Zones) > 0 && res.Zones[0].Zone.Equal(record.MustName("example.org")) {
				checkSerial(t, s.Store, res.Zones[0])
			}

			v := s.View()
			defer v.Close()
			dump := "\n" + storetest.Dump(v, "example.org.") + storetest.Dump(v, "kid.example.org.")
			for _, line := range split(tt.has) {
				assert.Contains(t, dump, "\n"+line+"\n")
			}
			for _, line := range split(tt.hasNot) {
				assert.NotContains(t, dump, "\n"+line+"\n")
			}
		})
	}
}

func split(s string) []string {
	if s == "" {
		return nil
	}
	return strings.Split(s, "|")
}

func digest(s *store.Store) [32]byte {
	v := s.View()
	defer v.Close()
	return v.Digest()
}

// checkSerial compares the serial of a result with that of the zone and that in its SOA.
func checkSerial(t *testing.T, s *store.Store, z record.ZoneSerial) {
	t.Helper()
	v := s.View()
	defer v.Close()

	zone, ok := v.FindZone(z.Zone)
	if !ok {
		return // deleted
	}
	soa, _ := record.ParseSOA(v.Get(zone.ID, z.Zone.Key(), record.TypeSOA).First())
	assert.Equal(t, z.Serial, soa.Serial)
	assert.Equal(t, z.Serial, zone.Serial)
}

func name(s string) record.Name { return record.MustName(s) }

// applyChange applies ops as one change.
func applyChange(s *storetest.Store, ops ...record.Op) record.Result {
	change := record.Change{Ops: ops}
	return s.Apply(change)[0]
}

// wholeLoad returns the ops that begin a load, add the records in lines, and commit it.
func wholeLoad(t *testing.T, id record.LoadID, apex string, lines ...string) []record.Op {
	t.Helper()
	ops := []record.Op{record.BeginLoadOp(id, name(apex))}
	for _, add := range storetest.Add(t, lines...) {
		ops = append(ops, record.LoadAddOp(id, add.Name, add.Type, add.TTL, add.Data...))
	}
	return append(ops, record.CommitLoadOp(id, name(apex), 0))
}

func opWithoutData(kind record.OpKind, owner string, t record.Type) []record.Op {
	return []record.Op{{Kind: kind, Name: name(owner), Type: t}}
}

func TestAddingRecords(t *testing.T) {
	runOps(t, []opsRow{
		{
			rule:   "ADD: a new record increments the serial",
			ops:    storetest.Add(t, "new.example.org 60 A 192.0.2.99"),
			status: record.OK,
			serial: 101,
			has:    "new.example.org. 60 IN A 192.0.2.99",
		},
		{
			rule:   "ADD: an existing record changes nothing",
			ops:    storetest.Add(t, "www.example.org 300 A 192.0.2.10"),
			status: record.Unchanged,
			serial: 100,
		},
		{
			rule:   "ADD: the case of the owner does not matter",
			ops:    storetest.Add(t, "WWW.Example.Org 300 A 192.0.2.10"),
			status: record.Unchanged,
			serial: 100,
		},
		{
			rule:   "ADD: joins the RRset and sets the TTL of all of it (RFC 2181 5.2)",
			ops:    storetest.Add(t, "www.example.org 60 A 192.0.2.11"),
			status: record.OK,
			serial: 101,
			has:    "www.example.org. 60 IN A 192.0.2.10|www.example.org. 60 IN A 192.0.2.11",
		},
		{
			rule:   "ADD: only another TTL is a change",
			ops:    storetest.Add(t, "www.example.org 60 A 192.0.2.10"),
			status: record.OK,
			serial: 101,
			has:    "www.example.org. 60 IN A 192.0.2.10",
		},
		{
			rule:   "ADD: OpKeepTTL keeps the TTL of an RRset that exists",
			ops:    flagged(record.OpKeepTTL, storetest.Add(t, "www.example.org 60 A 192.0.2.11")),
			status: record.OK,
			has:    "www.example.org. 300 IN A 192.0.2.11",
		},
		{
			rule:   "ADD: OpKeepTTL gives its TTL to a new RRset",
			ops:    flagged(record.OpKeepTTL, storetest.Add(t, "n.example.org 60 A 192.0.2.11")),
			status: record.OK,
			has:    "n.example.org. 60 IN A 192.0.2.11",
		},
		{
			rule:   "ADD: the case of a new owner is kept",
			ops:    storetest.Add(t, "NeW.example.org 60 A 192.0.2.11"),
			status: record.OK,
			has:    "NeW.example.org. 60 IN A 192.0.2.11",
		},
		{
			rule:   "ADD: an existing owner keeps its case",
			ops:    storetest.Add(t, "MIXED.example.org 300 TXT \"more\""),
			status: record.OK,
			has:    "Mixed.example.org. 300 IN TXT \"more\"|Mixed.example.org. 300 IN TXT \"kept as written\"",
		},
		{
			rule: "RFC 4343 3: an RRset that is removed and added in another case is unchanged, and keeps its case",
			ops: append(storetest.Remove(t, "mixed.example.org TXT \"kept as written\""),
				storetest.Add(t, "MIXED.example.org 300 TXT \"kept as written\"")...),
			status: record.Unchanged,
			serial: 100,
			has:    "Mixed.example.org. 300 IN TXT \"kept as written\"",
		},
		{
			rule: "RFC 4343 3: nor does it change with other records",
			ops: slices.Concat(storetest.Remove(t, "mixed.example.org TXT \"kept as written\""),
				storetest.Add(t, "MIXED.example.org 300 TXT \"kept as written\"", "x.example.org 60 A 192.0.2.1")),
			status: record.OK,
			serial: 101,
			has:    "Mixed.example.org. 300 IN TXT \"kept as written\"|x.example.org. 60 IN A 192.0.2.1",
		},
		{
			rule:   "several records increment the serial once",
			ops:    storetest.Add(t, "x.example.org 60 A 192.0.2.11", "y.example.org 60 A 192.0.2.11"),
			status: record.OK,
			serial: 101,
		},
		{
			rule:   "a record that is added and removed again changes nothing",
			ops:    append(storetest.Add(t, "x.example.org 60 A 192.0.2.11"), storetest.Remove(t, "x.example.org A 192.0.2.11")...),
			status: record.Unchanged,
			serial: 100,
		},
		{
			rule:   "a change is applied completely or not at all",
			ops:    append(storetest.Add(t, "x.example.org 60 A 192.0.2.11"), storetest.Add(t, "alias.example.org 60 A 192.0.2.1")...),
			status: record.Refused,
			cause:  record.CauseRule,
			hasNot: "x.example.org. 60 IN A 192.0.2.11",
		},
		{
			rule:   "an op without data is refused",
			ops:    opWithoutData(record.OpAdd, "x.example.org", record.TypeA),
			status: record.Refused,
			cause:  record.CauseFormat,
		},
		{
			rule:   "rdata that does not fit its type is refused",
			ops:    []record.Op{record.AddOp("", name("x.example.org"), record.TypeA, 0, []byte{1, 2, 3})},
			status: record.Refused,
			cause:  record.CauseFormat,
		},
		{
			rule:   "rdata is made canonical (RFC 4034 6.2)",
			ops:    storetest.Add(t, "example.org 300 NS NS1.EXAMPLE.org."),
			status: record.Unchanged,
		},
		{
			rule:   "RFC 6895 3.1: a meta-type is no data",
			ops:    []record.Op{record.AddOp("", name("x.example.org"), record.TypeANY, 0, []byte{1})},
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "RFC 2181 8: a TTL over 2^31-1 is refused",
			ops:    []record.Op{record.AddOp("", name("x.example.org"), record.TypeA, 1<<31, []byte{192, 0, 2, 1})},
			status: record.Refused,
			cause:  record.CauseRule,
		},
	})
}

func TestOpsSelectTheirZone(t *testing.T) {
	addIn := func(zone, line string) []record.Op {
		ops := storetest.Add(t, line)
		ops[0].Zone = name(zone)
		return ops
	}

	runOps(t, []opsRow{
		{
			rule:   "a name outside of all zones is refused",
			ops:    storetest.Add(t, "www.example.com 60 A 192.0.2.1"),
			status: record.Refused,
			cause:  record.CauseNoZone,
		},
		{
			rule:   "an unknown zone is refused",
			ops:    addIn("example.com", "www.example.org 60 A 192.0.2.1"),
			status: record.Refused,
			cause:  record.CauseNoZone,
		},
		{
			rule:   "a name outside of the given zone is refused",
			ops:    addIn("example.org", "www.example.com 60 A 192.0.2.1"),
			status: record.Refused,
			cause:  record.CauseNotZone,
		},
		{
			rule:   "a name with the same last characters is outside",
			ops:    addIn("example.org", "wwwexample.org 60 A 192.0.2.1"),
			status: record.Refused,
			cause:  record.CauseNotZone,
		},
		{
			rule:   "the zone with the longest matching apex is used",
			ops:    storetest.Add(t, "x.kid.example.org 60 A 192.0.2.1"),
			status: record.OK,
			serial: 8,
		},
		{
			rule:   "the parent zone can be given",
			ops:    addIn("example.org", "x.kid.example.org 60 A 192.0.2.1"),
			status: record.OK,
			serial: 101,
		},
		{
			rule:   "RFC 4035 2.4: a DS at a child apex goes to the parent zone",
			ops:    storetest.Add(t, "kid.example.org 60 DS 1 13 240 00"),
			status: record.OK,
			serial: 101,
		},
		{
			rule:   "RFC 4035 2.4: no DS at the apex of its own zone",
			ops:    addIn("example.org", "example.org 60 DS 1 13 240 00"),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "a change of several zones increments each serial",
			ops:    storetest.Add(t, "x.example.org 60 A 192.0.2.1", "x.kid.example.org 60 A 192.0.2.1"),
			status: record.OK,
			serial: 101,
			has:    "x.example.org. 60 IN A 192.0.2.1|x.kid.example.org. 60 IN A 192.0.2.1",
		},
	})
}

func TestRulesOfCNAMEAndDNAME(t *testing.T) {
	runOps(t, []opsRow{
		{
			rule:   "RFC 1034 3.6.2: no CNAME beside other data",
			ops:    storetest.Add(t, "www.example.org 60 CNAME x.example.org."),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "RFC 1034 3.6.2: no other data beside a CNAME",
			ops:    storetest.Add(t, "alias.example.org 60 A 192.0.2.1"),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "RFC 2181 10.1: a CNAME RRset holds one record",
			ops:    storetest.Add(t, "alias.example.org 60 CNAME x.example.org."),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule: "RFC 4034 3: RRSIG and NSEC can exist next to a CNAME",
			ops: append(storetest.Add(t, "alias.example.org 300 NSEC b.example.org. CNAME RRSIG NSEC"),
				storetest.Add(t, "alias.example.org 300 RRSIG CNAME 13 3 300 20300101000000 20200101000000 12345 example.org. AAAA")...),
			status: record.OK,
		},
		{
			rule:   "RFC 4034 4: a CNAME can be added next to an NSEC",
			before: storetest.Add(t, "n.example.org 300 NSEC b.example.org. CNAME"),
			ops:    storetest.Add(t, "n.example.org 60 CNAME www.example.org."),
			status: record.OK,
		},
		{
			rule: "REMOVE CNAME and ADD other data in one change",
			ops: append(storetest.Remove(t, "alias.example.org CNAME www.example.org."),
				storetest.Add(t, "alias.example.org 60 A 192.0.2.1")...),
			status: record.OK,
		},
		{
			rule:   "OpLenient keeps a CNAME next to other data",
			ops:    flagged(record.OpLenient, storetest.Add(t, "www.example.org 60 CNAME x.example.org.")),
			status: record.OK,
			has:    "www.example.org. 300 IN A 192.0.2.10|www.example.org. 60 IN CNAME x.example.org.",
		},
		{
			rule:   "RFC 6672 2.4: one DNAME at a name",
			ops:    storetest.Add(t, "d.example.org 60 DNAME other.example.net."),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "RFC 6672 2.4: no data below a DNAME",
			ops:    storetest.Add(t, "x.y.d.example.org 60 A 192.0.2.1"),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "RFC 6672 2.4: no DNAME above data",
			ops:    storetest.Add(t, "b.c.ent.example.org 60 DNAME x.example.net."),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "RFC 6672 2.3: a DNAME may exist next to other data",
			ops:    storetest.Add(t, "www.example.org 60 DNAME x.example.net."),
			status: record.OK,
		},
		{
			rule:   "RFC 6672 2.3: no DNAME beside a CNAME",
			ops:    storetest.Add(t, "alias.example.org 60 DNAME x.example.net."),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "RFC 6672 2.3: no DNAME beside NS below the apex",
			ops:    storetest.Add(t, "child.example.org 60 DNAME x.example.net."),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "RFC 6672 2.3: no NS beside DNAME below the apex",
			ops:    storetest.Add(t, "d.example.org 60 NS x.example.net."),
			status: record.Refused,
			cause:  record.CauseRule,
		},
	})
}

func TestLimitsOfRRsetsAndNames(t *testing.T) {
	many := func(owner string, n int) []record.Op {
		op := record.AddOp("", name(owner), record.TypeA, 60)
		for i := range n {
			op.Data = append(op.Data, []byte{10, byte(i >> 16), byte(i >> 8), byte(i)})
		}
		return []record.Op{op}
	}

	types := func(owner string, from, n int) (ops []record.Op) {
		for i := range n {
			ops = append(ops, record.AddOp("", name(owner), record.Type(from+i), 60, []byte{1}))
		}
		return ops
	}

	runOps(t, []opsRow{
		{rule: "an RRset holds MaxSetRecords", ops: many("x.example.org", store.MaxSetRecords), status: record.OK},
		{rule: "and no more", ops: many("x.example.org", store.MaxSetRecords+1), status: record.Refused, cause: record.CauseRule},
		{rule: "OpLenient keeps more", ops: flagged(record.OpLenient, many("x.example.org", store.MaxSetRecords+1)), status: record.OK},
		{
			rule:   "an RRset fits a message",
			ops:    []record.Op{record.AddOp("", name("x.example.org"), 65400, 0, make([]byte, 65200))},
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{rule: "a name owns MaxNameTypes types", ops: types("x.example.org", 1000, store.MaxNameTypes), status: record.OK},
		{
			rule:   "and no more types",
			ops:    types("x.example.org", 1000, store.MaxNameTypes+1),
			status: record.Refused,
			cause:  record.CauseRule,
		},
	})
}

func TestRulesOfSOAAndNS(t *testing.T) {
	soa := func(serial, rest string) string {
		return "example.org 300 SOA ns1.example.org. admin.example.org. " + serial + " " + rest
	}
	const soaRest = "3600 600 86400 60"

	runOps(t, []opsRow{
		{rule: "SOA: a later serial is used", ops: storetest.Add(t, soa("500", soaRest)), status: record.OK, serial: 500},
		{
			rule:   "SOA: with an earlier serial and other changes, the serial is incremented",
			ops:    storetest.Add(t, soa("50", "1 2 3 4")),
			status: record.OK,
			serial: 101,
		},
		{
			rule:   "RFC 2136 3.4.2.2: an SOA with an earlier serial alone changes nothing",
			ops:    storetest.Add(t, soa("50", soaRest)),
			status: record.Unchanged,
			serial: 100,
		},
		{rule: "RFC 1982: later is modulo 2^32", ops: storetest.Add(t, soa("2147483700", soaRest)), status: record.OK, serial: 2147483700},
		{
			rule:   "RFC 1982: a serial more than half the range ahead is earlier",
			ops:    storetest.Add(t, soa("2147483800", soaRest)),
			status: record.Unchanged,
		},
		{
			rule:   "SOA: only at the apex",
			ops:    storetest.Add(t, "www.example.org 300 SOA a.example.org. b.example.org. 1 1 1 1 1"),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "SOA: cannot be removed",
			ops:    storetest.Remove(t, "example.org SOA ns1.example.org. admin.example.org. 100 "+soaRest),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "SOA: its RRset cannot be removed",
			ops:    opWithoutData(record.OpRemoveRRset, "example.org", record.TypeSOA),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "SOA: REMOVE of another one finds nothing",
			ops:    storetest.Remove(t, "example.org SOA ns1.example.org. admin.example.org. 99 "+soaRest),
			status: record.NotFound,
			serial: 100,
		},
		{
			rule:   "SOA: a later serial applies to all ops of the change",
			ops:    append(storetest.Add(t, "x.example.org 60 A 192.0.2.1"), storetest.Add(t, soa("700", soaRest))...),
			status: record.OK,
			serial: 700,
		},
		{
			rule:   "NS: the last at the apex cannot be removed",
			ops:    storetest.Remove(t, "example.org NS ns1.example.org."),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "NS: the RRset at the apex cannot be removed",
			ops:    opWithoutData(record.OpRemoveRRset, "example.org", record.TypeNS),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule: "NS: can be replaced in one change",
			ops: append(storetest.Remove(t, "example.org NS ns1.example.org."),
				storetest.Add(t, "example.org 300 NS ns2.example.org.")...),
			status: record.OK,
			has:    "example.org. 300 IN NS ns2.example.org.",
			hasNot: "example.org. 300 IN NS ns1.example.org.",
		},
		{
			rule:   "NS: below the apex, the last one can be removed",
			ops:    opWithoutData(record.OpRemoveRRset, "child.example.org", record.TypeNS),
			status: record.OK,
		},
	})
}

func TestRemovingRecords(t *testing.T) {
	runOps(t, []opsRow{
		{
			rule:   "REMOVE: a record",
			ops:    storetest.Remove(t, "www.example.org A 192.0.2.10"),
			status: record.OK,
			serial: 101,
			hasNot: "www.example.org. 300 IN A 192.0.2.10",
		},
		{
			rule:   "REMOVE: a missing record is NotFound",
			ops:    storetest.Remove(t, "www.example.org A 192.0.2.77"),
			status: record.NotFound,
			serial: 100,
		},
		{
			rule:   "REMOVE: a missing RRset is NotFound",
			ops:    opWithoutData(record.OpRemoveRRset, "www.example.org", record.TypeMX),
			status: record.NotFound,
			serial: 100,
		},
		{
			rule:   "REMOVE: a missing name is NotFound",
			ops:    opWithoutData(record.OpRemoveName, "nix.example.org", 0),
			status: record.NotFound,
			serial: 100,
		},
		{
			rule:   "REMOVE: one of several records is OK",
			ops:    append(storetest.Remove(t, "www.example.org A 192.0.2.77"), storetest.Remove(t, "www.example.org A 192.0.2.10")...),
			status: record.OK,
		},
		{
			rule:   "REMOVE RRset",
			ops:    opWithoutData(record.OpRemoveRRset, "www.example.org", record.TypeA),
			status: record.OK,
			has:    "www.example.org. 300 IN AAAA 2001:db8::10",
			hasNot: "www.example.org. 300 IN A 192.0.2.10",
		},
		{
			rule:   "REMOVE name",
			ops:    opWithoutData(record.OpRemoveName, "www.example.org", 0),
			status: record.OK,
			hasNot: "www.example.org. 300 IN AAAA 2001:db8::10|www.example.org. 300 IN A 192.0.2.10",
		},
		{
			rule:   "REMOVE of a name keeps the names below",
			before: storetest.Add(t, "ent.example.org 60 A 192.0.2.1"),
			ops:    opWithoutData(record.OpRemoveName, "ent.example.org", 0),
			status: record.OK,
			has:    "a.b.c.ent.example.org. 300 IN A 192.0.2.20",
		},
		{
			rule:   "RFC 2136 3.4.2.3: REMOVE name at the apex keeps SOA and NS",
			before: storetest.Add(t, "example.org 60 MX 5 mail.example.org."),
			ops:    opWithoutData(record.OpRemoveName, "example.org", 0),
			status: record.OK,
			has:    "example.org. 300 IN NS ns1.example.org.",
			hasNot: "example.org. 60 IN MX 5 mail.example.org.",
		},
	})
}

func TestReplacingRRsets(t *testing.T) {
	replace := func(line string) []record.Op { return []record.Op{storetest.Op(t, record.OpReplaceRRset, line)} }

	runOps(t, []opsRow{
		{
			rule:   "REPLACE: the RRset has exactly the given data",
			ops:    replace("www.example.org 60 A 192.0.2.77"),
			status: record.OK,
			has:    "www.example.org. 60 IN A 192.0.2.77",
			hasNot: "www.example.org. 300 IN A 192.0.2.10",
		},
		{
			rule:   "REPLACE: the same data changes nothing",
			ops:    replace("www.example.org 300 A 192.0.2.10"),
			status: record.Unchanged,
		},
		{
			rule:   "REPLACE: of a CNAME by another",
			ops:    replace("alias.example.org 60 CNAME x.example.org."),
			status: record.OK,
			has:    "alias.example.org. 60 IN CNAME x.example.org.",
		},
		{
			rule:   "REPLACE: follows the CNAME rule",
			ops:    replace("alias.example.org 60 A 192.0.2.1"),
			status: record.Refused,
			cause:  record.CauseRule,
		},
		{
			rule:   "REPLACE: without data removes the RRset",
			ops:    opWithoutData(record.OpReplaceRRset, "www.example.org", record.TypeA),
			status: record.OK,
			hasNot: "www.example.org. 300 IN A 192.0.2.10",
		},
	})
}

func TestAddingAndRemovingSignatures(t *testing.T) {
	runOps(t, []opsRow{
		{rule: "RRSIG: is added to the RRset that it covers", ops: storetest.Add(t, "www.example.org "+signature), status: record.OK},
		{
			rule:   "RRSIG: the TTL is that of the RRset (RFC 4034 3)",
			before: storetest.Add(t, "www.example.org 60 A 192.0.2.10"),
			ops:    storetest.Add(t, "www.example.org "+signature),
			status: record.OK,
			has:    "www.example.org. 60 IN A 192.0.2.10",
		},
		{
			rule:   "RRSIG: twice is unchanged",
			before: storetest.Add(t, "www.example.org "+signature),
			ops:    storetest.Add(t, "www.example.org "+signature),
			status: record.Unchanged,
		},
		{
			rule:   "RRSIG: REMOVE",
			before: storetest.Add(t, "www.example.org "+signature),
			ops:    storetest.Remove(t, "www.example.org "+signature),
			status: record.OK,
			hasNot: "www.example.org. IN RRSIG A",
		},
		{
			rule:   "RRSIG: can be added before the RRset that it covers",
			before: storetest.Add(t, "x.example.org "+signature),
			ops:    storetest.Add(t, "x.example.org 60 A 192.0.2.1"),
			status: record.OK,
			has:    "x.example.org. 60 IN A 192.0.2.1",
		},
		{
			rule:   "RRSIG: can be removed without an RRset",
			before: storetest.Add(t, "x.example.org "+signature),
			ops:    storetest.Remove(t, "x.example.org "+signature),
			status: record.OK,
		},
		{
			rule: "RRSIG: no RRSIG covers RRSIGs (RFC 4035 2.2)",
			ops: []record.Op{
				record.AddOp("", name("x.example.org"), record.TypeRRSIG, 0, append(append([]byte{0, 46}, make([]byte, 16)...), 0)),
			},
			status: record.Refused,
			cause:  record.CauseFormat,
		},
		{
			rule:   "RRSIG: removing them all",
			before: storetest.Add(t, "www.example.org "+signature, "x.example.org "+signature),
			ops:    opWithoutData(record.OpRemoveRRset, "www.example.org", record.TypeRRSIG),
			status: record.OK,
			has:    "www.example.org. 300 IN A 192.0.2.10",
		},
	})
}

func TestPreconditions(t *testing.T) {
	add := storetest.Add(t, "new.example.org 60 A 192.0.2.99")
	pre := func(k record.PreKind, owner string, typ record.Type) []record.Precondition {
		return []record.Precondition{{Kind: k, Name: name(owner), Type: typ}}
	}
	equals := func(owner string, data ...[]byte) []record.Precondition {
		return []record.Precondition{{Kind: record.PreRRsetEquals, Name: name(owner), Type: record.TypeA, Data: data}}
	}

	row := func(rule string, p []record.Precondition, cause record.Cause) opsRow {
		r := opsRow{rule: rule, pre: p, ops: add, status: record.OK, cause: cause}
		if cause != record.CauseNone {
			r.status = record.Refused
		}
		return r
	}

	signed := func(rule string, owner string, k record.PreKind, cause record.Cause) opsRow {
		r := row(rule, pre(k, owner, record.TypeRRSIG), cause)
		r.before = storetest.Add(t, "www.example.org "+signature, "x.example.org "+signature) // there is no RRset at x that they cover
		return r
	}

	runOps(t, []opsRow{
		signed("RFC 2136 2.4.1: signatures exist", "www.example.org", record.PreRRsetExists, record.CauseNone),
		signed("RFC 2136 2.4.1: signatures exist before what they cover", "x.example.org", record.PreRRsetExists, record.CauseNone),
		signed("RFC 2136 2.4.1: signatures exist, and do not", "ns1.example.org", record.PreRRsetExists, record.CauseNXRRset),
		signed("RFC 2136 2.4.3: signatures absent", "ns1.example.org", record.PreRRsetAbsent, record.CauseNone),
		signed("RFC 2136 2.4.3: signatures absent, and are there", "www.example.org", record.PreRRsetAbsent, record.CauseYXRRset),
		row("RFC 2136 2.4.1: RRset exists", pre(record.PreRRsetExists, "www.example.org", record.TypeA), record.CauseNone),
		row("RFC 2136 2.4.1: RRset exists, and does not",
			pre(record.PreRRsetExists, "www.example.org", record.TypeMX), record.CauseNXRRset),
		row("RFC 2136 2.4.2: RRset equals", equals("www.example.org", []byte{192, 0, 2, 10}), record.CauseNone),
		row("RFC 2136 2.4.2: RRset equals, and holds more", equals("www.example.org"), record.CauseNXRRset),
		row("RFC 2136 2.4.2: RRset equals, and holds less",
			equals("www.example.org", []byte{192, 0, 2, 10}, []byte{1, 1, 1, 1}), record.CauseNXRRset),
		row("RFC 2136 2.4.3: RRset absent", pre(record.PreRRsetAbsent, "www.example.org", record.TypeMX), record.CauseNone),
		row("RFC 2136 2.4.3: RRset absent, and is there", pre(record.PreRRsetAbsent, "www.example.org", record.TypeA), record.CauseYXRRset),
		row("RFC 2136 2.4.4: name in use", pre(record.PreNameExists, "www.example.org", 0), record.CauseNone),
		row("RFC 2136 2.4.4: an empty non-terminal is not in use", pre(record.PreNameExists, "ent.example.org", 0), record.CauseNXDomain),
		row("RFC 2136 2.4.5: name not in use", pre(record.PreNameAbsent, "ent.example.org", 0), record.CauseNone),
		row("RFC 2136 2.4.5: name not in use, and is", pre(record.PreNameAbsent, "www.example.org", 0), record.CauseYXDomain),
		row("RFC 2136 3.2.1: a name in no zone", pre(record.PreNameAbsent, "www.example.com", 0), record.CauseNoZone),
		row("zone exists", pre(record.PreZoneExists, "example.org", 0), record.CauseNone),
		row("zone exists, but it does not", pre(record.PreZoneExists, "www.example.org", 0), record.CauseNoZone),
		row("zone absent", pre(record.PreZoneAbsent, "www.example.org", 0), record.CauseNone),
		row("zone absent, but it exists", pre(record.PreZoneAbsent, "example.org", 0), record.CauseExists),
		row("serial is", []record.Precondition{{Kind: record.PreSerialIs, Name: name("example.org"), Serial: 100}}, record.CauseNone),
		row("another serial", []record.Precondition{{Kind: record.PreSerialIs, Name: name("example.org"), Serial: 99}},
			record.CauseSerial),
		row("all preconditions must be met",
			append(pre(record.PreZoneExists, "example.org", 0), pre(record.PreRRsetAbsent, "www.example.org", record.TypeA)...),
			record.CauseYXRRset),
	})
}

func TestPreconditionIncludesTheTTL(t *testing.T) {
	is := func(line string) []record.Precondition {
		op := storetest.Op(t, record.OpAdd, line)
		return []record.Precondition{{Kind: record.PreRRsetAndTTL, Name: op.Name, Type: op.Type, Serial: op.TTL, Data: op.Data}}
	}

	const soa = "example.org. 300 SOA ns1.example.org. admin.example.org. 1 3600 600 86400 "
	add := storetest.Add(t, "new.example.org. 60 A 192.0.2.9")
	runOps(t, []opsRow{
		{rule: "the same data and TTL", pre: is("www.example.org. 300 A 192.0.2.10"), ops: add, status: record.OK},
		{rule: "another TTL", pre: is("www.example.org. 60 A 192.0.2.10"), ops: add, status: record.Refused, cause: record.CauseNXRRset},
		{rule: "other data", pre: is("www.example.org. 300 A 192.0.2.11"), ops: add, status: record.Refused, cause: record.CauseNXRRset},
		{rule: "an SOA with another serial", pre: is(soa + "60"), ops: add, status: record.OK},
		{rule: "an SOA with other timers", pre: is(soa + "61"), ops: add, status: record.Refused, cause: record.CauseNXRRset},
	})
}
