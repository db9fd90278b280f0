// Package nodecmd implements the commands node, config and api. Package node runs the node.
package nodecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/node"
	"github.com/eider-dns/eider/cluster/node/logqueue"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/buildinfo"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/cmd/eider/internal/portowner"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/suggest"
)

func Node() *cli.Command {
	return command.Local(command.Other, "node", "run a node", "",
		`Without flags it runs a single-node cluster on 127.0.0.1:10053 with its data in ./eider-data,
and the web interface on 127.0.0.1:10083. On a terminal it then prints a sign-in link and first steps.
It creates secret.key in the data directory, which encrypts keys: keep a copy with your backups.
It refuses to found such a cluster next to the data of another one.
With -c and -n it runs the node ID of a cluster configuration.

On a terminal, the node prints a sentence when nodes come and go, and warnings and errors. With
--log-level or --log-format, as a service, or without a terminal, it writes a log instead.

Each zone file given with -z is loaded once, if its zone has never existed in the cluster. Restarts
do not load it again. -z takes FILE, ZONE=FILE or a directory of zone files, and can be repeated.
Invalid files are skipped, unless --strict is set. A file may include others ($INCLUDE) from its own
directory and from those of --include-dir.

If the configuration has several nodes and -n is missing, the node is the one whose private key
exists on this host, or whose ID is the host name.

To join a running cluster, the configuration must contain the new node, and --join the cluster ports
of members. The node waits until an operator admits it with "eider cluster admit ID" on any member.

A witness is the third voter of a cluster with two full nodes, on a small host. It answers no queries,
and leads only while no full node can. Use --witness, or "witness": true in the configuration.

Standard input accepts lines such as ADD: NAME [TTL] TYPE RDATA and
REMOVE: NAME [TTL] TYPE [RDATA]; each receives one answer line. HELP lists the others.
The node continues to run after the end of the input. SIGTERM and Ctrl-C stop it cleanly. SIGHUP
reloads its configuration and certificates and reopens the audit file, like "eider config reload",
which also prints the result.

Exit status 2 means that a restart does not help: the configuration is missing or invalid, or does
not contain the node, or the node was removed from its cluster.

Examples:
   eider node
   eider node -n 0 -c cluster-config.json -z example.org.zone
   eider -n 0 -c cluster-config.json -z zf0.txt -s          (short form)
   eider node -n 1 -c cluster-config.json -z example.com=db.example -z zones/
   eider node -n 3 -c node3.json --join 192.0.2.1:4321,192.0.2.2:4321
   eider node -n 2 -c cluster-config.json --witness`,
		option.NodeFlags(),
		runNode)
}

// runNode runs a node, and writes the rest of its log before the process exits or restarts.
func runNode(c *cli.Context) error {
	queue := &logqueue.Queue{Out: output.Unescaped(c.App.ErrWriter)}
	err := serveNode(c, queue)
	isFlushed := queue.Flush(logqueue.FlushTimeout)
	if err == nil {
		return nil
	}

	// From here on, a signal must end the process. A restart would forget it, and printing may block.
	exit.ReleaseSignals(c.Context)
	if errors.Is(err, node.ErrRestartRequired) {
		if c.Err() != nil {
			return nil
		}
		err = restartProcess()
	}

	if !isFlushed { // printing the error would block the exit
		return exit.StatusError(exit.Report(err, io.Discard))
	}
	return err
}

// serveNode runs a node until a signal arrives or it has to restart (node.ErrRestartRequired), and stops it.
func serveNode(c *cli.Context, queue *logqueue.Queue) error {
	if c.Args().Present() {
		return cmdline.NewError("node", fmt.Errorf("unexpected arguments %q; the command takes only flags", c.Args().Slice()))
	}

	ignoreTerminalSignals()
	hangUp := make(chan os.Signal, 1) // a signal during the start is handled afterwards
	signal.Notify(hangUp, syscall.SIGHUP)
	defer signal.Ignore(syscall.SIGHUP) // by default, it would kill a node that restarts

	settings, err := settingsFromFlags(c, queue)
	if err != nil {
		return err
	}

	ctx := c.Context // canceled by SIGINT or SIGTERM
	n, err := node.Start(ctx, settings)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil { // stopped during the start
		settings.Log.Info("stopped", slog.String("node", settings.Node.ID))
		return nil
	}
	if err != nil {
		return nodeError(withRunningProcess(err, &settings.Node))
	}
	if wantsWelcome(c) {
		printWelcome(ctx, &output.EscapingWriter{Out: queue}, settings.Node)
	}

	// The program flushes its own writer at the exit, which would wait for a response that no process reads.
	responses := &output.EscapingWriter{Out: output.Unescaped(c.App.Writer)}
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx, c.App.Reader, responses) }()
	for running := true; running; {
		select {
		case <-hangUp:
			_, _ = n.Reload() // logs its errors
		case err = <-ended:
			running = false
		}
	}

	restart := errors.Is(err, node.ErrRestartRequired)
	if restart {
		err = nil
	}
	if stopping := n.Stop(); stopping != nil {
		return errors.Join(err, cmdline.PrefixError("stop", stopping))
	}
	if restart {
		return node.ErrRestartRequired
	}
	if err == nil && settings.Narrator != nil {
		settings.Narrator.ReportStop(settings.Node.ID)
	}
	return err
}

// isStandalone reports whether the flags describe a single node without a configuration.
func isStandalone(c *cli.Context) bool {
	return c.String(option.Config) == "" && !c.IsSet(option.Join) && !c.Bool(option.Witness)
}

// wantsWelcome reports whether a user started such a node on a terminal.
func wantsWelcome(c *cli.Context) bool {
	return isStandalone(c) && !c.Bool(option.Silent) && isTerminal(output.Unescaped(c.App.ErrWriter))
}

// refuseSecondCluster returns an error if the user has probably forgotten -c. The node would answer
// at the port of a member, and acknowledge changes that the cluster never gets.
func refuseSecondCluster(c *cli.Context) error {
	if !isStandalone(c) {
		return nil
	}
	members := dial.MembersBeside(cmp.Or(c.String(option.DataDir), config.DefaultDataDir))
	if len(members) == 0 {
		if wantsWelcome(c) && c.IsSet(option.Node) && cmdline.FileExists(option.DefaultConfig) {
			output.Notice(c, "without -c, this is a single node; for the cluster of %s: %s",
				option.DefaultConfig, dial.StartCommand(c.String(option.Node)))
		}
		return nil
	}

	start := dial.StartCommand(cmp.Or(c.String(option.Node), dial.StoppedMember(members)))
	for _, zone := range c.StringSlice(option.Zone) {
		start += " -z " + suggest.Word(zone)
	}
	if c.Bool(option.Silent) {
		start += " -s"
	}
	return &cmdline.Error{Err: fmt.Errorf("node: %s has the data of a cluster, and without -c this node would found a second one\n"+
		"to start a node of that cluster: %s\nfor a separate single node, choose another directory with -d", members[0].DataDir, start)}
}

// withRunningProcess adds to the error of a start which process has the sockets of the node, if any. A
// node survives the closing of its terminal, so its user may not know that it runs.
func withRunningProcess(err error, n *config.Node) error {
	if network, path := client.SplitAddr(n.AdminLoc); network == "unix" {
		if pid := portowner.ProcessAtSocket(path); pid != 0 {
			return fmt.Errorf("%w\nprocess %d is running as this node; stop it with `kill %[2]d`, or after Ctrl-Z resume it with `fg`",
				err, pid)
		}
	}

	for _, address := range append([]string{n.RaftLoc}, n.QueryLoc...) {
		if process := portowner.ProcessAtPort("tcp", address); process != "" {
			return fmt.Errorf("%w\n%s is in use by %s", err, address, process)
		}
	}
	return err
}

// nodeError turns an error into a cmdline.Error if a restart does not help.
func nodeError(err error) error {
	if errors.Is(err, consensus.ErrRemoved) || config.IsProblem(err) {
		return &cmdline.Error{Err: cmdline.PrefixError("node", err)}
	}
	return err
}

// restartProcess replaces the process by a new one with the same process ID and arguments, which
// quarantines unusable data before it opens anything. It returns only on failure; then a service
// manager has to restart the node.
func restartProcess() error {
	path, err := os.Executable()
	if err == nil {
		err = syscall.Exec(path, os.Args, os.Environ())
	}
	return cmdline.PrefixError("restart", fmt.Errorf("%w; start the node again", err))
}

// localNodeID returns the ID of the node that runs on this host, or "" if that is ambiguous.
func localNodeID(conf *config.Config) string {
	return nodefiles.NodeID(conf, func(path string) bool { _, err := os.Stat(path); return err == nil })
}

// settingsFromFlags returns the settings of the node from flags and configuration.
func settingsFromFlags(c *cli.Context, queue *logqueue.Queue) (s node.Settings, err error) {
	info := buildinfo.Current()
	s = node.Settings{
		Config: config.Default(), Zones: c.StringSlice(option.Zone), Include: c.StringSlice(option.Include), Silent: c.Bool(option.Silent),
		Strict: c.Bool(option.Strict), Lenient: c.Bool(option.Lenient), Version: info.Version, Commit: info.Commit,
		DroppedLogLines: queue.DroppedLines, Jobs: new(scheduling.Jobs),
	}
	if err := setOutput(c, &output.EscapingWriter{Out: queue}, &s); err != nil {
		return s, cmdline.NewError("node", err)
	}

	queue.Job = s.Jobs.Add("writing to standard error") // works on each node
	queue.Resumed = func(dropped uint64) {
		s.Log.Error("log lines dropped: standard error was not read", slog.Uint64("lines", dropped))
	}

	if err := refuseSecondCluster(c); err != nil {
		return s, err
	}
	if err := loadNodeConfig(c, &s); err != nil {
		return s, err
	}

	id := cmp.Or(c.String(option.Node), localNodeID(s.Config))
	if id == "" {
		return s, cmdline.NewError("node", fmt.Errorf("several nodes %v in %s; select one, for example with -n %s",
			s.Config.IDs(), c.String(option.Config), s.Config.IDs()[0]))
	}
	if s.Node, err = s.Config.Node(id); err != nil {
		if c.String(option.Config) == "" {
			return s, cmdline.NewError("node", fmt.Errorf("node %s needs a configuration, for example -c cluster-config.json", id))
		}
		return s, &cmdline.Error{Err: cmdline.PrefixError("node", fmt.Errorf("%s: %w", c.String(option.Config), err))}
	}

	if c.Bool(option.Witness) {
		if err := s.Config.MakeWitness(id); err != nil {
			return s, cmdline.NewError("node", fmt.Errorf("--witness: %w", err))
		}
		s.Node, _ = s.Config.Node(id) // found above
	}

	if dir := c.String(option.DataDir); dir != "" {
		dial.SetDataDir(&s.Node, dir)
		if c.String(option.Config) == "" {
			s.Config.SecretFile = filepath.Join(dir, config.SecretFileName)
		}
	}

	// Elsewhere, the file is the operator's: it may be copied or mounted later.
	s.CreateSecret = filepath.Clean(s.Config.SecretFile) == filepath.Join(s.Node.DataDir, config.SecretFileName)
	if s.Node.Witness && len(s.Config.Nodes) == 1 && len(s.Config.Join) == 0 {
		// It would bootstrap a cluster.
		if _, err := os.Stat(filepath.Join(s.Node.DataDir, datadir.IdentityFile)); errors.Is(err, fs.ErrNotExist) {
			return s, cmdline.NewError("node",
				errors.New("a witness cannot be the only node of a cluster; use --join, or a configuration that lists the full nodes"))
		}
	}

	if s.File != "" {
		s.Again = func() (*config.Config, error) { return reloadConfig(c, s.File, id) }
	}
	return s, nil
}

// loadNodeConfig sets s.Config and s.File from the flags. Without a file, s.Config keeps its default.
func loadNodeConfig(c *cli.Context, s *node.Settings) (err error) {
	if path := c.String(option.Config); path != "" {
		s.Config, err = config.Load(path)
		if errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%w; run the command in the directory of the configuration, or create a cluster: eider cluster init", err)
			return &cmdline.Error{Err: cmdline.PrefixError("node", err)}
		}
		if err != nil {
			return nodeError(datadir.ExplainPermission(err))
		}
		s.File = path
	} else {
		s.Config.Nodes[0].HTTPLoc = freeWebLoc()
	}

	if err := addJoinAddresses(c, s.Config); err != nil {
		return cmdline.NewError("node", err)
	}
	return nil
}

// addJoinAddresses adds the addresses of --join to the configuration.
func addJoinAddresses(c *cli.Context, conf *config.Config) error {
	for _, list := range c.StringSlice(option.Join) {
		conf.Join = append(conf.Join, strings.Split(list, ",")...)
	}
	return conf.CheckJoin()
}

// reloadConfig loads the configuration of the running node id again, with the same checks as at the
// start.
func reloadConfig(c *cli.Context, path, id string) (*config.Config, error) {
	conf, err := config.Load(path)
	if err != nil {
		return nil, err
	}
	if err = addJoinAddresses(c, conf); err == nil {
		_, err = conf.Node(id)
	}
	if err == nil && c.Bool(option.Witness) {
		err = conf.MakeWitness(id)
	}
	if err == nil {
		err = conf.CheckPlainText()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return conf, nil
}
