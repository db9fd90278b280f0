package record

import (
	"bytes"
	"crypto/sha1" // for DS records of other signers
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
	"slices"
)

// These functions are the only definition of which records result from signing a zone.

// IsSignerOutput reports whether the signer generates all RRsets of type t, at any name:
// signatures, denial of existence and the zone digest (RFC 4034, 5155, 8976).
func (t Type) IsSignerOutput() bool {
	switch t {
	case TypeRRSIG, TypeNSEC, TypeNSEC3, TypeNSEC3PARAM, TypeZONEMD:
		return true
	}
	return false
}

// IsKey reports whether RRsets of type t at an apex publish the keys of the zone (RFC 4034, 7344).
// Some of their records may belong to other signers (RFC 8901).
func (t Type) IsKey() bool { return t == TypeDNSKEY || t == TypeCDS || t == TypeCDNSKEY }

// TypeBINDSigning is the private type in which BIND stores its signing state at the apex.
const TypeBINDSigning Type = 65534

// MadeBySigning reports whether an RRset of type t results from signing the zone.
func MadeBySigning(t Type, atApex bool) bool { return t.IsSignerOutput() || (atApex && t.IsKey()) }

// SealedPlace selects the value that OpReencrypt changes. The numbers must never change.
type SealedPlace uint32

// The places of encrypted values.
const (
	// SealedInSetting is a JSON member "sealed" in the setting Type. Name is the root.
	SealedInSetting SealedPlace = iota + 1
	// SealedInZone is a private key of the zone with apex Name, and of its retained versions.
	SealedInZone
	// SealedInContext is the SecurityContext whose key name is Name.
	SealedInContext
)

// ValidationLog is the value of ZoneValidation with which invalid versions are served.
const ValidationLog = "log"

// MaxValidatedChange replaces MaxChange for a change that requires a value of ZoneValidation. The
// parts of a signed version are not valid on their own, so it cannot be split. It also applies to an
// undo or a rollback, which may reverse a load. 64 such entries must fit into one append to the log.
const MaxValidatedChange = 3 << 20

// ValidatedWith returns the precondition with which a proposer declares that it has validated a
// change of a zone. policy is the value of ZoneValidation before the change, or empty.
func ValidatedWith(apex Name, policy []byte) Precondition {
	return ZoneSettingIs(apex, ZoneValidation, policy)
}

// DeclaresValidation reports whether p is a result of ValidatedWith.
func (p *Precondition) DeclaresValidation() bool {
	return p.Kind == PreZoneSettingIs && p.Type == ZoneValidation
}

func (c *Change) requiresValidationPolicy() bool {
	return slices.ContainsFunc(c.Pre, func(p Precondition) bool { return p.DeclaresValidation() && len(p.Data) > 0 })
}

// maxSize returns the limit of Size.
func (c *Change) maxSize() int {
	if c.requiresValidationPolicy() || c.Marked(OpRestoring) {
		return MaxValidatedChange
	}

	// The owners of a dump must arrive with its records, or one undo would not reverse the load.
	if c.HasOwnershipsIfNew() {
		return MaxValidatedChange
	}
	return MaxChange
}

// AppendZoneKey appends the value of the setting ZoneKey: the DNSKEY rdata, which the state machine
// uses, and the private key in the signer's format. Keys of other signers have no private key.
func AppendZoneKey(dst, dnskey, private []byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(dnskey)))
	return append(append(dst, dnskey...), private...)
}

// SplitZoneKey is the inverse of AppendZoneKey. The results share memory with value.
func SplitZoneKey(value []byte) (dnskey, private []byte, ok bool) {
	if len(value) < 2 {
		return nil, nil, false
	}
	n := 2 + int(binary.BigEndian.Uint16(value))
	if len(value) < n {
		return nil, nil, false
	}
	return value[2:n:n], value[n:], true
}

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
		algorithm = dnskey[3] // after the flags and the protocol (RFC 4034 section 2.1)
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

// IsDSOf reports whether DS rdata belongs to one of the given keys of a zone. Resolvers also require
// that this key signs the DNSKEY RRset: see dnssec.SigningKeys.
func IsDSOf(apex Name, ds []byte, dnskeys ...[]byte) bool {
	const digestTypeOffset = 3 // after the key tag and the algorithm (RFC 4034 section 5.1)
	if len(ds) <= digestTypeOffset {
		return false
	}

	return slices.ContainsFunc(dnskeys, func(key []byte) bool {
		return binary.BigEndian.Uint16(ds) == KeyTag(key) && bytes.Equal(ds, DSOf(apex, key, ds[digestTypeOffset]))
	})
}
