// Package dnssec signs zones. It handles keys, signatures and the NSEC and NSEC3 chains for denial
// of existence (RFC 4033, 4034, 4035, 5155).
//
// It determines which DNSSEC records a zone needs and which of them a change invalidates. Signing
// is deterministic: the same content, keys and time produce the same bytes on any node.
//
// The package does not depend on the store, Raft or a clock, and uses randomness only to generate
// keys.
package dnssec

import (
	"errors"
	"time"

	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// Denial is a method of authenticated denial of existence.
type Denial uint8

// Denial methods.
const (
	NSEC   Denial = iota // RFC 4034 section 4
	NSEC3                // RFC 5155
	OptOut               // NSEC3 that omits delegations without a DS (RFC 5155 section 6)
)

// Zone holds the signing parameters of a zone.
type Zone struct {
	Apex record.Name
	// Keys are the active keys. Each signs the RRsets of its Role.
	Keys []Key
	// Published is the DNSKEY rdata of our keys to publish. It is empty until the initial signing
	// is complete; the apex then has none of our DNSKEY, CDS or CDNSKEY records.
	Published [][]byte
	// Withdrawn is the DNSKEY rdata of our keys to remove. Keys that are neither published nor
	// withdrawn belong to other signers (RFC 8901) and are preserved.
	Withdrawn [][]byte
	// CDS and CDNSKEY are our rdata to publish (RFC 7344). The delete forms replace the whole
	// RRset.
	CDS, CDNSKEY [][]byte
	// KeyTTL is the TTL of DNSKEY, CDS and CDNSKEY in seconds; 0 means DefaultKeyTTL.
	KeyTTL uint32
	// Denial is the chain used in responses.
	Denial Denial
	// Besides lists additional chains during a transition. The new chain is built here, then
	// becomes Denial, and the old one is removed. NSEC3 and OptOut cannot coexist, so a transition
	// between them uses NSEC as an intermediate step.
	Besides []Denial
	// Param is the NSEC3PARAM rdata of an imported NSEC3 chain; nil means no iterations and no
	// salt.
	Param []byte
	// Digested is set if SignDigest adds a ZONEMD afterwards. The type bitmap of the apex must
	// already list it.
	Digested bool
	// Validity is the signature validity period; 0 means DefaultValidity.
	Validity time.Duration
	// Late accepts existing signatures regardless of their validity period, for changes that cannot
	// wait until all due signatures are renewed.
	Late bool
	// IsInvalid, if set, reports whether an RRset is known to have a signature that fails
	// verification. Such an RRset is due.
	IsInvalid func(record.Set) bool
	// Workers is the number of goroutines that create signatures; 0 leaves half of the CPUs to
	// queries.
	Workers int
}

// DefaultKeyTTL is in seconds.
const DefaultKeyTTL = 3600

// DefaultValidity gives signatures a remaining validity of 15 to 31 days at any time.
const DefaultValidity = 31 * 24 * time.Hour

// ErrTooMany is returned by Sign if a change needs more signatures than the limit.
var ErrTooMany = errors.New("too many signatures for one change")

// ErrLongName is returned by Sign if the apex leaves no room for the 32-byte hash label of NSEC3.
var ErrLongName = errors.New("the name is too long for NSEC3; use NSEC")

// Types shared with the validator.
type (
	// Owners selects the owner names of an iteration over a Content.
	Owners = validator.Owners
	// Content is a snapshot of a zone.
	Content = validator.Content
	// Touched identifies an RRset that was changed or removed, or that Due reported.
	Touched = validator.Touched
)

// Kinds of owner names.
const (
	OfData  = validator.OfData // owners of any type except NSEC and NSEC3
	OfNSEC  = validator.OfNSEC
	OfNSEC3 = validator.OfNSEC3
)
