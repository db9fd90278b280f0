package alerts

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/alerts/webhook"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// pollInterval is the interval at which a node looks for targets and, if it watches, for problems.
	pollInterval = 10 * time.Second
	// watchAfterDuty is the time for which a node keeps watching after it was responsible. With frequent
	// elections, no node would otherwise see a problem for long enough.
	watchAfterDuty = 2 * time.Minute
)

// Role is the position of a node in its cluster.
type Role int

// The roles. A Leader and a Leaderless node are responsible for messages.
const (
	Starting Role = iota // it lacks the state of the cluster
	Follower
	Leader
	Leaderless
)

// Options connects a Service to its node.
type Options struct {
	ClusterName, Node string

	Cluster settinglist.Cluster
	Secret  *access.Secret
	Role    func() Role
	Term    func() uint64 // of Raft; it is not called while the role is Starting
	Health  func(context.Context) Health

	StateFile string       // has the open problems that this node has reported; empty: they are forgotten at a restart
	CheckDir  func() error // returns an error while StateFile must not be written

	Jobs *scheduling.Jobs
	Log  *slog.Logger
}

// Service manages the targets of a cluster, and sends for one node. It is safe for concurrent use.
type Service struct {
	options Options
	http    *http.Client
	changed chan struct{} // with a buffer of one; makes saveChanges write the StateFile

	mu         sync.Mutex           // never held during a request or an access to a file
	deliveries map[string]*delivery // by the ID of the target
}

// New returns a Service. Except for a Test, it sends nothing before Run.
func New(o Options) *Service {
	return &Service{options: o, http: newHTTPClient(), changed: make(chan struct{}, 1), deliveries: map[string]*delivery{}}
}

// watch is the state of Run.
type watch struct {
	tracker         tracker
	elections       electionCounter
	lastResponsible time.Time
	requests        sync.WaitGroup
}

// Run sends messages and heartbeats until ctx is done.
func (s *Service) Run(ctx context.Context) {
	var w watch
	defer s.startSaving(&w.tracker)()
	defer w.requests.Wait()

	job := s.options.Jobs.Add("sending alerts") // works on the leader, or each node if there is none
	for now := range scheduling.Ticks(ctx, pollInterval) {
		job.Step()
		s.poll(ctx, &w, now)
		job.End()
	}
}

// poll looks at the cluster once, and starts the requests that are due.
func (s *Service) poll(ctx context.Context, w *watch, now time.Time) {
	role := s.options.Role()
	if role == Starting {
		return
	}

	// Leaders that keep crashing do not last long enough to report it, so their followers must.
	elections := w.elections.observe(s.options.Term(), now)
	isResponsible := role != Follower || elections >= crashLoopRestarts
	if isResponsible {
		w.lastResponsible = now
	}

	targets := s.activeTargets()
	owesEnd := s.updateDeliveries(targets)
	mayBecomeResponsible := elections > 0 || now.Sub(w.lastResponsible) < watchAfterDuty
	mustWatch := len(targets) > 0 && (owesEnd || mayBecomeResponsible)

	mayCallHeartbeat := false
	if mustWatch {
		health := s.options.Health(ctx)
		if ctx.Err() != nil { // all nodes seem unreachable
			return
		}
		w.tracker.observe(health, now)

		// The lack of a quorum is critical, too.
		mayCallHeartbeat = s.options.Role() == Leader && !health.stopsHeartbeat(s.hasWorkingWebhook(targets))
	} else {
		w.tracker = tracker{}
	}

	open := w.tracker.open()
	for _, t := range targets {
		s.mu.Lock() // for each target, since Status must not wait until many problems are compared for all
		d := s.deliveries[t.ID]
		switch {
		case t.isHeartbeat() && role != Leader:
			d.failure = nil // the next leader reports its own
		case !d.isReady(now):
		case t.isHeartbeat() && mayCallHeartbeat:
			d.isBusy = true
			d.notBefore = now.Add(heartbeatPause)
			w.requests.Go(func() { s.callHeartbeat(ctx, t, d) })
		case !t.isHeartbeat():
			if m, isDue := d.nextMessage(open, isResponsible, now); isDue {
				d.begin(&m)
				s.noteChange()
				w.requests.Go(func() { s.deliver(ctx, t, d, &m) })
			}
		}
		s.mu.Unlock()
	}
}

// storedTargets returns the targets in the data of this node.
func (s *Service) storedTargets() []target {
	view, _ := settinglist.OrEmpty(s.options.Cluster.View()) // a node without data has none
	defer view.Close()
	return targetList.Sorted(view)
}

func (s *Service) activeTargets() []target {
	return slices.DeleteFunc(s.storedTargets(), func(t target) bool { return t.Paused })
}

// hasWorkingWebhook reports whether one of the targets gets messages, and has not failed to accept the last one.
func (s *Service) hasWorkingWebhook(targets []target) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(targets, func(t target) bool { return !t.isHeartbeat() && s.deliveryOf(t).failure == nil })
}

// updateDeliveries keeps one delivery for each target. It reports whether this node has told any of them
// about a problem that has not ended.
func (s *Service) updateDeliveries(targets []target) (owesEnd bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for id, d := range s.deliveries {
		i := slices.IndexFunc(targets, func(t target) bool { return t.ID == id })
		hasSentMessages := len(d.Reported) > 0 || d.repeatsTest
		if i < 0 || (targets[i].isHeartbeat() && hasSentMessages) {
			delete(s.deliveries, id)
			s.noteChange()
		}
	}

	for _, t := range targets {
		if len(s.deliveryOf(t).Reported) > 0 {
			owesEnd = true
		}
	}
	return owesEnd
}

// deliveryOf returns the delivery of a target, and adds a missing one. The caller holds mu.
func (s *Service) deliveryOf(t target) *delivery {
	d := s.deliveries[t.ID]
	if d == nil {
		d = &delivery{Reported: map[string]monitor.Problem{}}
		s.deliveries[t.ID] = d
	}
	d.host = t.Host
	return d
}

func (s *Service) deliver(ctx context.Context, t target, d *delivery, m *message) {
	m.cluster = s.options.ClusterName
	m.node = s.options.Node
	err := s.send(ctx, t, m)
	if err != nil && ctx.Err() != nil { // the next start repeats it
		return
	}

	s.mu.Lock()
	d.finish(m, err, time.Now())
	s.mu.Unlock()

	s.noteChange()
	s.recordResult(d, err)
	if err == nil {
		s.options.Log.Info("alert sent", slog.String("target", t.Host), slog.String("title", m.title(oneLine)))
	}
}

func (s *Service) callHeartbeat(ctx context.Context, t target, d *delivery) {
	err := s.send(ctx, t, nil)
	if ctx.Err() != nil {
		return
	}

	s.recordResult(d, err)
	s.mu.Lock()
	defer s.mu.Unlock()
	d.isBusy = false
}

// recordResult keeps the result of a request for Status, and logs the first failure in a row. It
// postpones the next request if the target demands that.
func (s *Service) recordResult(d *delivery, err error) {
	s.mu.Lock()
	isFirstFailure := err != nil && d.failure == nil
	host := d.host
	d.failure = err
	if refusal, ok := errors.AsType[statusError](err); ok && time.Until(d.notBefore) < refusal.retryAfter {
		d.notBefore = time.Now().Add(refusal.retryAfter)
	}
	s.mu.Unlock()

	if isFirstFailure {
		s.options.Log.Warn("failed to deliver to an alert target", slog.String("target", host), slog.Any("err", err))
	}
}

// Status returns the numbers of targets, and those to which this node cannot deliver.
func (s *Service) Status() (st monitor.AlertStatus) {
	targets := s.storedTargets()

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range targets {
		switch {
		case t.Paused:
			st.Paused++
		case t.isHeartbeat():
			st.Heartbeats++
		default:
			st.Targets++
		}

		if d := s.deliveries[t.ID]; d != nil && d.failure != nil {
			st.Failures = append(st.Failures, monitor.AlertFailure{ID: t.ID, Host: t.Host, Error: d.failure.Error()})
		}
	}
	return st
}

// Test sends a test message to targets, or calls their heartbeats, from this node.
func (s *Service) Test(ctx context.Context, which webhook.AlertSelection) ([]webhook.AlertTestResult, error) {
	if s.options.Cluster.CatchUp != nil { // with a target that was just added at another node
		s.options.Cluster.CatchUp(ctx)
	}

	view, _ := settinglist.OrEmpty(s.options.Cluster.View())
	targets, err := s.selectTargets(view, which.Target)
	view.Close()
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(targets, func(a, b target) int { return cmp.Compare(a.Host, b.Host) })

	results := make([]webhook.AlertTestResult, len(targets))
	var requests sync.WaitGroup
	for i, t := range targets {
		requests.Go(func() {
			results[i] = webhook.AlertTestResult{AlertTarget: t.describe(), Node: s.options.Node}
			if err := s.testTarget(ctx, t); err != nil {
				results[i].Error = err.Error()
			}
		})
	}
	requests.Wait()
	return results, nil
}

// testTarget tests one target. A failed test message is a failure like any other: health reports it,
// and this node repeats it.
func (s *Service) testTarget(ctx context.Context, t target) error {
	if t.Paused {
		return errors.New("it is paused, so nothing was sent; see `eider alert resume`")
	}

	err := s.send(ctx, t, &message{cluster: s.options.ClusterName, node: s.options.Node, isTest: true})
	if ctx.Err() != nil { // the client has left, which says nothing about the target
		return err
	}

	s.mu.Lock()
	d := s.deliveryOf(t)
	if !t.isHeartbeat() {
		d.repeatsTest = err != nil
	}
	if d.repeatsTest {
		d.notBefore = time.Now().Add(messagePause)
	}
	s.mu.Unlock()

	s.recordResult(d, err)
	return err
}

// openDeliveries returns a copy of the deliveries with open problems.
func (s *Service) openDeliveries() map[string]delivery {
	s.mu.Lock()
	defer s.mu.Unlock()

	open := map[string]delivery{}
	for id, d := range s.deliveries {
		if len(d.Reported) > 0 {
			open[id] = delivery{Reported: maps.Clone(d.Reported), IsUnconfirmed: d.IsUnconfirmed, LastSent: d.LastSent}
		}
	}
	return open
}
