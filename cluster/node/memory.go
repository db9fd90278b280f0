package node

import (
	"context"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// runtimeSharePercent is the part of the limit that the Go runtime may use. The rest is for memory that it
	// does not count, such as socket buffers and the pages of the program.
	runtimeSharePercent = 90
	// memoryLimitInterval is the time after which a changed limit takes effect, as in a pod that is resized.
	memoryLimitInterval = 30 * time.Second
)

// memoryMeter knows the memory limit of the cgroup of this process, which a container or systemd may set, and
// how much of it the node needs. Its methods are safe for concurrent use.
type memoryMeter struct {
	limit atomic.Uint64 // in bytes; 0: none
}

// processMemory is the only memoryMeter, since the limit applies to the whole process.
var processMemory memoryMeter

// applyLimit reads the limit, and passes it to the Go runtime unless the operator has set GOMEMLIMIT.
func (m *memoryMeter) applyLimit() {
	limit, err := memlimit.FromCgroup()
	if err != nil { // there is no limit, or no cgroup
		limit = 0
	}
	if m.limit.Swap(limit) == limit || os.Getenv("GOMEMLIMIT") != "" {
		return
	}

	if limit == 0 {
		debug.SetMemoryLimit(math.MaxInt64)
		return
	}
	debug.SetMemoryLimit(int64(limit / 100 * runtimeSharePercent))
}

// followLimit applies changes of the limit until ctx ends.
func (m *memoryMeter) followLimit(ctx context.Context) {
	for range scheduling.Ticks(ctx, memoryLimitInterval) {
		m.applyLimit()
	}
}

// status returns the limit and the use as of the last garbage collection. It is zero without a limit.
func (m *memoryMeter) status() nodestatus.Memory {
	limit := m.limit.Load()
	if limit == 0 {
		return nodestatus.Memory{}
	}

	use := readMemoryUse()
	return nodestatus.Memory{Limit: limit, Used: use.outsideHeap + use.liveHeap}
}

// currentMemoryUse returns the memory that the process needs now. Unless isExact, which costs a garbage collection,
// that includes garbage.
func currentMemoryUse(isExact bool) uint64 {
	if isExact {
		runtime.GC()
	}
	use := readMemoryUse()
	return use.outsideHeap + use.heap
}

// memoryUse is the memory of the Go runtime in bytes, without what it can reuse. Cached files never count.
type memoryUse struct {
	outsideHeap uint64 // stacks, and the data of the runtime itself
	heap        uint64 // all objects, including garbage
	liveHeap    uint64 // the objects that survived the last collection
}

func readMemoryUse() memoryUse {
	read := func(name string) uint64 {
		sample := []metrics.Sample{{Name: name}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}

	use := memoryUse{heap: read("/memory/classes/heap/objects:bytes"), liveHeap: read("/gc/heap/live:bytes")}
	for _, class := range []string{"heap/stacks", "os-stacks", "metadata/other", "metadata/mspan/inuse", "other"} {
		use.outsideHeap += read("/memory/classes/" + class + ":bytes")
	}
	return use
}
