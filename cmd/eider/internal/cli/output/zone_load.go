package output

import (
	"context"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/zonefile"
)

// LoadResult is the result for a zone or invalid file, and the output of --json.
type LoadResult struct {
	File    string  `json:"file"`
	Zone    string  `json:"zone,omitempty"`
	Status  string  `json:"status"` // OK, UNCHANGED, ERROR
	Records int     `json:"records,omitempty"`
	Serial  uint32  `json:"serial,omitempty"`
	Index   uint64  `json:"index,omitempty"`
	Seconds float64 `json:"seconds"`
	Reason  string  `json:"reason,omitempty"`

	Change uint64 `json:"change,omitempty"` // number for `eider undo`
}

// signingInterval is the interval between progress messages about signing.
const signingInterval = 2 * time.Second

// SigningProgress returns a function that prints the progress of signing, unless --quiet is set.
func SigningProgress(c *cli.Context) func(how string) {
	var shown time.Time
	return func(how string) {
		if c.Bool("quiet") || time.Since(shown) < signingInterval {
			return
		}
		shown = time.Now()
		Notice(c, "all records were sent; %s", how)
	}
}

// WarningPrinter returns a function that prints the warnings about a zone file.
func WarningPrinter(c *cli.Context) func(zonefile.Warning) {
	printed, ok := c.Context.Value(fileWarningsKey{}).(*sync.Map)
	if !ok {
		printed = new(sync.Map)
		c.Context = context.WithValue(c.Context, fileWarningsKey{}, printed)
	}

	return func(w zonefile.Warning) {
		printed.Store(w.What, true)
		Warning(c, "%s", w)
	}
}

// fileWarningsKey is the context key of the texts that WarningPrinter has printed, in a sync.Map.
type fileWarningsKey struct{}

// IsFileWarning reports whether the command has printed a text as a warning about a line of a file.
func IsFileWarning(c *cli.Context, text string) bool {
	printed, ok := c.Context.Value(fileWarningsKey{}).(*sync.Map)
	if ok {
		_, ok = printed.Load(text)
	}
	return ok
}

// Loaded prints the result of loading one zone.
func Loaded(c *cli.Context, l zoneload.Loaded) {
	r := LoadResult{
		File: l.Source.Path, Status: "OK", Records: l.Records, Serial: l.Serial, Index: l.Index, Change: l.Change,
		Seconds: l.Took.Seconds(), Reason: l.Note,
	}
	if l.Zone != "" {
		r.Zone = l.Zone.String()
	}
	switch {
	case l.Err != nil:
		r.Status = "ERROR"
		r.Reason = l.Err.Error()
	case l.Unchanged:
		r.Status = "UNCHANGED"
		r.Reason = "the zone already exists"
	}

	switch {
	case c.Bool("json"):
		JSON(c, r) //nolint:errcheck // a closed stdout is seen by the next write
	case l.Err != nil:
		Notice(c, "zone load: %v", l.Err)
	case l.Unchanged:
		Line(c, "UNCHANGED zone=%s already exists", r.Zone)
	default:
		ResultLine(c, "OK index=%d zone=%s serial=%d records=%d seconds=%.2f%s%s",
			r.Index, r.Zone, r.Serial, r.Records, r.Seconds, FormatChangeNumber(r.Change), FormatNote(r.Reason))
	}
}
