package signer

import (
	"context"
	"encoding/binary"
	"log/slog"
	"slices"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// A clock step is a jump of the cluster time. A gap is the period that a forward step skips. If the
// time jumps from 10:00 to 12:00, the caches of resolvers have not aged by two hours, so a key
// rollover must not count that gap toward any wait. Each node notices steps by comparing successive
// readings, and the leader stores the gaps that it knows (storeGaps).

const (
	// minClockStep is the difference between two readings, beyond their uncertainty, that is a step.
	minClockStep = 5 * time.Second
	// maxGaps is the number of skipped periods that are remembered.
	maxGaps = 64
	// gapSize is the size of a period in record.SettingClockGaps: two times of eight bytes.
	gapSize = 16
)

// checkTime refuses a time that is certainly wrong, since its signatures would replace valid ones.
func (cc *clusterClock) checkTime(now time.Time) error {
	if now.Before(cc.options.NotBefore) {
		return refusalf("cannot sign with the wrong date %s; set the clocks of the nodes", now.UTC().Format(time.DateOnly))
	}
	return nil
}

// Replan compares the clocks at once. If the time has stepped, all signatures are checked again. It
// does not block.
func (cc *clusterClock) Replan() {
	select {
	case cc.compareNow <- struct{}{}:
	default:
	}
}

// trackSteps copies the steps of the previous reading, and adds one if r does not continue it.
func (cc *clusterClock) trackSteps(r, previous *clockReading) {
	r.lastStep = previous.lastStep
	r.gaps = previous.gaps

	// A reading is uncertain by half of the time that it took.
	expected := previous.cluster.Add(r.local.Sub(previous.local))
	if r.cluster.Sub(expected).Abs() <= minClockStep+(r.took+previous.took)/2 {
		return
	}

	gaps := append(slices.Clone(cc.gapsAt(expected.Unix()).List()), rollover.Gap{From: expected.Unix(), To: r.cluster.Unix()})
	for i := range gaps {
		gaps[i].To = min(gaps[i].To, r.cluster.Unix()) // after a step back, the rest will elapse after all
	}
	r.lastStep = r.local
	r.gaps = rollover.NewGaps(gaps).List()
}

// lastClockStep returns the local time of the latest step, or the zero time. Earlier plans are void.
func (cc *clusterClock) lastClockStep() time.Time {
	if r := cc.reading.Load(); r != nil {
		return r.lastStep
	}
	return time.Time{}
}

// gapsAt returns the periods that the cluster time has skipped until now, in Unix seconds: the stored
// ones, and those that this node has noticed.
func (cc *clusterClock) gapsAt(now int64) *rollover.Gaps {
	view := cc.options.View()
	gaps := storedGaps(view)
	view.Close()
	if r := cc.reading.Load(); r != nil {
		gaps = append(gaps, r.gaps...)
	}
	return pastGaps(gaps, now)
}

// pastGaps returns the newest gaps, except those that a step back has undone. A gap may end up to
// clockWarnOffset after now without counting as undone. It modifies list.
func pastGaps(list []rollover.Gap, now int64) *rollover.Gaps {
	list = slices.DeleteFunc(list, func(g rollover.Gap) bool { return g.To > now+int64(clockWarnOffset/time.Second) })
	if len(list) == 0 {
		return nil
	}
	list = rollover.NewGaps(list).List()
	return rollover.NewGaps(list[max(0, len(list)-maxGaps):])
}

// storedGaps decodes record.SettingClockGaps.
func storedGaps(view *store.View) (list []rollover.Gap) {
	for b := view.Setting(record.SettingClockGaps); len(b) >= gapSize; b = b[gapSize:] {
		list = append(list, rollover.Gap{From: int64(binary.BigEndian.Uint64(b)), To: int64(binary.BigEndian.Uint64(b[8:]))})
	}
	return list
}

// storeGaps replicates the gaps that this leader has noticed, so that they outlast restarts.
func (cc *clusterClock) storeGaps(ctx context.Context) {
	job := cc.options.Jobs.Add("recording clock steps") // works on the leader
	defer job.End()

	for range scheduling.Ticks(ctx, time.Second) {
		job.Step()
		change, isDue := cc.gapsChange()
		if !isDue {
			continue
		}
		if err := cc.propose(ctx, change); err != nil && ctx.Err() == nil {
			cc.options.Log.Warn("failed to store a step of the agreed time; will retry", slog.Any("err", err))
		}
	}
}

// gapsChange returns the change that adds the gaps of this node to the stored ones, if any are missing.
func (cc *clusterClock) gapsChange() (c record.Change, isDue bool) {
	r := cc.reading.Load()
	if r == nil || len(r.gaps) == 0 {
		return c, false
	}

	view := cc.options.View()
	defer view.Close()
	now := cc.now().Unix()
	all := pastGaps(append(storedGaps(view), r.gaps...), now).List()
	if slices.Equal(all, pastGaps(storedGaps(view), now).List()) {
		return c, false
	}

	var value []byte
	for _, g := range all {
		value = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(value, uint64(g.From)), uint64(g.To))
	}
	unchanged := record.SettingIs(record.SettingClockGaps, view.Setting(record.SettingClockGaps))
	op := record.SetSettingOp(record.SettingClockGaps, value)
	return record.Change{By: stepAuthor, Pre: []record.Precondition{unchanged}, Ops: []record.Op{op}}, true
}

// rewound returns the state without the times of a clock that was far ahead of now.
func (s State) rewound(now int64) State {
	s.Roll = s.Roll.Rewound(now)
	if rollover.IsFarAhead(s.History.AbsentSince, now) {
		s.History.AbsentSince = now
	}
	if s.Parent != nil && rollover.IsFarAhead(s.Parent.At, now) {
		seen := *s.Parent
		seen.At = now
		s.Parent = &seen
	}
	return s
}
