package validator

import "github.com/eider-dns/eider/store/record"

// Owners selects the owner names of an iteration over a Content.
type Owners uint8

// Kinds of owner names.
const (
	OfData Owners = iota // owners of any type except NSEC and NSEC3
	OfNSEC
	OfNSEC3
)

// Content is a snapshot of a zone. Names are identified by their lookup keys (record.Name.Key). It
// need not be safe for concurrent use. The returned Sets never change.
type Content interface {
	// Get returns an RRset of any type, or nil.
	Get(key []byte, t record.Type) record.Set
	// Node appends all RRsets of a name except NSEC and NSEC3, sorted by type.
	Node(key []byte, dst []record.TypeSet) []record.TypeSet
	// After returns the first owner whose key is greater than key, appended to buf[:0], or nil. key
	// may be any byte string.
	After(of Owners, key, buf []byte) []byte
	// Before is like After, but returns the last owner whose key is less than key.
	Before(of Owners, key, buf []byte) []byte
}

// Touched identifies an RRset that was changed or removed, or that needs signing.
type Touched struct {
	Key  []byte // of its owner
	Type record.Type
}

// ViewContent is a Content with alternative RRsets for the clients of views. They are signed with
// the same keys, and a name has the same types in all views.
type ViewContent interface {
	Content
	// InViews calls fn for each such RRset of a name, sorted by view and type.
	InViews(key []byte, fn func(view string, t record.Type, set record.Set))
}

// InViews calls c.InViews if c is a ViewContent.
func InViews(c Content, key []byte, fn func(view string, t record.Type, set record.Set)) {
	if v, ok := c.(ViewContent); ok {
		v.InViews(key, fn)
	}
}

// SignInView returns the data of an OpSign of type VIEW, which identifies the RRset and holds its
// signatures.
func SignInView(view string, t record.Type, sigs [][]byte) [][]byte {
	of := record.InView{View: view, Type: t}
	return append([][]byte{of.RDataOf()}, sigs...)
}

// SplitInView is the inverse of SignInView.
func SplitInView(data [][]byte) (of record.InView, sigs [][]byte, ok bool) {
	if len(data) == 0 {
		return of, nil, false
	}
	of, ok = record.SplitInView(data[0])
	return of, data[1:], ok && len(of.RData) == 0
}
