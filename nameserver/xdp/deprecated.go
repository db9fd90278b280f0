package xdp

import "net/netip"

// HoldOff is the former name of FilterPrefixes.
//
// Deprecated: Use FilterPrefixes.
func (i *Interface) HoldOff(prefixes []netip.Prefix) error { return i.FilterPrefixes(prefixes) }

// Touch is the former name of Prefetch.
//
// Deprecated: Use Prefetch.
func (q *Queue) Touch(n int) { q.Prefetch(n) }

// Free is the former name of AllocFrame.
//
// Deprecated: Use AllocFrame.
func (q *Queue) Free() (at uint64, frame []byte) { return q.AllocFrame() }

// Unused is the former name of ReleaseFrame.
//
// Deprecated: Use ReleaseFrame.
func (q *Queue) Unused(at uint64) { q.ReleaseFrame(at) }
