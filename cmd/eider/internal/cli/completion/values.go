package completion

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/contexts"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/nameserver/access"
)

// valueSource returns the values for the completion of a word. It may omit those that do not start
// with the word. It changes nothing, and returns nothing after an error.
type valueSource func(c *cli.Context, word string) []string

// namedThings has the source of the names of each kind of thing. The key is both the group of commands
// that manages the things, and the flag that refers to one.
var namedThings = map[string]valueSource{
	"context":  contextNames,
	"key":      listedBy((*client.Client).Keys, func(k access.KeyInfo) string { return k.Name }),
	"token":    listedBy((*client.Client).Tokens, func(t tokens.Token) string { return t.Name }),
	"user":     listedBy((*client.Client).Users, func(u tokens.User) string { return u.Name }),
	"view":     listedBy(getList(client.RouteViews), func(v zoneconfig.CountedClientView) string { return v.Name }),
	"template": listedBy(getList(client.RouteTemplates), func(t zoneconfig.Template) string { return t.Name }),
}

// flagValues returns the source for the value of a flag, or nil.
func flagValues(f cli.Flag) valueSource {
	name := f.Names()[0]
	usage := ""
	if doc, ok := f.(cli.DocGenerationFlag); ok {
		usage = doc.GetUsage()
	}
	switch {
	case strings.Contains(usage, "`ZONE`"):
		return zoneNames
	case name == option.Node && strings.Contains(usage, "`ID`"):
		return nodeIDs
	}
	return namedThings[name]
}

// argumentValues returns the source for the argument with a placeholder, or nil.
func (comp *completion) argumentValues(placeholder string) valueSource {
	if placeholder == "" {
		return nil
	}
	noun := comp.names[0]
	verb := comp.names[len(comp.names)-1]
	switch {
	case noun == "config" && strings.HasPrefix(placeholder, "KEY"):
		return configKeys(strings.TrimSuffix(strings.TrimPrefix(placeholder, "KEY"), "VALUE"))
	case placeholder == "KEY=VALUE":
		return settingWords
	case placeholder == "ZONE", noun == "record" && strings.HasPrefix(placeholder, "NAME"):
		return zoneNames
	case verb == "add" || verb == "admit": // the name is new
		return nil
	case placeholder == "NAME":
		return namedThings[noun]
	case noun != "cluster" && noun != "certificate":
		return nil
	case placeholder == "ID" || placeholder == "OLD" || verb == "invite":
		return nodeIDs
	}
	return nil
}

// settingValues has the common values of the zone settings that take keywords.
var settingValues = map[string][]string{
	"serial":            {"increment", "unixtime", "dateserial"},
	"zonemd":            {"sha384", "sha512", "off"},
	"reverse":           {"auto", "exclude", "off"},
	"dnssec":            {"on", "off"},
	"dnssec-validation": {"log", "enforce", "off"},
	"parent":            {"auto", "off"},
	"catalog":           {"producer", "consumer"},
}

// settingWords returns the keys of zone settings, or the values of a complete key.
func settingWords(_ *cli.Context, word string) (words []string) {
	if key, _, ok := strings.Cut(word, "="); ok {
		for _, value := range settingValues[key] {
			words = append(words, key+"="+value)
		}
		return words
	}
	for _, key := range zoneconfig.SettingKeys() {
		words = append(words, key+"=")
	}
	return words
}

// configKeys returns a source with the keys of the cluster's settings.
func configKeys(suffix string) valueSource {
	return func(*cli.Context, string) (words []string) {
		for key := range config.SettingValues(nil) {
			words = append(words, key+suffix)
		}
		slices.Sort(words)
		return words
	}
}

func contextNames(*cli.Context, string) []string {
	file, err := contexts.Load()
	if err != nil {
		return nil
	}
	return file.Names()
}

// nodeIDs returns the members of the cluster, or the configured nodes if no node responds.
func nodeIDs(c *cli.Context, word string) []string {
	if members := memberIDs(c, word); len(members) > 0 {
		return members
	}
	conf, err := config.Load(cmp.Or(c.String(option.Config), dial.LocalConfigPath()))
	if err != nil {
		return nil
	}
	return conf.IDs()
}

var memberIDs = listedBy(
	func(node *client.Client, ctx context.Context) ([]consensus.Member, error) { //nolint:revive // as a method of Client
		members, err := node.Members(ctx)
		return members.Nodes, err
	},
	func(m consensus.Member) string { return m.ID },
)

var errEnoughNames = errors.New("enough names")

func zoneNames(c *cli.Context, word string) []string {
	return namesFromNode(c, func(node *client.Client) (names []string) {
		_, _ = node.Zones(c.Context, func(z client.ZoneInfo) error {
			if strings.HasPrefix(z.Zone, word) {
				names = append(names, z.Zone)
			}
			if len(names) == maxCompletions {
				return errEnoughNames
			}
			return nil
		})
		return names
	})
}

// listedBy returns a source with the names of the items that a node lists.
func listedBy[T any](list func(*client.Client, context.Context) ([]T, error), name func(T) string) valueSource {
	return func(c *cli.Context, _ string) []string {
		return namesFromNode(c, func(node *client.Client) (names []string) {
			items, _ := list(node, c.Context)
			for _, item := range items {
				names = append(names, name(item))
			}
			return names
		})
	}
}

func getList[T any](route client.JSONRoute[client.NoBody, []T]) func(*client.Client, context.Context) ([]T, error) {
	return func(node *client.Client, ctx context.Context) ([]T, error) { //nolint:revive // as a method of Client
		return route.Call(ctx, node, nil, client.NoBody{})
	}
}

// namesFromNode returns the names that list reads from the node to which the command would connect,
// except for those that look like flags.
func namesFromNode(c *cli.Context, list func(*client.Client) []string) []string {
	if !cmdline.HasFlag(c.App.Flags, "socket") {
		return nil
	}
	t, err := dial.ParseTarget(c)
	if err != nil {
		return nil
	}
	node, err := t.Connect(c)
	if err != nil {
		return nil
	}
	defer node.Close()
	return slices.DeleteFunc(list(node), func(name string) bool { return strings.HasPrefix(name, "-") })
}
