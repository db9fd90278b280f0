package nodecmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/phrase"
)

func Config() *cli.Command {
	return command.Group("config", "change settings, and check or reload configuration files",
		setCommand(), unsetCommand(),
		command.Local(command.Reads, "check", "check a cluster configuration and list all errors", "[FILE]",
			command.Help("The default FILE is that of -c, else cluster-config.json, else that of the local service. "+
				"Valid but risky settings produce warnings.",
				"eider config check", "eider config check -c cluster-config.json"),
			[]cli.Flag{option.ConfigFlag(), option.NodeFlag(), option.JSONFlag()},
			checkConfig),
		command.Local(command.Reads, "show", "show the effective configuration with all defaults", "[FILE]",
			command.Help("The output is a valid configuration. The default FILE is that of `eider config check`. "+
				"If no file exists, it shows the single-node cluster that `eider node` starts.\n"+
				"Without FILE, it includes the settings of the cluster if a node runs on this host.\n"+
				"--origin lists these settings for all nodes. Connection flags other than -c and -n imply it.",
				"eider config show", "eider config show --origin", "eider config show -c cluster-config.json -n 0"),
			option.ConnectionFlags(option.BoolFlag("json", "print JSON on one line"), option.TimeoutFlag(option.DefaultTimeout),
				option.BoolFlag("origin", "list each setting with its origin: the default, the cluster, or the file of a node")),
			showConfig),
		command.Client(command.ChangesHost, "reload", "reload the configuration of a running node", "",
			command.Help("The node reloads the file it was started with. If the file has errors, nothing changes and the status is 1.\n"+
				"Otherwise it lists all changed settings, and which of them apply only after a restart. "+
				"The node also reloads its certificates\n"+
				"and reopens audit_file. It answers queries without interruption.",
				"eider config reload",
				"eider config reload --socket ns2.example.com:8053 --ca tls/ca.pem --cert tls/operator-alice.pem"),
			option.ConnectionFlags(option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
			cmdline.NoArgs, reloadNodeConfig))
}

// loadConfig loads the configuration that a command refers to, and returns its path.
func loadConfig(c *cli.Context) (*config.Config, string, error) {
	if err := cmdline.CheckArgs(c, 0, 1, "one FILE"); err != nil {
		return nil, "", err
	}
	path := c.Args().First()
	if path != "" && c.String("config") != "" {
		return nil, "", cmdline.Errorf(c, "two files given: %s and -c %s", path, c.String("config"))
	}
	if path == "" {
		path = c.String("config")
	}
	path = cmp.Or(path, dial.LocalConfigPath(), option.DefaultConfig)
	conf, err := config.Load(path)
	if err != nil {
		return nil, path, err
	}
	if id := c.String("node"); id != "" {
		if _, err := conf.Node(id); err != nil {
			return nil, path, fmt.Errorf("%s: %w", path, err)
		}
	}
	return conf, path, nil
}

// configReport is the output of `config check --json`.
type configReport struct {
	File     string   `json:"file"`
	OK       bool     `json:"ok"`
	Nodes    []string `json:"nodes,omitempty"`
	Voters   int      `json:"voters,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	Error    string   `json:"error,omitempty"`
}

func checkConfig(c *cli.Context) error {
	conf, path, err := loadConfig(c)
	if path == "" {
		return err
	}

	if err == nil {
		if err = conf.CheckPlainText(); err != nil {
			err = fmt.Errorf("%s: %w", path, err)
		}
	}
	if err != nil && !c.Bool("json") {
		return err
	}
	if err != nil {
		if err := output.JSON(c, configReport{File: path, Error: err.Error()}); err != nil {
			return err
		}
		return exit.QuietError{}
	}

	if c.Bool("json") {
		return output.JSON(c, configReport{File: path, OK: true, Nodes: conf.IDs(), Voters: conf.Voters(), Warnings: conf.Warnings()})
	}
	for _, w := range conf.Warnings() {
		output.Warning(c, "%s: %s", path, w)
	}
	output.Line(c, "OK %s: cluster %q; this file lists %s, %s",
		path, conf.Cluster, phrase.Count(len(conf.Nodes), "node"), phrase.Count(conf.Voters(), "voter"))
	return nil
}

func showConfig(c *cli.Context) error {
	if showsOrigins(c) {
		return showOrigins(c)
	}

	conf, path, err := loadConfig(c)
	switch {
	case path == "":
		return err
	case errors.Is(err, fs.ErrNotExist) && !c.IsSet("config") && c.NArg() == 0:
		conf = config.Default()
	case err != nil:
		return err
	}

	if !c.Args().Present() {
		conf = withStoredSettings(c, conf, path)
	}
	if id := c.String("node"); id != "" {
		n, err := conf.Node(id)
		if err != nil {
			return err
		}
		one := *conf
		one.Nodes = []config.Node{n}
		conf = &one
	}

	b, err := json.Marshal(conf)
	if err != nil {
		return err
	}
	if !c.Bool("json") {
		var out bytes.Buffer
		if err := json.Indent(&out, b, "", "  "); err != nil {
			return err
		}
		b = out.Bytes()
	}
	_, err = fmt.Fprintf(output.Unescaped(c.App.Writer), "%s\n", b)
	return err
}

// maxShownValue is the maximum length of a printed value, in bytes. Longer values are only reported
// as changed.
const maxShownValue = 60

// formatKeyChange formats a changed setting: "limits.rrl: 200 -> 100".
func formatKeyChange(c client.KeyChange) string {
	if max(len(c.From), len(c.To)) > maxShownValue {
		return c.Key + ": changed"
	}
	value := func(s string) string {
		if s == "" {
			return "none"
		}
		return strings.ReplaceAll(s, ",", ", ")
	}
	return fmt.Sprintf("%s: %s -> %s", c.Key, value(c.From), value(c.To))
}

func reloadNodeConfig(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
	done, err := node.Reload(ctx)
	switch {
	case err != nil:
		return err
	case c.Bool("json"):
		return output.JSON(c, done)
	}
	for _, d := range done.Changed {
		output.Line(c, "%s", formatKeyChange(d))
	}
	for _, d := range done.Waits {
		output.Line(c, "%s (requires a restart)", formatKeyChange(d))
	}
	output.Line(c, "OK %s: %s applied, %d pending a restart", done.File, phrase.Count(len(done.Changed), "change"), len(done.Waits))
	return nil
}
