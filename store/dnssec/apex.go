package dnssec

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// apexSet is an RRset at the apex that the signer manages.
type apexSet struct {
	t    record.Type
	ttl  uint32
	data [][]byte // in canonical order; empty if the RRset must not exist
}

// managedTypes are the types that the signer manages at the apex.
var managedTypes = [...]record.Type{record.TypeDNSKEY, record.TypeCDS, record.TypeCDNSKEY, record.TypeNSEC3PARAM}

func isManaged(t record.Type) bool { return slices.Contains(managedTypes[:], t) }

// signedByKSK reports whether an RRset at the apex is signed by the KSKs (RFC 7344 section 4.1).
func signedByKSK(t record.Type) bool {
	return t == record.TypeDNSKEY || t == record.TypeCDS || t == record.TypeCDNSKEY
}

// wantedApexSets returns the managed RRsets with our records and the existing ones of other
// signers.
func (z *Zone) wantedApexSets(c Content, apex []byte) []apexSet {
	ours := slices.Concat(z.Published, z.Withdrawn)
	digests := [][]byte{DeleteCDS}
	for _, k := range ours {
		digests = append(digests, DS(z.Apex, k, record.DigestSHA1), DS(z.Apex, k, DigestSHA256), DS(z.Apex, k, DigestSHA384))
	}

	ttl := cmp.Or(z.KeyTTL, DefaultKeyTTL)
	sets := []apexSet{
		{t: record.TypeDNSKEY, ttl: ttl, data: z.Published},
		{t: record.TypeCDS, ttl: ttl, data: z.CDS},
		{t: record.TypeCDNSKEY, ttl: ttl, data: z.CDNSKEY},
		{t: record.TypeNSEC3PARAM},
	}
	if len(z.Published) == 0 {
		sets[1].data = nil // CDS
		sets[2].data = nil // CDNSKEY
	} else if z.Denial != NSEC {
		sets[3].data = [][]byte{z.param()}
	}

	// Without a DNSKEY RRset there is no other signer, so existing requests are for keys that are gone.
	hasOnlyLeftovers := len(z.Published) > 0 && c.Get(apex, record.TypeDNSKEY) == nil

	for i, ourData := range [][][]byte{ours, digests, append(ours, DeleteCDNSKEY)} {
		s := &sets[i]
		if len(s.data) == 1 && (bytes.Equal(s.data[0], DeleteCDS) || bytes.Equal(s.data[0], DeleteCDNSKEY)) {
			continue // it must be the only record (RFC 8078 section 4)
		}

		s.data = slices.Clone(s.data)
		if existing := c.Get(apex, s.t); existing != nil && !hasOnlyLeftovers {
			it := existing.Data()
			for it.Next() {
				if !slices.ContainsFunc(ourData, func(d []byte) bool { return bytes.Equal(d, it.RData()) }) {
					s.data = append(s.data, it.RData())
				}
			}
		}
		s.data = record.SortRData(s.t, s.data)
	}
	return sets
}

// ApexRData returns the DNSKEY and NSEC3PARAM rdata that the apex will have after signing. param is
// nil for NSEC.
func (z *Zone) ApexRData(c Content) (keys [][]byte, param []byte) {
	for _, o := range z.wantedApexSets(c, z.Apex.Key()) {
		switch {
		case o.t == record.TypeDNSKEY:
			keys = o.data
		case o.t == record.TypeNSEC3PARAM && len(o.data) > 0:
			param = o.data[0]
		}
	}
	return keys, param
}

// updateApex updates and signs the managed RRsets.
func (s *signing) updateApex(touched []Touched) {
	for _, o := range s.apexSets {
		keys := s.zsks
		if signedByKSK(o.t) {
			keys = s.ksks
		}
		existing := s.c.Get(s.apex, o.t)
		forced := slices.ContainsFunc(touched, func(t Touched) bool { return t.Type == o.t && len(t.Key) == len(s.apex) })
		switch {
		case len(o.data) == 0 && existing == nil:
		case len(o.data) == 0:
			s.remove(s.apexName, o.t)
		case len(keys) == 0: // only keys of other signers, with their signatures
		case existing == nil || existing.TTL() != o.ttl || !sameData(existing, o.data):
			s.replace(s.apex, s.apexName, o.t, o.ttl, keys, o.data...)
		case forced || !s.isCurrent(existing, keys):
			s.sign(s.apex, s.apexName, record.TypeSet{Type: o.t, Set: existing}, keys)
		}
	}
}

// SignDigest returns the operations that add a ZONEMD and its signatures. Neither is part of the
// digest (RFC 8976 section 3.3.1), so they can be added last.
func (z *Zone) SignDigest(c Content, zonemd []byte, now int64) ([]record.Op, error) {
	s, err := z.newSigning(c, now, math.MaxInt)
	if err != nil {
		return nil, err
	}
	s.replace(s.apex, s.apexName, record.TypeZONEMD, c.Get(s.apex, record.TypeSOA).TTL(), s.zsks, zonemd)
	return s.finish()
}

// sameData reports whether set has exactly the given rdata, which must be in canonical order.
func sameData(set record.Set, data [][]byte) bool {
	if set.Count() != len(data) {
		return false
	}
	it := set.Data()
	for i := 0; it.Next(); i++ {
		if !bytes.Equal(it.RData(), data[i]) {
			return false
		}
	}
	return true
}
