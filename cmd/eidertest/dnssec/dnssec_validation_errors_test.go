package dnssec_test

import (
	"encoding/base64"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// signingError damages v, which adds the name "spoiled" to previous and removes "gone".
type signingError func(v, previous *signedVersion)

func wrongSignature(edit func(*signatureInput)) signingError {
	return func(v, _ *signedVersion) { v.resign(v.name("spoiled"), dns.TypeA, edit) }
}

func missingSignature(label string, t uint16) signingError {
	return func(v, _ *signedVersion) { delete(v.sigs, rrsetID{v.name(label), t}) }
}

func staleNSEC(labels ...string) signingError {
	return func(v, previous *signedVersion) {
		for _, label := range labels {
			v.copyRRset(previous, rrsetID{v.name(label), dns.TypeNSEC})
		}
	}
}

func wrongNSEC3(edit func(*dns.NSEC3)) signingError {
	return func(v, _ *signedVersion) { editRecord(v, v.hashed("spoiled"), dns.TypeNSEC3, edit) }
}

func flipSignatureBit(v, _ *signedVersion) {
	sig := v.sigs[rrsetID{v.name("spoiled"), dns.TypeA}][0].(*dns.RRSIG)
	b, _ := base64.StdEncoding.DecodeString(sig.Signature)
	b[5] ^= 1
	sig.Signature = base64.StdEncoding.EncodeToString(b)
}

func rrsigTime(d time.Duration) uint32 { return uint32(time.Now().Add(d).Unix()) }

// signingErrors are those of TestLongNothingBogusIsAnswered in cmd/eider-chaos. Names that start
// with "hash" need NSEC3, and "load" has a zone that exceeds record.MaxChange.
var signingErrors = map[string]signingError{
	"tag":         wrongSignature(func(in *signatureInput) { in.KeyTag++ }),
	"algorithm":   wrongSignature(func(in *signatureInput) { in.Algorithm = dns.ECDSAP256SHA256 }),
	"expired":     wrongSignature(func(in *signatureInput) { in.Expiration = rrsigTime(-time.Minute) }),
	"future":      wrongSignature(func(in *signatureInput) { in.Inception = rrsigTime(120 * time.Hour) }),
	"soon":        wrongSignature(func(in *signatureInput) { in.Expiration = rrsigTime(time.Hour) }),
	"labels":      wrongSignature(func(in *signatureInput) { in.Labels-- }),
	"more-labels": wrongSignature(func(in *signatureInput) { in.Labels++ }),
	"ttl":         wrongSignature(func(in *signatureInput) { in.OrigTtl++ }),
	"signer":      wrongSignature(func(in *signatureInput) { in.SignerName = "test." }),
	"twin":        wrongSignature(func(in *signatureInput) { in.key = newSigningKey(in.SignerName, 256) }),
	"retired":     wrongSignature(func(in *signatureInput) { in.key = newSigningKey(in.SignerName, 256); in.KeyTag = in.key.KeyTag() }),
	"old-data":    wrongSignature(func(in *signatureInput) { in.records = in.records[:1] }),
	"case": wrongSignature(func(in *signatureInput) {
		for _, rr := range in.records {
			rr.Header().Name = strings.ToUpper(rr.Header().Name)
		}
	}),
	"order":    wrongSignature(func(in *signatureInput) { in.reversed = true }),
	"bit":      flipSignatureBit,
	"load":     flipSignatureBit,
	"unsigned": missingSignature("spoiled", dns.TypeA),
	"old-soa": func(v, _ *signedVersion) {
		v.resign(v.apex, dns.TypeSOA, func(in *signatureInput) { in.records[0].(*dns.SOA).Serial-- })
	},
	"unsigned-soa":  missingSignature("", dns.TypeSOA),
	"no-nsec":       staleNSEC("spoiled"),
	"gap":           staleNSEC("ns"),
	"left":          staleNSEC("gone", "b"),
	"unsigned-nsec": missingSignature("spoiled", dns.TypeNSEC),
	"next": func(v, _ *signedVersion) {
		editRecord(v, v.name("spoiled"), dns.TypeNSEC, func(r *dns.NSEC) { r.NextDomain = v.name("t") })
	},
	"types": func(v, _ *signedVersion) {
		editRecord(v, v.name("spoiled"), dns.TypeNSEC, func(r *dns.NSEC) {
			r.TypeBitMap = typeBitmap(append(r.TypeBitMap, dns.TypeTXT)...)
		})
	},
	"hash-missing":  func(v, _ *signedVersion) { delete(v.sets, rrsetID{v.hashed("spoiled"), dns.TypeNSEC3}) },
	"hash-unsigned": func(v, _ *signedVersion) { delete(v.sigs, rrsetID{v.hashed("spoiled"), dns.TypeNSEC3}) },
	"hash-next":     wrongNSEC3(func(r *dns.NSEC3) { r.NextDomain = strings.Repeat("7", 32) }),
	"hash-types":    wrongNSEC3(func(r *dns.NSEC3) { r.TypeBitMap = typeBitmap(append(r.TypeBitMap, dns.TypeTXT)...) }),
	"hash-flag":     wrongNSEC3(func(r *dns.NSEC3) { r.Flags ^= 1 }),
	"hash-salt":     wrongNSEC3(func(r *dns.NSEC3) { r.Salt, r.SaltLength = "07", 1 }),
	"keys-unsigned": missingSignature("", dns.TypeDNSKEY),
	"keys-replaced": func(v, _ *signedVersion) {
		k := newSigningKey(v.apex, 257)
		v.sets[rrsetID{v.apex, dns.TypeDNSKEY}] = []dns.RR{k.DNSKEY}
		v.resign(v.apex, dns.TypeDNSKEY, func(in *signatureInput) { in.key, in.KeyTag = k, k.KeyTag() })
	},
	"keys-by-zsk": func(v, _ *signedVersion) {
		v.resign(v.apex, dns.TypeDNSKEY, func(in *signatureInput) { in.key, in.KeyTag = v.zsk, v.zsk.KeyTag() })
	},
	"keys-of-a-tag": func(v, _ *signedVersion) {
		twin := *v.ksk.DNSKEY
		b, _ := base64.StdEncoding.DecodeString(twin.PublicKey)
		twin.PublicKey = base64.StdEncoding.EncodeToString(append(b[2:], b[:2]...))
		v.add(&twin)
		v.resign(v.apex, dns.TypeDNSKEY, nil)
	},
	"cds": func(v, _ *signedVersion) {
		*v = *v.sign(v.serial, append(slices.Clone(spoiledLines), newSigningKey(v.apex, 257).ToDS(dns.SHA256).ToCDS().String())...)
	},
	"ds": func(v, _ *signedVersion) { *v = *newExternalSigner(v.apex).sign(v.serial, spoiledLines...) },
}

var (
	intactLines  = []string{"a A 192.0.2.1", "b A 192.0.2.1", "gone A 192.0.2.1", "m A 192.0.2.1", "z A 192.0.2.1"}
	spoiledLines = []string{
		"a A 192.0.2.1", "b A 192.0.2.1", "spoiled A 192.0.2.8", "spoiled A 192.0.2.9", "m A 192.0.2.1", "z A 192.0.2.1",
	}
)

func manyHosts(prefix string, n int) (lines []string) {
	for i := range n {
		lines = append(lines, fmt.Sprintf("%s%d A 192.0.2.1", prefix, i))
	}
	return lines
}

func waitServedSerial(t *testing.T, n *eidertest.Node, apex string, serial uint32) {
	t.Helper()
	testenv.Until(t, fmt.Sprintf("node %s serves serial %d of %s", n.ID, serial, apex), func() bool {
		return ServedSerial(n, apex) == serial
	})
}

// waitRefused waits until a node logs the refusal of a serial.
func waitRefused(t *testing.T, c *eidertest.Cluster, apex string, serial uint32) {
	t.Helper()
	testenv.Until(t, fmt.Sprintf("serial %d of %s is refused", serial, apex), func() bool {
		return slices.ContainsFunc(c.Nodes, func(n *eidertest.Node) bool {
			require.NotEqual(t, serial, ServedSerial(n, apex), "node %s serves serial %d of %s", n.ID, serial, apex)
			return strings.Contains(n.Log(), fmt.Sprintf("zone=%s serial=%d refused=true", apex, serial))
		})
	})
}

// No signing error is served, however it arrives, and the corrected version is.
func TestEnforceRefusesSigningErrors(t *testing.T) {
	SkipIfSigned(t, "another server signs the zones")
	t.Parallel()

	for _, source := range []string{"axfr", "ixfr", "file"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			c := StartCluster(t, 1, nil)
			primary := startVersionServer(t)
			node := c.Nodes[0]
			zones := map[string][3]*signedVersion{} // valid, broken, corrected

			for name, damage := range signingErrors {
				s := newExternalSigner(name + ".test.")
				lines := spoiledLines
				s.nsec3 = strings.HasPrefix(name, "hash")
				if name == "load" {
					lines = append(manyHosts("h", 1500), lines...)
				}
				versions := [3]*signedVersion{s.sign(10, intactLines...), s.sign(11, lines...), s.sign(12, lines...)}
				damage(versions[1], versions[0])
				zones[name] = versions
				args := []string{"zone", "create", s.apex, "dnssec-validation=enforce", "notify=off"}
				if name == "ds" {
					primary.setDS(s.ksk)
					args = append(args, "parent="+primary.addr)
				}

				if source != "file" {
					primary.locked(func() { primary.wholeOnly[s.apex] = source == "axfr" })
					primary.publish(versions[0])
					args = append(args, "primaries="+primary.addr)
				}
				Run(t, c, args...)
			}

			for step := range 3 {
				load := []string{"zone", "load", "-c", c.Config}
				for _, versions := range zones {
					v := versions[step]
					if source == "file" {
						load = append(load, WriteFile(t, filepath.Join(c.Dir, v.apex+"zone"), v.text()))
					} else if step > 0 {
						primary.publish(v)
					}
				}

				if source == "file" {
					out, err := c.Run(load...)
					require.Equal(t, step == 1, err != nil, "step %d: %+v: %s", step, err, out)
				}

				for _, versions := range zones {
					v := versions[step]
					if step == 1 {
						waitRefused(t, c, v.apex, v.serial)
						waitServedSerial(t, node, v.apex, 10)
					} else {
						waitServedSerial(t, node, v.apex, v.serial)
					}
				}
			}

			fallbacks := MetricValue(t, node, `eider_secondary_transfers_total{by="fallback"}`)
			if source == "ixfr" {
				assert.Zero(t, fallbacks, "incremental transfers failed")
			}
		})
	}
}

func (v *signedVersion) content(t *testing.T) *draft.Content {
	t.Helper()
	content := draft.New(record.MustName(v.apex), draft.Bounds{})
	for _, rr := range v.records() {
		h := rr.Header()
		require.NoError(t, content.Add(record.MustName(h.Name), record.Type(h.Rrtype), h.Ttl, packedRR(rr)[len(h.Name)+1+10:]))
	}
	return content
}

// Incremental validation finds an error exactly if complete validation does. The second version is
// a random mixture of two valid ones, with some chain records from a third.
func TestIncrementalValidationEqualsComplete(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	var all []string

	for _, owner := range []string{"a", "b", "x.b", "y.b", "p.x.b", "*.c", "q.r.d", "s.r.d", "d"} {
		all = append(all, owner+" A 192.0.2.1", owner+" TXT t")
		if owner[0] != '*' {
			all = append(all, owner+" NS ns.test.", owner+" NS ns.test.\n"+owner+" DS 1 15 2 "+strings.Repeat("00", 32))
		}
	}

	toggle := func(lines []string, n int) []string {
		lines = slices.Clone(lines)
		for range n {
			if len(lines) > 0 && random.IntN(5) < 2 {
				at := random.IntN(len(lines))
				lines = slices.Delete(lines, at, at+1)
			} else if line := all[random.IntN(len(all))]; !slices.ContainsFunc(lines,
				func(l string) bool { return strings.HasPrefix(l, line) || strings.HasPrefix(line, l) }) {
				lines = append(lines, line)
			}
		}

		return lines
	}

	s := newExternalSigner("z.test.")
	outcomes := map[bool]int{}
	for round := range 1500 {
		s.nsec3 = round%3 > 0
		s.optOut = round%3 == 2
		lines := toggle(nil, 14)
		nextLines := toggle(lines, 1+random.IntN(2))
		previous := s.sign(1, lines...)
		next := s.sign(2, nextLines...)
		damage := random.IntN(5)
		other := previous
		if damage > 1 {
			s.optOut = s.optOut != (damage == 4)
			other = s.sign(2, toggle(nextLines, random.IntN(3))...)
		}

		ids := slices.SortedFunc(maps.Keys(next.sets), compareRRsetIDs)
		for _, id := range append(ids, slices.SortedFunc(maps.Keys(other.sets), compareRRsetIDs)...) {
			isChain := id.t == dns.TypeNSEC || id.t == dns.TypeNSEC3
			if (damage == 2 && isChain) || (damage != 0 && damage != 2 && id.t != dns.TypeSOA && random.IntN(8) == 0) {
				next.copyRRset(other, id)
			}
		}

		before := previous.content(t)
		after := next.content(t)
		zone := validator.External{Content: after.Indexed(), Apex: after.Apex(), Now: time.Now(), Previous: before.Indexed(), Limit: 5}
		complete, err := zone.Validate(t.Context())
		require.NoError(t, err)
		zone.Incremental = true
		zone.Touched = draft.Compare(after.Apex(), before.RRsets(), after.RRsets(), 0, true).Touched()
		incremental, err := zone.Validate(t.Context())
		require.NoError(t, err)
		outcomes[complete.Errors > 0]++

		disagree := (complete.Errors > 0) != (incremental.Errors > 0)
		falseAlarm := damage == 0 && len(complete.Problems) > 0
		if disagree || falseAlarm { // the zones are formatted only after a failure
			t.Fatalf("round %d: complete: %v\nincremental: %v\nfrom:\n%s\nto:\n%s",
				round, complete.Problems, incremental.Problems, previous.text(), next.text())
		}
	}

	assert.GreaterOrEqual(t, outcomes[true], 300, "invalid versions")
	assert.GreaterOrEqual(t, outcomes[false], 300, "valid versions")
}

// Mixed opt-out flags are only a warning while BIND rebuilds the chain, or if they are served already.
func TestMixedOptOutFlags(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("z.test.")
	s.nsec3 = true
	mixed := func(lines ...string) *signedVersion {
		v := s.sign(2, append(lines, spoiledLines...)...)
		signingErrors["hash-flag"](v, nil)
		return v
	}

	uniform := s.sign(1, spoiledLines...)
	tests := []struct {
		rule           string
		previous, next *signedVersion
		warning        bool
	}{
		{rule: "a stray flag", previous: uniform, next: mixed()},
		{rule: "BIND rebuilds the chain", previous: uniform, next: mixed(`@ TYPE65534 \# 6 000181000000`), warning: true},
		{rule: "BIND builds another chain", previous: uniform, next: mixed(`@ TYPE65534 \# 7 000181000001AB`)},
		{rule: "BIND has signed with a key", previous: uniform, next: mixed(`@ TYPE65534 \# 5 0D08E30001`)},
		{rule: "it is served already", previous: mixed(), next: mixed("new A 192.0.2.1"), warning: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			next := tt.next.content(t)
			zone := validator.External{
				Content: next.Indexed(), Apex: next.Apex(), Now: time.Now(), Previous: tt.previous.content(t).Indexed(), Limit: 5,
			}
			report, err := zone.Validate(t.Context())
			require.NoError(t, err)

			require.Len(t, report.Problems, 1)
			assert.Equal(t, validator.KindOptOut, report.Problems[0].Kind)
			assert.Equal(t, tt.warning, report.Problems[0].Warning)
		})
	}
}

// Next to a valid signature, only a wrong one from a published key is an error.
func TestSecondSignature(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("z.test.")
	for name, isError := range map[string]bool{"old-data": true, "labels": true, "expired": false, "future": false, "retired": false} {
		v := s.sign(1, spoiledLines...)
		id := rrsetID{s.name("spoiled"), dns.TypeA}
		valid := v.sigs[id]
		signingErrors[name](v, nil)
		v.sigs[id] = append(v.sigs[id], valid...)
		content := v.content(t)
		report, err := (&validator.External{
			Content: content.Indexed(), Apex: content.Apex(), Now: time.Now(), Limit: 5,
		}).Validate(t.Context())
		require.NoError(t, err)
		p := report.Problems
		require.Len(t, p, 1, name)
		assert.NotEqual(t, isError, p[0].Warning, name)
	}
}

// An occluded name may be a link of the NSEC chain, which must then be correct.
func TestOccludedNameInNSECChain(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("z.test.")
	cut := s.name("sub")
	below := s.name("lab.sub")
	plain := func(lines ...string) *signedVersion {
		return s.sign(1, append(lines, "sub NS ns.test.", "lab.sub NS ns.test.", "www A 192.0.2.1")...)
	}

	linked := func(next string, lines ...string) *signedVersion {
		v := plain(lines...)
		editRecord(v, cut, dns.TypeNSEC, func(r *dns.NSEC) { r.NextDomain = below })
		v.add(&dns.NSEC{
			Hdr:        shortHeader(below, dns.TypeNSEC),
			NextDomain: s.name(next),
			TypeBitMap: typeBitmap(dns.TypeNS, dns.TypeRRSIG, dns.TypeNSEC),
		})

		v.resign(below, dns.TypeNSEC, nil)
		return v
	}

	unsigned := linked("www")
	missing := linked("www")
	delete(unsigned.sigs, rrsetID{owner: below, t: dns.TypeNSEC})
	missing.copyRRset(plain(), rrsetID{owner: below, t: dns.TypeNSEC})

	tests := []struct {
		rule           string
		previous, next *signedVersion
		valid          bool
	}{
		{rule: "the link is added", previous: plain(), next: linked("www"), valid: true},
		{rule: "the link is removed", previous: linked("www"), next: plain(), valid: true},
		{rule: "a new name follows it", previous: linked("www"), next: linked("t", "t A 192.0.2.1"), valid: true},
		{rule: "it denies a new name", previous: linked("www"), next: linked("www", "t A 192.0.2.1")},
		{rule: "it has no signature", previous: plain(), next: unsigned},
		{rule: "the chain points to a missing link", previous: linked("www"), next: missing},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			before := tt.previous.content(t)
			after := tt.next.content(t)
			touched := draft.Compare(after.Apex(), before.RRsets(), after.RRsets(), 0, true).Touched()
			for _, incremental := range []bool{false, true} {
				zone := validator.External{
					Content:  after.Indexed(),
					Apex:     after.Apex(),
					Now:      time.Now(),
					Previous: before.Indexed(),
					Limit:    5,
				}
				zone.Incremental = incremental
				zone.Touched = touched
				report, err := zone.Validate(t.Context())
				require.NoError(t, err)
				assert.Equal(t, tt.valid, report.Errors == 0, "incremental=%v: %+v", incremental, report.Problems)
			}
		})
	}
}

func compareRRsetIDs(a, b rrsetID) int {
	return strings.Compare(fmt.Sprint(a), fmt.Sprint(b))
}
