package accesscmd

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/procedures/configsync"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/lazy"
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

// ruleValues implements ruleOptions for a text. It has the values of each flag by its name.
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
		name := f.Names()[0]
		flags["--"+name] = ruleFlag{name: name, isBool: isBool, isList: isList}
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
		case name != "" && strings.Trim(name, "0123456789") == "":
			return nil, errors.New("omit the number that `eider acl list` prints before a rule")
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
// backslashes outside of quotes, since they belong to the names of the DNS.
func splitRuleText(text string) (words []string, _ error) {
	for {
		text = strings.TrimLeft(text, whiteSpace)
		if text == "" || text[0] == '#' {
			return words, nil
		}

		var word strings.Builder
		for text != "" && !strings.ContainsAny(text[:1], whiteSpace) {
			part, rest, ok := cutWordPart(text)
			if !ok {
				return nil, errors.New("the text ends within quotes or after a backslash; add the missing character")
			}
			word.WriteString(part)
			text = rest
		}
		words = append(words, word.String())
	}
}

const whiteSpace = " \t\r\n"

// octalEscape matches a byte within $'...', as `eider acl list` prints a name with a quote.
var octalEscape = lazy.Regexp(`\\[0-3][0-7][0-7]`)

// cutWordPart returns the value of the quoted text, the escape or the byte with which a text begins.
func cutWordPart(text string) (part, rest string, ok bool) {
	switch {
	case strings.HasPrefix(text, "$'"):
		part, rest, ok = strings.Cut(text[2:], "'")
		return octalEscape().ReplaceAllStringFunc(part, decodeOctalEscape), rest, ok
	case text[0] == '\'' || text[0] == '"':
		return strings.Cut(text[1:], text[:1])
	case text == `\`:
		return "", "", false
	case strings.HasPrefix(text, `\'`):
		return "'", text[2:], true
	case text[0] == '\\':
		return text[:2], text[2:], true
	}
	return text[:1], text[1:], true
}

func decodeOctalEscape(escape string) string {
	b, _ := strconv.ParseUint(escape[1:], 8, 8) // octalEscape has matched it
	return string([]byte{byte(b)})
}
