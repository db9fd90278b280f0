package node

import (
	"context"
	"encoding/binary"
	"log/slog"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// deletedZonesInterval is the interval at which the leader updates the limits for deleted
	// zones, removes expired ones, and continues pending serial jumps.
	deletedZonesInterval = 10 * time.Second
	// deletedZonesLevel is the first feature level that retains deleted zones.
	deletedZonesLevel = 4
)

// deletedZonesKeeper applies the leader's configuration for deleted zones to the cluster. Every log
// entry removes expired zones; if there are no other changes, the keeper adds an entry. It also
// runs the undo of unconfirmed changes, and the clock that both depend on.
type deletedZonesKeeper struct {
	n       *Node
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func (n *Node) keepDeletedZones() *deletedZonesKeeper {
	ctx, cancel := context.WithCancel(context.Background())
	k := &deletedZonesKeeper{n: n, cancel: cancel}
	k.running.Go(func() { k.run(ctx) })
	k.running.Go(func() { n.clock.Run(ctx) })
	k.running.Go(func() { n.undoExpiredTrials(ctx) })
	return k
}

// close stops the keeper and cancels a running proposal.
func (k *deletedZonesKeeper) close() {
	k.cancel()
	k.running.Wait()
}

func (k *deletedZonesKeeper) run(ctx context.Context) {
	leaps := serialJump{n: k.n}
	tick := time.NewTicker(deletedZonesInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		leaps.run(ctx)
		if op, due := k.due(k.n.clock.Time()); due && k.n.isLeader() {
			if _, err := k.n.proposer.Propose(ctx, []record.Change{{Ops: []record.Op{op}}}); err != nil {
				k.n.log.Debug("failed to set the limits for deleted zones", slog.Any("err", err)) // retried at the next tick
			}
		}
	}
}

// due returns the operation to propose, and whether it is necessary now.
func (k *deletedZonesKeeper) due(now time.Time) (op record.Op, due bool) {
	view := k.n.store.View()
	defer view.Close()
	if level := view.Setting(record.SettingLevel); len(level) != 2 || binary.BigEndian.Uint16(level) < deletedZonesLevel {
		return op, false
	}
	limits := k.n.settings.Config.Limits
	want := record.KeptBounds{Age: uint32(limits.DeletedFor / time.Second), Octets: uint64(limits.DeletedMemory)}
	have, _ := record.DecodeKeptBounds(view.Setting(record.SettingKept))
	op = record.Op{Kind: record.OpSetting, Type: record.SettingKept, Data: [][]byte{want.Append(nil)}}
	at, kept := view.KeptDue()
	return op, have != want || kept && !now.Before(at)
}
