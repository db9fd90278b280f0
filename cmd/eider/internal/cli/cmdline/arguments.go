// Package cmdline parses the arguments of a command, reports usage errors, and finds commands and
// flags in the words of a command line.
package cmdline

import (
	"errors"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
	"github.com/eider-dns/eider/zonefile"
)

// SplitLists returns the items of a repeatable flag, each value of which may be a comma-separated
// list.
func SplitLists(values []string) (out []string) {
	for _, v := range values {
		for w := range strings.SplitSeq(v, ",") {
			w = strings.TrimSpace(w)
			if w != "" {
				out = append(out, w)
			}
		}
	}
	return out
}

// NoArgs is the parser of a command without arguments.
func NoArgs(c *cli.Context) (none struct{}, err error) {
	return none, CheckArgs(c, 0, 0, "no argument")
}

// OneArg parses the only argument; what describes it in an error.
func OneArg(what string) func(*cli.Context) (string, error) {
	return func(c *cli.Context) (string, error) { return c.Args().First(), CheckArgs(c, 1, 1, what) }
}

// OptionalArg parses at most one argument; what describes it in an error.
func OptionalArg(what string) func(*cli.Context) (string, error) {
	return func(c *cli.Context) (string, error) { return c.Args().First(), CheckArgs(c, 0, 1, what) }
}

// OptionalZoneArg parses ZONE, the only argument, and returns "" if it is omitted.
func OptionalZoneArg(c *cli.Context) (record.Name, error) {
	if c.NArg() == 0 {
		return "", nil
	}
	return FirstNameArg(c, "ZONE", 1, 1, "at most one ZONE")
}

// FirstNameArg parses the first argument, a domain name called label. Low and high limit the number
// of arguments, as in CheckArgs.
func FirstNameArg(c *cli.Context, label string, low, high int, what string) (record.Name, error) {
	if err := CheckArgs(c, low, high, what); err != nil {
		return "", err
	}
	return ParseName(c, label, c.Args().First())
}

// ParseZone parses a domain name, or a network as the name of its reverse zone.
func ParseZone(text string) (record.Name, error) {
	text, err := zoneload.ZoneText(text)
	if err != nil {
		return "", err
	}
	return zonefile.ParseName(text)
}

// ParseName is ParseZone with a usage error; what is the name of the argument or flag.
func ParseName(c *cli.Context, what, text string) (record.Name, error) {
	name, err := ParseZone(text)
	if err != nil {
		return "", Errorf(c, "%s: %w", what, err)
	}
	return name, nil
}

// NameFlag parses a flag that is a domain name, "" if it is not set.
func NameFlag(c *cli.Context, flag string) (record.Name, error) {
	if c.String(flag) == "" {
		return "", nil
	}
	return ParseName(c, "--"+flag, c.String(flag))
}

// ParseType parses an RR type.
func ParseType(c *cli.Context, text string) (record.Type, error) {
	t, ok := zonefile.ParseType(text)
	if !ok {
		return 0, Errorf(c, "unknown record type %.40q; for example AAAA or TYPE65280", text)
	}
	return t, nil
}

// ZoneArg parses ZONE, the only argument.
func ZoneArg(c *cli.Context) (record.Name, error) { return FirstNameArg(c, "ZONE", 1, 1, "ZONE") }

// CheckArgs returns an error unless a command has between low and high arguments; high < 0 means no
// limit. what describes the arguments in the error.
func CheckArgs(c *cli.Context, low, high int, what string) error {
	return CheckCount(c, c.Args().Slice(), low, high, what)
}

// CheckCount is CheckArgs for the given arguments.
func CheckCount(c *cli.Context, args []string, low, high int, what string) error {
	switch n := len(args); {
	case n < low:
		return Errorf(c, "%s is missing", what)
	case high >= 0 && n > high:
		return Errorf(c, "unexpected argument %q; the command takes %s", args[high], what)
	}
	return nil
}

// FileExists reports whether a file exists, or may exist because it is not accessible.
func FileExists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, os.ErrNotExist)
}

// ServerAddress returns HOST, HOST@PORT or HOST:PORT as an address to dial.
func ServerAddress(s string) string {
	host, port, err := usertext.SplitServer(s, 53)
	if err != nil {
		return s // dialing resolves a named port, or reports the error
	}
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}

// IsFile reports whether path is a regular file.
func IsFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
