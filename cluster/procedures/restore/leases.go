package restore

import (
	"context"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/store/record"
)

// readClocks compares the clocks of the nodes: that of the host of the command may be wrong.
func (s *attributeSteps) readClocks(ctx context.Context) error {
	begin := time.Now()
	st, err := s.node.Cluster(ctx)
	if err != nil {
		return err
	}
	s.clocks = leases.Comparison{Begin: begin, End: time.Now()}
	for i := range st.Nodes {
		if clock := st.Nodes[i].Clock; !clock.IsZero() {
			s.clocks.Clocks = append(s.clocks.Clocks, clock)
		}
	}
	if len(s.clocks.Clocks) == 0 { // the comparison needs at least one
		s.clocks.Clocks = []time.Time{s.clocks.End}
	}
	s.startTime = s.clocks.Now().Latest
	return nil
}

// hasLeases reports whether a zone is restored with any lease.
func (s *attributeSteps) hasLeases(zone *savedZone) bool {
	if !s.restoresOwnership(zone) {
		return false
	}
	if zone.deletedVersion != nil {
		for set := range s.ownableRRsets(zone) {
			if s.savedOwnerships(zone, set.Name, set.Type).FirstExpiry() != 0 {
				return true
			}
		}
		return false
	}
	for set := range s.view.Ownerships(zone.Apex, "") {
		if set.Ownerships.FirstExpiry() != 0 {
			return true
		}
	}
	return false
}

// startGracePeriod gives clients time to renew the leases that have ended since the backup.
func (s *attributeSteps) startGracePeriod(ctx context.Context) error {
	if !slices.ContainsFunc(s.zones, s.hasLeases) {
		return nil
	}
	return s.propose(ctx, "grace period for leases", []record.Op{leases.GraceOp(s.clocks.Now().Latest.Add(leases.MaxGrace))})
}
