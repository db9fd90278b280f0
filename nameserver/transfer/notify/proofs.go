package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// The NS records of a zone may name servers that are not its secondaries (name_servers.go). Such a
// server proves to be a secondary by transferring the zone from its own address. An equal serial
// proves nothing, since two providers may load the same file.
//
// The node that serves the transfer stores this *proof* in [record.ZoneProvenServers], so that
// later leaders and backups have it. This takes one change for each zone and server.

// proofTimeout is the timeout for storing proofs, which includes an election.
const proofTimeout = 10 * time.Second

// provenServers is the value of record.ZoneProvenServers, stored as JSON: addresses by name.
type provenServers map[string][]netip.Addr

func decodeProven(value []byte) (servers provenServers) {
	if value != nil {
		_ = json.Unmarshal(value, &servers) // an invalid value proves nothing
	}
	return servers
}

// proof is the observation that an address has transferred a zone.
type proof struct {
	apex record.Name // lower case
	addr netip.Addr
}

// Transferred reports that a client has got a zone. It never blocks.
func (s *Sender) Transferred(zone record.Zone, to netip.Addr) {
	s.addProof(proof{apex: zone.Apex.Lower(), addr: to.Unmap()}, time.Now())
}

func (s *Sender) addProof(p proof, seenAt time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.proofs == nil {
		s.proofs = map[proof]time.Time{}
	}
	if len(s.proofs) < maxJobs {
		s.proofs[p] = seenAt
	}
}

// takeProofs removes up to scanStepSize of the reported proofs, and returns them with their times.
func (s *Sender) takeProofs() map[proof]time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()

	taken := map[proof]time.Time{}
	for p, seenAt := range s.proofs {
		if len(taken) == scanStepSize {
			break
		}
		taken[p] = seenAt
		delete(s.proofs, p)
	}
	return taken
}

// storeProofs stores the reported proofs in the background, one batch at a time.
func (st *senderState) storeProofs(ctx context.Context) {
	s := st.sender
	if s.isStoringProofs.Load() {
		return
	}
	proofs := s.takeProofs()
	if len(proofs) == 0 || s.options.Propose == nil {
		return
	}

	s.isStoringProofs.Store(true)
	st.background.Go(func() {
		defer s.isStoringProofs.Store(false)
		if changes := s.verifyProofs(ctx, s.newProofs(proofs)); len(changes) > 0 {
			ctx, cancel := context.WithTimeout(ctx, proofTimeout)
			defer cancel()
			_, _ = s.options.Propose(ctx, changes) // the proofs stay reported, so a failed change is repeated
		}
	})
}

// newProof is a proof that is not stored yet. It is reported again until a view shows it as stored or
// useless, which repeats failed lookups and changes for up to unprovenTime.
type newProof struct {
	proof
	seenAt time.Time
	zone   record.Zone
	to     Target
	change record.Change // the change that stores the proof
}

// newProofs returns the proofs that concern an unproven server, at most one for each zone.
func (s *Sender) newProofs(proofs map[proof]time.Time) (out []newProof) {
	view := s.options.View()
	defer view.Close()

	hasChange := map[record.Name]bool{}
	for p, seenAt := range proofs {
		zone, exists := view.FindZone(p.apex)
		if !exists || time.Since(seenAt) > unprovenTime {
			continue
		}

		r := s.recipients(view, zone)
		to := furtherServer{addr: p.addr}.target()
		isNew := slices.Contains(r.unproven, to)
		if !isNew || hasChange[p.apex] {
			if isNew || r.isPending || r.hasFailed {
				s.addProof(p, seenAt)
			}
			continue
		}

		servers := provenServers{}
		for _, server := range r.further {
			if server.addr == p.addr || server.isProven {
				servers[server.name.String()] = append(servers[server.name.String()], server.addr)
			}
		}
		value, err := json.Marshal(servers)
		if err != nil || len(value) > record.MaxSetting {
			continue
		}

		hasChange[p.apex] = true
		previous := bytes.Clone(view.ZoneSetting(p.apex, record.ZoneProvenServers))
		out = append(out, newProof{proof: p, seenAt: seenAt, zone: zone, to: to, change: record.Change{
			Pre: []record.Precondition{record.ZoneSettingIs(p.apex, record.ZoneProvenServers, previous)},
			Ops: []record.Op{record.SetZoneSettingOp(p.apex, record.ZoneProvenServers, value)},
		}})
	}
	return out
}

// verifyProofs returns the changes for the servers that answer an SOA query. Any other server would
// always seem to be behind, so its proof is discarded.
func (s *Sender) verifyProofs(ctx context.Context, proofs []newProof) (changes []record.Change) {
	statuses := make([]soaStatus, len(proofs))
	var queries sync.WaitGroup
	for i, p := range proofs {
		queries.Go(func() { statuses[i] = s.querySOA(ctx, p.zone, p.to) })
	}
	queries.Wait()

	for i, p := range proofs {
		mayBeLoading := statuses[i].cause == CauseExpired
		if statuses[i].hasSerial || mayBeLoading {
			s.addProof(p.proof, p.seenAt)
			changes = append(changes, p.change)
		}
	}
	return changes
}
