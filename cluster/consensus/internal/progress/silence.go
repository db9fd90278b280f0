package progress

import "time"

// An outdated node is *silent*, so that resolvers ask the others, but only while an up-to-date node answers in
// its place. Only the leader can know that, so it gives a Permit with each target, which soon expires.

// ReportValidity is the time for which a Permit and a Report count. It spans the loss of one target.
const ReportValidity = 3 * time.Second

// Permit is the leader's word that an outdated node may be silent.
type Permit struct{ given time.Time }

// Set records the decision of a leader that has a quorum.
func (p *Permit) Set(now time.Time, isGiven bool) {
	p.given = time.Time{}
	if isGiven {
		p.given = now
	}
}

// IsValid reports whether the leader has recently given the permit, and has not revoked it.
func (p *Permit) IsValid(now time.Time) bool { return now.Sub(p.given) < ReportValidity }

// Report is what a follower tells the leader about its service. The zero value, which nodes of release 1.7.0
// send, describes a node that serves DNS and cannot replace another one.
type Report struct {
	NoDNS      bool `json:"no_dns,omitempty"`
	IsCurrent  bool `json:"current,omitempty"`
	IsOutdated bool `json:"outdated,omitempty"` // it is silent if it has a Permit
	// CannotQueryLeader means that its last check of a DNS port of the leader has failed.
	CannotQueryLeader bool `json:"cannot_query_leader,omitempty"`
}

// Follower is what the leader knows about another member.
type Follower struct {
	ID         string
	IsVoter    bool
	PortFailed bool // the leader's last check of one of its DNS ports has failed

	Report
	ReportedAt time.Time // zero: it has not responded to this leader
}

func (f *Follower) isRunning(now time.Time) bool { return now.Sub(f.ReportedAt) < ReportValidity }

// HasOutdated reports whether a running follower is outdated.
func HasOutdated(now time.Time, followers []Follower) bool {
	for _, f := range followers {
		if f.IsOutdated && f.isRunning(now) {
			return true
		}
	}
	return false
}

// Permitted returns the IDs of the followers that get a Permit from a sound leader that answers queries.
//
// That leader answers in the place of a voter. The voters may be hidden from resolvers, so a non-voter
// needs another one that is up to date, unless it is the only one that serves DNS.
func Permitted(now time.Time, followers []Follower) map[string]bool {
	serving := 0
	substitutes := map[string]bool{}
	for _, f := range followers {
		if f.CannotQueryLeader && f.isRunning(now) {
			return nil
		}
		if f.IsVoter || f.NoDNS {
			continue
		}

		serving++
		if f.IsCurrent && f.isRunning(now) && !f.PortFailed {
			substitutes[f.ID] = true
		}
	}

	permitted := map[string]bool{}
	for _, f := range followers {
		hasSubstitute := len(substitutes) > 1 || (len(substitutes) == 1 && !substitutes[f.ID])
		if f.IsVoter || serving == 1 || hasSubstitute {
			permitted[f.ID] = true
		}
	}
	return permitted
}
