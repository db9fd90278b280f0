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
func (im *Importer) Look(ctx context.Context) error { return im.Prepare(ctx) }

// Lacks is the former name of CheckPrerequisites.
//
// Deprecated: Use CheckPrerequisites.
func (im *Importer) Lacks() error { return im.CheckPrerequisites() }

// Nothing is the former name of IsEmpty.
//
// Deprecated: Use IsEmpty.
func (im *Importer) Nothing() bool { return im.IsEmpty() }

// Bad is the former name of InvalidZones.
//
// Deprecated: Use InvalidZones.
func (im *Importer) Bad() int { return im.InvalidZones() }
