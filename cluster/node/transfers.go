package node

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// catchUpTimeout limits how long a signed transfer or SOA query waits for earlier committed
// changes. That normally takes milliseconds. Without a quorum, the node answers with its current
// state.
const catchUpTimeout = time.Second

// newTransfers returns the server for AXFR and IXFR.
func (n *Node) newTransfers() *transfer.Server {
	return transfer.New(transfer.Options{
		View:               func() store.Reader { return n.store.View() },
		Access:             n.access,
		CatchUp:            n.barrier.catchUpForQuery,
		FindContext:        n.kerberos.QueryContext,
		Down:               n.withholdsZone,
		Admit:              func(c access.Client, zone record.Zone) bool { return n.copies.Admit(c, zone) },
		SecondsUntilExpiry: n.remainingValidity,
		Now:                n.clock.Time,
		Max:                n.activeConfig().config.Limits.Transfers,
		Rate:               transferRate(&n.activeConfig().config.Limits),
		MaxUDP:             n.settings.Config.Limits.UDPSize,
		PlainThreads:       !n.settings.Config.Limits.TuneThreads,
		Log:                n.log,
		OnRequest:          n.notifies.TransferRequested,
		OnTransfer:         n.notifies.Transferred,
	})
}

// transferRate returns the configured limit in the form of package transfer.
func transferRate(l *config.Limits) int {
	if l.TransferRate == 0 {
		return -1 // unlimited
	}
	return l.TransferRate
}

// remainingValidity returns the time until a secondary zone expires, in seconds.
func (n *Node) remainingValidity(zone uint32) (seconds uint32, ok bool) {
	return n.transfersIn.SecondsUntilExpiry(zone)
}

// readBarrier makes requests wait for committed changes. While isCutOff is set, one goroutine waits instead
// of the queries.
type readBarrier struct {
	settings *Settings
	log      *slog.Logger
	raft     *deferredRaft

	isCutOff atomic.Bool // no leader confirms reads (catchUpForQuery)
}

// catchUp waits until this node has applied all changes committed before the call, or until the
// timeout.
func (b *readBarrier) catchUp(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	_, err := b.raft.ReadIndex(ctx)
	if err != nil {
		b.log.Debug("answering with the current state of this node", slog.Any("err", err))
	}
	return err
}

// catchUpForQuery is called for signed transfers and SOA queries. After a timeout, which usually
// means that there is no quorum, further queries do not wait until a leader confirms reads again.
func (b *readBarrier) catchUpForQuery() {
	if b.isCutOff.Load() {
		return
	}
	if err := b.catchUp(context.Background(), catchUpTimeout); err == nil {
		return
	}

	// Of the queries that time out together, only one starts the goroutine.
	if !b.isCutOff.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer b.isCutOff.Store(false)
		for err := error(nil); !errors.Is(err, consensus.ErrStopped); {
			if err = b.catchUp(context.Background(), time.Minute); err == nil {
				return
			}
		}
	}()
}

// catchUpForEdit is called before changes of settings that all nodes share. It may wait as long as
// the change itself.
func (b *readBarrier) catchUpForEdit(ctx context.Context) {
	_ = b.catchUp(ctx, b.settings.Config.Timeouts.Propose) // the change itself returns the error
}

// keyUses returns the zone settings that refer to each of some TSIG keys.
func (n *Node) keyUses(keys ...record.Name) map[record.Name][]string {
	v := n.store.View()
	defer v.Close()
	return zoneconfig.KeyUses(v, keys...)
}

func (n *Node) countKeyUses() map[string]int {
	v := n.store.View()
	defer v.Close()
	return zoneconfig.CountKeyUses(v)
}

// currentAccess returns the current keys and access rules.
func (n *Node) currentAccess() *access.Snapshot {
	v := n.store.View()
	defer v.Close()
	return n.access.At(v)
}

// applied is called with changed zones after a change was applied, before its proposer receives the
// result. mayBeIncomplete means that any other zone may have changed, for example after a snapshot.
func (n *Node) applied(zones []record.ZoneSerial, mayBeIncomplete bool) {
	n.follower.stateChanged(mayBeIncomplete)
	n.transfersIn.Changed(zones, mayBeIncomplete)
	n.notifies.Changed(zones, mayBeIncomplete)
}

// newNotifies returns the component that notifies secondaries while this node is the leader.
func (n *Node) newNotifies() *notify.Sender {
	sender := notify.NewSender(notify.Options{
		View: func() store.Reader { return n.store.View() }, Access: n.currentAccess, Leading: n.leadsOnline, Offline: n.settings.offline,
		Served: func(ctx context.Context, index uint64) { n.admin.Served(ctx, index) },
		IsOwn:  n.directory.IsMemberAddress, Sources: n.settings.Node.SourceAddrs, Leader: n.raft.requestFromLeader, Log: n.log,
		Jobs: n.settings.Jobs,

		IsPublic: poolcheck.IsPublic,
		LookUp:   func(ctx context.Context, name string) ([]netip.Addr, error) { return n.resolvers().LookUp(ctx, name) },
		Propose: func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
			return n.proposer.Propose(ctx, changes)
		},

		HeldCatalogs: func() map[record.Name][]netip.AddrPort { return n.copies.HeldCatalogs() }, // copies is created later
	})
	sender.SetRate(n.activeConfig().config.Limits.NotifyRate)
	return sender
}

// withholdsZone reports whether a zone must not be transferred. A secondary would keep wrong data
// after the repair of this node, since the serial stays the same. A new one would serve outdated data.
func (n *Node) withholdsZone(zone uint32) bool {
	c := n.raft.get()
	return n.dns.IsZoneExpired(zone) || n.stale.outdated.Load() || (c != nil && c.DiffersFromMajority())
}

// catalogsIn returns all catalogs. It reads the settings of all zones.
func catalogsIn(view *store.View) (catalogs []record.Name) {
	for zone := range view.ZoneSettings(record.ZoneCatalog) {
		catalogs = append(catalogs, zone.Apex)
	}
	return catalogs
}

// sendersOf returns the primaries in a value of record.ZoneSecondary.
func sendersOf(value []byte) (senders []access.Sender) {
	primaries, _ := secondary.DecodePrimaries(value) // package secondary reports an invalid value
	for _, p := range primaries {
		senders = append(senders, access.Sender{From: p.Addr.Addr(), Key: p.Key})
	}
	return senders
}
