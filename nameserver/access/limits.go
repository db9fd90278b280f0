package access

// MaxPrincipal is the maximum length of a principal with its realm, in bytes.
const MaxPrincipal = 240
