package node

import (
	"context"
	"encoding/binary"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/sleep"
)

const (
	// deletedZonesInterval is the interval at which the leader updates the limits for deleted
	// zones, removes expired ones, and continues pending serial jumps.
	deletedZonesInterval = 10 * time.Second
)

// keepDeletedZones applies the leader's configuration for deleted zones to the cluster, for one term.
// Every log entry removes expired zones; if there are no other changes, it adds an entry.
func (j *leaderJobs) keepDeletedZones(term context.Context) {
	jump := serialJump{resources: j.resources}
	job := j.settings.Jobs.Add("expiring deleted zones")
	defer job.End()
	for {
		job.Step()
		if !sleep.For(term, deletedZonesInterval) { // first, since a new leader may not have applied all entries
			return
		}
		jump.run(term)
		if op, due := j.deletedZonesOp(j.clock.Time()); due && term.Err() == nil {
			if _, err := j.proposer.Propose(term, []record.Change{{Ops: []record.Op{op}}}); err != nil {
				j.log.Debug("failed to set the limits for deleted zones", slog.Any("err", err)) // retried at the next tick
			}
		}
	}
}

// deletedZonesOp returns the operation to propose, and whether it is necessary now.
func (j *leaderJobs) deletedZonesOp(now time.Time) (op record.Op, due bool) {
	view := j.store.View()
	defer view.Close()
	if level := view.Setting(record.SettingLevel); len(level) != 2 || binary.BigEndian.Uint16(level) < record.UndeleteLevel {
		return op, false
	}
	limits := j.settings.Config.Limits
	want := record.KeptBounds{Age: uint32(limits.DeletedFor / time.Second), Octets: uint64(limits.DeletedMemory)}
	have, _ := record.DecodeKeptBounds(view.Setting(record.SettingKept))
	op = record.Op{Kind: record.OpSetting, Type: record.SettingKept, Data: [][]byte{want.Append(nil)}}
	at, kept := view.KeptDue()
	return op, have != want || kept && !now.Before(at)
}
