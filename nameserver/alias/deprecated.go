package alias

// ErrClosed is the former name of ErrAccessDenied.
//
// Deprecated: Use ErrAccessDenied.
var ErrClosed = ErrAccessDenied

// Missing is the former name of UnresolvedTarget.
//
// Deprecated: Use UnresolvedTarget.
type Missing = UnresolvedTarget
