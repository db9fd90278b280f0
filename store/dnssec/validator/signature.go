package validator

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Offsets in the rdata of an RRSIG (RFC 4034 section 3.1).
const (
	labelsAt     = 3
	ttlAt        = 4
	expirationAt = 8
	inceptionAt  = 12
	tagAt        = 16
	signerAt     = 18
)

// inceptionOffset is the number of seconds by which many signers backdate signatures. It does not
// count toward the validity period.
const inceptionOffset = 3600

// signedSet is an RRset that is queued for verification, and the result.
type signedSet struct {
	owner    record.Name
	t        record.Type
	set      record.Set
	fresh    bool // newly signed, so it is verified even with Zone.Verified
	failed   bool // a signature failed cryptographic verification
	valid    int  // number of signatures that passed cryptographic verification
	problems []Problem

	external externalResult
}

func (s *signedSet) report(format string, args ...any) {
	s.problems = append(s.problems, Problem{Name: s.owner, Type: s.t, Text: fmt.Sprintf(format, args...)})
}

// reportTime adds a problem that depends on the current time.
func (s *signedSet) reportTime(format string, args ...any) {
	s.report(format, args...)
	s.problems[len(s.problems)-1].Kind = KindTime
}

// worker holds the state of one verifying goroutine.
type worker struct {
	apex record.Name
	text []byte // the signed data; reused for each signature
}

// verifies reports whether sig, the Signature field of the rdata rrsig, is k's signature of the RRset.
func (w *worker) verifies(k *Key, s *signedSet, rrsig, sig []byte) bool {
	w.text = appendSignedData(w.text[:0], w.apex, s, rrsig)
	return k.verifies(w.text, sig)
}

// msgInvalidSignature describes a signature that fails cryptographic verification.
const msgInvalidSignature = " has an invalid signature from key %d"

// maxSerialSets is the number of RRsets up to which a single goroutine verifies, since waking
// another CPU takes about 20 µs.
const maxSerialSets = 8

// verifyQueued verifies the signatures of the queued RRsets, adds the results to c in the order of
// the queue, and empties the queue.
func (c *checker) verifyQueued() {
	var next atomic.Int64
	work := func() {
		w := worker{apex: c.Apex}
		for i := next.Add(1) - 1; i < int64(len(c.sets)); i = next.Add(1) - 1 {
			if c.external != nil {
				c.checkExternalSignatures(&c.sets[i], &w)
			} else {
				c.checkSignatures(&c.sets[i], &w)
			}
		}
	}

	var wg sync.WaitGroup
	toVerify := len(c.sets)
	if c.Verified {
		toVerify = len(c.fresh)
	}
	// The calling goroutine is one of the n workers.
	for n := cmp.Or(c.Workers, min(runtime.GOMAXPROCS(0), runtime.NumCPU())/2); n > 1 && toVerify > maxSerialSets; n-- {
		wg.Go(work)
	}
	work()
	wg.Wait()

	for i := range c.sets {
		s := &c.sets[i]
		c.valid += s.valid
		c.problems = append(c.problems, s.problems...)
		if s.failed && c.OnInvalid != nil {
			c.OnInvalid(s.set)
		}
		if c.external != nil {
			c.collectExternal(s)
		}
	}

	clear(c.sets) // a Walk reuses the queue, which must not keep an old state alive
	c.sets = c.sets[:0]
}

// checkSignatures checks all signatures of an RRset.
func (c *checker) checkSignatures(s *signedSet, w *worker) {
	var validAlgorithms []uint8 // algorithms with a valid signature
	for it := s.set.Sigs(); it.Next(); {
		rrsig := it.RData()
		at := signerAt + len(c.Apex) // offset of the Signature field
		needsPeriodCheck := s.fresh || !c.Verified
		switch {
		case len(rrsig) <= at:
			s.report(" has a signature that is truncated or from another zone")
			continue
		case !record.EqualFold(rrsig[signerAt:at], []byte(c.Apex)):
			s.report(" has a signature whose signer is not the zone")
			continue
		case needsPeriodCheck && !c.checkPeriod(s, rrsig):
			continue
		case !c.checkFields(s, rrsig):
			continue
		}

		algorithm := rrsig[2]
		tag := binary.BigEndian.Uint16(rrsig[tagAt:])
		known := false // some key has this tag and algorithm; several may, since tags are not unique
		valid := false
		for _, k := range c.keys {
			if k.tag != tag || k.algorithm != algorithm {
				continue
			}
			known = true
			valid = k.isUnverifiable() || (c.Verified && !s.fresh)
			if !valid {
				valid = w.verifies(k, s, rrsig, rrsig[at:])
				if valid {
					s.valid++
				}
			}
			if valid {
				validAlgorithms = append(validAlgorithms, algorithm)
				break
			}
		}

		switch {
		case !known && slices.Contains(c.algorithms, algorithm): // signatures of a new algorithm precede its key (RFC 6781 section 4.1.4)
			s.report(" has a signature from key %d, which the zone does not publish", tag)
		case known && !valid:
			s.failed = true
			s.report(msgInvalidSignature, tag)
		}
	}

	for _, a := range c.algorithms {
		if !slices.Contains(validAlgorithms, a) {
			s.report(" has no valid signature with algorithm %d", a)
		}
	}
}

// checkFields checks the covered type, labels and TTL of a signature, and reports whether they
// match the RRset.
func (c *checker) checkFields(s *signedSet, rrsig []byte) bool {
	tag := binary.BigEndian.Uint16(rrsig[tagAt:])
	ttl := binary.BigEndian.Uint32(rrsig[ttlAt:])
	switch {
	case record.Covered(rrsig) != s.t:
		s.report(" has a signature from key %d that covers %s", tag, record.Covered(rrsig))
	case int(rrsig[labelsAt]) != labels(s.owner):
		s.report(msgInvalidSignature+": its Labels field is %d", tag, rrsig[labelsAt])
	case ttl != s.set.TTL():
		s.report(" has a signature from key %d with original TTL %d instead of %d", tag, ttl, s.set.TTL())
	default:
		return true
	}
	return false
}

// checkPeriod checks the validity period of a signature, and reports whether it includes the
// current time. A signature that expires too soon (Zone.Least) gets a problem, but the result is true.
func (c *checker) checkPeriod(s *signedSet, sig []byte) bool {
	expiration := binary.BigEndian.Uint32(sig[expirationAt:])
	inception := binary.BigEndian.Uint32(sig[inceptionAt:])
	left := int32(expiration - c.now) // RFC 4034 section 3.1.5
	minLeft := (int64(expiration-inception) - inceptionOffset) / 3
	if c.Least > 0 {
		minLeft = int64(c.Least / time.Second)
	}

	switch {
	case left < 0:
		s.reportTime(" has a signature that expired %s", displayTime(c.unixTime(expiration)))
		return false
	case int32(c.now-inception) < 0:
		s.reportTime(" has a signature that is not valid yet")
		return false
	case int64(left) < minLeft:
		s.reportTime(" has a signature that expires %s", displayTime(c.unixTime(expiration)))
	}
	return true
}

// unixTime converts a time in an RRSIG to the nearest Unix time (RFC 4034 section 3.1.5).
func (c *checker) unixTime(t uint32) int64 { return c.Now/int64(time.Second) + int64(int32(t-c.now)) }

func displayTime(unix int64) string { return time.Unix(unix, 0).UTC().Format("2006-01-02 15:04 UTC") }

// labels returns the Labels field for an owner, which excludes the root and a leading asterisk (RFC
// 4034 section 3.1.3).
func labels(owner record.Name) (n int) {
	for at := 0; at < len(owner) && owner[at] != 0; at += 1 + int(owner[at]) {
		if at > 0 || string(owner[:2]) != "\x01*" {
			n++
		}
	}
	return n
}

// appendSignedData appends the data that an RRSIG signs (RFC 4034 section 3.1.8.1).
func appendSignedData(dst []byte, apex record.Name, s *signedSet, sig []byte) []byte {
	dst = append(append(dst, sig[:signerAt]...), apex.Lower()...)
	head := append([]byte(s.owner.Lower()), byte(s.t>>8), byte(s.t), 0, 1) // owner, type and class IN
	head = append(head, sig[ttlAt:ttlAt+4]...)

	var previous []byte
	ordered := true
	for it := s.set.Data(); it.Next(); {
		rdata := canonicalRData(s.t, it.RData())
		ordered = ordered && (previous == nil || bytes.Compare(previous, rdata) < 0)
		previous = rdata
		dst = append(binary.BigEndian.AppendUint16(append(dst, head...), uint16(len(rdata))), rdata...)
	}

	if !ordered { // not in canonical order (RFC 4034 section 6.3), so verification must fail
		return dst[:0]
	}
	return dst
}

// namesIn returns the offset and number of the names in rdata that are signed in lower case (RFC
// 4034 section 6.2, RFC 6840 section 5.1).
func namesIn(t record.Type, rdata []byte) (skip, count int) {
	switch t {
	case record.TypeNS, record.TypeCNAME, record.TypePTR, record.TypeDNAME, 3, 4, 7, 8, 9: // MD, MF, MB, MG, MR
		return 0, 1
	case record.TypeSOA, 14, 17: // MINFO, RP
		return 0, 2
	case record.TypeMX, record.TypeKX, 18, 21: // AFSDB, RT
		return 2, 1
	case 26: // PX
		return 2, 2
	case record.TypeSRV:
		return 6, 1
	case 24: // SIG
		return signerAt, 1
	case 30: // NXT
		return 0, 1
	case record.TypeNAPTR:
		skip = 4      // order and preference
		for range 3 { // flags, services and regexp, each after a length byte
			if skip < len(rdata) {
				skip += 1 + int(rdata[skip])
			}
		}
		return skip, 1
	}
	return 0, 0
}

// canonicalRData returns rdata in the form in which it is signed. It does not modify rdata, but may
// return it.
func canonicalRData(t record.Type, rdata []byte) []byte {
	at, count := namesIn(t, rdata)
	copied := false
	for ; count > 0 && at < len(rdata); count-- {
		_, n, err := record.NameFromWire(rdata[at:])
		if err != nil {
			return rdata
		}
		if !copied {
			rdata = bytes.Clone(rdata)
			copied = true
		}
		record.LowerASCII(rdata[at : at+n])
		at += n
	}
	return rdata
}
