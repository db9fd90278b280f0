package dnssec

import (
	"bytes"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// UsableDS returns the DS rdata that validating resolvers use. They ignore unsupported algorithms
// and digest types, and treat the zone as insecure if no DS remains (RFC 4035 section 5.2). They
// also ignore SHA-1 digests if there are stronger ones (RFC 4509 section 3).
func UsableDS(set [][]byte) (list [][]byte) {
	hasStronger := false
	for _, ds := range set {
		if len(ds) > dsHeader && resolversSupport(ds[2]) && slices.Contains([]byte{DigestSHA1, DigestSHA256, DigestSHA384}, ds[3]) {
			list = append(list, ds)
			hasStronger = hasStronger || ds[3] != DigestSHA1
		}
	}
	return slices.DeleteFunc(list, func(ds []byte) bool { return hasStronger && ds[3] == DigestSHA1 })
}

// SigningKeys returns the keys of a DNSKEY RRset that sign it. Resolvers accept a DS record only for
// such a key (RFC 4035 section 5.2). The signatures are not verified.
func SigningKeys(dnskeys record.RRset) (list [][]byte) {
	for _, key := range dnskeys.Data {
		isByKey := func(rdata []byte) bool {
			sig, ok := record.ParseRRSIG(rdata)
			return ok && sig.Algorithm == KeyAlgorithm(key) && sig.KeyTag == KeyTag(key)
		}
		if slices.ContainsFunc(dnskeys.Sigs, isByKey) {
			list = append(list, bytes.Clone(key))
		}
	}
	return list
}

// dsHeader is the number of bytes before the digest in DS rdata (RFC 4034 section 5.1).
const dsHeader = 4

// resolversSupport reports whether resolvers support an algorithm. All support those that Eider
// signs with, and most also RSA/SHA-1 and Ed448.
func resolversSupport(algorithm uint8) bool {
	switch algorithm {
	case rsaSHA1, rsaSHA1NSEC3, RSASHA256, RSASHA512, ECDSAP256SHA256, ECDSAP384SHA384, ED25519, ed448:
		return true
	}
	return false
}

const (
	rsaSHA1      = 5
	rsaSHA1NSEC3 = 7
	ed448        = 16
)

// MaxSafeIterations is the highest NSEC3 iteration count that all resolvers accept. Above it, some
// treat the zone as insecure (RFC 9276 section 3.2).
const MaxSafeIterations = 50

// Iterations returns the iteration count of NSEC3PARAM rdata, or 0 if it is malformed.
func Iterations(param []byte) int {
	if len(param) < nsec3Header {
		return 0
	}
	return iterations(param)
}

// MinRemainingValidity returns the remaining validity that all signatures of a zone have as long as
// they are renewed on time.
func MinRemainingValidity(validity time.Duration) time.Duration {
	if validity <= 0 {
		validity = DefaultValidity
	}
	return validity / 31 * 15
}
