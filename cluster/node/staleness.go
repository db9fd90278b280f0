package node

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/server"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// staleInterval is the interval between measurements. The minimum of the limits is one second.
const staleInterval = 250 * time.Millisecond

// stalenessMonitor passes the *staleness* of the node to the nameserver, so that queries need not
// read the clock. The staleness is the time since the node was last known to be up to date.
type stalenessMonitor struct {
	settings     *Settings
	raft         *deferredRaft
	store        *store.Store
	dns          *server.Server
	directory    *monitor.Directory
	activeConfig func() *activeConfig
	log          *slog.Logger

	startTime time.Time
	exceeded  atomic.Bool // the age of the data exceeds stale_limit, or the EXPIRE field of a zone if that applies
	refuses   atomic.Bool // the node answers no queries, since the age exceeds stale_limit
	outdated  atomic.Bool // the node answers no queries, since it knows that others have newer data
	mu        sync.Mutex  // held during update, which changes of the configuration also call
	minExpire minExpireCache

	hasEarlierCommits atomic.Bool // see awaitEarlierCommits
}

func staleOptions(s config.Stale) server.Stale {
	if s.Answer == config.StaleAnswer {
		return server.Stale{}
	}
	return server.Stale{Limit: s.Limit, Expire: s.Expire, Refuse: s.Answer == config.StaleServfail}
}

// run repeats update until ctx ends.
func (m *stalenessMonitor) run(ctx context.Context) {
	tick := scheduling.NewTicker(staleInterval)
	defer tick.Stop()
	for tick.Wait(ctx) {
		m.update()
	}
}

func (m *stalenessMonitor) update() {
	m.mu.Lock()
	defer m.mu.Unlock()

	age := m.age()
	m.dns.SetStale(age)

	s := m.activeConfig().node.Stale
	if c := m.raft.get(); c != nil {
		c.SetStaleLimit(s.Limit)
		m.directory.SharePortChecks(c)
		m.setOutdated(c.WasReplaced() || (c.MaySilence() && s.Answer != config.StaleAnswer))
	}

	exceedsLimit := s.Limit > 0 && age >= s.Limit
	m.refuses.Store(exceedsLimit && s.Answer == config.StaleServfail)
	m.exceeded.Store(exceedsLimit || (s.Expire && m.hasExpiredZone(age)))
}

// isSilent reports whether the node answers all queries with SERVFAIL, because of the age of its data.
func (m *stalenessMonitor) isSilent() bool { return m.outdated.Load() || m.refuses.Load() }

func (m *stalenessMonitor) setOutdated(outdated bool) {
	if m.outdated.Swap(outdated) == outdated {
		return
	}

	m.dns.SetOutdated(outdated)
	if outdated {
		m.log.Warn("stopped answering from outdated data")
	} else {
		m.log.Info("answering queries again")
	}
}

// awaitEarlierCommits sets hasEarlierCommits once the node has the changes from before its start, or cannot ask for them.
func (m *stalenessMonitor) awaitEarlierCommits(ctx context.Context) {
	select {
	case <-m.raft.ready:
		m.raft.get().AwaitEarlierCommits(ctx)
		m.hasEarlierCommits.Store(true)
	case <-ctx.Done():
	}
}

// age returns the time since this node was last up to date, or 0 if it has no data.
func (m *stalenessMonitor) age() time.Duration {
	if c := m.raft.get(); c != nil {
		if d, ok := c.Staleness(); ok {
			return d
		}
	} else if at := consensus.LastContact(m.settings.Node.DataDir); !at.IsZero() {
		return max(time.Since(at), 0)
	}

	if m.raft.isServing() {
		return time.Since(m.startTime) // the age of the data is unknown
	}
	return 0
}

// hasExpiredZone reports whether any zone is older than the EXPIRE field of its SOA record.
func (m *stalenessMonitor) hasExpiredZone(age time.Duration) bool {
	if age < time.Second {
		return false
	}

	view := m.store.View()
	if view == nil {
		return false
	}
	defer view.Close()
	return m.minExpire.get(view) <= age
}

// minExpireCache caches the shortest EXPIRE value of all zones. Finding it requires a scan of all
// zones. The cache is valid until the state changes, and for at least minExpirePause times the
// duration of the scan.
type minExpireCache struct {
	known     bool
	index     uint64 // index of the view that was scanned
	expire    time.Duration
	notBefore time.Time // earliest time of the next scan
}

// minExpirePause keeps the scans of a changing store at about a hundredth of the time.
const minExpirePause = 100

func (c *minExpireCache) get(view *store.View) time.Duration {
	begin := time.Now()
	if c.known && (c.index == view.Index() || begin.Before(c.notBefore)) {
		return c.expire
	}

	c.known = true
	c.index = view.Index()
	c.expire = math.MaxInt64
	for z := range view.Zones() {
		if set := view.Get(z.ID, z.Apex.Key(), record.TypeSOA); set != nil {
			soa, _ := record.ParseSOA(set.First())
			c.expire = min(c.expire, time.Duration(soa.Expire)*time.Second)
		}
	}

	c.notBefore = begin.Add(minExpirePause * time.Since(begin))
	return c.expire
}
