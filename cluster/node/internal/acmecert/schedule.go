package acmecert

import (
	"crypto/tls"
	"crypto/x509"
	"math/rand/v2"
	"time"
)

// Pauses double with each attempt. Let's Encrypt allows five failed validations, and then one every
// 12 minutes.
const (
	firstPause = time.Minute
	maxPause   = 6 * time.Hour
)

// Intervals between requests for renewal information (RFC 9773, section 4.3).
const (
	minCheckInterval     = time.Minute
	defaultCheckInterval = 6 * time.Hour
	maxCheckInterval     = 24 * time.Hour
)

// interrupted is the Error of a pause from the start of an order until its outcome is known.
const interrupted = "the last order was interrupted"

// pause is the time after an order in which no other one starts. It is stored, so that it outlasts
// a restart. Revision, Directory and Name (the first name) identify the Request that it belongs to.
type pause struct {
	Revision  uint64        `json:"revision"`
	Directory string        `json:"directory"`
	Name      string        `json:"name"`
	Attempts  int           `json:"attempts"`
	Since     time.Time     `json:"since"`
	Length    time.Duration `json:"length"`
	Requested time.Duration `json:"requested"` // by the CA, with Retry-After
	Error     string        `json:"error"`
}

// reset ends the pause and forgets the attempts. The pause still belongs to the same Request.
func (p *pause) reset() { *p = pause{Revision: p.Revision, Directory: p.Directory, Name: p.Name} }

// adopt assigns the pause to r. It ends the pause of a different request, except for a rate limit
// that also applies to r.
func (p *pause) adopt(r Request, now time.Time) {
	isSameOrder := p.Directory == r.CA.Directory && p.Name == r.Names[0]
	switch {
	case isSameOrder && p.Revision == r.Revision: // the same request: the pause continues
	case isSameOrder && p.Requested > 0 && now.Sub(p.Since) < p.Requested: // the wait that the CA asked for remains
		p.Length = 0
	default:
		p.reset()
	}

	p.Revision = r.Revision
	p.Directory = r.CA.Directory
	p.Name = r.Names[0]
}

// begin starts the pause for an attempt. current is the certificate in use, or nil. Certificates that
// last less than a day get shorter pauses, so that several attempts fit into their lifetime.
func (p *pause) begin(now time.Time, current *tls.Certificate) {
	first := firstPause
	limit := maxPause
	if current != nil {
		life := lifetime(current.Leaf)
		first = min(first, life/30)
		limit = min(limit, life/4)
	}

	// The limit of the shift prevents an overflow.
	p.Length = max(time.Second, min(first<<min(p.Attempts, 16), limit))
	p.Since = now
	p.Requested = 0
	p.Error = interrupted
	p.Attempts++
}

func (p *pause) end() time.Time { return p.Since.Add(max(p.Length, p.Requested)) }

// remaining returns the rest of the pause. It restarts a pause that began at a later, wrong time.
func (p *pause) remaining(now time.Time) time.Duration {
	if now.Before(p.Since) {
		p.Since = now
	}
	return p.end().Sub(now)
}

func lifetime(leaf *x509.Certificate) time.Duration { return leaf.NotAfter.Sub(leaf.NotBefore) }

// window is the period in which the CA suggests the renewal. It is zero without a suggestion.
type window struct {
	start, end  time.Time
	retryAfter  time.Duration
	explanation string // a URL
}

// renewal is the plan for replacing a certificate.
type renewal struct {
	At        time.Time `json:"at"`           // when to order the next certificate
	NextCheck time.Time `json:"next_check"`   // when to ask the CA for renewal information
	Start     time.Time `json:"window_start"` // of the window for which At was selected
	End       time.Time `json:"window_end"`
}

// needsCheck reports whether NextCheck is due, or is further ahead than update would set it, as after
// the clock was set back.
func (r *renewal) needsCheck(now time.Time) bool {
	return !now.Before(r.NextCheck) || r.NextCheck.Sub(now) > maxCheckInterval+time.Minute
}

// update schedules the next check, and selects a random time in a new window (RFC 9773, section 4.2).
// At least a sixth of the lifetime remains for failed attempts. Until the CA suggests a window, the
// renewal is planned for when a third remains.
func (r *renewal) update(leaf *x509.Certificate, w window, now time.Time) {
	r.NextCheck = now.Add(defaultCheckInterval)
	if w.retryAfter != 0 {
		r.NextCheck = now.Add(min(max(w.retryAfter, minCheckInterval), maxCheckInterval))
	}

	isNew := !w.start.Equal(r.Start) || !w.end.Equal(r.End)
	switch {
	case w.end.After(w.start) && isNew:
		r.Start = w.start
		r.End = w.end
		r.At = w.start.Add(rand.N(w.end.Sub(w.start)))
		if latest := leaf.NotAfter.Add(-lifetime(leaf) / 6); r.At.After(latest) {
			r.At = latest
		}
	case r.At.IsZero():
		r.At = leaf.NotAfter.Add(-lifetime(leaf) / 3)
	}
}
