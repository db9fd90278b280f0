package operator

import "context"

// ZoneFileHeader marks a request that is made with WithZoneFile.
const ZoneFileHeader = "Eider-Zone-File"

type zoneFileKey struct{}

// WithZoneFile returns a context for changes that replace zones by files. Their author has not seen
// the records that they remove, unlike that of `record remove` or `zone edit`.
func WithZoneFile(ctx context.Context) context.Context {
	return context.WithValue(ctx, zoneFileKey{}, true)
}

// IsZoneFile reports whether a context comes from WithZoneFile.
func IsZoneFile(ctx context.Context) bool { return ctx.Value(zoneFileKey{}) != nil }
