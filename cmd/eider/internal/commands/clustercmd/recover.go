package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/node"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/util/suggest"
)

func recoverCluster(c *cli.Context) error {
	if c.IsSet(option.RaftDir) && c.NArg() != 1 {
		return cmdline.Errorf(c, "--raft-dir needs exactly one data directory; to compare several, name their configuration with -c")
	}
	if c.NArg() == 0 {
		return dial.WithNode(c, func(ctx context.Context, node *client.Client) error { return recoverFromNode(ctx, c, node) })
	}
	return recoverFromDirs(c, c.Args().Slice())
}

// recoverFromNode recovers the cluster from the connected node if --yes is set. Otherwise it shows the
// disks that the node can inspect.
func recoverFromNode(ctx context.Context, c *cli.Context, node *client.Client) error {
	if c.Bool("yes") {
		if status, err := node.Status(ctx); err == nil && status.IsCatchingUp {
			warnIncomplete(c, status.ID)
		}
		disks, _ := node.Disks(ctx) // Recover reports a failure of the node
		warnMissingLogs(c, disks)

		done, err := node.Recover(ctx, c.Bool("force"))
		if err != nil {
			return err
		}
		awaitElection(ctx, node)
		return output.Outcome(c, memberOutcome{"OK", done},
			"OK epoch=%d; former members that restart keep data that matches this history, or quarantine their files and rejoin empty",
			done.Epoch)
	}

	disks, err := node.Disks(ctx)
	if err != nil {
		return err
	}
	best, err := printDisks(c, disks)
	if err != nil || c.Bool("json") {
		return err
	}

	leader, leads := reportedLeader(disks)
	switch {
	case leads:
		output.Line(c, "node %s is the leader: the cluster has a majority and needs no recovery", leader)
	case leader != "":
		output.Line(c, "node %s was the leader until recently and may still be; try again in a few seconds", leader)
	case best < 0:
		output.Line(c, "nothing was changed; none of these nodes can be used for a recovery: "+
			"run this command on the other hosts, or name the data directories of stopped nodes")
	default:
		output.Message(c, "nothing was changed; to recover from node %s, connect to it and run: %s",
			disks[best].ID, suggest.Command("eider cluster recover --yes -n=%v", disks[best].ID))
	}
	return nil
}

func warnIncomplete(c *cli.Context, id string) {
	output.Warning(c, "node %s had not caught up, so a recovery serves a past state: removed records, tokens and access rules may return, "+
		"and restrictions may be missing; if you have a later backup, restore it with --exact --with-settings --with-credentials", id)
}

// warnMissingLogs names the disks whose position is only that of their checkpoint.
func warnMissingLogs(c *cli.Context, disks []consensus.Disk) {
	for _, d := range disks {
		if d.LacksLog && d.Error == "" {
			output.Warning(c, "node %s has no log, so a recovery loses any changes that only it had after index %d; "+
				"if its volume is merely unmounted, mount it and start the node instead", d.ID, d.Checkpoint)
		}
	}
}

// awaitElection gives a recovered node the time to elect itself, so that the next command finds a leader.
func awaitElection(ctx context.Context, node *client.Client) {
	const patience, interval = 10 * time.Second, 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		if status, err := node.Status(ctx); err != nil || status.Leader != "" {
			return
		}
		time.Sleep(interval)
	}
}

// reportedLeader returns the node that others consider the leader, and whether it confirms that.
// After a leader is lost, the others still report it for a moment. Only the latest epoch counts.
func reportedLeader(disks []consensus.Disk) (id string, leads bool) {
	var epoch uint64
	for _, d := range disks {
		if d.Error == "" {
			epoch = max(epoch, d.Epoch)
		}
	}

	for _, d := range disks {
		switch {
		case d.Error != "" || d.Leader == "" || d.Epoch < epoch:
		case d.Leader == d.ID:
			return d.ID, true
		default:
			id = d.Leader
		}
	}
	return id, false
}

// recoverFromDirs recovers the cluster from the best of several data directories, or shows what
// they contain.
func recoverFromDirs(c *cli.Context, dirs []string) error {
	disks := make([]consensus.Disk, len(dirs))
	points := make([]datadir.Checkpoint, len(dirs))
	logDirs := make([]string, len(dirs))
	uncompared := "" // a directory whose node is running, or whose log may be intact elsewhere
	for i, dir := range dirs {
		var err error
		if logDirs[i], err = selectLogDir(c, dir); err != nil {
			return err
		}
		if points[i], err = node.CheckpointIn(dir); err == nil {
			disks[i], err = consensus.InspectDisk(dir, logDirs[i], points[i])
		}
		disks[i].Location = dir
		if err != nil {
			disks[i].Error = err.Error()
		}
		if errors.Is(err, datadir.ErrLogElsewhere) || errors.Is(err, store.ErrLocked) {
			uncompared = dir
		}
	}

	best, err := printDisks(c, disks)
	switch {
	case err != nil:
		return err
	case best < 0:
		return errors.New("none of these directories can be used for a recovery")
	case uncompared != "" && !c.Bool("force"):
		err := fmt.Errorf("nothing was changed: %s may be more recent, but cannot be compared; "+
			"stop its node or provide its log, or add --force to omit it", uncompared)
		if c.Bool("yes") {
			return err
		}
		output.Warning(c, "%v", err)
		return nil
	case !c.Bool("yes"):
		if !c.Bool("json") {
			output.Message(c, "nothing was changed; to recover from node %s: %s",
				disks[best].ID, datadir.RecoveryCommand(dirs[best], logDirs[best]))
		}
		return nil
	}

	log := slog.New(slog.NewTextHandler(c.App.ErrWriter, &slog.HandlerOptions{Level: slog.LevelWarn}))
	before, _ := datadir.ReadIdentity(filepath.Join(dirs[best], datadir.IdentityFile)) // the recovery reports an error
	if err := consensus.RecoverDisk(dirs[best], logDirs[best], points[best], log); err != nil {
		return err
	}

	if before.RaftDir != "" && !nodefiles.SameFile(before.LogDir(dirs[best]), logDirs[best]) {
		output.Warning(c, "the recovered log is in %s, and the node had its log in %s; "+
			"before you start the node, set its raft_dir to %[1]s", logDirs[best], before.LogDir(dirs[best]))
	}
	output.Notice(c, "if this is an old copy, secondaries may have newer records, which they lose when the node starts; "+
		"save their zone files first")

	outcome := map[string]any{"status": "OK", "node": disks[best].ID, "epoch": disks[best].Epoch + 1}
	return output.Outcome(c, outcome, "OK node=%s epoch=%d; start this node first; "+
		"former members that start later keep data that matches this history, or quarantine their files and rejoin empty",
		disks[best].ID, disks[best].Epoch+1)
}

// selectLogDir returns the directory of the log that belongs to a data directory. It does not follow the
// path in the identity, which in a copy leads to the log of the original.
func selectLogDir(c *cli.Context, dir string) (string, error) {
	if c.IsSet(option.RaftDir) {
		return c.String(option.RaftDir), nil
	}

	path := cmp.Or(c.String(option.Config), dial.LocalConfigPath())
	conf, err := config.Load(path)
	if err != nil && c.IsSet(option.Config) {
		return "", err
	}
	if conf == nil { // a recovery needs no configuration
		return dir, nil
	}

	identity, _ := datadir.ReadIdentity(filepath.Join(dir, datadir.IdentityFile)) // the table shows the error
	self, _ := conf.Node(identity.ID)                                             // an unknown node has no directories
	if nodefiles.SameFile(filepath.Dir(path), installed.ConfigDir()) {
		self.DataDir = installed.DataDir()
	}
	if !nodefiles.SameFile(self.DataDir, dir) {
		return dir, nil
	}
	return self.LogDir(dir), nil
}

// printDisks prints the state of disks and returns the position of the most recent one, which is negative
// if none is usable.
func printDisks(c *cli.Context, disks []consensus.Disk) (int, error) {
	best, err := consensus.BestDisk(disks)
	if c.Bool("json") {
		return best, errors.Join(err, output.JSON(c, disks))
	}

	w := output.Columns(c.App.Writer)
	fmt.Fprintln(w, "NODE\tEPOCH\tTERM\tINDEX\tAPPLIED\tCHECKPOINT\tSTATE\tVOTER\tLOCATION\t")
	for i, d := range disks {
		note := ""
		if i == best {
			note = "most recent"
		}
		if d.Error != "" {
			fmt.Fprintf(w, "%s\t-\t-\t-\t-\t-\t-\t-\t%s\t%s\n", output.OrDash(d.ID), d.Location, d.Error)
			continue
		}

		sum := "-"
		if d.StateSum != 0 {
			sum = fmt.Sprintf("%016x", d.StateSum)
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%d\t%d\t%s\t%s\t%s\t%s\n",
			d.ID, d.Epoch, d.LastTerm, d.LastIndex, d.Applied, d.Checkpoint, sum, output.YesNo(d.Voter), d.Location, note)
	}
	if err := errors.Join(w.Flush(), err); err != nil {
		return best, err
	}

	if best >= 0 && disks[best].IsIncomplete {
		warnIncomplete(c, disks[best].ID)
	}
	warnMissingLogs(c, disks)
	for _, p := range consensus.DifferingDisks(disks) {
		a := disks[p[0]]
		b := disks[p[1]]
		output.Line(c, "the content of node %s and node %s differs at index %d: one of them is damaged; "+
			"compare `eider record list` or `eider zone dump` on both",
			a.ID, b.ID, a.Checkpoint)
	}
	return best, nil
}
