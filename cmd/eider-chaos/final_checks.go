package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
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

	zone, err := s.readFinalZone()
	if err != nil {
		s.fail("reading the zone: %v", err)
		return
	}
	s.checkMarkers(zone.markers)

	all := s.entries()
	s.checkFinalSerial(all, zone.serial)
	for _, bad := range checkSerials(all) {
		s.count("out of order")
		s.fail("%s", bad)
	}

	for _, order := range []struct {
		when intervalFunc
		what string
	}{{realTimeOrder, "in real-time order"}, {logOrder, "in log order"}} {
		bad, n := checkRRsets(all, zone.rrsets, order.when)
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

// finalZone is the content of the clients' zone after the run.
type finalZone struct {
	serial  uint32
	rrsets  map[string]mask // the values of each contended RRset
	markers map[string]int  // the number of A records of each other name
}

// readFinalZone reads the clients' zone from the first node.
func (s *session) readFinalZone() (finalZone, error) {
	zone := finalZone{rrsets: map[string]mask{}, markers: map[string]int{}}
	_, err := s.nodes[0].client.Records(context.Background(), client.Filter{Zone: record.MustName(apex)}, func(r history.Record) error {
		name := r.Name
		if !strings.HasSuffix(name, ".") {
			name += "."
		}

		switch {
		case r.Type == "SOA":
			zone.serial = soaSerial(r.RData)
		case r.Type == "A" && strings.HasPrefix(name, "r"):
			value := 0
			if _, err := fmt.Sscanf(r.RData, "10.9.0.%d", &value); err != nil {
				return fmt.Errorf("%s has unexpected data %s", name, r.RData)
			}
			zone.rrsets[name] |= 1 << value
		case r.Type == "A":
			zone.markers[name]++
		}
		return nil
	})
	return zone, err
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
		atSameIndex := true
		for _, n := range s.nodes {
			d, err := n.client.Digest(context.Background())
			if err != nil {
				s.fail("failed to get the digest of node %s: %v", n.ID, err)
				return "", false
			}
			infos = append(infos, d)
			atSameIndex = atSameIndex && d.Index == infos[0].Index
		}

		if atSameIndex {
			for i := range infos {
				if infos[i].Digest != infos[0].Digest {
					s.count("diverged")
					s.fail("nodes diverged: at index %d node %s has %s and node %s has %s",
						infos[0].Index, s.nodes[0].ID, infos[0].Digest, s.nodes[i].ID, infos[i].Digest)
					return "", false
				}
			}
			return fmt.Sprintf("digest %.16s at index %d", infos[0].Digest, infos[0].Index), true
		}

		if time.Now().After(deadline) {
			s.fail("nodes stay at different indexes: %+v", infos)
			return "", false
		}
		time.Sleep(50 * time.Millisecond)
	}
}
