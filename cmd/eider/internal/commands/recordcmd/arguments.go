package recordcmd

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// arguments are those of a record command: as they were typed, or rearranged for a suggestion.
type arguments struct {
	words       []string
	zone        record.Name // of --zone; if it is empty, all names are absolute
	isWholeName bool        // --name of `record remove`
}

// argumentParser parses arguments. It reads only the other flags from c.
type argumentParser[T any] func(c *cli.Context, args arguments) (T, error)

func argumentsOf(c *cli.Context) (args arguments, err error) {
	args = arguments{words: c.Args().Slice(), isWholeName: c.Bool("name")}
	for i, word := range args.words {
		args.words[i] = strings.TrimRight(word, "\r")
	}
	args.zone, err = cmdline.NameFlag(c, "zone")
	return args, err
}

// word returns an argument, or "" if it is missing.
func (a arguments) word(i int) string {
	if i < len(a.words) {
		return a.words[i]
	}
	return ""
}

// records parses all arguments as records.
func (a arguments) records(c *cli.Context, purpose zonefile.ArgPurpose) (zonefile.ArgRecords, error) {
	records, err := zonefile.ParseArgs(a.words, a.zone, purpose)
	if err != nil {
		return records, cmdline.Errorf(c, "%w", err)
	}
	return records, nil
}

// nameAndView parses the first argument as NAME[@VIEW].
func (a arguments) nameAndView(c *cli.Context) (name record.Name, view string, err error) {
	parsed, errParsed := arguments{words: a.words[:1], zone: a.zone}.records(c, zonefile.ToSelect)
	if errParsed == nil && parsed.View != "" {
		return parsed.Name, parsed.View, nil
	}

	// A full name needs no escapes here, since the argument has no other fields.
	name, err = cmdline.ParseName(c, "NAME", a.words[0])
	isFull := a.zone == "" || (err == nil && name.In(a.zone))
	switch {
	case isFull && a.words[0] != "@":
		return name, "", err
	case parsed.HasType:
		return "", "", cmdline.Errorf(c, "expected only a name, got %q", a.words[0])
	}

	return parsed.Name, "", errParsed
}

// name parses the first argument of a command that takes no view.
func (a arguments) name(c *cli.Context) (record.Name, error) {
	name, view, err := a.nameAndView(c)
	if view != "" { // no zone has this name, and explainViewInName extends that error
		return cmdline.ParseName(c, "NAME", a.words[0])
	}
	return name, err
}

// withSuggestions returns a parser whose errors list the commands that the arguments may mean in another
// order. It never runs one of them.
func withSuggestions[T any](parse argumentParser[T]) func(*cli.Context) (T, error) {
	return func(c *cli.Context) (parsed T, err error) {
		typed, err := argumentsOf(c)
		if err != nil {
			return parsed, err
		}
		accepts := func(args arguments) bool {
			_, err := parse(c, args)
			return err == nil
		}
		if typed, err = typed.withoutNetwork(c, accepts); err != nil {
			return parsed, err
		}

		if parsed, err = parse(c, typed); err != nil {
			return parsed, withCommands(err, suggestCommands(c, typed, accepts)...)
		}
		return parsed, nil
	}
}

// withCommands adds the commands that the user may have meant to a usage error.
func withCommands(err error, commands ...string) error {
	misuse, ok := errors.AsType[*cmdline.Error](err)
	if !ok || len(commands) == 0 {
		return err
	}
	misuse.HasSuggestion = true
	return fmt.Errorf("%w\nNothing was done. Did you mean:\n   %s", err, strings.Join(commands, "\n   "))
}

// withoutNetwork replaces a network in the first argument by its reverse zone: all of it for `record
// list`, and otherwise its apex. There it refuses a TTL, which is more probably the number of a host.
func (a arguments) withoutNetwork(c *cli.Context, accepts func(arguments) bool) (arguments, error) {
	network, _ := netip.ParsePrefix(a.word(0))
	if !network.IsValid() || network.IsSingleIP() {
		return a, nil
	}
	apex, err := cmdline.ParseName(c, "NAME", a.words[0])
	if err != nil {
		return a, err
	}

	if _, isType := zonefile.ParseType(a.word(1)); len(a.words) > 1 && !isType {
		err := cmdline.Errorf(c, "%s is a zone; give it with --zone, and the name as the first argument", network)
		if meant := (arguments{words: a.words[1:], zone: apex}); accepts(meant) {
			return a, withCommands(err, commandLine(c, meant))
		}
		return a, err
	}

	a.words[0] = apex.String()
	if c.Command.Name == "list" && a.zone == "" && !c.Bool("below") {
		a.words[0] = ""
		a.zone = apex
	}
	return a, nil
}

// suggestCommands returns a command for each rearrangement that the command accepts.
func suggestCommands(c *cli.Context, typed arguments, accepts func(arguments) bool) []string {
	var sound, doubtful []string
	zonefile.Rearrange(typed.words, func(r zonefile.Rearrangement) bool {
		args, ok := typed.rearranged(r)
		if !ok || !accepts(args) {
			return false
		}

		// A note means, for example, that a TTL has remained in a text.
		if records, _ := zonefile.ParseArgs(args.words, args.zone, zonefile.ToSelect); len(records.Notes) > 0 {
			doubtful = append(doubtful, commandLine(c, args))
		} else {
			sound = append(sound, commandLine(c, args))
		}
		return true
	})

	if len(sound) == 0 {
		return doubtful
	}
	return sound
}

// rearranged returns the arguments for a rearrangement. ok is false if it has a name without a zone.
func (a arguments) rearranged(r zonefile.Rearrangement) (_ arguments, ok bool) {
	a.words = r.Words
	a.isWholeName = a.isWholeName || len(r.Words) == 1
	if a.zone != "" {
		apex, _ := zonefile.ParseName(r.Zone)
		return a, r.Zone == "" || apex.Equal(a.zone)
	}

	records, _ := zonefile.ParseArgs(r.Words, "", zonefile.ToSelect)
	if !slices.ContainsFunc(records.Unqualified, diagnose.LooksUnqualified) && !slices.Contains(r.Words, "@") {
		return a, true
	}
	if r.Zone == "" {
		return a, false
	}
	a.zone, _ = zonefile.ParseName(r.Zone) // Rearrange has parsed it
	return a, true
}

// commandLine returns the command of c with other arguments. It keeps all options, such as --dry-run.
func commandLine(c *cli.Context, args arguments) string {
	options := cmdline.OptionWords(c)
	if args.zone != "" && !c.IsSet("zone") {
		options = append(options, "--zone", args.zone.WithoutDot())
	}
	if args.isWholeName && !c.Bool("name") && cmdline.HasFlag(c.Command.Flags, "name") {
		options = append(options, "--name")
	}

	line := cmdline.CommandPath(c)
	for _, word := range options {
		line += " " + suggest.Word(word)
	}
	return line + " " + suggest.Command("%v", args.words)
}
