package zonecmd

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// sourcesOrZoneAndFile is zoneSources for a command that also takes the two arguments ZONE FILE.
func sourcesOrZoneAndFile(c *cli.Context) ([]zoneload.Source, error) {
	args := c.Args().Slice()
	if err := cmdline.CheckArgs(c, 1, -1, "FILE, ZONE FILE or DIR"); err != nil {
		return nil, err
	}

	switch {
	case len(args) == 1 && isZoneArgument(args[0]) && zonefile.DomainSuffix(args[0]):
		return nil, fmt.Errorf("%s: no such file or directory; the command takes FILE or ZONE FILE. "+
			"For the findings about a zone of the cluster, run `%s`", args[0], suggest.Command("eider zone show %v", args[0]))
	case len(args) != 2:
	case isZoneArgument(args[0]) && !isDirectory(args[1]) && cmdline.FileExists(args[1]):
		if err := checkFileName(c, args[0], args[1]); err != nil {
			return nil, err
		}
		args = []string{args[0] + "=" + args[1]} // the reader refuses a file with the SOA record of another zone
	case isZoneArgument(args[0]) && !cmdline.FileExists(args[1]) && !strings.Contains(args[1], "="):
		args = args[1:] // the error is that the file is missing
	case cmdline.IsFile(args[0]) && isZoneArgument(args[1]):
		return nil, fmt.Errorf("%s: no such file or directory; if it is the zone, write it before its file", args[1])
	}
	return zoneSources(c, args)
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// isZoneArgument reports whether an argument is a zone, and neither a file nor named like a missing one.
func isZoneArgument(text string) bool {
	apexes, err := zoneload.ParseNewApexes(text)
	if err != nil || cmdline.FileExists(text) || strings.Contains(text, "=") {
		return false
	}

	origin := zoneload.OriginFromFileName(text)
	return origin == "" || origin.Equal(apexes[0]) || apexes[0].IsReverse()
}

// checkFileName refuses a file that is named after another zone. If its names are relative, nothing else
// would show that the user meant two files, or has picked the wrong one.
func checkFileName(c *cli.Context, zone, path string) error {
	apex, err := cmdline.ParseName(c, "ZONE", zone)
	if err != nil {
		return err
	}

	named := zoneload.OriginFromFileName(path)
	if named == "" || named.Equal(apex) {
		return nil
	}

	// For example.org, neither example.zone nor export.zone is named after a zone, but lan.zone is.
	if label := named.Lower().WithoutDot(); named.Labels() == 1 {
		isAbbreviation := slices.Contains(strings.Split(apex.Lower().String(), "."), label)
		if isAbbreviation || !zonefile.DomainSuffix("host."+label) {
			return nil
		}
	}

	return cmdline.Errorf(c, "%s is named after the zone %s, not %s; if it is the right file, write both as one argument: %s",
		path, named, apex, suggest.Word(zone+"="+path))
}

// zoneSources returns the zone files named by the arguments. It warns of files in directories that
// are not zone files. Files may include any file, since the user who runs the command can read them
// anyway.
func zoneSources(c *cli.Context, args []string) ([]zoneload.Source, error) {
	found, err := zoneload.FindSources(args)
	for _, left := range found.LeftOut {
		output.Warning(c, "%s", left)
	}
	for i := range found.Sources {
		found.Sources[i].IncludeAny = true
	}
	return found.Sources, err
}
