// Package setupcmd implements `eider setup`.
package setupcmd

import (
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

// Setup returns the command.
func Setup() *cli.Command {
	return command.Local(command.ChangesHost, "setup", "set up this host as a node of a cluster", "[ID=ADDRESS]",
		command.Help("With ID=ADDRESS it creates a cluster. With --join it uses the token that `eider cluster invite` has printed.\n"+
			"It checks the host, writes its files, starts the service, and waits for the node.\n"+
			"It turns daily backups on, except with --files, where the configuration decides.\n"+
			"Without arguments on a terminal, it proposes the name and address of the host.\n"+
			"ADDRESS is HOST[:RAFTPORT[:DNSPORT[:OPERATORPORT]]], with an IPv6 address in brackets.\n"+
			"If the host has several secrets, --new-cluster needs --secret with the current one, unless a rekey has finished here.\n"+
			"You can repeat it after an interruption. It never overwrites data or a secret.",
			"eider setup ns1=192.0.2.1",
			"eider setup --join TOKEN",
			"eider setup ns1=192.0.2.1 --listen 10.0.0.5              (behind NAT)",
			"eider setup ns1=192.0.2.1 --from eider-data              (keep the data of a trial)",
			"eider setup --dir ns1 ns1=127.0.0.1:4321:10053           (without root)",
			"eider cluster files ns2 | ssh ns2 sudo eider setup --files -"),
		[]cli.Flag{
			option.StringFlag(option.Join, "`TOKEN` of an invitation, - for standard input"),
			option.StringFlag("files", "archive `FILE` of eider cluster files, - for standard input"),
			option.StringFlag("from", "data `DIR` of a stopped single node to take over, with its zones, history and keys"),
			option.StringFlag("dir", "`DIR` for all files, instead of those of the service; the node is not started"),
			option.StringFlag("listen", "IP `ADDRESS` on which the node listens, such as the private one behind NAT"),
			&cli.UintFlag{Name: "http-port", DefaultText: "8080, or the next free one", Usage: "loopback `PORT` of the web interface"},
			option.StringFlag("cluster", "`NAME` of the new cluster; default: eider"),
			option.StringFlag("secret", "existing secret_file `FILE`, which the keys in backups or in --from need; default: a new secret"),
			option.BoolFlag("replace-config", "replace the configuration that this host has"),
			option.BoolFlag("new-cluster", "let the empty node of this host create a new cluster, after all nodes have lost their data"),
			option.BoolFlag("force", "with --new-cluster, create it although the handshake with a running node fails"),
			option.TimeoutFlag(5 * time.Minute), option.JSONFlag(),
		},
		runSetup)
}

func runSetup(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 0, 1, "one ID=ADDRESS; invite the other hosts afterwards"); err != nil {
		return err
	}
	if c.Uint("http-port") > 65535 {
		return cmdline.Errorf(c, "--http-port: %d is not between 1 and 65535", c.Uint("http-port"))
	}
	if c.Bool("force") && !c.Bool("new-cluster") {
		return cmdline.Errorf(c, "--force needs --new-cluster")
	}

	// A flag selects the mode, which excludes the argument and some other flags.
	mode := ""
	run := found
	excluded := []string{"from", "cluster", "secret"}
	switch {
	case c.Bool("new-cluster"):
		mode = "new-cluster"
		run = foundAgain
		excluded = []string{"from", "cluster", "files", option.Join, "listen", "http-port", "replace-config"}
	case c.IsSet("files"):
		mode = "files"
		run = installArchive
		excluded = append(excluded, option.Join, "listen", "http-port")
	case c.IsSet(option.Join):
		mode = option.Join
		run = join
	default:
		return run(c)
	}

	if c.Args().Present() {
		return cmdline.Errorf(c, "--%s cannot be combined with ID=ADDRESS", mode)
	}
	for _, flag := range excluded {
		if c.IsSet(flag) {
			return cmdline.Errorf(c, "--%s cannot be combined with --%s", mode, flag)
		}
	}
	return run(c)
}
