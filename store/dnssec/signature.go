package dnssec

import (
	"cmp"
	"crypto"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/eider-dns/eider/store/record"
)

// pendingSet is an RRset that is queued for signing.
type pendingSet struct {
	owner  record.Name // lower case
	t      record.Type
	view   string // empty for all clients
	ttl    uint32
	data   record.RDatas // in canonical order
	keys   []*Key
	period period
	sigs   [][]byte // result: one RRSIG per key
}

// appendHeader appends the rdata of an RRSIG up to the signature.
func (s *pendingSet) appendHeader(dst []byte, apex record.Name, algorithm uint8, tag uint16) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(s.t))
	dst = append(dst, algorithm, signedLabels(s.owner))
	dst = binary.BigEndian.AppendUint32(dst, s.ttl)
	dst = binary.BigEndian.AppendUint32(dst, s.period.expiration)
	dst = binary.BigEndian.AppendUint32(dst, s.period.inception)
	dst = binary.BigEndian.AppendUint16(dst, tag)
	return append(dst, apex...)
}

// signedLabels returns the Labels field of an RRSIG, which excludes the asterisk of a wildcard (RFC
// 4034 section 3.1.3).
func signedLabels(owner record.Name) uint8 {
	n := owner.Labels()
	if owner.Wildcard() {
		n--
	}
	return uint8(n)
}

// appendRecords appends the records in canonical form (RFC 4034 section 6.2, RFC 6840 section 5.1).
func appendRecords(dst []byte, owner record.Name, t record.Type, ttl uint32, data record.RDatas) []byte {
	for data.Next() {
		dst = append(dst, owner...)
		dst = binary.BigEndian.AppendUint16(dst, uint16(t))
		dst = append(dst, 0, 1) // class IN
		dst = binary.BigEndian.AppendUint32(dst, ttl)
		rdata := record.Canonical(t, data.RData())
		dst = binary.BigEndian.AppendUint16(dst, uint16(len(rdata)))
		dst = append(dst, rdata...)
	}
	return dst
}

// sign creates the signatures of s. apex must be in lower case. buf is scratch space and is
// returned for reuse.
func (s *pendingSet) sign(apex record.Name, buf []byte) ([]byte, error) {
	header := record.RRSIGHeaderSize + len(apex)
	buf = appendRecords(append(buf[:0], make([]byte, header)...), s.owner, s.t, s.ttl, s.data)
	s.sigs = make([][]byte, 0, len(s.keys))
	for _, k := range s.keys {
		s.appendHeader(buf[:0], apex, k.Algorithm(), k.Tag())
		sig := make([]byte, header, header+signatureSize(k))
		copy(sig, buf)
		sig, err := k.sign(sig, buf)
		if err != nil {
			return buf, fmt.Errorf("cannot sign %s %s with key %d: %w", s.owner, s.t, k.Tag(), err)
		}
		s.sigs = append(s.sigs, sig)
	}
	return buf, nil
}

func signatureSize(k *Key) int {
	switch k.Algorithm() {
	case ECDSAP256SHA256, ED25519:
		return 64
	case ECDSAP384SHA384:
		return 96
	}
	return len(k.DNSKEY) // RSA: as long as the modulus
}

// sign appends the signature of text to dst.
func (k *Key) sign(dst, text []byte) ([]byte, error) {
	digest, hash := digestOf(k.Algorithm(), text)
	// Without a random source, ECDSA is deterministic (RFC 6979). RSA and Ed25519 always are.
	sig, err := k.Private.Sign(nil, digest, hash)
	if err != nil {
		return dst, err
	}
	switch k.Algorithm() {
	case ECDSAP256SHA256:
		return appendECDSA(dst, sig, 32)
	case ECDSAP384SHA384:
		return appendECDSA(dst, sig, 48)
	}
	return append(dst, sig...), nil
}

// digestOf returns the input of the signing algorithm: a digest or, for Ed25519, the text itself.
func digestOf(algorithm uint8, text []byte) ([]byte, crypto.Hash) {
	switch algorithm {
	case RSASHA256, ECDSAP256SHA256:
		d := sha256.Sum256(text)
		return d[:], crypto.SHA256
	case RSASHA512:
		d := sha512.Sum512(text)
		return d[:], crypto.SHA512
	case ECDSAP384SHA384:
		d := sha512.Sum384(text)
		return d[:], crypto.SHA384
	}
	return text, 0
}

// appendECDSA converts an ASN.1 signature to r and s of size bytes each (RFC 6605 section 4). With
// the supported curves, all ASN.1 lengths fit into one byte.
func appendECDSA(dst, der []byte, size int) ([]byte, error) {
	rest := der
	if len(rest) < 2 || rest[0] != 0x30 || int(rest[1]) != len(rest)-2 {
		return dst, errors.New("the key returned an ECDSA signature that is not valid ASN.1")
	}
	rest = rest[2:]
	for range 2 {
		if len(rest) < 2 || rest[0] != 0x02 || int(rest[1]) > len(rest)-2 {
			return dst, errors.New("the key returned an ECDSA signature without two integers")
		}
		number := rest[2 : 2+int(rest[1])]
		rest = rest[2+len(number):]
		for len(number) > 0 && number[0] == 0 {
			number = number[1:]
		}
		if len(number) > size {
			return dst, fmt.Errorf("the key returned an ECDSA signature for another curve: %d bytes", len(number))
		}
		dst = append(dst, make([]byte, size-len(number))...)
		dst = append(dst, number...)
	}
	return dst, nil
}

// signAll signs sets in parallel and stops after an error.
func signAll(apex record.Name, sets []*pendingSet, workers int) error {
	workers = cmp.Or(workers, min(runtime.GOMAXPROCS(0), runtime.NumCPU())/2)
	errs := make([]error, max(1, min(len(sets), workers)))
	var next atomic.Int64
	work := func(w int) {
		var buf []byte
		for i := next.Add(1) - 1; i < int64(len(sets)); i = next.Add(1) - 1 {
			buf, errs[w] = sets[i].sign(apex, buf)
			if errs[w] != nil {
				next.Store(int64(len(sets)))
				return
			}
		}
	}
	var wg sync.WaitGroup
	for w := 1; w < len(errs); w++ {
		wg.Go(func() { work(w) })
	}
	work(0)
	wg.Wait()
	return errors.Join(errs...)
}
