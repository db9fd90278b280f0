package consensus

// waitingLock is a mutex that may be held while waiting for other nodes. With a sync.Mutex, that
// would stop the clock of tests in virtual time. Its capacity is 1.
type waitingLock chan struct{}

func (l waitingLock) Lock()   { l <- struct{}{} }
func (l waitingLock) Unlock() { <-l }

func (l waitingLock) TryLock() bool {
	select {
	case l <- struct{}{}:
		return true
	default:
		return false
	}
}
