package progress

// ReadIndex returns the last committed entry that is meant for the state machine. Target is not
// sufficient for a linearizable read: a follower may apply an entry before the leader does.
// The state includes the entries up to durable. isApplicable reads an entry after it.
func (p Position) ReadIndex(durable uint64, isApplicable func(index uint64) (bool, error)) (uint64, error) {
	for index := min(p.Commit, p.ToApply); index > max(p.Applied, durable); index-- {
		if index == p.ToApply {
			return index, nil
		}
		if ok, err := isApplicable(index); ok || err != nil {
			return index, err
		}
	}
	return p.Applied, nil
}
