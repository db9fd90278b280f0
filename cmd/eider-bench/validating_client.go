package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
)

// validationInterval is the interval between the queries of a validatingClient.
const validationInterval = 5 * time.Millisecond

// validatingClient queries a registryZone and validates the responses with miekg/dns. Like a
// resolver, it caches DS and DNSKEY records and signatures for their TTL.
type validatingClient struct {
	port     int
	zone     registryZone
	parentDS atomic.Pointer[uint16] // key tag of the DS record in the parent zone; nil if there is none

	ds                   *uint16       // cached parentDS
	keys                 []*dns.DNSKEY // cached; empty while the zone is unsigned
	dsExpire, keysExpire time.Time
	signaturesExpire     map[uint16]time.Time // by key tag: when the last signature leaves the cache

	validated, bogus, lost int
	firstError             error
}

// errNoResponse is returned for a query that timed out, as during a restart.
var errNoResponse = errors.New("no response")

func (v *validatingClient) run(stopped <-chan struct{}) {
	c, err := dialDNS("udp", v.port)
	if err != nil {
		v.firstError = err
		return
	}
	defer c.Close()
	v.signaturesExpire = map[uint16]time.Time{}
	for r := rand.New(rand.NewPCG(7, 8)); !isClosed(stopped); time.Sleep(validationInterval) {
		q := v.zone.query(r, registryMix[r.IntN(len(registryMix))].kind)
		switch err := v.resolve(c, &q); {
		case errors.Is(err, errNoResponse):
			v.lost++
		case err != nil:
			v.bogus++
			if v.firstError == nil {
				v.firstError = fmt.Errorf("bogus response at %s: %w", time.Now().Format(time.TimeOnly), err)
			}
		case len(v.keys) > 0:
			v.validated++
		}
	}
}

// resolve sends a query and checks the response.
func (v *validatingClient) resolve(c dnsConn, q *query) error {
	now := time.Now()
	if now.After(v.dsExpire) {
		v.ds = v.parentDS.Load()
		v.dsExpire = now.Add(time.Duration(v.zone.ttl) * time.Second)
	}
	if now.After(v.keysExpire) {
		if err := v.refreshKeys(c, now); err != nil {
			return err
		}
	}
	if v.ds != nil && v.keyWithTag(*v.ds) == nil {
		return fmt.Errorf("no DNSKEY matches the DS of key %d", *v.ds)
	}
	m, err := c.exchange(q, true, time.Second)
	if err != nil {
		return errNoResponse
	}
	if err := q.checkResponse(m, false); err != nil || len(v.keys) == 0 {
		return err
	}
	if err := v.validate(q, m, now); err != nil {
		return fmt.Errorf("%w\n%v", err, m)
	}
	return nil
}

// refreshKeys queries the DNSKEY RRset, and checks it against the cached DS record and signatures.
func (v *validatingClient) refreshKeys(c dnsConn, now time.Time) error {
	m, err := c.exchange(&query{name: registryApex, qtype: dns.TypeDNSKEY}, true, time.Second)
	if err != nil {
		return errNoResponse
	}
	v.keys = recordsOf[*dns.DNSKEY](m.Answer)
	v.keysExpire = now.Add(time.Duration(v.zone.ttl) * time.Second)
	for tag, expires := range v.signaturesExpire {
		if time.Now().Before(expires) && v.keyWithTag(tag) == nil {
			return fmt.Errorf("key %d was removed while its signatures are cached", tag)
		}
	}
	if v.ds == nil {
		return nil
	}
	for _, sig := range recordsOf[*dns.RRSIG](m.Answer) {
		if sig.KeyTag == *v.ds && v.verifies(sig, m.Answer) {
			return nil
		}
	}
	return fmt.Errorf("the DNSKEY RRset has no valid signature of key %d", *v.ds)
}

func (v *validatingClient) keyWithTag(tag uint16) *dns.DNSKEY {
	if i := slices.IndexFunc(v.keys, func(k *dns.DNSKEY) bool { return k.KeyTag() == tag }); i >= 0 {
		return v.keys[i]
	}
	return nil
}

// verifies reports whether sig is a valid signature of its RRset in a section.
func (v *validatingClient) verifies(sig *dns.RRSIG, section []dns.RR) bool {
	set := slices.DeleteFunc(slices.Clone(section), func(rr dns.RR) bool { return !covers(sig, rr) })
	key := v.keyWithTag(sig.KeyTag)
	return key != nil && sig.ValidityPeriod(time.Now()) && sig.Verify(key, set) == nil
}

func covers(sig *dns.RRSIG, rr dns.RR) bool {
	return rr.Header().Rrtype == sig.TypeCovered && strings.EqualFold(rr.Header().Name, sig.Hdr.Name)
}

// validate checks the signatures of a referral or a denial, and its NSEC3 records (RFC 5155
// sections 8.4 and 8.9).
func (v *validatingClient) validate(q *query, m *dns.Msg, sent time.Time) error {
	valid := slices.DeleteFunc(recordsOf[*dns.RRSIG](m.Ns), func(sig *dns.RRSIG) bool { return !v.verifies(sig, m.Ns) })
	for _, sig := range valid {
		v.signaturesExpire[sig.KeyTag] = sent.Add(time.Duration(sig.Hdr.Ttl) * time.Second)
	}

	for _, rr := range m.Ns {
		t := rr.Header().Rrtype
		if t != dns.TypeNS && t != dns.TypeRRSIG && !slices.ContainsFunc(valid, func(sig *dns.RRSIG) bool { return covers(sig, rr) }) {
			return fmt.Errorf("no valid signature for %v", rr)
		}
	}

	if len(recordsOf[*dns.DS](m.Ns)) > 0 {
		return nil
	}

	chain := recordsOf[*dns.NSEC3](m.Ns)
	if !slices.ContainsFunc(chain, func(n *dns.NSEC3) bool { return n.Match(registryApex) }) {
		return errors.New("no NSEC3 matches the closest encloser")
	}

	denied := []string{q.name, "*." + registryApex}
	if q.referral != nil {
		denied = []string{strings.TrimPrefix(q.name, "www.")}
	}
	for _, name := range denied {
		if !slices.ContainsFunc(chain, func(n *dns.NSEC3) bool { return n.Cover(name) && !n.Match(name) && n.Flags&1 != 0 }) {
			return fmt.Errorf("no NSEC3 with opt-out covers %s", name)
		}
	}
	return nil
}

// recordsOf returns the records of type T in a section.
func recordsOf[T dns.RR](section []dns.RR) (list []T) {
	for _, rr := range section {
		if t, ok := rr.(T); ok {
			list = append(list, t)
		}
	}
	return list
}
