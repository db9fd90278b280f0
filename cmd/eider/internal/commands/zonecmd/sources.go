package zonecmd

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
	"github.com/eider-dns/eider/store/util/suggest"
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
	case !cmdline.FileExists(args[0]) && cmdline.IsFile(args[1]) && !strings.Contains(args[0], "="):
		err := fmt.Errorf("%s: no such file; if it is a zone, write it and its file as one argument: %s",
			args[0], suggest.Word(args[0]+"="+args[1]))
		if c.Command.Name == "load" { // the commands differ in their exit status
			err = cmdline.Errorf(c, "%w", err)
		}
		return nil, err
	case cmdline.IsFile(args[0]) && isZoneArgument(args[1]):
		return nil, fmt.Errorf("%s: no such file or directory; if it is the zone, write it before its file", args[1])
	}
	return zoneSources(c, args)
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// likeFileName matches the arguments that are rather a missing file, or ZONE=FILE, than a zone.
var likeFileName = lazy.Regexp(`(?i)^db\.|\.(zone|db|hosts|rev|dns|txt|signed|bak)$|[=*]`)

// isZoneArgument reports whether an argument is a zone, and neither a file nor named like one.
func isZoneArgument(text string) bool {
	_, err := zoneload.ParseNewApexes(text)
	return err == nil && !cmdline.FileExists(text) && !likeFileName().MatchString(text)
}

// checkFileName refuses a file that is named after another zone. If its names are relative, nothing else
// would show that the user meant two files, or has picked the wrong one.
func checkFileName(c *cli.Context, zone, path string) error {
	apex, err := cmdline.ParseName(c, "ZONE", zone)
	if err != nil {
		return err
	}

	if !isNamedAfterOtherZone(strings.ToLower(filepath.Base(path)), apex.Lower()) {
		return nil
	}
	return cmdline.Errorf(c, "%s is named after another zone than %s; if it is the right file, write both as one argument: %s",
		path, apex, suggest.Word(zone+"="+path))
}

// numberedFile matches the name of a file for a reverse zone, whose numbers may be in either order.
var numberedFile = lazy.Regexp(`^(?:db\.)?(\d{1,3}(?:\.\d{1,3})+)(?:\.[a-z]+)*$`)

// isNamedAfterOtherZone ignores endings such as .bak or .signed. Both names are in lower case.
func isNamedAfterOtherZone(file string, apex record.Name) bool {
	labels := strings.Split(apex.String(), ".")
	isForeign := func(label string) bool { return !slices.Contains(labels, label) }
	if m := numberedFile().FindStringSubmatch(file); m != nil && zoneload.OriginFromFileName(file) == "" {
		return slices.ContainsFunc(strings.Split(m[1], "."), isForeign)
	}

	switch named := zoneload.OriginFromFileName(file); {
	case named == apex:
		return false
	case named != "" && named.Labels() == 1: // lan.zone is named after a zone, unlike new.zone, or example.zone for example.org
		isPrivateDomain := diagnose.LacksKnownTLD(named) && zonefile.DomainSuffix("host."+named.String())
		return isPrivateDomain && isForeign(named.WithoutDot())
	case named != "":
		hasEnding := strings.HasPrefix(named.String(), apex.String()) && !zonefile.DomainSuffix(named.String())
		return !hasEnding
	}

	shorter := strings.TrimSuffix(file, "~")
	if shorter == file {
		shorter = strings.TrimSuffix(file, filepath.Ext(file))
	}
	return shorter != file && shorter != "" && isNamedAfterOtherZone(shorter, apex)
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
