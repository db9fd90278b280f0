package interop

import (
	"github.com/eider-dns/eider/store/record"
)

// Digest sizes in bytes, by digest type.
var (
	dsDigests   = map[byte]int{1: 20, 2: 32, 4: 48}
	sshDigests  = map[byte]int{1: 20, 2: 32}
	zoneDigests = map[byte]int{1: 48, 2: 64}
)

var (
	dsSteps   = []step{fixed(2, "a key tag"), fixed(1, "an algorithm"), digest(dsDigests, 1)}
	tlsaSteps = []step{fixed(3, "a usage, a selector and a matching type"), remainder(1, "data")}
)

// securityRules covers the types for DNSSEC, keys and certificates.
var securityRules = map[record.Type]rule{
	24: {"SIG", "RFC 3755 section 3", []step{signature}},
	25: {"KEY", "RFC 2535 section 3.1", []step{key(func(flags uint16) bool {
		return flags&0xc000 != 0xc000 // both bits together mean NOKEY
	}, "flags other than NOKEY, with which BIND forbids a key and PowerDNS requires one")}},
	30:    {"NXT", "RFC 2535 section 5.2", []step{name("the next name"), nxtBitmap}},
	37:    {"CERT", "RFC 4398 section 2", []step{certificateType, fixed(3, "a key tag and an algorithm"), remainder(1, "a certificate")}},
	43:    {"DS", "RFC 4034 section 5.1", dsSteps},
	44:    {"SSHFP", "RFC 4255 section 3.1", []step{fixed(1, "an algorithm"), digest(sshDigests, 1)}},
	45:    {"IPSECKEY", "RFC 4025 section 2.1", []step{fixed(1, "a precedence"), gateway, remainder(1, "a key")}},
	46:    {"RRSIG", "RFC 4034 section 3.1", []step{signature}},
	47:    {"NSEC", "RFC 4034 section 4.1", []step{name("the next name"), typeBitmap(false)}},
	48:    {"DNSKEY", "RFC 4034 section 2.1", []step{key(nil, "")}},
	50:    {"NSEC3", "RFC 5155 section 3.2", []step{nextHash, typeBitmap(true)}},
	51:    {"NSEC3PARAM", "RFC 9276 section 3.1", []step{nsec3Params}},
	52:    {"TLSA", "RFC 6698 section 2.1", tlsaSteps},
	53:    {"SMIMEA", "RFC 8162 section 2", tlsaSteps},
	55:    {"HIP", "RFC 8005 section 5", []step{hostIdentity}},
	57:    {"RKEY", "draft-reid-dnsext-rkey-00 section 2", []step{key(func(flags uint16) bool { return flags == 0 }, "flags of 0")}},
	59:    {"CDS", "RFC 7344 section 3.1", dsSteps},
	60:    {"CDNSKEY", "RFC 7344 section 3.2", []step{key(nil, "")}},
	61:    {"OPENPGPKEY", "RFC 7929 section 2.3", []step{remainder(1, "a key")}},
	62:    {"CSYNC", "RFC 7477 section 2.1", []step{fixed(6, "a serial and flags"), typeBitmap(true)}},
	63:    {"ZONEMD", "RFC 8976 section 2.2", []step{fixed(5, "a serial and a scheme"), digest(zoneDigests, 12)}},
	260:   {"AMTRELAY", "RFC 8777 section 4.2", []step{fixed(1, "a precedence"), relay}},
	32768: {"TA", "RFC 4034 section 5.1", dsSteps},
	32769: {"DLV", "RFC 4431 section 2", dsSteps},
}

// Private algorithms, whose keys start with a domain name or an OID (RFC 4034 appendix A.1.1).
const (
	privateDNS = 253
	privateOID = 254
)

// key matches flags[2], protocol[1], algorithm[1] and a public key. Unless the function flags is nil,
// it must accept the flags, and what describes the valid ones for the error.
func key(flags func(uint16) bool, what string) step {
	return func(b []byte) ([]byte, *Error) {
		if len(b) < 5 {
			return nil, malformed("a key after the flags, protocol and algorithm, got none")
		}
		if flags != nil && !flags(u16(b)) {
			return nil, expected("%s, got %d", what, u16(b))
		}

		if b[3] == privateDNS {
			if _, _, err := record.NameFromWire(b[4:]); err != nil {
				return nil, expected("a key of algorithm 253 to start with a domain name")
			}
		}
		if b[3] == privateOID && (b[4] == 0 || len(b) < 5+int(b[4])) {
			return nil, expected("a key of algorithm 254 to start with an OID")
		}
		return nil, nil
	}
}

// nxtBitmap matches the bitmap of an NXT: types up to 127, without trailing zeros.
func nxtBitmap(b []byte) ([]byte, *Error) {
	if len(b) == 0 {
		return nil, nil
	}
	if len(b) > 16 || b[0]&0x80 != 0 || b[len(b)-1] == 0 { // 0x80 is the bit of type 0
		return nil, expected("a bitmap of types from 1 to 127 without trailing zeros")
	}
	return nil, nil
}

// certificateType matches the first field of a CERT.
func certificateType(b []byte) ([]byte, *Error) {
	if len(b) < 2 || u16(b) == 0 {
		return nil, expected("a certificate type other than 0, which is reserved")
	}
	return b[2:], nil
}

// gateway matches the gateway type, algorithm and gateway of an IPSECKEY (RFC 4025 sections 2.3 to
// 2.5).
func gateway(b []byte) ([]byte, *Error) {
	if len(b) < 2 || b[0] > 3 {
		return nil, expected("a gateway of type 0 to 3")
	}
	if b[1] == 0 { // BIND requires a key
		return nil, expected("a key of an algorithm other than 0")
	}
	return address(b[0], b[2:])
}

// relay matches the rdata of an AMTRELAY after the precedence. Unknown relay types may have any
// data (RFC 8777 section 4.2.3). The type is in the low seven bits of the first byte.
func relay(b []byte) ([]byte, *Error) {
	switch {
	case len(b) == 0:
		return nil, malformed("a relay type, got none")
	case b[0]&0x7f > 3:
		return nil, nil
	}
	return address(b[0]&0x7f, b[1:])
}

// address matches nothing, an IPv4 address, an IPv6 address or a name, for a kind of 0, 1, 2 or 3.
func address(kind byte, b []byte) ([]byte, *Error) {
	if kind == 3 {
		return name("a gateway")(b)
	}
	return fixed([...]int{0, 4, 16}[kind], "an address")(b)
}

// signature matches an RRSIG. The signer is an ancestor of the owner, so it cannot have more labels
// than the Labels field.
func signature(b []byte) ([]byte, *Error) {
	sig, ok := record.ParseRRSIG(b)
	if !ok {
		return nil, malformed("a signature, got a truncated one")
	}

	signer, n, err := record.NameFromWire(b[record.RRSIGHeaderSize:])
	switch {
	case err != nil:
		return nil, malformed("the name of the signer")
	case sig.Covered == 0:
		return nil, expected("a covered type, got 0")
	case int(sig.Labels) < signer.Labels():
		return nil, expected("at least as many labels as the signer %s has, got %d", signer, sig.Labels)
	case len(b) == record.RRSIGHeaderSize+n:
		return nil, malformed("a signature after the signer's name, got none")
	}
	return nil, nil
}

// nextHash matches the fields of an NSEC3 before the type bitmap. Algorithm 1 is SHA-1, with 20 bytes.
//
//	algorithm[1], flags[1], iterations[2], length of the salt[1], salt, size of the hash[1], hash
func nextHash(b []byte) ([]byte, *Error) {
	salt := 0
	size := 0
	if len(b) > 5 {
		salt = int(b[4])
	}
	if len(b) > 5+salt {
		size = int(b[5+salt])
	}
	if len(b) < 6+salt+size {
		return nil, malformed("a salt and the next hash, got truncated rdata")
	}

	if size == 0 || (b[0] == 1 && size != 20) {
		return nil, expected("a next hash of 20 bytes, got %d", size)
	}
	return b[6+salt+size:], nil
}

// maxIterations is the limit of PowerDNS.
const maxIterations = 2500

// nsec3Params matches an NSEC3PARAM: algorithm[1], flags[1], iterations[2], length of the salt[1], salt.
func nsec3Params(b []byte) ([]byte, *Error) {
	switch {
	case len(b) < 5 || len(b) < 5+int(b[4]):
		return nil, malformed("a hash algorithm, flags, iterations and a salt, got truncated rdata")
	case b[0] != 1:
		return nil, expected("hash algorithm 1, got %d", b[0])
	case u16(b[2:]) > maxIterations:
		return nil, expected("0 iterations, and never more than %d, got %d", maxIterations, u16(b[2:]))
	}
	return b[5+int(b[4]):], nil
}

// hostIdentity matches a HIP:
//
//	length of the tag[1], algorithm[1], length of the key[2], tag, key, names of rendezvous servers
func hostIdentity(b []byte) (_ []byte, f *Error) {
	hasLengths := len(b) >= 4 && b[0] != 0 && u16(b[2:]) != 0
	if !hasLengths || len(b) < 4+int(b[0])+int(u16(b[2:])) {
		return nil, malformed("a tag and a key that match their length fields")
	}

	for b = b[4+int(b[0])+int(u16(b[2:])):]; len(b) > 0; {
		b, f = name("a rendezvous server")(b)
		if f != nil {
			return nil, f
		}
	}
	return nil, nil
}
