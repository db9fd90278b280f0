package nodestatus

// Memory describes a node whose container or service limits its memory. It is zero for other nodes.
type Memory struct {
	Limit uint64 `json:"limit_bytes"`
	Used  uint64 `json:"used_bytes"` // without garbage and cached files
}

const (
	// garbagePercent is the garbage that a node needs room for, relative to its data. With less, it
	// would do little else than collect it.
	garbagePercent = 25
	// fixedMemory is needed for the program and for the buffers of the kernel, in bytes.
	fixedMemory = 32 << 20
	// lowMemoryPercent is the part of the limit from which a node is near it.
	lowMemoryPercent = 90
)

// Needed returns the lowest limit with which the node works well.
func (m Memory) Needed() uint64 { return m.Used + m.Used/100*garbagePercent + fixedMemory }

// IsExceeded reports whether the limit is too low.
func (m Memory) IsExceeded() bool { return m.Limit > 0 && m.Needed() > m.Limit }

// IsLow reports whether the node is near its limit, or beyond it.
func (m Memory) IsLow() bool { return m.Limit > 0 && m.Needed() > m.Limit/100*lowMemoryPercent }
