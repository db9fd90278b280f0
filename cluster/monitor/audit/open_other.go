//go:build !unix

package audit

// openFlags is empty: named pipes exist on Unix only.
const openFlags = 0
