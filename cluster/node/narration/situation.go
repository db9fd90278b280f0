package narration

import (
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
)

const (
	// readmissionTime is the time for which a node still counts after it has left Raft's configuration.
	// The leader removes a node with a new disk before it admits it, which must not yield "2 of 2".
	readmissionTime = 15 * time.Second
	// rejectionTime is the time after which failed handshakes are reported. A node also rejects
	// connections while it waits for its admission.
	rejectionTime = 20 * time.Second
)

// situation is the part of the cluster's status that sentences describe. Lists contain sorted node IDs.
type situation struct {
	members []string
	up      []string
	leader  string // "": none

	missing []string // voters that do not run, and would vote if they did
	needed  int      // the number of further votes that a majority requires

	unadmitted []string // running nodes that cannot vote, and have no leader to admit them

	obstacle   string            // why this node takes no part, unless it only waits for missing voters
	rejections map[string]string // errors of lasting handshake failures, by node

	isTransitional bool
}

// works reports whether this node can make changes.
func (s *situation) works() bool { return s.leader != "" && s.obstacle == "" }

// equal ignores the wording of errors, which may contain ports or times.
func (s *situation) equal(other *situation) bool {
	sameNodes := slices.Equal(s.members, other.members) && slices.Equal(s.up, other.up) && slices.Equal(s.missing, other.missing)
	sameState := s.leader == other.leader && s.needed == other.needed && (s.obstacle == "") == (other.obstacle == "")
	sameNodes = sameNodes && slices.Equal(s.unadmitted, other.unadmitted)
	return sameNodes && sameState && s.isTransitional == other.isTransitional
}

// observer derives situations from samples of the status.
type observer struct {
	node    *Node
	members map[string]*member
}

// member is the latest information about a node.
type member struct {
	consensus.NodeStatus
	listedAt      time.Time // of the last sample that contained it
	rejectedSince time.Time // zero unless its handshake fails
	isVoter       bool      // by its last response, or by the configuration file
}

func newObserver(node *Node) *observer { return &observer{node: node, members: map[string]*member{}} }

func (m *member) runsRaft() bool {
	return m.Reachable && slices.Contains([]string{"leader", "follower", "candidate"}, m.Status.State)
}

// isUp is false for a node that still waits for its vote: after "3 of 3", any node may fail.
func (m *member) isUp() bool {
	awaitsVote := m.Status.ToVote && !m.Status.Voter
	return m.runsRaft() && !m.Status.IsCatchingUp && !awaitsVote
}

func (m *member) rejects() bool {
	return m.Failure == consensus.FailureHandshake || m.Failure.ConcernsValidity()
}

func (m *member) awaitsAdmission() bool {
	return m.NeedsAdmission && m.Failure == consensus.FailureHandshake
}

// record updates the members from a sample.
func (o *observer) record(statuses []consensus.NodeStatus) {
	for i := range statuses {
		id := statuses[i].ID
		if o.members[id] == nil {
			configured, err := o.node.Config.Node(id)
			o.members[id] = &member{isVoter: err != nil || configured.Voter}
		}

		m := o.members[id]
		m.NodeStatus = statuses[i]
		m.listedAt = time.Now()
		if m.runsRaft() {
			m.isVoter = m.Status.Voter
		}

		switch {
		case !m.rejects():
			m.rejectedSince = time.Time{}
		case m.rejectedSince.IsZero():
			m.rejectedSince = time.Now()
		}
	}

	maps.DeleteFunc(o.members, func(_ string, m *member) bool { return time.Since(m.listedAt) > readmissionTime })
}

// situationOf returns the situation after a sample.
func (o *observer) situationOf(statuses []consensus.NodeStatus) *situation {
	o.record(statuses)
	self := o.members[o.node.ID]

	s := &situation{members: slices.Collect(maps.Keys(o.members)), leader: self.Status.Leader, rejections: map[string]string{}}
	config.SortIDs(s.members)
	for _, id := range s.members {
		m := o.members[id]
		if m.isUp() {
			s.up = append(s.up, id)
		}

		switch {
		case !self.runsRaft() || !m.rejects():
		case m.awaitsAdmission() && s.leader == "":
			s.unadmitted = append(s.unadmitted, id)
			m.rejectedSince = time.Time{} // the next leader needs a moment to admit it
		case time.Since(m.rejectedSince) >= rejectionTime:
			s.rejections[id] = m.Error
		}
	}

	s.missing, s.needed = o.missingVoters(statuses)
	s.obstacle = o.obstacle(s.needed)

	switch {
	case s.obstacle != "":
		s.isTransitional = true
	case s.leader == "":
		s.isTransitional = s.needed == 0
	default:
		s.isTransitional = s.needed > 0 || !slices.Contains(s.up, s.leader)
	}
	return s
}

// missingVoters returns situation.missing and situation.needed.
func (o *observer) missingVoters(statuses []consensus.NodeStatus) (missing []string, needed int) {
	// A node that is not a member yet learns only from a rejection that another one runs.
	countsRejections := !o.members[o.node.ID].runsRaft()

	running := 0
	unadmitted := 0
	for i := range statuses {
		m := o.members[statuses[i].ID]
		hasStarted := m.Reachable || m.rejects()
		switch {
		case !m.isVoter:
		case m.runsRaft(), countsRejections && hasStarted:
			running++
		case m.NeedsAdmission:
			unadmitted++
		default:
			missing = append(missing, m.ID)
		}
	}

	majority := (running+unadmitted+len(missing))/2 + 1
	return missing, min(max(majority-running, 0), unadmitted+len(missing))
}

// obstacle returns situation.obstacle.
func (o *observer) obstacle(needed int) string {
	self := o.members[o.node.ID]
	conf := o.node.Config
	bootstrapsFromList := len(conf.Join) == 0 && conf.Expect == 0 && !conf.NoBootstrap
	isNew := self.Status.State != "failed" && self.Status.Applied == 0

	switch {
	case self.isUp(), self.runsRaft() && self.Status.Leader == "":
		return ""
	case self.runsRaft():
		return "this node is catching up with the cluster"
	case needed > 0 && isNew && bootstrapsFromList:
		return ""
	case self.Status.Reason != "":
		return self.Status.Reason
	}
	return "this node is starting"
}
