package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// mayBeEmpty lists the flags that accept an empty value: the systemd unit passes --node even if it
// has no ID, and a loop over pages of zones starts with an empty --after.
var mayBeEmpty = []string{flagNode, "after"}

// checkFlags reports whether the flags from splitFlags request help. Otherwise it returns an error
// if the value of one is empty or another flag. The cause is probably an unset shell variable, and
// the command could select another node, identity or zone, or lose its --dry-run. It warns of values
// that a later one replaces.
func checkFlags(stderr io.Writer, known []cli.Flag, flags []string) (help bool, err error) {
	values := map[string]string{}
	for i := 0; i < len(flags); i++ {
		if isHelpFlag(flags[i]) {
			return true, nil
		}
		word, value, inline := strings.Cut(flags[i], "=")
		f := findFlag(known, word)
		if !needsValue(f) || !inline && i+1 == len(flags) {
			continue
		}
		if !inline {
			i++
			value = flags[i]
		}
		name := f.Names()[0]
		previous, isRepeated := values[name]
		values[name] = value
		switch {
		case !inline && isHelpFlag(value):
			return true, nil
		case value == "" && !slices.Contains(mayBeEmpty, name):
			err = fmt.Errorf("%s is empty; specify a value, or omit the option", word)
		case !inline && findFlag(known, value) != nil:
			err = fmt.Errorf("%s needs a value, but %s is an option; if it is the value, write %s=%s", word, value, word, value)
		case isRepeated && previous != value && !isRepeatable(f) && !hasFlag(requestFlags(), name): // those override shell aliases
			fmt.Fprintf(stderr, "eider: warning: %s takes one value; %q replaces %q\n", word, value, previous)
		}
	}
	return false, err
}

func isRepeatable(f cli.Flag) bool {
	_, ok := f.(*cli.StringSliceFlag)
	return ok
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
		if name != strings.TrimLeft(word, "-") && findFlag(known, "-"+name) != nil {
			return fmt.Errorf("%q starts with a typographic dash; did you mean %s?", word, flagWord(name))
		}
	}
	return nil
}
