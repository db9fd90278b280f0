package leases

import (
	"encoding/binary"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// MaxGrace is the longest grace period, during which no lease ends.
const MaxGrace = 5 * time.Minute

const (
	// minOutage is the time without a leader from which on clients get a grace period. Elections
	// take less.
	minOutage = 10 * time.Second
	// maxGraceError is the time by which a stored grace period may exceed MaxGrace.
	maxGraceError = time.Minute
)

// GraceOp returns the op that suspends the end of all leases until the given agreed time.
func GraceOp(end time.Time) record.Op {
	seconds := end.Add(time.Second - 1).Unix()
	return record.SetSettingOp(record.SettingGrace, binary.BigEndian.AppendUint64(nil, uint64(seconds)))
}

// gracePeriod is the replicated grace period.
type gracePeriod struct {
	end       time.Time           // zero if there is none
	unchanged record.Precondition // is met until another one is stored
}

// readGrace returns the grace period in a view. It ignores one that a wrong clock has set too far
// ahead of now.
func readGrace(v *store.View, now Bounds) gracePeriod {
	value := v.Setting(record.SettingGrace)
	g := gracePeriod{unchanged: record.SettingIs(record.SettingGrace, value)}
	if len(value) == 8 {
		if end := time.Unix(int64(binary.BigEndian.Uint64(value)), 0); end.Sub(now.Latest) <= MaxGrace+maxGraceError {
			g.end = end
		}
	}
	return g
}

// outages measures the times in which this node had no leader or was stopped. Every node does so,
// since the first leader after an outage may step down before it has stored a grace period.
type outages struct {
	lastContact time.Time // with a leader
	graceEnd    time.Time // of the grace period that the leader has to store, by the local clock
}

// recordContact records that the cluster has a leader.
func (o *outages) recordContact(now time.Time) {
	o.recordOutage(now, now.Sub(o.lastContact))
	o.lastContact = now
}

// recordOutage records an outage that has just ended.
func (o *outages) recordOutage(now time.Time, outage time.Duration) {
	if end := now.Add(min(outage, MaxGrace)); outage >= minOutage && end.After(o.graceEnd) {
		o.graceEnd = end
	}
}
