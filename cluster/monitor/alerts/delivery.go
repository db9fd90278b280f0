package alerts

import (
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
)

const (
	// messagePause is the minimum time between the end of a request to a target and the next message.
	messagePause = time.Minute
	// heartbeatPause is the minimum time between the starts of two calls. It ends between two polls, so
	// that a late poll does not lengthen the interval of a minute.
	heartbeatPause = time.Minute - pollInterval/2
	// reminderInterval is the time after which open problems are sent again.
	reminderInterval = 24 * time.Hour
)

// delivery is the state of one target at this node. There is no queue: each message is the difference
// between the open problems and Reported. The exported fields outlast a restart.
type delivery struct {
	// Reported has the problems, by key, that the target has received or may have received as open.
	Reported map[string]monitor.Problem `json:"told"`
	// IsUnconfirmed means that the last message has failed, or is under way.
	IsUnconfirmed bool      `json:"unconfirmed,omitempty"`
	LastSent      time.Time `json:"last_sent,omitzero"`

	host        string
	isBusy      bool      // a request is under way
	notBefore   time.Time // of the next request
	failure     error     // of the last request
	repeatsTest bool      // a test has failed, and nothing has arrived since
}

func (d *delivery) isReady(now time.Time) bool { return !d.isBusy && !now.Before(d.notBefore) }

// nextMessage returns the message that is due, if any. A node that is not responsible only completes
// its earlier messages: it retries them, and reports the end of their problems.
func (d *delivery) nextMessage(open []monitor.Problem, isResponsible bool, now time.Time) (m message, isDue bool) {
	ended := maps.Clone(d.Reported)
	for _, p := range open {
		key := p.Key()
		delete(ended, key)
		if d.Reported[key].Severity.ExitStatus() < p.Severity.ExitStatus() {
			m.begun = append(m.begun, p)
		} else {
			m.ongoing = append(m.ongoing, p)
		}
	}

	for _, key := range slices.Sorted(maps.Keys(ended)) {
		m.ended = append(m.ended, ended[key])
	}

	switch {
	case d.IsUnconfirmed, len(m.ended) > 0, isResponsible && len(m.begun) > 0:
	case isResponsible && len(open) > 0 && now.Sub(d.LastSent) >= reminderInterval:
		m.isReminder = true
	case d.repeatsTest:
		m = message{isTest: true}
	default:
		return m, false
	}
	return m, true
}

// begin records that a message is under way. Its problems count as told even if it fails, so that a
// problem that ends before the target returns is still reported.
func (d *delivery) begin(m *message) {
	d.isBusy = true
	if m.isTest {
		return
	}

	d.IsUnconfirmed = true
	for _, p := range slices.Concat(m.begun, m.ongoing) {
		// The texts would multiply the size of the state file.
		d.Reported[p.Key()] = monitor.Problem{Code: p.Code, Severity: p.Severity, Node: p.Node, Zone: p.Zone, Subject: p.Subject}
	}
}

// finish records the result of a message.
func (d *delivery) finish(m *message, err error, now time.Time) {
	d.isBusy = false
	d.notBefore = now.Add(messagePause)
	if err != nil {
		return
	}

	d.repeatsTest = false
	if m.isTest {
		return
	}

	d.IsUnconfirmed = false
	d.LastSent = now
	for _, p := range m.ended {
		delete(d.Reported, p.Key())
	}
}
