package apply_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// Names in rdata keep their case. Records that only differ in case are the same.
func TestCaseOfRData(t *testing.T) {
	op := func(kind record.OpKind, lines ...string) (ops []record.Op) {
		for _, line := range lines {
			ops = append(ops, storetest.Op(t, kind, line))
		}
		return ops
	}

	pre := func(line string) []record.Precondition {
		o := storetest.Op(t, record.OpAdd, line)
		return []record.Precondition{{Kind: record.PreRRsetEquals, Name: o.Name, Type: o.Type, Data: o.Data}}
	}

	const mx, otherCase = "example.org. 300 IN MX 5 Mail.example.org.", "example.org. 300 IN MX 5 MAIL.example.org."
	const signed = "example.org. 300 IN RRSIG MX 13 2 300 20300101000000 20200101000000 12345 example.org. AAAA"
	existing := op(record.OpAdd, mx, "alias2.example.org. 300 CNAME Www.example.org.")
	withSig := append(slices.Clone(existing), op(record.OpAdd, signed)...)

	rows := []opsRow{
		{rule: "their case is kept", ops: op(record.OpAdd, mx), has: mx},
		{
			rule:   "ADD of an existing record changes nothing",
			before: existing,
			ops:    op(record.OpAdd, otherCase),
			status: record.Unchanged,
			has:    mx,
		},
		{
			rule:   "the same together with other records",
			before: existing,
			ops:    op(record.OpAdd, otherCase, "example.org. 300 MX 7 x."),
			has:    mx,
			hasNot: otherCase,
		},
		{
			rule:   "another TTL is a change, but the case stays",
			before: existing,
			ops:    op(record.OpAdd, "example.org. 60 MX 5 MAIL.example.org."),
			has:    "example.org. 60 IN MX 5 Mail.example.org.",
		},
		{rule: "REMOVE ignores case", before: existing, ops: op(record.OpRemove, otherCase), hasNot: mx},
		{rule: "REPLACE changes the case", before: existing, ops: op(record.OpReplaceRRset, otherCase), has: otherCase, hasNot: mx},
		{
			rule:   "REPLACE with the same case changes nothing",
			before: existing,
			ops:    op(record.OpReplaceRRset, mx),
			status: record.Unchanged,
			has:    mx,
		},
		{
			rule:   "RFC 4034 6.2: a signature is as good for other letters",
			before: withSig,
			ops:    op(record.OpReplaceRRset, otherCase),
			has:    otherCase + "|" + signed,
		},
		{
			rule:   "the case changes with other data",
			before: withSig,
			ops:    op(record.OpReplaceRRset, "example.org. 300 MX 6 Mail.example.org."),
			hasNot: signed,
		},
		{
			rule:   "a signature whose signer only differs in case is the same",
			before: withSig,
			ops:    op(record.OpRemove, strings.Replace(signed, "example.org. AAAA", "Example.org. AAAA", 1)),
			hasNot: signed,
		},
		{
			rule:   "RFC 2136 3.2.3: a prerequisite of an RRset",
			before: existing,
			pre:    pre(otherCase),
			ops:    op(record.OpAdd, "x.example.org. 60 A 192.0.2.1"),
			has:    mx,
		},
		{
			rule:   "RFC 2136 3.4.2.2: an UPDATE that adds an existing record",
			before: existing,
			ops:    flagged(record.OpUpdate, op(record.OpAdd, otherCase)),
			status: record.Unchanged,
			has:    mx,
		},
		{
			rule:   "the same for a CNAME",
			before: existing,
			ops:    flagged(record.OpUpdate, op(record.OpAdd, "alias2.example.org. 300 CNAME WWW.example.org.")),
			status: record.Unchanged,
			has:    "alias2.example.org. 300 IN CNAME Www.example.org.",
		},
		{
			rule:   "RFC 2136 3.4.2.4: the last NS is kept, however it is written",
			before: existing,
			ops:    flagged(record.OpUpdate, op(record.OpRemove, "example.org. NS NS1.example.org.")),
			status: record.NotFound,
			has:    "example.org. 300 IN NS ns1.example.org.",
		},
		{
			rule:   "a CNAME that only differs in case is not a second one",
			before: existing,
			ops:    op(record.OpAdd, "alias2.example.org. 300 CNAME WWW.Example.org."),
			status: record.Unchanged,
		},
		{
			rule:   "the SOA in other letters and with its serial changes nothing",
			ops:    op(record.OpAdd, "example.org. 300 SOA NS1.example.org. admin.example.org. 100 3600 600 86400 60"),
			status: record.Unchanged,
		},
		{
			rule: "REPLACE of the SOA takes them",
			ops:  op(record.OpReplaceRRset, "example.org. 300 SOA NS1.example.org. admin.example.org. 100 3600 600 86400 60"),
			has:  "example.org. 300 IN SOA NS1.example.org. admin.example.org. 101 3600 600 86400 60",
		},
	}

	for i := range rows {
		if rows[i].status == 0 {
			rows[i].status = record.OK
		}
	}

	runOps(t, rows)
}

func TestCaseOfRDataBelowLevel4(t *testing.T) {
	const mx, otherCase = "example.org. 300 IN MX 5 Mail.example.org.", "example.org. 300 IN MX 5 MAIL.example.org."

	runOpsAt(t, record.Level3, []opsRow{
		{
			rule:   "below feature level 4, names are converted to lower case, as in earlier releases",
			ops:    storetest.Add(t, mx),
			status: record.OK,
			has:    "example.org. 300 IN MX 5 mail.example.org.",
		},
		{
			rule:   "below it, REPLACE with another case changes nothing",
			before: storetest.Add(t, mx),
			ops:    []record.Op{storetest.Op(t, record.OpReplaceRRset, otherCase)},
			status: record.Unchanged,
		},
	})
}

// Names that were stored in lower case before the upgrade can be replaced. Secondaries get one
// removal and one addition.
func TestChangedCaseIsADiff(t *testing.T) {
	s := storetest.NewAt(t, record.Level3)
	s.LoadText(exampleZone)
	s.Must(storetest.Add(t, "example.org. 300 MX 5 Mail.example.org.", "example.org. 300 MX 7 x.")...)
	s.RaiseLevel(record.Level4)

	res := s.Must(storetest.Op(t, record.OpReplaceRRset, "example.org. 300 MX 5 Mail.example.org."),
		storetest.Op(t, record.OpAdd, "example.org. 300 MX 7 X."))

	v := s.View()
	defer v.Close()
	diffs, ok := v.Journal(name("example.org"), res.Zones[0].Serial-1)
	require.True(t, ok, "no journal")

	var got []string
	for d := range diffs {
		for _, set := range d.Removed[1:] {
			got = append(got, lines("-", set)...)
		}
		for _, set := range d.Added[1:] {
			got = append(got, lines("+", set)...)
		}
	}

	want := []string{
		"-example.org. 300 IN MX 5 mail.example.org.",
		"-example.org. 300 IN MX 7 x.",
		"+example.org. 300 IN MX 5 Mail.example.org.",
		"+example.org. 300 IN MX 7 X.",
	}
	assert.Equal(t, want, got)
}

// A load keeps the case of names. A generated ZONEMD record covers the canonical form (RFC 8976,
// section 3.3.1).
func TestCaseOfLoad(t *testing.T) {
	digestWith := func(nameServer string) string {
		s := storetest.New(t)
		s.LoadText(strings.Replace(exampleZone, "NS    ns1", "NS    "+nameServer, 1))
		s.Must(record.SetZoneSettingOp(name("example.org"), record.ZoneZONEMD, []byte("sha384")))

		v := s.View()
		defer v.Close()
		dump := storetest.Dump(v, "example.org.")
		assert.Contains(t, dump, "NS "+nameServer)

		_, digest, _ := strings.Cut(dump, " ZONEMD ")
		digest, _, _ = strings.Cut(digest, "\n")
		return digest
	}

	lowerCase := digestWith("ns1.example.org.")
	mixedCase := digestWith("NS1.Example.org.")

	assert.NotEmpty(t, lowerCase)
	assert.Equal(t, lowerCase, mixedCase)
}
