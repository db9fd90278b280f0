package progress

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
