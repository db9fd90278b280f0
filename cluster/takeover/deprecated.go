package takeover

import "context"

// Takeover is the former name of Importer.
//
// Deprecated: Use Importer.
type Takeover = Importer

// Done is the former name of Result.
//
// Deprecated: Use Result.
type Done = Result

// Look is the former name of Prepare.
//
// Deprecated: Use Prepare.
func (t *Importer) Look(ctx context.Context) error { return t.Prepare(ctx) }

// Lacks is the former name of CheckPrerequisites.
//
// Deprecated: Use CheckPrerequisites.
func (t *Importer) Lacks() error { return t.CheckPrerequisites() }

// Nothing is the former name of IsEmpty.
//
// Deprecated: Use IsEmpty.
func (t *Importer) Nothing() bool { return t.IsEmpty() }

// Bad is the former name of InvalidZones.
//
// Deprecated: Use InvalidZones.
func (t *Importer) Bad() int { return t.InvalidZones() }
