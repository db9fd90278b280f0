package diagnose

import "net/netip"

// Deprecated: Use ReverseName.
func Reverse(prefix netip.Prefix) string { return ReverseName(prefix) }
