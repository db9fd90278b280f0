package record

// SignedRestoreLevel is the feature level from which a load that restores the keys of a zone keeps
// its signatures next to a POOL, an ALIAS or a VIEW, and can be signed in steps while it is open.
const SignedRestoreLevel = version8
