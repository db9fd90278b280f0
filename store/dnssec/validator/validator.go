// Package validator checks a signed zone as a validating resolver would: its signatures, keys and
// denial of existence (RFC 4034, 4035, 5155, 6840).
//
// It deliberately shares no code with store/dnssec, so that a bug in the signer cannot hide itself.
// It imports only store/record and never modifies a zone.
package validator

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Zone is a signed zone to validate, with the options of the validation. The fields after Now are
// optional.
type Zone struct {
	Content
	Apex record.Name
	Now  int64 // Unix nanoseconds

	// Coming are keys whose signatures are accepted even if the DNSKEY RRset does not have them yet,
	// as during the initial signing of a zone. Unlike published keys, they do not require that
	// their algorithm signs every RRset.
	Coming []*Key

	// Next, if set, takes the place of the DNSKEY and NSEC3PARAM records in Content. It shows
	// whether the other names would be valid after the apex has switched to other keys or to
	// another chain of NSEC or NSEC3 records.
	Next *ApexState

	// Ring is the caller's key ring: a cache that returns what NewKey would for DNSKEY rdata. If it
	// is nil, each validation parses the keys again.
	Ring func(dnskey []byte) *Key

	// DS is the usable DS rdata in the parent zone.
	DS [][]byte

	// Lost reports whether the chain of trust to a child zone is lost: ds, the DS RRset of the
	// delegation at owner, matches no key of the child. The result is a Problem for which
	// IsUnmatchedDS is true. If Lost is nil, child zones are not considered.
	Lost func(owner record.Name, ds record.Set) bool

	// OnInvalid, if set, is called for each RRset with a signature that fails cryptographic
	// verification.
	OnInvalid func(record.Set)

	// Verified skips cryptographic verification and the validity period for existing signatures,
	// which were verified when they were created.
	Verified bool

	// Least is the time for which a signature must at least remain valid. One that expires sooner
	// is a Problem. 0 means a third of its validity period.
	Least time.Duration

	// Workers is the number of goroutines that verify signatures; 0 leaves half of the CPUs to
	// queries.
	Workers int

	served *ApexState // see selectActiveChain; may be nil
}

// ApexState holds the records at the apex that determine how a zone is validated.
type ApexState struct {
	Keys  [][]byte // DNSKEY rdata
	Param []byte   // NSEC3PARAM rdata; nil for NSEC
}

// Problem is a defect that makes responses bogus, now or soon.
type Problem struct {
	Name record.Name
	Type record.Type // 0 if it concerns the name
	Text string      // the message after owner and type, including the leading space or colon

	// Only External sets the following fields.
	Kind    Kind
	Warning bool // resolvers still accept the zone
}

// String returns a sentence without a final period.
func (p Problem) String() string {
	if p.Type == 0 {
		return displayName(p.Name) + p.Text
	}
	return displayName(p.Name) + " " + p.Type.String() + p.Text
}

// msgUnmatchedDS describes a DS RRset that matches no key of a child zone in the same cluster.
const msgUnmatchedDS = " matches no key of the child zone in this cluster"

// IsUnmatchedDS reports whether the problem is a DS RRset that matches no key. Re-signing cannot
// fix it.
func (p Problem) IsUnmatchedDS() bool { return p.Type == record.TypeDS && p.Text == msgUnmatchedDS }

// maxNameLen is the maximum number of characters of a name in a message.
const maxNameLen = 120

func displayName(n record.Name) string {
	s := n.String()
	if len(s) > maxNameLen {
		return s[:maxNameLen] + "..."
	}
	return s
}

// checker holds the state of one validation run. Checks of names add to problems at once, but only
// queue their RRsets: the problems of signatures are missing until verifyQueued has run.
type checker struct {
	*Zone
	apexKey    []byte  // the lookup key of the apex (record.Name.Key), not a DNSSEC key
	now        uint32  // Unix seconds, as in RRSIGs
	keys       []*Key  // the published keys, followed by those of Zone.Coming
	algorithms []uint8 // of the DNSKEY RRset; each must sign every RRset (RFC 4035 section 2.2)
	chain

	fresh    map[string]struct{} // the RRsets of the change that is validated, by lookup key and type
	sets     []signedSet         // queued for verification
	valid    int                 // number of signatures that passed cryptographic verification
	problems []Problem
	nodes    []record.TypeSet // the RRsets of the name that is being checked; reused for the next name

	external *externalRun // nil if the cluster signs the zone
}

// newChecker reads the apex, and records a problem if its NSEC3 parameters are unusable. It returns
// nil if the zone has no SOA, or no keys either in its DNSKEY RRset or in z.Coming.
func (z *Zone) newChecker() *checker {
	c := &checker{Zone: z, apexKey: z.Apex.Key(), now: uint32(z.Now / int64(time.Second)), sets: make([]signedSet, 0, 16)}
	state := z.apexState(c.apexKey)

	for _, dnskey := range state.Keys {
		k := z.key(dnskey)
		c.keys = append(c.keys, k)
		if !slices.Contains(c.algorithms, k.algorithm) {
			c.algorithms = append(c.algorithms, k.algorithm)
		}
	}
	for _, k := range z.Coming {
		if !slices.ContainsFunc(c.keys, func(known *Key) bool { return string(known.dnskey) == string(k.dnskey) }) {
			c.keys = append(c.keys, k)
		}
	}

	if len(c.keys) == 0 || z.Get(c.apexKey, record.TypeSOA) == nil {
		return nil
	}

	c.readChain(state.Param)
	return c
}

// apexState returns z.Next or the current state of the apex.
func (z *Zone) apexState(apexKey []byte) (s ApexState) {
	if z.Next != nil {
		return *z.Next
	}
	if z.served != nil {
		return *z.served
	}

	if keys := z.Get(apexKey, record.TypeDNSKEY); keys != nil {
		for it := keys.Data(); it.Next(); {
			s.Keys = append(s.Keys, it.RData())
		}
	}
	if param := z.Get(apexKey, record.TypeNSEC3PARAM); param != nil {
		s.Param = param.First()
	}

	return s
}

// key returns the parsed key for DNSKEY rdata.
func (z *Zone) key(dnskey []byte) *Key {
	if z.Ring != nil {
		return z.Ring(dnskey)
	}
	return NewKey(dnskey)
}

// report records a problem. format continues the owner and the type, as Problem.Text does.
func (c *checker) report(owner record.Name, t record.Type, format string, args ...any) {
	c.problems = append(c.problems, Problem{Name: owner, Type: t, Text: fmt.Sprintf(format, args...)})
}

// warn reports a defect that resolvers tolerate. It is an error only in a zone that the cluster
// signs, where it indicates a bug.
func (c *checker) warn(kind Kind, owner record.Name, t record.Type, format string, args ...any) {
	c.report(owner, t, format, args...)
	p := &c.problems[len(c.problems)-1]
	if c.external != nil {
		p.Kind = kind
		p.Warning = true
	}
}

// owner returns the name for a lookup key, which must be at or below the apex.
func (c *checker) owner(key []byte) record.Name {
	if len(key) == len(c.apexKey) {
		return c.Apex.Lower()
	}
	name, _ := record.NameFromKey(key)
	return name
}

// Damage returns the missing signatures and the errors of the chain at the names of RRsets that are
// due for signing. An RRset whose signatures only need to be renewed has no problem here, since
// Damage checks neither validity periods nor cryptography. Elements of due with the same Key should
// be adjacent, or their name is checked again.
func (z *Zone) Damage(due []Touched) []Problem {
	served := *z
	served.Verified = true
	c := served.newChecker()
	if c == nil { // unsigned zone
		return nil
	}

	for i, t := range due {
		if i == 0 || !bytes.Equal(t.Key, due[i-1].Key) {
			c.checkName(t.Key)
		}

		if t.Type != record.TypeNSEC3 || c.param == nil || c.skip {
			continue
		}

		// For a due NSEC3, t.Key is the name that it stands for, not its hashed owner. The signer
		// gives the hashed owner only if it has found no such name.
		if c.Get(t.Key, record.TypeNSEC3) != nil {
			c.report(c.owner(t.Key), record.TypeNSEC3, " matches no name")
			continue
		}

		hashed := c.nsec3Key(t.Key)
		c.checkNSEC3Link(hashed)
		c.queue(hashed, record.TypeNSEC3)
	}

	c.verifyQueued()
	return c.problems
}
