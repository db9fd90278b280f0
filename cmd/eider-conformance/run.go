package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
	"github.com/eider-dns/eider/cmd/eider-conformance/diff"
	"github.com/eider-dns/eider/cmd/eider-conformance/gen"
	"github.com/eider-dns/eider/cmd/eider-conformance/peer"
)

// runner processes the batches of zones.
type runner struct {
	o     options
	kinds []peer.Kind
	log   io.Writer
	sum   *summary
	runs  int // number of server sets started
}

func (r *runner) logf(format string, args ...any) {
	if r.o.verbose {
		fmt.Fprintf(r.log, format+"\n", args...)
	}
}

// runAll processes families until it has covered the requested number of zones.
func (r *runner) runAll() error {
	var failures []failure
	if r.o.family > 0 {
		failures, err := r.batch([]*gen.Family{gen.NewFamily(r.o.seed, r.o.family)})
		if err != nil {
			return err
		}
		return r.report(failures)
	}
	for zones, number := 0, 1; zones < r.o.zones; {
		var families []*gen.Family
		for in := 0; in < r.o.batch && zones < r.o.zones; number++ {
			f := gen.NewFamily(r.o.seed, number)
			families = append(families, f)
			zones += len(f.Zones)
			in += len(f.Zones)
		}
		found, err := r.batch(families)
		if err != nil {
			return err
		}
		failures = append(failures, found...)
		r.logf("%d zones, %d queries, %d unexplained", zones, r.sum.Questions, r.sum.Unexplained)
	}
	return r.report(failures)
}

// serverSet is all servers, running with one batch of families.
type serverSet struct {
	eider    *peer.Eider
	peers    []*peer.Server
	dir      string
	live     []*liveZone    // zones that Eider signs
	loaded   []map[int]bool // by server (Eider last) and family number: all its zones loaded
	resigned map[int]bool   // families with a zone that Eider re-signed during the queries
	stopped  bool
}

// serve starts all servers with the zones of the families.
func (r *runner) serve(families []*gen.Family) (*serverSet, error) {
	r.runs++
	s := &serverSet{dir: filepath.Join(r.o.dir, fmt.Sprintf("run%d", r.runs)), peers: make([]*peer.Server, len(r.kinds))}

	var zones []peer.Zone
	var familyOf []int
	var signs []*liveZone // by zone; nil unless Eider signs it
	for _, f := range families {
		for i, z := range f.Zones {
			file := filepath.Join(s.dir, "zones", fmt.Sprintf("%d-%d.zone", f.Number, i))
			zones = append(zones, peer.Zone{Apex: z.Apex, File: file})
			familyOf = append(familyOf, f.Number)
			signs = append(signs, nil)
			if z.Sign != nil && z.Sign.Live {
				signs[len(signs)-1] = &liveZone{family: f, zone: z, file: file}
			}

			if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
				return nil, err
			}
			if err := os.WriteFile(file, []byte(z.Text()), 0o644); err != nil {
				return nil, err
			}
		}
	}

	if err := r.startEider(s, zones, signs); err != nil {
		return nil, err
	}

	errs := make([]error, len(r.kinds))
	var wg sync.WaitGroup
	for i, k := range r.kinds {
		wg.Go(func() {
			dir := filepath.Join(s.dir, k.Name)
			errs[i] = os.MkdirAll(dir, 0o755)
			if errs[i] == nil {
				s.peers[i], errs[i] = r.startPeer(k, dir, zones, familyOf)
			}
		})
	}
	wg.Wait()

	if err := errors.Join(errs...); err != nil {
		s.stop()
		return nil, err
	}
	if err := s.findLoaded(zones, familyOf); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

// findLoaded records for each server the families of which it has loaded all zones. familyOf has
// the family number of each zone.
func (s *serverSet) findLoaded(zones []peer.Zone, familyOf []int) error {
	for _, server := range s.all() {
		hosted, err := server.SOA(zones)
		if err != nil {
			return err
		}

		loaded := make(map[int]bool)
		for i, ok := range hosted {
			previous, known := loaded[familyOf[i]]
			loaded[familyOf[i]] = ok && (previous || !known)
		}
		s.loaded = append(s.loaded, loaded)
	}
	return nil
}

// startEider starts Eider and signs the live zones, which the peers load afterwards.
func (r *runner) startEider(s *serverSet, zones []peer.Zone, signs []*liveZone) (err error) {
	dir := filepath.Join(s.dir, "eider")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if s.eider, err = peer.StartEider(r.o.bin, dir, zones); err != nil {
		return err
	}
	hosted, err := s.eider.SOA(zones)
	for i, l := range signs {
		if l != nil && err == nil && hosted[i] {
			s.live = append(s.live, l)
		}
	}
	if err == nil {
		err = r.sign(s.eider, s.live)
	}
	if err != nil {
		s.eider.Stop()
	}
	return err
}

// all returns the peers followed by Eider.
func (s *serverSet) all() []*peer.Server {
	return append(s.peers[:len(s.peers):len(s.peers)], s.eider.Server)
}

// startPeer starts a peer. If it crashes while loading a zone, as NSD 4.6 can, startPeer finds the
// family by bisection and starts the peer without it.
func (r *runner) startPeer(k peer.Kind, dir string, zones []peer.Zone, familyOf []int) (*peer.Server, error) {
	excluded := make(map[int]bool)
	without := func(wanted func(number int) bool) (some []peer.Zone) {
		for i, z := range zones {
			if !excluded[familyOf[i]] && wanted(familyOf[i]) {
				some = append(some, z)
			}
		}
		return some
	}

	for {
		srv, err := k.Start(dir, without(func(int) bool { return true }))
		if err == nil || len(excluded) == maxExcluded {
			return srv, err
		}

		// The family that causes the crash has a number from low to high-1.
		low := familyOf[0]
		high := familyOf[len(familyOf)-1] + 1
		for high-low > 1 {
			mid := (low + high) / 2
			some := without(func(n int) bool { return n >= low && n < mid })
			if len(some) == 0 {
				low = mid
				continue
			}
			if srv, err := k.Start(dir, some); err != nil {
				high = mid
			} else {
				srv.Stop()
				low = mid
			}
		}

		if excluded[low] {
			return nil, err
		}
		excluded[low] = true
		r.logf("%s does not start with family %d: %v", k.Name, low, err)
	}
}

// maxExcluded is the maximum number of families that startPeer omits.
const maxExcluded = 3

func (s *serverSet) stop() {
	if s.stopped {
		return
	}
	s.stopped = true
	var wg sync.WaitGroup
	for _, p := range s.all() {
		if p != nil {
			wg.Go(p.Stop)
		}
	}
	wg.Wait()
}

// query is one query for a family, and the responses to it.
type query struct {
	family     *gen.Family
	zones      []diff.Zone
	q          gen.Question
	replies    [][]byte // by server, Eider last
	tcpReplies [][]byte // the same over TCP, if any was truncated
}

// sendAll sends all queries to all servers, and repeats truncated ones over TCP.
func (s *serverSet) sendAll(queries []*query) error {
	servers := s.all()
	round := func(some []*query, tcp bool, keep func(*query) *[][]byte) error {
		errs := make([]error, len(servers))
		var wg sync.WaitGroup
		for _, q := range some {
			*keep(q) = make([][]byte, len(servers))
		}

		for i, srv := range servers {
			wg.Go(func() {
				packets := make([][]byte, len(some))
				for k, q := range some {
					packets[k] = q.q.Packet()
				}
				var replies [][]byte
				replies, errs[i] = srv.Ask(packets, tcp)
				if errs[i] != nil {
					return
				}
				for k, q := range some {
					(*keep(q))[i] = replies[k]
				}
			})
		}
		wg.Wait()
		return errors.Join(errs...)
	}

	var udp, tcp, truncated []*query
	for _, q := range queries {
		if q.q.TCP {
			tcp = append(tcp, q)
		} else {
			udp = append(udp, q)
		}
	}

	first := func(q *query) *[][]byte { return &q.replies }
	if err := round(udp, false, first); err != nil {
		return err
	}
	if err := round(tcp, true, first); err != nil {
		return err
	}

	for _, q := range udp {
		for _, p := range q.replies {
			if len(p) > 2 && p[2]&(reply.TC>>8) != 0 {
				truncated = append(truncated, q)
				break
			}
		}
	}
	return round(truncated, true, func(q *query) *[][]byte { return &q.tcpReplies })
}

// batch serves the families, queries them and compares the responses.
func (r *runner) batch(families []*gen.Family) (failures []failure, err error) {
	s, err := r.serve(families)
	if err != nil {
		return nil, err
	}
	defer s.stop()

	var queries []*query
	zones := 0
	for _, f := range families {
		zones += len(f.Zones)
		n := (r.o.questions*len(f.Zones) + r.o.zones - 1) / r.o.zones
		known := describeZones(f)
		for _, q := range f.Questions(r.o.seed, n) {
			queries = append(queries, &query{family: f, zones: known, q: q})
		}
	}

	r.countUnloaded(s, families)
	r.countSigned(s)
	if err := s.sendAll(queries); err != nil {
		return nil, err
	}
	if err := s.findResigned(); err != nil {
		return nil, err
	}

	for _, a := range queries {
		v := r.compare(s, a)
		r.sum.add(v)
		if v.unexplainedPeer() != "" && r.sum.Classes[r.sum.class(v)] <= r.o.examples {
			fmt.Fprintf(r.log, "=== family %d, a difference without a rule\n", a.family.Number)
			failure{a, v}.print(r)
		}
		if v.unexplained() {
			r.logf("unexplained, family %d: %s: %s", a.family.Number, a.q, v.class())
			failures = append(failures, failure{a, v})
		}
	}

	if err := r.compareHostile(s, families); err != nil {
		return nil, err
	}

	r.sum.Zones += zones
	for _, p := range s.peers {
		if p.Deaths > 0 {
			r.sum.Deaths[p.Name] += p.Deaths
		}
	}

	s.stop()
	if r.o.keep {
		return failures, nil
	}
	return failures, os.RemoveAll(s.dir)
}

// countUnloaded counts the families that each server failed to load completely.
func (r *runner) countUnloaded(s *serverSet, families []*gen.Family) {
	for i, loaded := range s.loaded {
		for _, f := range families {
			if !loaded[f.Number] {
				r.sum.NotLoaded[r.sum.name(i)]++
			}
		}
	}
	if s.eider.Said != "" {
		for _, f := range families {
			if !s.loaded[len(s.loaded)-1][f.Number] {
				r.logf("eider zone load: %s", s.eider.Said)
				break
			}
		}
	}
}

// maxFaults is the number of incorrectly signed zones that are printed.
const maxFaults = 20

// countSigned counts the zones that Eider signed and prints their defects.
func (r *runner) countSigned(s *serverSet) {
	for _, l := range s.live {
		switch {
		case l.refused != "":
			r.sum.Unsigned++
			r.logf("family %d, %s is not signed: %s", l.family.Number, l.zone.Apex, l.refused)
		case l.zone.First == nil:
			r.sum.Signed++
		default:
			r.sum.Signed++
			r.sum.Changed++
		}
		if l.defect == "" {
			continue
		}
		r.sum.Faults++
		if r.sum.Faults <= maxFaults {
			fmt.Fprintf(r.log, "=== seed %d, family %d, zone %s, signed by Eider with %s\n%s\n",
				r.o.seed, l.family.Number, l.zone.Apex, policy(l.zone.Sign), l.defect)
		}
	}
}
