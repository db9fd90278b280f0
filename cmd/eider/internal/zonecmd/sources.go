package zonecmd

import (
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/zonefile"
)

// zoneSources returns the zone files named by the arguments. It warns of files in directories that
// are not zone files. Files may include any file, since the user who runs the command can read them
// anyway.
func zoneSources(c *cli.Context) ([]zoneload.Source, error) {
	found, err := zoneload.FindSources(c.Args().Slice())
	for _, left := range found.LeftOut {
		output.Warning(c, "%s", left)
	}
	for i := range found.Sources {
		found.Sources[i].IncludeAny = true
	}
	return found.Sources, err
}

// warnTooMany warns of RRsets with more records than BIND accepts.
func warnTooMany(c *cli.Context, content *draft.Content) {
	for set := range content.RRsets() {
		if len(set.Data) > zonefile.MaxRecordsPerType {
			output.Warning(c, "%s", zonefile.TooManyRecords(set.Owner, set.Type))
		}
	}
}
