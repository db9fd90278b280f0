package record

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
func MadeBySigning(t Type, atApex bool) bool { return t.IsSignerOutput() || atApex && t.IsKey() }
