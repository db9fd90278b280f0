package zonefile

import (
	"errors"
	"slices"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
)

// maxSignatures limits the number of SOA signatures to try, each with all keys of its key tag.
const maxSignatures = 16

// SOASignatureValid reports whether the SOA has a signature that verifies with one of the zone's
// keys (RFC 4035 section 5.3). The validity period is not checked. Signatures with an unsupported
// algorithm, such as Ed448, are accepted: resolvers either verify them or treat the zone as
// unsigned.
func SOASignatureValid(soa, keys record.RRset) bool {
	rrs := miekgRRs(soa.Name, record.TypeSOA, soa.TTL, soa.Data)
	var tried int
	for _, rr := range miekgRRs(soa.Name, record.TypeRRSIG, soa.TTL, soa.Sigs) {
		sig, ok := rr.(*dns.RRSIG)
		tried++
		if !ok || tried > maxSignatures {
			continue
		}

		for _, rr := range miekgRRs(keys.Name, record.TypeDNSKEY, keys.TTL, keys.Data) {
			key, ok := rr.(*dns.DNSKEY)
			if !ok || key.KeyTag() != sig.KeyTag {
				continue
			}
			if err := sig.Verify(key, slices.Clone(rrs)); err == nil || errors.Is(err, dns.ErrAlg) {
				return true
			}
		}
	}
	return false
}

// miekgRRs converts records for miekg/dns, skipping those that it cannot parse.
func miekgRRs(owner record.Name, t record.Type, ttl uint32, data [][]byte) (out []dns.RR) {
	for _, rdata := range data {
		h := dns.RR_Header{Name: owner.String(), Rrtype: uint16(t), Class: dns.ClassINET, Ttl: ttl, Rdlength: uint16(len(rdata))}
		if rr, _, err := dns.UnpackRRWithHeader(h, rdata, 0); err == nil {
			out = append(out, rr)
		}
	}
	return out
}
