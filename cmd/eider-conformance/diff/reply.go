// Package diff contains the rules that explain known differences between the responses of two
// servers. README.md in the parent directory lists them.
//
// Package cluster/procedures/migrate/compare/reply parses and compares the responses.
package diff

import "github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"

// Aliases for types that moved to package reply.
type (
	// Record is a reply.Record.
	Record = reply.Record
	// Reply is a reply.Reply.
	Reply = reply.Reply
	// Part is a reply.Part.
	Part = reply.Part
)

// Parts in which responses can differ.
const (
	Rcode     = reply.Rcode
	Flags     = reply.Flags
	Echo      = reply.InQuestion
	EDNS      = reply.EDNS
	InAnswer  = reply.InAnswer
	InAuth    = reply.InAuth
	InGlue    = reply.InGlue
	Truncated = reply.Truncated
	Unsound   = reply.Invalid
)

// Header flags.
const (
	QR = reply.QR
	AA = reply.AA
	TC = reply.TC
	RD = reply.RD
	RA = reply.RA
	Z  = reply.Z
	AD = reply.AD
	CD = reply.CD
)

// Message sections.
const (
	Answer     = reply.Answer
	Authority  = reply.Authority
	Additional = reply.Additional
)
