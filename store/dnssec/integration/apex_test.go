package dnssec_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// RFC 8901 section 2.1.2: DNSKEY, CDS and CDNSKEY records of another signer survive all changes to
// our keys.
func TestKeysOfOtherSignersArePreserved(t *testing.T) {
	z := testZone(t)
	ours := z.Keys[0].DNSKEY
	theirs := testKey(t, "theirs").DNSKEY
	newKey := testKey(t, "young")
	c := zoneOf(t, minimalZone)

	assertRRset := func(when string, kind record.Type, data ...[]byte) {
		t.Helper()
		found := c.rrset(apex, kind).Data
		data = record.SortRData(kind, data)
		assert.Equal(t, data, found, "%s: %v", when, kind)
	}

	cds := func(dnskey []byte) []byte { return dnssec.DS(apex, dnskey, dnssec.DigestSHA256) }
	signAllDue(t, z, c, testTime)

	// The other signer adds its records.
	for kind, data := range map[record.Type][]byte{record.TypeDNSKEY: theirs, record.TypeCDNSKEY: theirs, record.TypeCDS: cds(theirs)} {
		set := c.rrset(apex, kind)
		set.Data = append(set.Data, data)
		c.put(apex, set)
		ops, err := z.Sign(c, []dnssec.Touched{{Key: apex.Key(), Type: kind}}, testTime, 100)
		require.NoError(t, err)
		c.apply(t, ops)
	}

	assertRRset("added", record.TypeDNSKEY, ours, theirs)
	assertRRset("added", record.TypeCDS, cds(ours), cds(theirs))
	_, problems := validator.Verify(c, apex, testTime, 5)
	assert.Empty(t, problems)

	// Our key is replaced.
	z.Keys = []dnssec.Key{newKey}
	z.Published = [][]byte{newKey.DNSKEY}
	z.Withdrawn = [][]byte{ours}
	z.CDS = [][]byte{cds(newKey.DNSKEY)}
	z.CDNSKEY = [][]byte{newKey.DNSKEY}
	signAllDue(t, z, c, testTime)
	assertRRset("rolled", record.TypeDNSKEY, newKey.DNSKEY, theirs)
	assertRRset("rolled", record.TypeCDNSKEY, newKey.DNSKEY, theirs)
	assertRRset("rolled", record.TypeCDS, cds(newKey.DNSKEY), cds(theirs))

	// We stop signing.
	ops, _ := z.Unsign(c, nil, 100)
	c.apply(t, ops)
	assertRRset("unsigned", record.TypeDNSKEY, theirs)
	assertRRset("unsigned", record.TypeCDS, cds(theirs))
}

// RFC 9077 section 3: the next walk adjusts the TTL of NSEC records to the SOA.
func TestTTLOfNSEC(t *testing.T) {
	z := testZone(t)
	c := zoneOf(t, minimalZone+"a.example. 60 A 192.0.2.1\n")
	signAllDue(t, z, c, testTime)

	steps := []struct {
		name                  string
		soaTTL, minimum, want uint32
	}{
		{name: "MINIMUM is lower", soaTTL: 300, minimum: 60, want: 60},
		{name: "the TTL of the SOA is lower", soaTTL: 300, minimum: 600, want: 300},
		{name: "the TTL of the SOA decreases", soaTTL: 30, minimum: 600, want: 30},
	}

	for _, step := range steps {
		t.Run(step.name, func(t *testing.T) {
			soa := c.rrset(apex, record.TypeSOA)
			data := bytes.Clone(soa.Data[0])
			binary.BigEndian.PutUint32(data[len(data)-4:], step.minimum)
			soa.TTL = step.soaTTL
			soa.Data = [][]byte{data}
			c.put(apex, soa)

			signAllDue(t, z, c, testTime)

			assert.Equal(t, step.want, c.rrset(record.MustName("a.example."), record.TypeNSEC).TTL)
		})
	}
}
