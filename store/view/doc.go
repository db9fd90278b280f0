// Package view reads the state of a store. A View is immutable, so queries need no locks.
//
// Publisher holds the current View. The files are:
//
//   - queries, without locks or allocations: view.go, client_views.go, shares.go
//   - zones, settings, comments and statistics: zones.go, settings.go, attributes.go, totals.go,
//     address_sources.go
//   - the past: history.go (one zone), recent.go (all zones), retained.go, cached_ttls.go
//   - differences between two views: differences.go, publisher.go
//   - changes that are not applied: preview.go, which uses store/apply
//   - the interface of a View: reader.go
//
// # Decisions
//
// Reader is the one interface outside of the query path. Code that takes it also works with the restricted
// view of a caller.
//
// Queries use the index of names (store/internal/nameindex). Ordered access and names that are too large for
// the index use the tree.
//
// Right after a start, a View reads from the file, so that a node answers before it has loaded its state.
// Only such a View counts its users; the last one ends the read transaction. Outside of the query path,
// store/internal/scan hides the difference. Methods that compare or count trees, and previews, report that
// they are not available yet.
//
// Only Publisher creates Views. StateOf is a function, not a method, so that users of store.View do not see
// the tree.
package view
