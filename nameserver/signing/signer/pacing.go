package signer

import (
	"bytes"
	"crypto/rand"
	"runtime"
	"time"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// An idle leader signs in large steps on all CPUs. While there are queries or other changes, it takes
// small steps on half of the CPUs. While there are many, it also pauses as long as it has worked.

// QueryLoad is the rate of queries that a node answers.
type QueryLoad uint32

// Values of QueryLoad.
const (
	NoQueries QueryLoad = iota
	SomeQueries
	ManyQueries // they need a considerable part of a CPU
)

const (
	// quietTime is the time after a change until the leader is idle again.
	quietTime = 250 * time.Millisecond
	// changeGap is the time without a change that ends a pause. A client that waits for each response
	// sends its next change earlier.
	changeGap = 3 * time.Millisecond
	// busyStepTime is the time for which a step on a busy leader should keep other changes waiting. The
	// number of its RRsets follows the speed of the previous one, which varies with the algorithm and
	// during a garbage collection.
	busyStepTime                 = 8 * time.Millisecond
	minBusyRRsets, maxBusyRRsets = 8, 128
	// rrsetsPerCPU is the size of a step on an idle leader. Signing that many RRsets takes about 30 ms.
	rrsetsPerCPU = 512
	// maxSignaturesPerRRset leaves room for the signatures of several keys and of the predecessor.
	maxSignaturesPerRRset = 8
	// Shorter pauses than minPause are accumulated, since timers are not precise. maxPause limits
	// that after a step which has waited for other nodes.
	minPause = 5 * time.Millisecond
	maxPause = time.Second
)

// pace is the size of a step and the number of goroutines that create and verify its signatures.
type pace struct {
	rrsets  int
	workers int // 0 means half of the CPUs, as in dnssec.Zone
}

// step is a change with which the leader signs due RRsets.
type step struct {
	id      record.RequestID // of its change; see findStep
	apex    record.Name
	due     []dnssec.Touched // empty for a rollover step, and while signatures are being removed
	invalid invalidSets      // RRsets to sign again although their signatures appear to be current
	workers int              // see pace

	// While signatures are being removed: the content with the ID zoneID has none up to this cursor.
	unsignedTo []byte
	zoneID     uint32
}

// workFor returns the due RRsets and the number of workers for a zone. st may be nil.
func (st *step) workFor(apex record.Name) (due []dnssec.Touched, workers int) {
	if st == nil || !st.apex.Equal(apex) {
		return nil, 0
	}
	return st.due, st.workers
}

// changedWithin reports whether the last change of others is more recent than d.
func (p *pacer) changedWithin(d time.Duration) bool {
	last := p.lastChange.Load()
	return last != nil && time.Since(*last) < d
}

func (p *pacer) queryLoad() QueryLoad {
	if p.options.QueryLoad == nil {
		return NoQueries
	}
	return p.options.QueryLoad()
}

// currentPace returns the pace of the next step, according to whether the leader is busy or idle.
func (p *pacer) currentPace() pace {
	if p.changedWithin(quietTime) || p.queryLoad() != NoQueries {
		return pace{rrsets: busyRRsets(time.Duration(p.timePerRRset.Load()))}
	}
	cpus := runtime.GOMAXPROCS(0)
	return pace{rrsets: min(cpus*rrsetsPerCPU, maxSignatures/maxSignaturesPerRRset), workers: cpus}
}

// busyRRsets returns the size of a step on a busy leader. perRRset is 0 if it is unknown.
func busyRRsets(perRRset time.Duration) int {
	return int(max(minBusyRRsets, min(busyStepTime/max(perRRset, 1), maxBusyRRsets)))
}

// yield pauses while changes or many queries arrive, at most for the duration of the work that began
// at start. It returns false if the Signer was closed. Only maintainZones calls it.
func (p *pacer) yield(start time.Time) bool {
	p.pendingPause += time.Since(start)
	if p.pendingPause < minPause {
		return p.ctx.Err() == nil
	}

	end := time.Now().Add(min(p.pendingPause, maxPause))
	p.pendingPause = 0
	for time.Now().Before(end) && (p.changedWithin(changeGap) || p.queryLoad() == ManyQueries) {
		if !sleep.For(p.ctx, changeGap) {
			return false
		}
	}
	return p.ctx.Err() == nil
}

// newStepID returns an ID by which Complete recognizes the change of a step: stepPrefix, followed by
// random bytes.
func (p *pacer) newStepID() (id record.RequestID) {
	_, _ = rand.Read(id[copy(id[:], p.stepPrefix[:]):]) // never fails
	return id
}

// findStep returns the current step if it is one of the changes, or nil. It records the time if
// there are changes of others.
func (p *pacer) findStep(changes [][]byte) (found *step) {
	current := p.currentStep.Load()
	hasOthers := false
	for _, c := range changes {
		id := record.IDOf(c)
		hasOthers = hasOthers || !bytes.HasPrefix(id[:], p.stepPrefix[:])
		if current != nil && id == current.id {
			found = current
		}

	}
	if hasOthers {
		p.lastChange.Store(new(time.Now()))
	}
	return found
}
