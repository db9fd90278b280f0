package nodecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

func setCommand() *cli.Command {
	return command.Client(command.ChangesAccess, "set", "store settings for all nodes", "KEY=VALUE...",
		command.Help("The settings take effect at once, except on nodes whose configuration files have the key. "+
			"`eider config show --origin` lists the keys.\n"+
			"Commas separate the items of a list, which replaces the previous list; KEY= is an empty list.\n"+
			"The command needs the admin socket or an operator certificate.",
			"eider config set limits.rrl=500 check_allow=10.0.0.0/8,:8080", "eider config set --dry-run stale_limit=24h"),
		option.RequestFlags(), parseSet, command.RunChange(changeSettings))
}

func unsetCommand() *cli.Command {
	return command.Client(command.ChangesAccess, "unset", "remove settings of the cluster", "KEY...",
		command.Help("The nodes return to the default, unless their configuration files have the key.", "eider config unset limits.rrl"),
		option.RequestFlags(), parseUnset, command.RunChange(changeSettings))
}

func parseSet(c *cli.Context) (client.ConfigChange, error) {
	in := client.ConfigChange{Set: map[string]string{}}
	for _, arg := range c.Args().Slice() {
		key, value, ok := strings.Cut(arg, "=")
		if !ok {
			return in, cmdline.Errorf(c, "invalid setting %q, expected KEY=VALUE; for example limits.rrl=500", arg)
		}
		if _, isRepeated := in.Set[key]; isRepeated {
			return in, cmdline.Errorf(c, "%q is given twice; separate the items of a list with commas", key)
		}
		in.Set[key] = value
	}
	return in, cmdline.CheckArgs(c, 1, -1, "KEY=VALUE")
}

func parseUnset(c *cli.Context) (client.ConfigChange, error) {
	return client.ConfigChange{Unset: c.Args().Slice()}, cmdline.CheckArgs(c, 1, -1, "KEY")
}

func changeSettings(node *client.Client, ctx context.Context, in client.ConfigChange) (client.Changed, error) {
	return client.RouteChangeConfig.Call(ctx, node, nil, in)
}

// showsOrigins reports whether `config show` has a flag that only makes sense with a running node.
func showsOrigins(c *cli.Context) bool {
	return c.Bool("origin") || slices.ContainsFunc([]string{"socket", option.DataDir, option.Context, "ca", "cert", "token-file"}, c.IsSet)
}

func showOrigins(c *cli.Context) error {
	if c.Args().Present() {
		return cmdline.Errorf(c, "origins come from a running node, not from a FILE; select the node with -c and -n")
	}
	return dial.WithNode(c, func(ctx context.Context, node *client.Client) error {
		all, err := client.RouteConfig.Call(ctx, node, nil, client.NoBody{})
		switch {
		case err != nil:
			return err
		case c.Bool("json"):
			return output.JSON(c, all)
		}
		for _, id := range all.Unknown {
			output.Warning(c, "node %s has not reported its file, which may override settings", id)
		}
		return printOrigins(c.App.Writer, all.Settings)
	})
}

// printOrigins prints a row for each setting, and one for each node that departs from it.
func printOrigins(out io.Writer, settings []client.ConfigSetting) error {
	w := output.Columns(out)
	row := func(key, origin, value string) {
		fmt.Fprintf(w, "%s\t%s\t%s\n", key, origin, cmp.Or(strings.Join(strings.Fields(value), " "), "-"))
	}
	row("KEY", "ORIGIN", "VALUE")
	for _, s := range settings {
		row(s.Key, s.Origin, s.Value)
		for _, id := range slices.Sorted(maps.Keys(s.Files)) {
			row(s.Key, "file of node "+id, s.Files[id])
		}
		for _, id := range slices.Sorted(maps.Keys(s.Ignored)) {
			row(s.Key, "ignored by node "+id, s.Ignored[id])
		}
	}
	return w.Flush()
}

// withStoredSettings adds the settings of the cluster to the configuration at path, if one of its nodes
// runs on this host. Their origins go to standard error, since the output must remain a valid file.
func withStoredSettings(c *cli.Context, conf *config.Config, path string) *config.Config {
	for _, socket := range dial.LocalSockets(conf, path) {
		node := client.New(socket)
		ctx, cancel := dial.HintContext(c)
		all, err := client.RouteConfig.Call(ctx, node, nil, client.NoBody{})
		cancel()
		node.Close()
		if err != nil {
			continue
		}

		stored := map[string]string{}
		for _, s := range all.Settings {
			if s.Origin == client.OriginCluster {
				stored[s.Key] = s.Value
			}
		}
		for _, id := range conf.IDs() {
			conf, _ = conf.WithSettings(id, stored)
		}

		if len(stored) > 0 && !c.Bool("json") {
			_ = printOrigins(c.App.ErrWriter, all.Settings) // like any notice
		}
		return conf
	}

	if output.IsTerminal(c.App.ErrWriter) {
		output.Notice(c, "this omits the settings that the cluster stores; to list them: eider config show --origin")
	}
	return conf
}
