package syntax

import (
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/store/util/usertext"
)

// givenFlag is a flag as it occurs in a command line.
type givenFlag struct {
	flag     cli.Flag // nil: unknown
	words    []string // the flag, and its value if that is a word of its own
	word     string   // the flag without its value
	value    string
	hasValue bool
}

// parseFlags groups the flags from cmdline.SplitFlags with their values.
func parseFlags(known []cli.Flag, flags []string) (given []givenFlag) {
	for len(flags) > 0 {
		word, value, inline := strings.Cut(flags[0], "=")
		g := givenFlag{flag: cmdline.FindFlag(known, word), words: flags[:1], word: word, value: value}
		g.hasValue = cmdline.NeedsValue(g.flag) && (inline || len(flags) > 1)
		if g.hasValue && !inline {
			g.words = flags[:2]
			g.value = flags[1]
		}
		flags = flags[len(g.words):]
		if _, isDuration := g.flag.(*cli.DurationFlag); isDuration && usertext.WithoutDays(g.value) != g.value {
			g.words = []string{word + "=" + usertext.WithoutDays(g.value)} // package flag does not know days
		}
		given = append(given, g)
	}
	return given
}

// checkFlags returns an error if the value of a flag is another flag. The cause is probably an unset
// shell variable, and the command could lose its --dry-run. It warns of values that a later one
// replaces.
func checkFlags(stderr io.Writer, known []cli.Flag, given []givenFlag) error {
	values := map[string]string{}
	for _, g := range given {
		if !g.hasValue {
			continue
		}
		name := g.flag.Names()[0]
		previous, isRepeated := values[name]
		values[name] = g.value
		isReplaced := isRepeated && previous != g.value && !cmdline.IsRepeatable(g.flag)

		switch {
		case len(g.words) > 1 && cmdline.FindFlag(known, g.value) != nil:
			return fmt.Errorf("%s needs a value, but %s is an option; if it is the value, write %[1]s=%[2]s", g.word, g.value)
		case isReplaced && !cmdline.HasFlag(option.RequestFlags(), name): // those override shell aliases
			fmt.Fprintf(stderr, "eider: warning: %s takes one value; %q replaces %q\n", g.word, g.value, previous)
		}
	}
	return nil
}

// typographicDashes are the characters with which word processors and chat programs replace hyphens.
const typographicDashes = "\u2010\u2011\u2013\u2014\u2212"

// checkDashes returns an error for a flag with a typographic dash, which would become record data.
func checkDashes(known []cli.Flag, words []string) error {
	for _, word := range words {
		if word == "--" {
			break
		}
		name := strings.TrimLeft(word, "-"+typographicDashes)
		if name != strings.TrimLeft(word, "-") && cmdline.FindFlag(known, "-"+name) != nil {
			return fmt.Errorf("%q starts with a typographic dash; did you mean %s?", word, cmdline.FlagWord(name))
		}
	}
	return nil
}
