package record

import (
	"crypto/sha1" // for DS records of other signers
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
)

// The digest types of DS records (RFC 4034, 4509, 6605).
const (
	DigestSHA1   = 1
	DigestSHA256 = 2
	DigestSHA384 = 4
)

// KeyTag returns the key tag of DNSKEY rdata (RFC 4034 appendix B).
func KeyTag(dnskey []byte) uint16 {
	var sum uint32
	for i, c := range dnskey {
		if i&1 == 0 {
			sum += uint32(c) << 8
		} else {
			sum += uint32(c)
		}
	}
	return uint16(sum + sum>>16)
}

// DSOf returns the DS rdata for a key of a zone, or nil if the digest type is unsupported.
func DSOf(apex Name, dnskey []byte, digest uint8) []byte {
	var algorithm uint8
	if len(dnskey) > 3 {
		algorithm = dnskey[3]
	}
	text := append([]byte(apex.Lower()), dnskey...)
	ds := append(binary.BigEndian.AppendUint16(nil, KeyTag(dnskey)), algorithm, digest)
	switch digest {
	case DigestSHA1:
		sum := sha1.Sum(text)
		return append(ds, sum[:]...)
	case DigestSHA256:
		sum := sha256.Sum256(text)
		return append(ds, sum[:]...)
	case DigestSHA384:
		sum := sha512.Sum384(text)
		return append(ds, sum[:]...)
	}
	return nil
}
