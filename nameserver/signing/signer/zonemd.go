package signer

import (
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// signWithDigest signs a zone, and adds the ZONEMD record if the zone has that setting. The digest
// covers the signatures, so it is created and signed last (RFC 8976 section 3.1).
func signWithDigest(params dnssec.Zone, z *store.PreviewedZone, touched, due []dnssec.Touched, now int64, limit int) ([]record.Op, error) {
	params.Digested = z.ZoneSetting(record.ZoneZONEMD) != nil && fitsDigest(z, z.Apex)
	ops, err := params.SignDue(z, touched, due, now, limit)
	if err != nil || !params.Digested {
		return ops, err
	}

	digest, err := z.Digest(ops)
	if err != nil {
		return nil, err
	}
	if digest == nil { // too large, including its signatures
		params.Digested = false
		return params.SignDue(z, touched, due, now, limit)
	}
	more, err := params.SignDigest(z, digest, now)
	return append(ops, more...), err
}

// fitsDigest reports whether a zone is small enough to get a new ZONEMD record with each change.
// Its new signatures are not known yet.
func fitsDigest(c dnssec.Content, apex record.Name) bool {
	var nodes []record.TypeSet
	records := 0
	for key := apex.Key(); key != nil && records <= store.MaxZONEMDRecords; key = c.After(dnssec.OfData, key, nil) {
		nodes = c.Node(key, nodes[:0])
		for _, ts := range nodes {
			records += ts.Set.Count() + ts.Set.SigCount()
		}
	}
	return records <= store.MaxZONEMDRecords
}
