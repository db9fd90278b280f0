package record

// Work that is too large for one change is applied as a load, or split. The proposer can measure
// the encoded change, but only the leader can count the signatures that it needs.

// TooLarge reports whether c exceeds a limit of Fits, or leaves less than room bytes for the
// preconditions and markers that are added on its way to the log.
func (c *Change) TooLarge(room int) bool {
	p := c.proposal()
	return p.checkLimits() != nil || p.Size()+room > p.maxSize()
}

// TooLarge reports whether a change was refused only because of its size. Nothing was applied. A load
// in its place must be sent in parts, since only open loads are signed incrementally.
func (r Result) TooLarge() bool { return r.Cause == CauseSignatures }
