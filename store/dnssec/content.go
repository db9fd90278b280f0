package dnssec

import "github.com/eider-dns/eider/store/dnssec/validator"

// Types shared with the validator.
type (
	// Owners selects the owner names of an iteration over a Content.
	Owners = validator.Owners
	// Content is a snapshot of a zone.
	Content = validator.Content
	// Touched identifies an RRset that was changed or removed, or that Due reported.
	Touched = validator.Touched
)

// Kinds of owner names.
const (
	OfData  = validator.OfData // owners of any type except NSEC and NSEC3
	OfNSEC  = validator.OfNSEC
	OfNSEC3 = validator.OfNSEC3
)
