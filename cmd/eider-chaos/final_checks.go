package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
)

// checkFinalState compares the final content of the stores with the results that clients saw.
func (s *session) checkFinalState() {
	if err := s.waitHealthy(healTimeout); err != nil {
		s.fail("cluster is unhealthy after the run: %v", err)
		return
	}
	digest, ok := s.compareDigests()
	if !ok {
		return
	}
	s.logf("all nodes have %s", digest)
	final := map[string]mask{}
	records := map[string]int{}
	serial := uint32(0)
	_, err := s.nodes[0].client.Records(context.Background(), client.Filter{Zone: record.MustName(apex)}, func(r history.Record) error {
		if r.Type == "SOA" {
			serial = soaSerial(r.RData)
		}
		name := r.Owner
		if !strings.HasSuffix(name, ".") {
			name += "."
		}
		v := 0
		if r.Type == "A" && strings.HasPrefix(name, "r") {
			if _, err := fmt.Sscanf(r.RData, "10.9.0.%d", &v); err != nil {
				return fmt.Errorf("%s has unexpected data %s", name, r.RData)
			}
			final[name] |= 1 << v
		} else if r.Type == "A" {
			records[name]++
		}
		return nil
	})
	if err != nil {
		s.fail("reading the zone: %v", err)
		return
	}
	s.checkMarkers(records)
	all := s.entries()
	s.checkFinalSerial(all, serial)
	for _, bad := range checkSerials(all) {
		s.count("out of order")
		s.fail("%s", bad)
	}
	for _, order := range []struct {
		when intervalFunc
		what string
	}{{realTimeOrder, "in real-time order"}, {logOrder, "in log order"}} {
		bad, n := checkRRsets(all, final, order.when)
		s.add("RRsets checked", n)
		for _, b := range bad {
			s.count("anomalies")
			s.fail("history is not linearizable %s: %s", order.what, b)
		}
	}
	for _, bad := range checkReads(all) {
		s.count("anomalies")
		s.fail("%s", bad)
	}
	for _, n := range s.nodes {
		if crash := n.Crash(); crash != "" {
			s.fail("node %s crashed or reported a bug:\n%.3000s", n.ID, crash)
		}
	}
}

// checkMarkers checks that each marker is in its last acknowledged state.
func (s *session) checkMarkers(records map[string]int) {
	delete(records, "fixed."+apex)
	for _, c := range s.clients {
		for _, p := range c.pairs {
			if records[p[0]] != records[p[1]] {
				s.fail("partial transaction: %s exists %d times and %s %d times", p[0], records[p[0]], p[1], records[p[1]])
			}
		}
		for name, want := range c.expect {
			got := records[name]
			delete(records, name)
			switch {
			case want == present && got != 1:
				s.count("lost")
				s.fail("lost: %s was acknowledged and exists %d times", name, got)
			case want == absent && got != 0:
				s.count("resurrected")
				s.fail("resurrected: %s exists although its removal was acknowledged", name)
			}
			s.count("markers")
		}
	}
	for name := range records {
		s.count("unexpected")
		s.fail("unexpected: %s exists although no client added it", name)
	}
}

// checkFinalSerial checks that no change was lost or applied twice. Each change increments the
// serial by one.
func (s *session) checkFinalSerial(all []entry, serial uint32) {
	acknowledged := uint32(0)
	unknown := uint32(0)
	for _, e := range all {
		switch {
		case !e.isChange():
		case e.out.status == record.OK:
			acknowledged++
		case e.out.status == 0 && !e.out.known:
			unknown++
		}
	}
	if got := serial - s.initialSerial; got < acknowledged || got > acknowledged+unknown {
		s.fail("the serial counts %d changes, but %d were acknowledged and %d have an unknown outcome", got, acknowledged, unknown)
	}
}

func soaSerial(data string) uint32 {
	f := strings.Fields(data)
	var n uint32
	if len(f) > 2 {
		_, _ = fmt.Sscan(f[2], &n)
	}
	return n
}

// compareDigests waits until all nodes are at the same index and compares their digests.
func (s *session) compareDigests() (string, bool) {
	for deadline := time.Now().Add(healTimeout); ; {
		var infos []client.DigestInfo
		same := true
		for _, n := range s.nodes {
			d, err := n.client.Digest(context.Background())
			if err != nil {
				s.fail("failed to get the digest of node %s: %v", n.ID, err)
				return "", false
			}
			infos = append(infos, d)
			same = same && d.Index == infos[0].Index
		}
		for i := range infos {
			if same && infos[i].Digest != infos[0].Digest {
				s.count("diverged")
				s.fail("nodes diverged: at index %d node %s has %s and node %s has %s",
					infos[0].Index, s.nodes[0].ID, infos[0].Digest, s.nodes[i].ID, infos[i].Digest)
				return "", false
			}
		}
		if same {
			return fmt.Sprintf("digest %.16s at index %d", infos[0].Digest, infos[0].Index), true
		}
		if time.Now().After(deadline) {
			s.fail("nodes stay at different indexes: %+v", infos)
			return "", false
		}
		time.Sleep(50 * time.Millisecond)
	}
}
