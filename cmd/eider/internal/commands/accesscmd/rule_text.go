package accesscmd

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/procedures/configsync"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/phrase"
)

// A file of `eider sync` has each rule as one text. This file splits it into the flags of `eider acl add`.
// Package cli would need longer for that than the rest of the sync.

// ruleOptions has the values of ruleFlags. *cli.Context implements it.
type ruleOptions interface {
	IsSet(name string) bool
	Bool(name string) bool
	String(name string) string
	StringSlice(name string) []string
}

// ruleValues implements ruleOptions for a text. It has the values of each flag by its first name.
type ruleValues map[string][]string

func (v ruleValues) IsSet(name string) bool           { return len(v[name]) > 0 }
func (v ruleValues) Bool(name string) bool            { return v.String(name) == "true" }
func (v ruleValues) String(name string) string        { return strings.Join(v[name], "") }
func (v ruleValues) StringSlice(name string) []string { return v[name] }

// ruleFlag describes one of ruleFlags.
type ruleFlag struct {
	name           string
	isBool, isList bool
}

// newRuleParser returns a parser for rules as `eider acl add` takes them, and `eider acl list` prints them.
func newRuleParser() configsync.RuleParser {
	flags := map[string]ruleFlag{}
	for _, f := range ruleFlags() {
		_, isBool := f.(*cli.BoolFlag)
		_, isList := f.(*cli.StringSliceFlag)
		names := f.Names()
		for _, name := range names {
			flags["--"+name] = ruleFlag{name: names[0], isBool: isBool, isList: isList}
		}
	}
	delete(flags, "--force") // it belongs to the command

	return func(text string) (access.Rule, error) {
		words, err := splitRuleText(text)
		if err != nil {
			return access.Rule{}, err
		}

		values, err := readRuleFlags(flags, words)
		if err != nil {
			return access.Rule{}, err
		}
		return parseRule(values)
	}
}

func readRuleFlags(flags map[string]ruleFlag, words []string) (ruleValues, error) {
	values := ruleValues{}
	for len(words) > 0 {
		name, value, hasValue := strings.Cut(words[0], "=")
		words = words[1:]

		flag, isKnown := flags[name]
		switch {
		case !isKnown:
			return nil, fmt.Errorf("unknown option %q; write only the options of `eider acl add`, "+
				"as in --zone example.com --key ddns --allow update", phrase.Truncate(name))
		case values.IsSet(flag.name) && !flag.isList:
			return nil, fmt.Errorf("%s is given twice; remove one, or write two rules", name)
		case flag.isBool && !hasValue:
			value = "true"
		case flag.isBool:
			isOn, err := strconv.ParseBool(value)
			if err != nil {
				return nil, fmt.Errorf("%s: invalid value %q; use true or false", name, phrase.Truncate(value))
			}
			value = strconv.FormatBool(isOn)
		case !hasValue && len(words) > 0 && !strings.HasPrefix(words[0], "--"):
			value = words[0]
			words = words[1:]
		}

		// Without its value, a flag such as --key or --type would let the rule allow more.
		if strings.Trim(value, ", ") == "" {
			return nil, fmt.Errorf("%s needs a value", name)
		}
		values[flag.name] = append(values[flag.name], value)
	}
	return values, nil
}

// splitRuleText splits a text at white space outside of quotes, and drops a comment. Unlike a shell, it keeps
// backslashes, which belong to the names of the DNS, except before a single quote.
func splitRuleText(text string) (words []string, _ error) {
	var word strings.Builder
	var quote rune // 0 outside of quotes
	isInWord := false
	isEscaped := false

	for _, c := range text {
		switch {
		case isEscaped:
			if c != '\'' {
				word.WriteByte('\\')
			}
			word.WriteRune(c)
			isEscaped = false
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(c)
		case unicode.IsSpace(c):
			if isInWord {
				words = append(words, word.String())
				word.Reset()
			}
			isInWord = false
			continue
		case c == '#' && !isInWord:
			return words, nil
		case c == '\\':
			isEscaped = true
		case c == '\'' || c == '"':
			quote = c
		default:
			word.WriteRune(c)
		}
		isInWord = true
	}

	if quote != 0 || isEscaped {
		return nil, errors.New("the text ends within quotes or after a backslash; add the missing character")
	}
	if isInWord {
		words = append(words, word.String())
	}
	return words, nil
}
