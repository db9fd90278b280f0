package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
)

const (
	// The pause between transfers is transferPauseFactor times the duration of the last transfer
	// and its verification, and at least minTransferPause. This leaves CPU time on a busy host.
	minTransferPause    = 300 * time.Millisecond
	transferPauseFactor = 3
	// transferTimeout is the time for which transfers from a running node may fail on a busy host.
	transferTimeout = 30 * time.Second
)

// verifiers are third-party programs that verify a signed zone file.
var verifiers = [][]string{
	{"ldns-verify-zone"},
	{"dnssec-verify", "-q", "-z", "-o", apex},
	{"kzonecheck", "-d", "on", "-o", apex},
}

// singleKeyVerifier is used only for zones with one key. Knot 3.2 rejects every zone with two KSKs
// of the same algorithm, even if dnssec-signzone signed it.
const singleKeyVerifier = "kzonecheck"

// zoneVersion summarizes the zone at one serial.
type zoneVersion struct {
	serial  uint32
	digest  string
	from    string // node and transfer type
	tags    []uint16
	algs    []uint8
	denials []uint16 // NSEC, NSEC3 or both; empty if unsigned
}

// zoneWatch transfers the zone from each node in turn, by AXFR and IXFR, and verifies it.
type zoneWatch struct {
	r *signedRun

	mu            sync.Mutex
	seen          map[uint32]*zoneVersion // by serial
	checkedSerial uint32                  // highest serial that checkNoTransientKeys has seen
	latest        []*zoneVersion          // last version from each node
	records       map[string]bool         // records reconstructed from IXFRs
	serial        uint32                  // serial of those records
}

func newZoneWatch(r *signedRun) *zoneWatch {
	return &zoneWatch{r: r, seen: make(map[uint32]*zoneVersion), latest: make([]*zoneVersion, len(r.nodes))}
}

func (w *zoneWatch) run(ctx context.Context) {
	var took time.Duration
	for i := 0; sleep(ctx, max(minTransferPause, transferPauseFactor*took)); i++ {
		n := w.r.nodes[i%len(w.r.nodes)]
		at := n.snapshot()
		if at.state != up {
			continue
		}
		start := time.Now()
		err := w.transferFrom(n)
		took = time.Since(start)
		sameProcess := func() bool { return n.Running() && n.snapshot().epoch == at.epoch }
		for end := time.Now().Add(transferTimeout); err != nil && sleep(ctx, minTransferPause) && sameProcess(); err = w.transferFrom(n) {
			if time.Now().After(end) {
				w.r.fail("failed to transfer the zone from node %s: %v", n.ID, err)
				break
			}
		}
	}
}

// transferFrom fetches and checks the full zone, then the changes since the last IXFR.
func (w *zoneWatch) transferFrom(n *node) error {
	axfr, err := transfer(n.Query, new(dns.Msg).SetAxfr(apex))
	if err != nil {
		return err
	}

	records := recordSet(axfr)
	c := w.recordVersion("node "+n.ID+" by AXFR", records)
	w.mu.Lock()
	w.latest[n.index] = c
	w.mu.Unlock()

	switch {
	case len(c.denials) > 1:
		w.verifyOnNode(n)
	case len(c.tags) > 0:
		w.verify(n, axfr, c)
	}

	if w.records == nil {
		w.records = records
		w.serial = c.serial
		return nil
	}
	return w.transferChanges(n)
}

// transferChanges applies an IXFR from n to the records of the previous transfers, and checks the
// result.
func (w *zoneWatch) transferChanges(n *node) error {
	list, err := transfer(n.Query, new(dns.Msg).SetIxfr(apex, w.serial, "ns1."+apex, "hostmaster."+apex))
	if err != nil || len(list) < 2 { // the node has nothing newer
		return err
	}
	if _, incremental := list[1].(*dns.SOA); !incremental {
		w.r.count("IXFR fallbacks")
		w.records = make(map[string]bool)
	}

	add := true
	inconsistent := 0
	for _, rr := range list[1 : len(list)-1] {
		if rr.Header().Rrtype == dns.TypeSOA { // old and new SOA alternate (RFC 1995 section 4)
			add = !add
		}

		text := rr.String()
		if w.records[text] == add {
			inconsistent++
		}
		w.records[text] = true
		if !add {
			delete(w.records, text)
		}
	}
	if inconsistent > 0 {
		w.r.fail("node %s, IXFR from %d to %d: %d removals of missing records or additions of existing ones",
			n.ID, w.serial, list[0].(*dns.SOA).Serial, inconsistent)
	}

	w.records[list[0].String()] = true
	w.serial = w.recordVersion("node "+n.ID+" by IXFR", w.records).serial
	w.r.count("incremental transfers")
	return nil
}

func transfer(addr string, query *dns.Msg) (list []dns.RR, err error) {
	in, err := (&dns.Transfer{DialTimeout: probeTimeout, ReadTimeout: resolverTimeout}).In(query, addr)
	if err != nil {
		return nil, err
	}
	for e := range in {
		if e.Error != nil {
			err = e.Error
		}
		list = append(list, e.RR...)
	}
	return list, err
}

// recordVersion stores a version of the zone and compares it with others of the same serial.
func (w *zoneWatch) recordVersion(from string, records map[string]bool) *zoneVersion {
	c := &zoneVersion{from: from}
	sum := sha256.New()
	for _, text := range slices.Sorted(maps.Keys(records)) {
		fmt.Fprintln(sum, text)
		rr, err := dns.NewRR(text)
		if err != nil {
			continue
		}
		switch rr := rr.(type) {
		case *dns.SOA:
			c.serial = rr.Serial
		case *dns.DNSKEY:
			c.tags = append(c.tags, rr.KeyTag())
			c.algs = append(c.algs, rr.Algorithm)
		case *dns.NSEC, *dns.NSEC3:
			if t := rr.Header().Rrtype; !slices.Contains(c.denials, t) {
				c.denials = append(c.denials, t)
			}
		}
	}
	slices.Sort(c.tags)
	c.digest = fmt.Sprintf("%x", sum.Sum(nil)[:8])
	w.mu.Lock()
	defer w.mu.Unlock()
	w.r.count("zones transferred")
	switch other := w.seen[c.serial]; {
	case other == nil:
		w.seen[c.serial] = c
	case other.digest != c.digest:
		w.r.fail("serial %d differs between %s and %s", c.serial, other.from, from)
		w.saveZone("differs", records)
	default:
		w.r.count("zones compared")
	}
	return c
}

// recordSet returns the distinct records in presentation format.
func recordSet(rrs []dns.RR) map[string]bool {
	set := make(map[string]bool)
	for _, rr := range rrs {
		set[rr.String()] = true
	}
	return set
}

func zoneText(records map[string]bool) string {
	return strings.Join(slices.Sorted(maps.Keys(records)), "\n")
}

// saveZone writes a zone file for debugging.
func (w *zoneWatch) saveZone(name string, records map[string]bool) {
	_ = os.WriteFile(filepath.Join(w.r.dir, name+".zone"), []byte(zoneText(records)+"\n"), 0o600)
}

// verify runs the verifiers on a transferred zone.
func (w *zoneWatch) verify(n *node, list []dns.RR, version *zoneVersion) {
	path := filepath.Join(w.r.dir, "transferred"+n.ID)
	var b strings.Builder
	for _, rr := range list[:len(list)-1] {
		fmt.Fprintln(&b, rr)
	}
	if err := os.WriteFile(path, []byte(b.String()), 0o600); err != nil {
		w.r.fail("%v", err)
		return
	}
	for _, v := range verifiers {
		if v[0] == singleKeyVerifier && len(version.tags) > 1 {
			continue
		}
		w.r.count("verified by " + v[0])
		if out, err := exec.Command(v[0], append(v[1:], path)...).CombinedOutput(); err != nil {
			bad := fmt.Sprintf("%s.%s.%d", path, v[0], list[0].(*dns.SOA).Serial)
			w.r.fail("node %s, serial %d: %s: %v: %s (%s)", n.ID, list[0].(*dns.SOA).Serial, v[0], err, tail(string(out)), bad)
			_ = os.WriteFile(bad, []byte(b.String()), 0o600)
		}
	}
}

// verifyOnNode uses the node's own check while a second NSEC or NSEC3 chain is incomplete.
// Third-party verifiers would report that chain as broken.
func (w *zoneWatch) verifyOnNode(n *node) {
	var report struct {
		Serial   uint32   `json:"serial"`
		Problems []string `json:"problems"`
	}
	if n.Get("/v1/dnssec/check?zone="+apex, &report) == nil {
		w.r.count("verified by " + ownCheck)
		if len(report.Problems) > 0 {
			w.r.fail("node %s, serial %d: %s: %q", n.ID, report.Serial, ownCheck, report.Problems)
		}
	}
}

// ownCheck names verifyOnNode in the report.
const ownCheck = "dnssec check"

// allMatch reports whether the last version from every node has the given properties.
func (w *zoneWatch) allMatch(keys int, algorithm uint8, denial uint16) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.latest {
		if c == nil || len(c.tags) != keys {
			return false
		}

		if keys == 0 {
			if len(c.denials) > 0 {
				return false
			}
			continue
		}

		hasOtherAlgorithm := slices.ContainsFunc(c.algs, func(a uint8) bool { return a != algorithm })
		if hasOtherAlgorithm || !slices.Equal(c.denials, []uint16{denial}) {
			return false
		}
	}
	return true
}

// describeLatest describes the last version from each node.
func (w *zoneWatch) describeLatest() (out []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.latest {
		if c != nil {
			out = append(out, fmt.Sprintf("%s: serial %d, keys %v %v, denial %v", c.from, c.serial, c.tags, c.algs, c.denials))
		}
	}
	return out
}

// checkNoTransientKeys checks all DNSKEY RRsets since the last step. A key that existed neither
// before nor after the step comes from a transition that was performed twice.
func (w *zoneWatch) checkNoTransientKeys(step string, before, now []uint16) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for serial, c := range w.seen {
		for _, tag := range c.tags {
			if !slices.Contains(before, tag) && !slices.Contains(now, tag) && serial > w.checkedSerial {
				w.r.fail("%s: key %d existed only temporarily (serial %d)", step, tag, serial)
			}
		}
	}
	for serial := range w.seen {
		w.checkedSerial = max(w.checkedSerial, serial)
	}
}

// checkKeyHistory checks that a removed key never returns to the zone.
func (w *zoneWatch) checkKeyHistory() {
	w.mu.Lock()
	defer w.mu.Unlock()
	removedAt := make(map[uint16]uint32)
	var previous []uint16
	for _, serial := range slices.Sorted(maps.Keys(w.seen)) {
		now := w.seen[serial].tags
		for _, tag := range now {
			if at, left := removedAt[tag]; left {
				w.r.fail("key %d left the zone at serial %d and is back at %d", tag, at, serial)
			}
		}
		for _, tag := range previous {
			if !slices.Contains(now, tag) {
				removedAt[tag] = serial
			}
		}
		previous = now
	}
}
