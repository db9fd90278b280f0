package node

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// deletedZonesInterval is the interval at which the leader updates the limits for deleted
	// zones, removes expired ones, and continues pending serial jumps.
	deletedZonesInterval = 10 * time.Second
)

// deletedZoneKeeper limits the deleted zones that the cluster retains.
type deletedZoneKeeper struct {
	settings *Settings
	log      *slog.Logger
	store    *store.Store
	clock    *leases.Clock
	proposer *deferredProposer
}

// lead applies the leader's configuration for deleted zones to the cluster, for one term.
// Every log entry removes expired zones; if there are no other changes, it adds an entry. The same
// loop continues pending serial jumps.
func (k *deletedZoneKeeper) lead(term context.Context) {
	jump := serialJump{log: k.log, store: k.store, proposer: k.proposer}
	job := k.settings.Jobs.Add("expiring deleted zones") // works on the leader
	defer job.End()

	for {
		job.Step()
		if !sleep.For(term, deletedZonesInterval) { // first, since a new leader may not have applied all entries
			return
		}

		jump.run(term)

		if op, due := k.deletedZonesOp(k.clock.Time()); due && term.Err() == nil {
			if _, err := k.proposer.Propose(term, []record.Change{{Ops: []record.Op{op}}}); err != nil {
				k.log.Debug("failed to set the limits for deleted zones", slog.Any("err", err)) // retried at the next tick
			}
		}
	}
}

// deletedZonesOp returns the operation to propose, and whether it is necessary now.
func (k *deletedZoneKeeper) deletedZonesOp(now time.Time) (op record.Op, due bool) {
	view := k.store.View()
	defer view.Close()

	limits := k.settings.Config.Limits
	configured := record.RetentionBounds{Age: uint32(limits.DeletedFor / time.Second), Octets: uint64(limits.DeletedMemory)}
	stored, _ := record.DecodeRetentionBounds(view.Setting(record.SettingRetention))

	nextExpiry, hasRetainedVersions := view.RetentionDue()
	hasExpiredVersion := hasRetainedVersions && !now.Before(nextExpiry)
	return record.SetSettingOp(record.SettingRetention, configured.Append(nil)), stored != configured || hasExpiredVersion
}

// undoCheckInterval is the interval at which the leader checks for expired unconfirmed changes.
const undoCheckInterval = 250 * time.Millisecond

// undoRetryDelay is the delay after a failed attempt to undo a change.
const undoRetryDelay = 5 * time.Second

// unconfirmedChanges watches the deadlines of changes that were made with --confirm.
type unconfirmedChanges struct {
	settings *Settings
	log      *slog.Logger
	clock    *leases.Clock
	admin    *admin.Server
}

// lead undoes unconfirmed changes after their time has expired, for one term.
func (u *unconfirmedChanges) lead(term context.Context) {
	job := u.settings.Jobs.Add("undoing unconfirmed changes") // works on the leader
	defer job.End()

	var pausedUntil time.Time
	loggedError := "" // a repeated error is logged only once
	for now := range scheduling.Ticks(term, undoCheckInterval) {
		job.Step()
		if now.Before(pausedUntil) {
			continue
		}
		agreed, ok := u.clock.Agreed(term)
		if !ok {
			continue
		}

		// The undo returns to a state that the author has asked for, even if a new secondary then loses its zone.
		// It publishes nothing, though: after such a refusal, the change stays pending.
		undone, err := u.admin.UndoOverdueChanges(operator.WithConsent(term, operator.Secondary, operator.Memory), agreed)
		if len(undone) > 0 {
			u.log.Info("undid unconfirmed changes", slog.String("ids", strings.Join(undone, " ")))
		}
		if err == nil || term.Err() != nil { // after the end of the term, the next leader continues
			loggedError = ""
			continue
		}

		pausedUntil = time.Now().Add(undoRetryDelay)
		if text := err.Error(); text != loggedError {
			loggedError = text
			u.log.Warn("failed to undo an unconfirmed change", slog.Any("err", err))
		}
	}
}
