package syntax

import (
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

// Scripts pass optional values as --ttl "$TTL", so an empty value means the default. But the variable
// may also be unset by mistake. An empty value is therefore an error where the default could do harm.

// neverEmpty lists the flags that need a value in every command.
var neverEmpty = []string{
	// They select or define a credential.
	"ca", "ca-file", "ca-key", "cert", "cert-key", "token-file", "key", "key-file", "api-key-file", "secret", "secret-file",
	"token", "user", "group", "principal", "realm", "operator", "role", "node-id", "credential", "address",
	// They select a node.
	"socket", option.Context, option.Config, option.DataDir, option.RaftDir, option.Join, option.Witness, "from-primary",
	// They select a CA, or limit the HTTPS listener.
	"directory", "directory-ca", "email", "eab-id", "eab-key-file", "serve",
	// They select a zone or its source.
	option.Zone, "as", "serial", "transfer", "zone-file", "file", "plan", "follow", "old-config", "old-software",
	// They select the files or the place of a node.
	"files", "listen",
	// Without them, a change would concern other records, be permanent or be applied, or a check would be omitted.
	"owner", "expires", "out", "ds", "expect",
	// Without it, a replaced secret would stay valid.
	"keep",
}

// limitingFlags lists the flags that limit an access rule, or select what a command changes.
var limitingFlags = map[string][]string{
	"acl add":       {"name", "type", "prefix", "view", "except-key"},
	"connect":       {"server"},
	"https enable":  {"allow"},
	"owner set":     {"type", "from"},
	"owner release": {"type", "from"},
	"undo":          {"since", "until", "by"},
	"zone list":     {"account", "problem"},
	"zone promote":  {"from"},

	"setup":          {"dir", "from"},
	"cluster invite": {"replace"},
	"cluster rekey":  {"stolen"},

	"cluster prepare-chart": {"name", "cluster", "tls-dir", "node-secret", "key-secret"},
}

// withoutEmptyValues returns the words of the flags of a command, except for those that an empty value
// resets to their default.
func withoutEmptyValues(command string, given []givenFlag) (words []string, err error) {
	for i, g := range given {
		switch {
		case !g.hasValue || g.flag.Names()[0] == option.Node: // the systemd unit passes --node even if it has no ID
		case (g.value == "" || hasNoItems(given, g.flag)) && !MayBeEmpty(command, g.flag, given):
			return nil, fmt.Errorf("%s is empty; specify a value, or omit the option", g.word)
		case g.value == "":
			continue
		case !cmdline.IsRepeatable(g.flag) && lastValue(given[i:], g.flag) == "":
			continue
		}
		words = append(words, g.words...)
	}
	return words, nil
}

// MayBeEmpty reports whether a flag of a command accepts an empty value. Numbers and durations never do.
func MayBeEmpty(command string, f cli.Flag, given []givenFlag) bool {
	name := f.Names()[0]
	_, isText := f.(*cli.StringFlag)
	switch {
	case !isText && !cmdline.IsRepeatable(f), slices.Contains(neverEmpty, name):
		return false
	case slices.Contains(limitingFlags[command], name): // another item of a list keeps the limit
		return cmdline.IsRepeatable(f) && !hasNoItems(given, f)
	}
	return true
}

// hasNoItems reports whether all values of a flag consist of commas and white space, like "$A,$B" if both
// variables are unset.
func hasNoItems(given []givenFlag, f cli.Flag) bool {
	return !slices.ContainsFunc(given, func(g givenFlag) bool { return g.flag == f && len(cmdline.SplitLists([]string{g.value})) > 0 })
}

// lastValue returns the value of the last occurrence of a flag.
func lastValue(given []givenFlag, f cli.Flag) (value string) {
	for _, g := range given {
		if g.hasValue && g.flag == f {
			value = g.value
		}
	}
	return value
}
