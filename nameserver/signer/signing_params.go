package signer

import (
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
)

// zoneKeys are the keys of a zone by ID; nil for unused IDs.
type zoneKeys [rollover.MaxKeys]*dnssec.Key

// signingParams returns how a zone is signed in its current state.
func signingParams(c dnssec.Content, apex record.Name, p Policy, s *State, all *zoneKeys) dnssec.Zone {
	z := dnssec.Zone{Apex: apex.Lower(), Validity: p.validity(), KeyTTL: dnskeyTTL(c, apex)}
	s.Chain.Use(&z)
	published, signers := s.Roll.Published(), s.Roll.Signers()
	for _, k := range s.Roll.Keys {
		key, bit := all[k.ID], rollover.Set(1)<<k.ID
		if key == nil {
			continue
		}
		signingKey := *key
		signingKey.Signs = 0
		if k.KSK && !k.Other && published&bit != 0 {
			signingKey.Signs |= dnssec.SignsKeys
		}
		if signers&bit != 0 {
			signingKey.Signs |= dnssec.SignsZone
		}
		if signingKey.Signs != 0 {
			z.Keys = append(z.Keys, signingKey)
		}
		if published&bit == 0 {
			z.Withdrawn = append(z.Withdrawn, key.DNSKEY)
			continue
		}
		z.Published = append(z.Published, key.DNSKEY)
		if s.Roll.Ask&bit != 0 {
			z.CDS = append(z.CDS, dnssec.DS(apex, key.DNSKEY, dnssec.DigestSHA256))
			z.CDNSKEY = append(z.CDNSKEY, key.DNSKEY)
		}
	}
	if s.publishesKeys() && s.Roll.Want == 0 && s.Roll.Ask == 0 { // RFC 8078 section 4: tells the parent zone to remove the DS
		z.CDS, z.CDNSKEY = [][]byte{dnssec.DeleteCDS}, [][]byte{dnssec.DeleteCDNSKEY}
	}
	return z
}

// dnskeyTTL returns the TTL of the DNSKEY RRset in seconds: that of the SOA, but at most an hour.
// This also limits for how long resolvers cache the absence of the DNSKEY RRset.
func dnskeyTTL(c dnssec.Content, apex record.Name) uint32 {
	soa := c.Get(apex.Key(), record.TypeSOA)
	if soa == nil {
		return dnssec.DefaultKeyTTL
	}
	return max(1, min(dnssec.DefaultKeyTTL, soa.TTL()))
}
