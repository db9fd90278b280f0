package views

import (
	"net/netip"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/store/record"
)

// Shared is the former name of PoolSource.
//
// Deprecated: Use PoolSource.
type Shared = PoolSource

// Shares is the former name of PoolReader.
//
// Deprecated: Use PoolReader.
type Shares = PoolReader

// Over is the former name of Reset.
//
// Deprecated: Use Reset.
func (r *PoolReader) Over(all lookup.Reader, pools PoolSource, view string, from netip.Addr, qtype record.Type) bool {
	return r.Reset(all, pools, view, from, qtype)
}

// Over is the former name of Reset.
//
// Deprecated: Use Reset.
func (r *Reader) Over(s Source, view string) { r.Reset(s, view) }

// Watch is the former name of CompareWith.
//
// Deprecated: Use CompareWith.
func (r *Reader) Watch(views []string) { r.CompareWith(views) }

// Varied is the former name of DiffersInOtherViews.
//
// Deprecated: Use DiffersInOtherViews.
func (r *Reader) Varied() bool { return r.DiffersInOtherViews() }

// Placed is the former name of GeoViews.
//
// Deprecated: Use GeoViews.
func (t *Table) Placed() []string { return t.GeoViews() }
