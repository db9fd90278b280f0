package server

import (
	"crypto/subtle"
	"encoding/binary"
	"math/bits"
	"net"
	"net/netip"

	"github.com/eider-dns/eider/nameserver/message"
)

// CookieSecret is a key for server cookies.
type CookieSecret [16]byte

// CookieSecrets are the keys for server cookies, shared by all nodes of a cluster (RFC 9018 section
// 5). New cookies use Current. Cookies made with Previous remain valid, as do those made with Next,
// which another node may already use. An all-zero key is unset.
type CookieSecrets struct{ Previous, Current, Next CookieSecret }

// SetCookieSecrets replaces the keys. It is safe for concurrent use. Without a Current key, cookies
// are ignored like unknown options.
func (s *Server) SetCookieSecrets(c CookieSecrets) {
	if c.Current == (CookieSecret{}) {
		s.responder.cookieSecrets.Store(nil)
		return
	}
	s.responder.cookieSecrets.Store(&c)
}

const (
	clientCookieSize = message.ClientCookieSize
	serverCookieSize = 16 // as generated here (RFC 9018 section 4)
	cookieSize       = clientCookieSize + serverCookieSize
	cookieVersion    = 1

	// A cookie consists of the client cookie, the version, three reserved bytes, a timestamp and a hash
	// (RFC 9018 section 4). These are offsets in bytes.
	cookieVersionAt = clientCookieSize
	cookieTimeAt    = cookieVersionAt + 4
	cookieHashAt    = cookieTimeAt + 4

	// In seconds (RFC 9018 section 4.3): maximum age, maximum clock difference for cookies from the
	// future, and the age at which a cookie is replaced.
	cookieMaxAge   = 3600
	cookieMaxAhead = 300
	cookieRenewAge = 1800
)

// cookieState is the result of checking the cookie of a query.
type cookieState uint8

const (
	cookieNone   cookieState = iota // the query has no cookie, or cookies are disabled
	cookieClient                    // the client supports cookies, but sent no valid server cookie
	cookieValid                     // the client owns its address
)

// checkCookie checks the cookie of the query and prepares that of the reply.
func (r *responder) checkCookie(s *scratch) {
	s.cookieState = cookieNone
	received := s.query.Cookie
	if received == nil || !s.from.IsValid() {
		return
	}
	secrets := r.cookieSecrets.Load()
	if secrets == nil {
		return
	}

	now := r.clock.unix.Load()
	s.cookieState = cookieClient
	copy(s.cookie[:], received[:clientCookieSize])
	if len(received) == cookieSize {
		secret, age := secrets.verify(received, s.from, now)
		if secret != nil {
			s.cookieState = cookieValid
			s.counts.cookies.Add(1)

			// A cookie made with Next is kept: that key is about to become Current on this node, too.
			needsRenewal := age > cookieRenewAge || secret == &secrets.Previous
			if !needsRenewal {
				copy(s.cookie[:], received)
				return
			}
		}
	}

	// Issue a new server cookie. The hash comes last, since it covers the bytes before it.
	issued := s.cookie[:]
	binary.BigEndian.PutUint32(issued[cookieVersionAt:], cookieVersion<<24) // with the reserved bytes
	binary.BigEndian.PutUint32(issued[cookieTimeAt:], now)
	binary.LittleEndian.PutUint64(issued[cookieHashAt:], cookieHash(&secrets.Current, issued, s.from))
}

// verify returns the key with which a server cookie was made for this address, and the age of the
// cookie in seconds. It returns nil if the cookie is invalid or too old.
func (c *CookieSecrets) verify(cookie []byte, from netip.Addr, now uint32) (secret *CookieSecret, age int32) {
	age = int32(now - binary.BigEndian.Uint32(cookie[cookieTimeAt:])) // serial number arithmetic (RFC 1982)
	if cookie[cookieVersionAt] != cookieVersion || age > cookieMaxAge || age < -cookieMaxAhead {
		return nil, 0
	}

	hash := binary.LittleEndian.Uint64(cookie[cookieHashAt:])
	for _, secret = range [...]*CookieSecret{&c.Current, &c.Previous, &c.Next} {
		if *secret != (CookieSecret{}) && equalHash(hash, cookieHash(secret, cookie, from)) {
			return secret, age
		}
	}
	return nil, 0
}

// equalHash compares in constant time.
func equalHash(a, b uint64) bool {
	return subtle.ConstantTimeEq(int32(a), int32(b))&subtle.ConstantTimeEq(int32(a>>32), int32(b>>32)) == 1
}

// cookieHash computes the hash over client cookie, version, reserved bytes, timestamp and client
// address (RFC 9018 section 4.4).
func cookieHash(secret *CookieSecret, cookie []byte, from netip.Addr) uint64 {
	var b [cookieHashAt + net.IPv6len]byte
	n := copy(b[:cookieHashAt], cookie)
	if from.Is4() || from.Is4In6() {
		a := from.As4()
		n += copy(b[n:], a[:])
	} else {
		a := from.As16()
		n += copy(b[n:], a[:])
	}
	return sipHash((*[16]byte)(secret), b[:n])
}

// sipHash computes SipHash-2-4 (Aumasson and Bernstein, 2012), the hash of server cookies (RFC 9018
// section 4.4).
func sipHash(key *[16]byte, b []byte) uint64 {
	k0 := binary.LittleEndian.Uint64(key[:])
	k1 := binary.LittleEndian.Uint64(key[8:])
	s := sipState{k0 ^ 0x736f6d6570736575, k1 ^ 0x646f72616e646f6d, k0 ^ 0x6c7967656e657261, k1 ^ 0x7465646279746573}
	last := uint64(len(b)) << 56

	for ; len(b) >= 8; b = b[8:] {
		s.mix(binary.LittleEndian.Uint64(b))
	}

	for i, c := range b {
		last |= uint64(c) << (8 * i)
	}
	s.mix(last)

	s.v2 ^= 0xff
	for range 4 {
		s.round()
	}
	return s.v0 ^ s.v1 ^ s.v2 ^ s.v3
}

type sipState struct{ v0, v1, v2, v3 uint64 }

func (s *sipState) mix(m uint64) {
	s.v3 ^= m
	s.round()
	s.round()
	s.v0 ^= m
}

func (s *sipState) round() {
	s.v0 += s.v1
	s.v1 = bits.RotateLeft64(s.v1, 13) ^ s.v0
	s.v0 = bits.RotateLeft64(s.v0, 32)
	s.v2 += s.v3
	s.v3 = bits.RotateLeft64(s.v3, 16) ^ s.v2
	s.v0 += s.v3
	s.v3 = bits.RotateLeft64(s.v3, 21) ^ s.v0
	s.v2 += s.v1
	s.v1 = bits.RotateLeft64(s.v1, 17) ^ s.v2
	s.v2 = bits.RotateLeft64(s.v2, 32)
}
