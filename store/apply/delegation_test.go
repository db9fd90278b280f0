package apply_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A change gets a warning if it leaves a zone with DS records that match none of its keys. DS
// records for future keys are fine next to one that matches (RFC 6781, section 4.1.2).
func TestWarningAboutDSWithoutKey(t *testing.T) {
	const apexData = " 60 SOA ns.test. h.test. 1 1 1 1 1\n@ 60 NS ns.test.\n"
	s := storetest.New(t)
	s.LoadText("$ORIGIN test.\n@"+apexData+"kid 60 NS ns.test.\nelsewhere 60 NS ns.test.\n", "$ORIGIN kid.test.\n@"+apexData)
	key := append([]byte{1, 1, 3, dnssec.ECDSAP256SHA256}, make([]byte, 64)...)
	s.Must(record.Op{Kind: record.OpAdd, Name: name("kid.test."), Type: record.TypeDNSKEY, TTL: 60, Data: [][]byte{key}})
	good := dnssec.DS(name("kid.test."), key, dnssec.DigestSHA256)
	coming := append([]byte{0, 1, dnssec.ECDSAP256SHA256, dnssec.DigestSHA256}, make([]byte, 32)...)
	ds := func(kind record.OpKind, owner string, data ...[]byte) record.Op {
		return record.Op{Kind: kind, Zone: name("test."), Name: name(owner), Type: record.TypeDS, TTL: 60, Data: data}
	}
	for _, tt := range []struct {
		rule  string
		op    record.Op
		warns bool
	}{
		{"for no key", ds(record.OpAdd, "kid.test.", coming), true},
		{"for a key, too", ds(record.OpAdd, "kid.test.", good), false},
		{"for a future key, next to a matching one", ds(record.OpReplaceRRset, "kid.test.", good, coming), false},
		{"only for the future key", ds(record.OpReplaceRRset, "kid.test.", coming), true},
		{"with an algorithm that no resolver supports", ds(record.OpReplaceRRset, "kid.test.", []byte{0, 1, 99, 2, 1}), false},
		{"for a zone elsewhere", ds(record.OpAdd, "elsewhere.test.", coming), false},
	} {
		if res := s.Must(tt.op, record.OverrideAllOp()); strings.Contains(res.Reason, "eider record remove kid.test. DS") != tt.warns {
			t.Errorf("%s: got %+v, want a warning about the DS: %t", tt.rule, res, tt.warns)
		}
	}
}

func TestUndeletedParentWarnsAboutDSWithoutKey(t *testing.T) {
	const apexData = " 60 SOA ns.test. h.test. 1 1 1 1 1\n@ 60 NS ns.test.\n"
	s := storetest.New(t)
	s.LoadText("$ORIGIN test.\n@"+apexData+"kid 60 NS ns.test.\nkid 60 DS 1 13 2 "+strings.Repeat("AB", 32)+"\n",
		"$ORIGIN kid.test.\n@"+apexData)
	var res record.Result
	for _, kind := range []record.OpKind{record.OpZoneDelete, record.OpZoneUndelete} {
		res = s.Apply(record.Change{Ops: []record.Op{{Kind: kind, Name: name("test.")}}})[0]
	}
	if res.Status != record.OK || !strings.Contains(res.Reason, "eider record remove kid.test. DS") {
		t.Errorf("got %+v, want OK with a warning about the DS", res)
	}
}
