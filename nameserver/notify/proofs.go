package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Any node may see that a further server (name_servers.go) is a secondary, since it may serve the
// transfer. That node stores the proof in record.ZoneProvenServers, so that later leaders and backups have
// it. This takes one change for each zone and server.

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

// proof is the observation that an address gets a zone from the cluster.
type proof struct {
	apex record.Name // lower case
	addr netip.Addr

	// isIndirect means that the server has only moved to serial. That counts once any client has transferred
	// this version, since a second provider reaches the same serial by the same edit.
	isIndirect bool
	serial     uint32
}

// Transferred reports an authorized request for a whole zone. It never blocks.
func (s *Sender) Transferred(zone record.Zone, to netip.Addr) {
	s.addProof(proof{apex: zone.Apex.Lower(), addr: to.Unmap()}, time.Now())
	s.addTransfers(map[string]uint32{zone.Apex.Lower().String(): zone.Serial})
}

// addTransfers records the serials that a node has transferred, by zone.
func (s *Sender) addTransfers(serials map[string]uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.transfers == nil || len(s.transfers) >= maxRecent {
		s.transfers = map[string]uint32{}
	}
	maps.Copy(s.transfers, serials)
}

// takeTransfers removes some of these serials, for a follower's report to the leader.
func (s *Sender) takeTransfers() map[string]uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return takeSome(s.transfers)
}

// isConclusive reports whether a proof needs no further transfer.
func (s *Sender) isConclusive(p proof) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	transferred, ok := s.transfers[p.apex.String()]
	return !p.isIndirect || (ok && !record.SerialLess(transferred, p.serial))
}

// takeSome moves up to scanStepSize entries to a new map.
func takeSome[K comparable, V any](from map[K]V) map[K]V {
	taken := map[K]V{}
	for key, value := range from {
		if len(taken) == scanStepSize {
			break
		}
		taken[key] = value
		delete(from, key)
	}
	return taken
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

// takeProofs removes some of the reported proofs, and returns them with their times.
func (s *Sender) takeProofs() map[proof]time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return takeSome(s.proofs)
}

// observeSerial reports an unproven server that has moved to a serial of which it was notified. An equal
// serial alone proves nothing: two providers may have loaded the same file.
func (st *senderState) observeSerial(j *job, current uint32, now time.Time) {
	if !j.isUnproven || !j.status.hasSerial {
		return
	}

	shown := j.status.serial
	earlier, wasShown := st.unprovenSerials.byJob[j.jobKey]
	isOurs := shown == current || shown == j.notifiedSerial
	if wasShown && isOurs && record.SerialLess(earlier.serial, shown) {
		st.sender.addProof(proof{apex: j.apex, addr: j.to.Addr.Addr(), isIndirect: true, serial: shown}, now)
	}
	st.unprovenSerials.add(j.jobKey, shown, now)
}

func (s *Sender) canStoreProofs() bool {
	view := complete(s.options.View())
	defer view.Close()
	return s.options.Propose != nil && record.ClusterLevel(view) >= record.Level13
}

// storeProofs stores the reported proofs in the background, one batch at a time.
func (st *senderState) storeProofs(ctx context.Context) {
	s := st.sender
	if s.isStoringProofs.Load() {
		return
	}
	proofs := s.takeProofs()
	if len(proofs) == 0 || !s.canStoreProofs() {
		return
	}

	s.isStoringProofs.Store(true)
	st.background.Go(func() {
		defer s.isStoringProofs.Store(false)
		if changes := s.changesFor(proofs); len(changes) > 0 {
			ctx, cancel := context.WithTimeout(ctx, proofTimeout)
			defer cancel()
			_, _ = s.options.Propose(ctx, changes) // see changesFor
		}
	})
}

// changesFor returns the changes that store proofs. It reports a proof again until a view shows it as
// stored or useless, which repeats failed lookups and changes for up to unprovenTime.
func (s *Sender) changesFor(proofs map[proof]time.Time) (changes []record.Change) {
	view := s.options.View()
	defer view.Close()

	hasChange := map[record.Name]bool{}
	for p, seenAt := range proofs {
		zone, exists := view.FindZone(p.apex)
		if !exists || time.Since(seenAt) > unprovenTime {
			continue
		}

		r := s.recipients(view, zone)
		isNew := slices.Contains(r.unproven, furtherServer{addr: p.addr}.target())
		if isNew || r.isPending || r.hasFailed {
			s.addProof(p, seenAt)
		}
		if !isNew || hasChange[p.apex] || !s.isConclusive(p) {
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
		changes = append(changes, record.Change{
			Pre:   []record.Precondition{record.ZoneSettingIs(p.apex, record.ZoneProvenServers, previous)},
			Ops:   []record.Op{record.SetZoneSettingOp(p.apex, record.ZoneProvenServers, value)},
			Level: record.Level13,
		})
	}
	return changes
}
