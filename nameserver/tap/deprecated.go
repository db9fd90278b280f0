package tap

// Listened is the former name of HasSubscribers.
//
// Deprecated: Use HasSubscribers.
func (s *Set) Listened() bool { return s.HasSubscribers() }

// Miss is the former name of AddLost.
//
// Deprecated: Use AddLost.
func (t *Tap) Miss(n int) { t.AddLost(n) }

// Pause is the former name of PollInterval.
//
// Deprecated: Use PollInterval.
const Pause = PollInterval
