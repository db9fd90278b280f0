package storetest

import (
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Open returns a store without entries. Its feature level is the lowest that its changes need.
//
// Deprecated: Use New, which follows the rules of the current release, or NewAt.
func Open(tb testing.TB) *Store {
	tb.Helper()
	s := NewAt(tb, record.Level1)
	s.keepsChangeLevels = true
	return s
}

// View is like NewView, at the lowest feature level that the zones need.
//
// Deprecated: Use NewView.
func View(tb testing.TB, zones ...string) *store.View {
	tb.Helper()
	return Open(tb).loadView(zones)
}
