package progress

import "cmp"

// History describes the entries that a node cannot give up. The histories of a cluster only conflict
// after a disk has lost committed entries. The zero value conflicts with none.
type History struct {
	Applied Terms  `json:"applied,omitempty"`
	Led     Terms  `json:"led,omitempty"`  // the whole log, if the node leads Term
	Term    uint64 `json:"term,omitempty"` // the current term, read after Applied; 0: Raft is not running
}

// lacks returns an index from which h lacks entries that other has applied, or 0. A leader has all
// entries that were committed up to its term.
func (h History) lacks(other History) uint64 {
	if index := h.Applied.Conflict(other.Applied); index != 0 || other.Term == 0 || other.Term > h.Term {
		return index
	}
	return h.Led.Conflict(other.Applied)
}

// Conflict returns an index at which two nodes cannot both keep their history, or 0.
func (h History) Conflict(other History) uint64 { return cmp.Or(h.lacks(other), other.lacks(h)) }

// Member is a node that has reported its history.
type Member struct {
	History
	IsVoter bool
}

// Verdict is the result of Judge.
type Verdict int

// A node that has lost keeps its entries, and the cluster continues without it. If it is undecided,
// it must wait for more voters.
const (
	Continue Verdict = iota
	Lost
	Undecided
)

// Judge decides whether the first of the members may continue, in a cluster with a number of voters.
// Otherwise, it returns the index of the conflict. An election cannot decide this: the longest log
// may be one that a majority refuses.
func Judge(members []Member, voters int) (Verdict, uint64) {
	majorities := func(h History) (agrees, refuses bool) {
		with := 0
		against := 0
		for _, m := range members {
			if m.IsVoter && h.Conflict(m.History) == 0 {
				with++
			} else if m.IsVoter {
				against++
			}
		}
		return with > voters/2, against > voters/2
	}

	own := members[0].History
	isAccepted, isRefused := majorities(own)
	var undecided uint64
	for _, m := range members[1:] {
		index := own.Conflict(m.History)
		if index == 0 {
			continue
		}

		bothHaveChanges := own.Applied.Conflict(m.Applied) != 0
		isOtherAccepted, isOtherRefused := majorities(m.History)
		isConflictingLeader := len(m.Led) > 0 && m.lacks(own) != 0
		mayPrevail := !isOtherRefused && (isOtherAccepted || !bothHaveChanges)
		mustFollow := isConflictingLeader && mayPrevail
		if isRefused || mustFollow {
			return Lost, index
		}
		if bothHaveChanges && !isAccepted {
			undecided = index
		}
	}

	if undecided != 0 {
		return Undecided, undecided
	}
	return Continue, 0
}

// Truncation is a request of Raft to delete the entries From to To of a log.
type Truncation struct {
	From, To    uint64
	First, Last uint64 // of the log
	Applied     uint64
	// Superseded is set if the state comes from a snapshot that the log does not lead to. Its
	// entries are then not those that were applied.
	Superseded bool
	// MayCompact is set if a snapshot includes From, or has just been installed.
	MayCompact bool
}

// DropsApplied reports whether a leader is replacing entries that the node has applied. These were
// committed, so the leader has lost acknowledged changes. Compaction starts at the first entry.
func (t Truncation) DropsApplied() bool {
	isConflict := (t.From > t.First || !t.MayCompact) && t.To >= t.Last
	return isConflict && t.From <= t.Applied && !t.Superseded
}
