package dnssec_test

import (
	"bytes"
	"testing"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// RFC 8901 section 2.1.2: DNSKEY, CDS and CDNSKEY records of another signer survive all changes to
// our keys.
func TestKeysOfOtherSignersArePreserved(t *testing.T) {
	z := testZone(t)
	ours, theirs, newKey := z.Keys[0].DNSKEY, testKey(t, "theirs").DNSKEY, testKey(t, "young")
	c := zoneOf(t, minimalZone)
	want := func(when string, kind record.Type, data ...[]byte) {
		t.Helper()
		found := c.rrset(apex, kind).Data
		data = record.SortRData(kind, data)
		if !bytes.Equal(bytes.Join(found, nil), bytes.Join(data, nil)) {
			t.Errorf("%s: %v is %x, not %x", when, kind, found, data)
		}
	}
	cds := func(dnskey []byte) []byte { return dnssec.DS(apex, dnskey, dnssec.DigestSHA256) }
	signAllDue(t, z, c, testTime)
	for kind, data := range map[record.Type][]byte{record.TypeDNSKEY: theirs, record.TypeCDNSKEY: theirs, record.TypeCDS: cds(theirs)} {
		set := c.rrset(apex, kind)
		set.Data = append(set.Data, data)
		c.put(apex, set)
		ops, err := z.Sign(c, []dnssec.Touched{{Key: apex.Key(), Type: kind}}, testTime, 100)
		if err != nil {
			t.Fatal(err)
		}
		c.apply(t, ops)
	}
	want("added", record.TypeDNSKEY, ours, theirs)
	want("added", record.TypeCDS, cds(ours), cds(theirs))
	if _, problems := validator.Verify(c, apex, testTime, 5); len(problems) > 0 {
		t.Errorf("want a valid zone, got the problems %v", problems)
	}

	z.Keys = []dnssec.Key{newKey}
	z.Published = [][]byte{newKey.DNSKEY}
	z.Withdrawn = [][]byte{ours}
	z.CDS = [][]byte{cds(newKey.DNSKEY)}
	z.CDNSKEY = [][]byte{newKey.DNSKEY}
	signAllDue(t, z, c, testTime)
	want("rolled", record.TypeDNSKEY, newKey.DNSKEY, theirs)
	want("rolled", record.TypeCDNSKEY, newKey.DNSKEY, theirs)
	want("rolled", record.TypeCDS, cds(newKey.DNSKEY), cds(theirs))

	ops, _ := z.Unsign(c, nil, 100)
	c.apply(t, ops)
	want("unsigned", record.TypeDNSKEY, theirs)
	want("unsigned", record.TypeCDS, cds(theirs))
}

// RFC 9077 section 3: the next walk adjusts the TTL of NSEC records to the SOA.
func TestTTLOfNSEC(t *testing.T) {
	z := testZone(t)
	c := zoneOf(t, minimalZone+"a.example. 60 A 192.0.2.1\n")
	signAllDue(t, z, c, testTime)
	for _, tt := range []struct{ soa, minimum, want uint32 }{{300, 60, 60}, {300, 600, 300}, {30, 600, 30}} {
		soa := c.rrset(apex, record.TypeSOA)
		data := bytes.Clone(soa.Data[0])
		data[len(data)-2], data[len(data)-1] = byte(tt.minimum>>8), byte(tt.minimum)
		soa.TTL = tt.soa
		soa.Data = [][]byte{data}
		c.put(apex, soa)
		signAllDue(t, z, c, testTime)
		if found := c.rrset(record.MustName("a.example."), record.TypeNSEC).TTL; found != tt.want {
			t.Errorf("SOA with TTL %d and MINIMUM %d: NSEC has %d, not %d", tt.soa, tt.minimum, found, tt.want)
		}
	}
}
