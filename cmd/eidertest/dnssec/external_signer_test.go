package dnssec_test

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/record"
)

// signingKey is an Ed25519 key of an externalSigner.
type signingKey struct {
	*dns.DNSKEY
	private ed25519.PrivateKey
}

func newSigningKey(apex string, flags uint16) signingKey {
	public, private, _ := ed25519.GenerateKey(nil) // cannot fail
	return signingKey{&dns.DNSKEY{
		Hdr:       shortHeader(apex, dns.TypeDNSKEY),
		Flags:     flags,
		Protocol:  3,
		Algorithm: dns.ED25519,
		PublicKey: base64.StdEncoding.EncodeToString(public),
	}, private}
}

func shortHeader(owner string, t uint16) dns.RR_Header {
	return dns.RR_Header{Name: owner, Rrtype: t, Class: dns.ClassINET, Ttl: 1}
}

// externalSigner signs zones independently of Eider. Unchanged RRsets keep their signatures.
type externalSigner struct {
	apex                  string // with the final dot
	ksk, zsk              signingKey
	nsec3, optOut         bool
	salt                  string
	inception, expiration time.Time
}

func newExternalSigner(apex string) *externalSigner {
	return &externalSigner{
		apex:       apex,
		ksk:        newSigningKey(apex, 257),
		zsk:        newSigningKey(apex, 256),
		inception:  time.Now().Add(-time.Hour),
		expiration: time.Now().Add(20 * 24 * time.Hour),
	}
}

type rrsetID struct {
	owner string
	t     uint16
}

// signedVersion is a version of a zone that tests may damage.
type signedVersion struct {
	*externalSigner
	serial uint32
	sets   map[rrsetID][]dns.RR
	sigs   map[rrsetID][]dns.RR
}

func (s *externalSigner) name(label string) string { return strings.TrimPrefix(label+"."+s.apex, ".") }

func (s *externalSigner) hashed(label string) string { return s.hashOf(s.name(label)) + "." + s.apex }

func (s *externalSigner) hashOf(name string) string {
	return strings.ToLower(dns.HashName(name, dns.SHA1, 0, s.salt))
}

// sign returns a valid version with the given records, whose owners are relative to the apex. The
// SOA has a REFRESH and RETRY of one second.
func (s *externalSigner) sign(serial uint32, lines ...string) *signedVersion {
	v := &signedVersion{externalSigner: s, serial: serial, sets: map[rrsetID][]dns.RR{}, sigs: map[rrsetID][]dns.RR{}}
	text := fmt.Sprintf("$TTL 1\n@ SOA ns host %d 1 1 86400 1\n@ NS ns\nns A 127.0.0.1\n%s\n", serial, strings.Join(lines, "\n"))
	parser := dns.NewZoneParser(strings.NewReader(text), s.apex, "")
	for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
		v.add(rr)
	}
	if err := parser.Err(); err != nil {
		panic(err)
	}

	v.add(s.ksk.DNSKEY, s.zsk.DNSKEY)
	if s.nsec3 {
		v.add(&dns.NSEC3PARAM{
			Hdr:        shortHeader(s.apex, dns.TypeNSEC3PARAM),
			Hash:       dns.SHA1,
			Salt:       s.salt,
			SaltLength: uint8(len(s.salt) / 2),
		})
	}

	types := map[string][]uint16{} // of the names in the chain
	for id := range v.sets {
		isCut := id.owner != s.apex && v.sets[rrsetID{owner: id.owner, t: dns.TypeNS}] != nil
		if v.isOccluded(id.owner) || (isCut && id.t != dns.TypeNS && id.t != dns.TypeDS) {
			continue
		}
		types[id.owner] = append(types[id.owner], id.t)
		if !isCut || id.t == dns.TypeDS {
			types[id.owner] = append(types[id.owner], dns.TypeRRSIG)
			v.resign(id.owner, id.t, nil)
		}
	}

	if s.nsec3 {
		v.addNSEC3(types)
	} else {
		v.addNSEC(types)
	}
	return v
}

func (v *signedVersion) add(list ...dns.RR) {
	for _, rr := range list {
		id := rrsetID{rr.Header().Name, rr.Header().Rrtype}
		v.sets[id] = append(v.sets[id], dns.Copy(rr))
	}
}

func parentName(name string) string { return name[strings.Index(name, ".")+1:] }

func (v *signedVersion) isOccluded(name string) bool {
	for name != v.apex {
		name = parentName(name)
		if name != v.apex && v.sets[rrsetID{name, dns.TypeNS}] != nil {
			return true
		}
	}
	return false
}

func typeBitmap(types ...uint16) []uint16 { return slices.Compact(slices.Sorted(slices.Values(types))) }

func (v *signedVersion) addNSEC(types map[string][]uint16) {
	names := slices.SortedFunc(maps.Keys(types), func(a, b string) int {
		return bytes.Compare(record.MustName(a).Key(), record.MustName(b).Key())
	})
	for i, name := range names {
		v.add(&dns.NSEC{
			Hdr:        shortHeader(name, dns.TypeNSEC),
			NextDomain: names[(i+1)%len(names)],
			TypeBitMap: typeBitmap(append(types[name], dns.TypeRRSIG, dns.TypeNSEC)...),
		})
		v.resign(name, dns.TypeNSEC, nil)
	}
}

func (v *signedVersion) addNSEC3(types map[string][]uint16) {
	byHash := map[string][]uint16{}
	flags := uint8(0)
	if v.optOut {
		flags = 1
	}
	for name := range types {
		if v.optOut && !slices.Contains(types[name], dns.TypeRRSIG) {
			continue
		}
		for at := name; len(at) >= len(v.apex); at = parentName(at) {
			byHash[v.hashOf(at)] = types[at]
		}
	}
	hashes := slices.Sorted(maps.Keys(byHash))
	for i, hash := range hashes {
		v.add(&dns.NSEC3{
			Hdr: shortHeader(v.name(hash), dns.TypeNSEC3), Hash: dns.SHA1, Flags: flags, Salt: v.salt, SaltLength: uint8(len(v.salt) / 2),
			HashLength: 20, NextDomain: strings.ToUpper(hashes[(i+1)%len(hashes)]), TypeBitMap: typeBitmap(byHash[hash]...),
		})
		v.resign(v.name(hash), dns.TypeNSEC3, nil)
	}
}

// signatureInput holds everything that a signature is computed from.
type signatureInput struct {
	*dns.RRSIG
	key      signingKey
	records  []dns.RR
	reversed bool
}

func packedRR(rr dns.RR) []byte {
	b := make([]byte, dns.Len(rr))
	n, err := dns.PackRR(rr, b, 0, nil, false)
	if err != nil {
		panic(err)
	}
	return b[:n]
}

// resign replaces the signature of an RRset. If edit is nil, the signature is valid.
func (v *signedVersion) resign(owner string, t uint16, edit func(*signatureInput)) {
	id := rrsetID{owner, t}
	in := signatureInput{key: v.zsk}
	if t == dns.TypeDNSKEY {
		in.key = v.ksk
	}
	in.RRSIG = &dns.RRSIG{
		Hdr:         shortHeader(owner, dns.TypeRRSIG),
		TypeCovered: t,
		Algorithm:   dns.ED25519,
		Labels:      uint8(dns.CountLabel(strings.TrimPrefix(owner, "*."))),
		OrigTtl:     1,
		Expiration:  uint32(v.expiration.Unix()),
		Inception:   uint32(v.inception.Unix()),
		KeyTag:      in.key.KeyTag(),
		SignerName:  v.apex,
	}
	for _, rr := range v.sets[id] {
		in.records = append(in.records, dns.Copy(rr))
	}
	if edit != nil {
		edit(&in)
	}
	rdataAt := len(owner) + 1 + 10
	var records [][]byte
	for _, rr := range in.records {
		records = append(records, packedRR(rr))
	}
	slices.SortFunc(records, func(a, b []byte) int { return bytes.Compare(a[rdataAt:], b[rdataAt:]) })
	if in.reversed {
		slices.Reverse(records)
	}
	in.Signature = base64.StdEncoding.EncodeToString(ed25519.Sign(in.key.private,
		append(packedRR(in.RRSIG)[rdataAt:], slices.Concat(records...)...)))
	v.sigs[id] = []dns.RR{in.RRSIG}
}

// editRecord changes the only record of an RRset and signs the result correctly.
func editRecord[T dns.RR](v *signedVersion, owner string, t uint16, edit func(T)) {
	edit(v.sets[rrsetID{owner, t}][0].(T))
	v.resign(owner, t, nil)
}

// copyRRset replaces an RRset and its signatures by those of another version, or removes them.
func (v *signedVersion) copyRRset(from *signedVersion, id rrsetID) {
	v.sets[id], v.sigs[id] = from.sets[id], from.sigs[id]
}

// records returns all records, starting with the SOA.
func (v *signedVersion) records() []dns.RR {
	soa := rrsetID{v.apex, dns.TypeSOA}
	list := slices.Concat(v.sets[soa], v.sigs[soa])
	for id, set := range v.sets {
		if id != soa {
			list = append(append(list, set...), v.sigs[id]...)
		}
	}
	return list
}

func (v *signedVersion) text() string {
	var b strings.Builder
	for _, rr := range v.records() {
		b.WriteString(rr.String() + "\n")
	}
	return b.String()
}

// without returns the SOA, followed by the records that other lacks.
func (v *signedVersion) without(other *signedVersion) []dns.RR {
	common := map[string]bool{}
	for _, rr := range other.records() {
		common[rr.String()] = true
	}
	return slices.DeleteFunc(v.records(), func(rr dns.RR) bool { return common[rr.String()] })
}

// versionServer is a primary that serves signed versions of zones, and a parent that serves DS records.
type versionServer struct {
	addr string // ADDR@PORT

	mu        sync.Mutex
	versions  map[string][]*signedVersion // by apex, oldest first
	ds        map[string]dns.RR
	queries   map[rrsetID]int
	wholeOnly map[string]bool // zones without IXFR
	lastIXFR  time.Time
}

func startVersionServer(t *testing.T) *versionServer {
	t.Helper()
	s := &versionServer{
		versions:  map[string][]*signedVersion{},
		ds:        map[string]dns.RR{},
		queries:   map[rrsetID]int{},
		wholeOnly: map[string]bool{},
	}
	s.addr = strings.Replace(resolvertest.Start(t, &dns.Server{Addr: "127.0.0.1:0", Net: "tcp", Handler: s}), ":", "@", 1)
	return s
}

func (s *versionServer) locked(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn()
}

// publish adds versions at once.
func (s *versionServer) publish(versions ...*signedVersion) {
	s.locked(func() { s.versions[versions[0].apex] = append(s.versions[versions[0].apex], versions...) })
}

func (s *versionServer) setDS(key signingKey) {
	s.locked(func() { s.ds[key.Hdr.Name] = key.ToDS(dns.SHA256) })
}

// count returns the number of queries for a zone with any of the types.
func (s *versionServer) count(apex string, types ...uint16) (n int) {
	s.locked(func() {
		for _, t := range types {
			n += s.queries[rrsetID{apex, t}]
		}
	})
	return n
}

func (s *versionServer) ServeDNS(w dns.ResponseWriter, query *dns.Msg) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for answer, first := s.answer(query), true; len(answer) > 0 || first; first = false {
		m := new(dns.Msg).SetReply(query)
		n := min(len(answer), 200)
		m.Authoritative = true
		m.Answer = answer[:n]
		answer = answer[n:]
		_ = w.WriteMsg(m)
	}
}

func (s *versionServer) answer(query *dns.Msg) []dns.RR {
	q := query.Question[0]
	s.queries[rrsetID{owner: q.Name, t: q.Qtype}]++
	if q.Qtype == dns.TypeIXFR {
		s.lastIXFR = time.Now()
	}
	versions := s.versions[q.Name]
	if q.Qtype == dns.TypeDS && s.ds[q.Name] != nil {
		return []dns.RR{s.ds[q.Name]}
	}

	if q.Qtype == dns.TypeDS || len(versions) == 0 {
		return nil
	}
	last := versions[len(versions)-1]
	soa := last.sets[rrsetID{owner: q.Name, t: dns.TypeSOA}]
	if q.Qtype == dns.TypeSOA {
		return soa
	}

	from := slices.IndexFunc(versions, func(v *signedVersion) bool {
		return q.Qtype == dns.TypeIXFR && v.serial == query.Ns[0].(*dns.SOA).Serial
	})
	if from < 0 || s.wholeOnly[q.Name] {
		return append(last.records(), soa...)
	}
	answer := slices.Clone(soa)
	for i := from + 1; i < len(versions); i++ {
		answer = slices.Concat(answer, versions[i-1].without(versions[i]), versions[i].without(versions[i-1]))
	}

	return append(answer, soa...)
}
