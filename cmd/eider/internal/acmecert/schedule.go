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

const interrupted = "the last order was interrupted"

// pause is the time after an order in which no other one starts.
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

func (p *pause) reset() { *p = pause{Revision: p.Revision, Directory: p.Directory, Name: p.Name} }

// adopt ends the pause of an earlier request, except for a rate limit that also applies to r.
func (p *pause) adopt(r Request, now time.Time) {
	isSameOrder := p.Directory == r.CA.Directory && p.Name == r.Names[0]
	switch {
	case isSameOrder && p.Revision == r.Revision:
	case isSameOrder && p.Requested > 0 && now.Sub(p.Since) < p.Requested:
		p.Length = 0
	default:
		p.reset()
	}
	p.Revision = r.Revision
	p.Directory = r.CA.Directory
	p.Name = r.Names[0]
}

// begin starts the pause for an attempt. Certificates that last less than a day get shorter pauses.
func (p *pause) begin(now time.Time, current *tls.Certificate) {
	first := firstPause
	limit := maxPause
	if current != nil {
		life := lifetime(current.Leaf)
		first = min(first, life/30)
		limit = min(limit, life/4)
	}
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
	At        time.Time `json:"at"`
	NextCheck time.Time `json:"next_check"`
	Start     time.Time `json:"window_start"`
	End       time.Time `json:"window_end"`
}

func (r *renewal) needsCheck(now time.Time) bool {
	return !now.Before(r.NextCheck) || r.NextCheck.Sub(now) > maxCheckInterval+time.Minute
}

// update selects a random time in a new window (RFC 9773, section 4.2), but leaves time for failures.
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
