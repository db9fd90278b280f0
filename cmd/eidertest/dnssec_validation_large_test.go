package eidertest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/others"
)

// residentMemory returns the lines about the current and peak memory of a process, on Linux.
func residentMemory(pid int) string {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return strings.Join(strings.Fields(strings.Join(regexp.MustCompile(`Vm(RSS|HWM):.*`).FindAllString(string(status), -1), " ")), " ")
}

// A change of 1000 names in a zone with a million is validated within a second. The test logs the
// time from the IXFR query to the new serial, also for Knot DNS. The zone resembles a top-level
// domain: NSEC3 with opt-out, and a DS at every tenth delegation.
func TestLongMillionNamesAreValidatedIncrementally(t *testing.T) {
	eidertest.Long(t)
	skipIfSigned(t, "another server signs the zone")
	s := newExternalSigner("large.test.")
	s.nsec3, s.optOut = true, true
	var lines []string
	for i := range 1_000_000 {
		if lines = append(lines, fmt.Sprintf("d%d NS ns", i)); i%10 == 0 {
			lines = append(lines, fmt.Sprintf("d%d DS 1 15 2 %064x", i, i))
		}
	}
	whole := s.sign(10, lines...)
	var steps []*signedVersion // only the RRsets that change: 500 in each step
	for step := range 3 {
		v := &signedVersion{externalSigner: s, serial: uint32(10 + step), sets: map[rrsetID][]dns.RR{}, sigs: map[rrsetID][]dns.RR{}}
		v.add(whole.sets[rrsetID{s.apex, dns.TypeSOA}]...)
		editRecord(v, s.apex, dns.TypeSOA, func(soa *dns.SOA) { soa.Serial = v.serial })
		for i := range 1000 {
			name := s.name(fmt.Sprintf("d%d", 1000*i))
			v.add(whole.sets[rrsetID{name, dns.TypeDS}]...)
			editRecord(v, name, dns.TypeDS, func(ds *dns.DS) { ds.KeyTag += uint16(min(1, max(0, step-i%2))) })
		}
		steps = append(steps, v)
	}
	measure := func(name string, start func(primary string) (addr string, pid int), beforeChange func()) {
		primary := startVersionServer(t)
		primary.publish(whole)
		begin := time.Now()
		addr, pid := start(strings.Replace(primary.addr, "@", ":", 1))
		hasSerial := func(serial uint32) bool {
			r, err := dns.Exchange(new(dns.Msg).SetQuestion(s.apex, dns.TypeSOA), addr)
			return err == nil && len(r.Answer) > 0 && r.Answer[0].(*dns.SOA).Serial == serial
		}
		must(t, eidertest.Until(name+" has the zone", func() bool { return hasSerial(10) }))
		t.Logf("%s: first transfer in %v; %s", name, time.Since(begin), residentMemory(pid))
		primary.waitRefreshes(t, s.apex)
		beforeChange()
		primary.locked(func() { primary.versions[s.apex] = steps })
		for deadline := time.Now().Add(eidertest.Patience); !hasSerial(12); time.Sleep(5 * time.Millisecond) { // Until polls too rarely for a measurement
			if time.Now().After(deadline) {
				t.Fatalf("%s does not apply the change", name)
			}
		}
		primary.locked(func() {
			t.Logf("%s: change served %v after the IXFR query; %s", name, time.Since(primary.lastIXFR), residentMemory(pid))
		})
	}

	c := startCluster(t, 1, nil)
	node, before := c.Nodes[0], 0.0
	seconds := func() float64 {
		v, err := node.Figure("eider_dnssec_validation_seconds_total")
		must(t, err)
		return v
	}
	measure("Eider", func(primary string) (string, int) {
		run(t, c, "zone", "create", s.apex, "primaries="+primary, "dnssec-validation=enforce", "notify=off")
		return node.Query, node.Pid()
	}, func() { before = seconds() })
	took := seconds() - before
	if t.Logf("Eider: validation of the zone took %.2f s, of the change %.3f s", before, took); took > 1 {
		t.Error("validating the change took more than a second")
	}
	c.StopAll()
	measure("Knot", func(primary string) (string, int) {
		dir := t.TempDir()
		knot := others.Knot.StartForTest(t, others.Setup{Dir: dir, Zones: []others.Zone{{Apex: s.apex, File: filepath.Join(dir, "zone"), Primaries: []string{primary}, More: "    dnssec-validation: on\n"}}})
		return knot.Addr, knot.Pid()
	}, func() {})
}
