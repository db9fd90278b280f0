package node

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/eider-dns/eider/nameserver/scheduling"
)

// By default Go collects garbage when the heap has doubled. A node with a million names uses 200
// MB, which are cheap to scan (store/DESIGN.md), so it would allow 200 MB of garbage. A node with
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

// nextMinPercent returns the minimum percentage after a collection; after is the time since the
// previous one.
func nextMinPercent(least int, after time.Duration, forced bool) int {
	switch {
	case forced, after > rareGC:
		return minGCPercent
	case after < veryFrequentGC:
		return min(maxMinGCPercent, 2*least)
	}
	return least
}

// nextHeadroom returns the headroom after a collection; after is the time since the previous one,
// and active reports whether there are queries.
func nextHeadroom(room uint64, after time.Duration, asked bool) uint64 {
	switch {
	case !asked, after > rareGC:
		return gcHeadroom
	case after < frequentGC:
		return min(maxGCHeadroom, 2*room)
	}
	return room
}

// gcPercent returns the value of GOGC for a headroom and a live heap, both in bytes.
func gcPercent(room, inUse uint64, least int) int {
	most := maxGCPercent * room / gcHeadroom
	if inUse+room > maxExtraHeap {
		room = max(gcHeadroom, maxExtraHeap-min(maxExtraHeap, inUse))
	}
	least = max(minGCPercent, min(least, int(maxBurstGarbage*100/max(inUse, 1))))
	return max(least, int(min(most, room*100/max(inUse, 1))))
}

// tuneGC adjusts GOGC after each collection, for the lifetime of the process, unless the
// environment sets GOGC or GOMEMLIMIT.
func tuneGC(witness bool) {
	if operatorTunesGC() {
		return
	}
	if witness {
		debug.SetGCPercent(witnessGCPercent)
		return
	}
	debug.SetGCPercent(maxGCPercent)
	g := &gcTuner{
		headroom: gcHeadroom, minPercent: minGCPercent, percent: maxGCPercent, lastGC: time.Now(),
		sample: []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/cycles/forced:gc-cycles"}},
	}
	g.observeNextGC()
}

// gcTuner adjusts GOGC after each collection.
type gcTuner struct {
	headroom   uint64 // in bytes
	minPercent int    // minimum of GOGC
	percent    int
	forced     uint64    // number of forced collections
	lastGC     time.Time // time of the previous collection
	sample     []metrics.Sample
}

// afterGC is called once after each collection.
func (g *gcTuner) afterGC() {
	metrics.Read(g.sample)
	now := time.Now()
	forced := g.sample[1].Value.Uint64()
	after := now.Sub(g.lastGC)
	g.headroom, g.minPercent = nextHeadroom(g.headroom, after, hasUDPQueries.Load()),
		nextMinPercent(g.minPercent, after, forced != g.forced)
	g.lastGC = now
	g.forced = forced
	// SetGCPercent stops all threads for some microseconds, so small changes are skipped.
	if p := gcPercent(g.headroom, g.sample[0].Value.Uint64(), g.minPercent); 8*abs(p-g.percent) > g.percent {
		g.percent = p
		debug.SetGCPercent(p)
	}
	g.observeNextGC()
}

// observeNextGC creates garbage with a cleanup function, which the next collection calls.
func (g *gcTuner) observeNextGC() {
	runtime.AddCleanup(&struct{ _ *byte }{}, (*gcTuner).afterGC, g)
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

// tendRuntime calls releaseMemory after each burst, and corrects the timers of new threads, until ctx ends.
func tendRuntime(ctx context.Context, releaseMemory func()) {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	var burst allocationBurst
	for range scheduling.Ticks(ctx, tendInterval) {
		scheduling.ResetInheritedSlack()
		metrics.Read(sample)
		if burst.hasEnded(sample[0].Value.Uint64(), sample[1].Value.Uint64()) && !operatorTunesGC() {
			releaseMemory()
		}
	}
}

func operatorTunesGC() bool { return os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" }

func abs(n int) int { return max(n, -n) }
