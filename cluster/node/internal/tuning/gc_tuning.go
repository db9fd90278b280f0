package tuning

import (
	"context"
	"runtime/metrics"
	"time"

	"github.com/eider-dns/eider/store/util/scheduling"
)

// By default Go collects garbage when the heap has doubled. A node with a million names uses 200
// MB, which are cheap to scan (store/README.md), so it would allow 200 MB of garbage. A node with
// few names would collect after every few megabytes. Therefore gcHeadroom bytes of garbage are
// allowed regardless of the live heap, within the limits of minGCPercent and maxGCPercent (GOGC).
// The lower limit keeps the cost per allocated byte constant for large heaps.
const (
	gcHeadroom   = 32 << 20
	minGCPercent = 15
	maxGCPercent = 400
)

// Each collection stops the world twice, which delays queries. Under 500 changes a second there is
// one collection a second, which determines the 99.9th percentile of the latency. Therefore the
// headroom doubles, up to maxGCHeadroom, if a collection follows the previous one within
// frequentGC. It is reset after a pause of more than rareGC. Headroom above gcHeadroom is only used
// while the total heap stays below maxExtraHeap.
const (
	maxGCHeadroom = 256 << 20
	maxExtraHeap  = 192 << 20
	frequentGC    = 4 * time.Second
	rareGC        = 16 * time.Second
)

// A collection scans every name, which takes 0.2 s of CPU time for two million names. With
// minGCPercent, that was half of the total load while names were added continuously. Therefore the
// minimum percentage doubles, up to maxMinGCPercent, if a collection follows the previous one
// within veryFrequentGC. It is reset after a pause of more than rareGC, and after a forced
// collection, for example by the store. Garbage above minGCPercent is limited to maxBurstGarbage
// bytes, so that the load of a large zone does not exhaust the memory.
const (
	veryFrequentGC  = 2 * time.Second
	maxMinGCPercent = 4 * minGCPercent
	maxBurstGarbage = 64 << 20
)

// witnessGCPercent is GOGC on a witness, which has little memory and no queries that a collection
// could delay.
const witnessGCPercent = 10

// nextMinPercent returns the minimum percentage after a collection.
func nextMinPercent(minPercent int, sinceLastGC time.Duration, wasForced bool) int {
	switch {
	case wasForced, sinceLastGC > rareGC:
		return minGCPercent
	case sinceLastGC < veryFrequentGC:
		return min(maxMinGCPercent, 2*minPercent)
	}
	return minPercent
}

// nextHeadroom returns the headroom after a collection, in bytes.
func nextHeadroom(headroom uint64, sinceLastGC time.Duration, hasQueries bool) uint64 {
	switch {
	case !hasQueries, sinceLastGC > rareGC:
		return gcHeadroom
	case sinceLastGC < frequentGC:
		return min(maxGCHeadroom, 2*headroom)
	}
	return headroom
}

// gcPercent returns the value of GOGC for a headroom and a live heap, both in bytes. For example,
// a headroom of 32 MiB yields 50 for a live heap of 64 MiB.
func gcPercent(headroom, liveHeap uint64, minPercent int) int {
	maxPercent := maxGCPercent * headroom / gcHeadroom
	if liveHeap+headroom > maxExtraHeap {
		headroom = max(gcHeadroom, maxExtraHeap-min(maxExtraHeap, liveHeap))
	}

	percentOfHeap := func(bytes uint64) uint64 { return bytes * 100 / max(liveHeap, 1) }
	minPercent = max(minGCPercent, min(minPercent, int(percentOfHeap(maxBurstGarbage))))
	return max(minPercent, int(min(maxPercent, percentOfHeap(headroom))))
}

// TuneGC adjusts GOGC after each collection, for the lifetime of the process.
func TuneGC(witness bool) {
	if witness {
		scheduling.TuneGC(witnessGCPercent, func(scheduling.Collection) int { return witnessGCPercent })
		return
	}

	headroom := uint64(gcHeadroom)
	minPercent := minGCPercent
	lastGC := time.Now()
	scheduling.TuneGC(maxGCPercent, func(c scheduling.Collection) int {
		sinceLastGC := time.Since(lastGC)
		lastGC = time.Now()
		headroom = nextHeadroom(headroom, sinceLastGC, hasUDPQueries.Load())
		minPercent = nextMinPercent(minPercent, sinceLastGC, c.WasForced)
		return gcPercent(headroom, c.LiveHeap, minPercent)
	})
}

// Go keeps the garbage of a burst of work, such as a load, for minutes. A burst consists of
// consecutive intervals of tendInterval in which more than quietBytes are allocated. It is worth a
// collection if it has allocated minBurstBytes and an eighth of the live heap.
const (
	tendInterval  = 5 * time.Second
	quietBytes    = 4 << 20
	minBurstBytes = 16 << 20
)

// allocationBurst counts the bytes that the process has allocated in total, and in the current burst.
type allocationBurst struct{ total, bytes uint64 }

// hasEnded is called after each interval, and reports whether a large burst has ended before it.
func (b *allocationBurst) hasEnded(total, live uint64) bool {
	added := total - b.total
	burst := b.bytes
	b.total = total
	b.bytes = 0
	if added > quietBytes {
		b.bytes = burst + added
	}
	return b.bytes == 0 && burst >= max(minBurstBytes, live/8)
}

// TendRuntime calls releaseMemory after each burst, until ctx ends. It also resets the timer slack
// that new threads inherit, which would delay their timers ([scheduling.ResetInheritedSlack]).
func TendRuntime(ctx context.Context, releaseMemory func()) {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	var burst allocationBurst
	for range scheduling.Ticks(ctx, tendInterval) {
		scheduling.ResetInheritedSlack()
		metrics.Read(sample)
		if burst.hasEnded(sample[0].Value.Uint64(), sample[1].Value.Uint64()) && !scheduling.OperatorTunesGC() {
			releaseMemory()
		}
	}
}
