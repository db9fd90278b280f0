package alias

// Missing is the former name of UnresolvedTarget.
//
// Deprecated: Use UnresolvedTarget.
type Missing = UnresolvedTarget
