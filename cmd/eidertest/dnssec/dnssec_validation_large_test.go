package dnssec_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// residentMemory returns the lines about the current and peak memory of a process, on Linux.
func residentMemory(pid int) string {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return strings.Join(strings.Fields(strings.Join(regexp.MustCompile(`Vm(RSS|HWM):.*`).FindAllString(string(status), -1), " ")), " ")
}

// processorTime returns the user and system time of a process, on Linux.
func processorTime(pid int) time.Duration {
	const userAt, tick = 11, 10 * time.Millisecond // after the name of the program
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, rest, _ := strings.Cut(string(stat), ") ")
	fields := strings.Fields(rest)
	if len(fields) <= userAt+1 {
		return 0
	}
	user, _ := strconv.Atoi(fields[userAt])
	system, _ := strconv.Atoi(fields[userAt+1])
	return time.Duration(user+system) * tick
}

// millionNames returns a zone with a million delegations, a full NSEC chain, and a DS at every tenth
// name. change holds the RRsets that differ before and after 500 names get another DS and 500 are
// added.
func millionNames(s *externalSigner) (whole *signedVersion, change []*signedVersion) {
	var lines []string
	for i := range 1_000_000 {
		lines = append(lines, fmt.Sprintf("d%06d NS ns", i))
		if i%10 == 0 {
			lines = append(lines, fmt.Sprintf("d%06d DS 1 15 2 %064x", i, i))
		}
	}

	whole = s.sign(10, lines...)
	for _, serial := range []uint32{10, 11} {
		v := &signedVersion{externalSigner: s, serial: serial, sets: map[rrsetID][]dns.RR{}, sigs: map[rrsetID][]dns.RR{}}
		v.add(whole.sets[rrsetID{owner: s.apex, t: dns.TypeSOA}]...)
		editRecord(v, s.apex, dns.TypeSOA, func(soa *dns.SOA) { soa.Serial = serial })

		for i := 0; i < 1_000_000; i += 2000 {
			secure := s.name(fmt.Sprintf("d%06d", i))
			neighbor := s.name(fmt.Sprintf("d%06d", i+1001))
			added := s.name(fmt.Sprintf("d%06dx", i+1001))
			v.add(whole.sets[rrsetID{owner: secure, t: dns.TypeDS}]...)
			editRecord(v, secure, dns.TypeDS, func(ds *dns.DS) { ds.KeyTag += uint16(serial - 10) })
			v.add(whole.sets[rrsetID{owner: neighbor, t: dns.TypeNSEC}]...)

			editRecord(v, neighbor, dns.TypeNSEC, func(nsec *dns.NSEC) {
				if serial > 10 {
					v.add(&dns.NS{Hdr: shortHeader(added, dns.TypeNS), Ns: s.name("ns")},
						&dns.NSEC{Hdr: shortHeader(added, dns.TypeNSEC), NextDomain: nsec.NextDomain, TypeBitMap: nsec.TypeBitMap})
					v.resign(added, dns.TypeNSEC, nil)
					nsec.NextDomain = added
				}
			})
		}

		change = append(change, v)
	}

	return whole, change
}

// A change of 1000 names in a zone with a million is validated within a second, and served sooner
// than by Knot DNS. The test logs times and memory.
func TestMeasureIncrementalValidation(t *testing.T) {
	eidertest.Measurement(t)
	SkipIfSigned(t, "another server signs the zone")
	s := newExternalSigner("large.test.")
	whole, change := millionNames(s)

	measure := func(
		t *testing.T, name string, start func(primary string) (addr string, pid int), beforeChange func(),
	) (took time.Duration) {
		primary := startVersionServer(t)
		primary.publish(whole)
		begin := time.Now()
		addr, pid := start(strings.Replace(primary.addr, "@", ":", 1))

		waitSerial := func(serial uint32, interval time.Duration) { // Until is too coarse, and too impatient
			for deadline := time.Now().Add(30 * time.Minute); ; time.Sleep(interval) {
				r, err := dns.Exchange(new(dns.Msg).SetQuestion(s.apex, dns.TypeSOA), addr)
				if err == nil && len(r.Answer) > 0 && r.Answer[0].(*dns.SOA).Serial == serial {
					return
				}
				require.False(t, time.Now().After(deadline), "%s does not serve serial %d", name, serial)
			}
		}

		waitSerial(10, 250*time.Millisecond)
		t.Logf("%s: first transfer in %v, CPU %v; %s", name, time.Since(begin), processorTime(pid), residentMemory(pid))
		testenv.Until(t, name+" is idle", func() bool {
			before := processorTime(pid)
			primary.waitRefreshes(t, s.apex)
			return processorTime(pid)-before < 50*time.Millisecond
		})

		beforeChange()
		before := processorTime(pid)
		primary.locked(func() { primary.versions[s.apex] = change })
		waitSerial(11, 5*time.Millisecond)
		primary.locked(func() { took = time.Since(primary.lastIXFR) })
		t.Logf("%s: change served %v after the IXFR query, CPU %v; %s", name, took, processorTime(pid)-before, residentMemory(pid))
		assert.Equal(t, 1, primary.count(s.apex, dns.TypeAXFR), "%s: whole transfers", name)
		return took
	}

	var ours, theirs time.Duration

	t.Run("eider", func(t *testing.T) {
		c := StartCluster(t, 1, nil)
		node := c.Nodes[0]
		before := 0.0
		seconds := func() float64 {
			v, err := node.Figure("eider_dnssec_validation_seconds_total")
			require.NoError(t, err)
			return v
		}

		ours = measure(t, "Eider", func(primary string) (string, int) {
			Run(t, c, "zone", "create", s.apex, "primaries="+primary, "dnssec-validation=enforce", "notify=off")
			return node.Query, node.Pid()
		}, func() { before = seconds() })

		took := seconds() - before
		t.Logf("Eider: validation of the zone took %.2f s, of the change %.3f s", before, took)
		assert.LessOrEqual(t, took, float64(1), "validating the change took more than a second")

		c.StopAll()
	})

	t.Run("knot", func(t *testing.T) {
		theirs = measure(t, "Knot", func(primary string) (string, int) {
			dir := t.TempDir()
			knot := otherservers.Knot.StartForTest(t, otherservers.Setup{
				Dir:     dir,
				Options: "  tcp-remote-io-timeout: 0\n",
				Zones: []otherservers.Zone{
					{Apex: s.apex, File: filepath.Join(dir, "zone"), Primaries: []string{primary}, More: "    dnssec-validation: on\n"},
				},
			})

			return knot.Addr, knot.Pid()
		}, func() {})
	})

	if theirs > 0 {
		assert.Less(t, ours, theirs, "Knot DNS served the change sooner")
	}
}
