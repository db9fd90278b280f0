package secondary

import "time"

// Replan refreshes all zones soon, like a new leader. Call it after a step of the agreed time, by
// which zones may expire long before their next refresh.
func (p *Puller) Replan() {
	now := p.options.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.tasks {
		if t.refreshing {
			t.refreshAgain = true // its expiration may be based on the previous time
		} else if soon := now.Add(time.Duration(p.options.Rand() * float64(takeOverTime))); soon.Before(t.next) {
			p.schedule(t, soon)
		}
	}
}
