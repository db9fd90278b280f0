// Package zonediff is the former name of store/draft. It remains for existing programs.
//
// Deprecated: Use store/draft.
package zonediff

import (
	"context"
	"iter"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// Bounds of a Content.
const (
	MaxRecords = draft.MaxRecords
	MaxOctets  = draft.MaxOctets
)

// The errors of package draft.
var (
	ErrTooLarge = draft.ErrTooLarge
	ErrContent  = draft.ErrContent
)

// The types of package draft.
type (
	Bounds   = draft.Bounds
	Content  = draft.Content
	Diff     = draft.Diff
	Load     = draft.Load
	Proposer = draft.Proposer
)

// New is draft.New.
func New(apex record.Name, bounds Bounds) *Content { return draft.New(apex, bounds) }

// Compare is draft.Compare.
func Compare(apex record.Name, from, to iter.Seq[record.RRset], flags uint8, exact bool) *Diff {
	return draft.Compare(apex, from, to, flags, exact)
}

// BeingSigned is draft.BeingSigned.
func BeingSigned(res record.Result) bool { return draft.BeingSigned(res) }

// AwaitSigning is draft.AwaitSigning.
func AwaitSigning(ctx context.Context) error { return draft.AwaitSigning(ctx) }
