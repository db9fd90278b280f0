// Package node runs one node of a cluster in this process: it opens the data directory, creates the
// components from the configuration, and starts and stops them in an order that prevents data loss.
//
// The package does not know flags, commands or exit statuses; the caller passes Settings. Decisions
// of a component belong to the package of that component.
package node

import (
	"context"
	"errors"
	"io"
	"log/slog"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/node/internal/tuning"
	"github.com/eider-dns/eider/cluster/node/narration"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// Settings contains everything that a node needs to start.
type Settings struct {
	Config *config.Config
	Node   config.Node // this node's entry in Config
	File   string      // path of Config; "" if there is none
	// Again reads File again and returns an error if this node could not start with it. It is nil
	// without a file.
	Again   func() (*config.Config, error)
	Zones   []string     // zone files to load once: FILE, ZONE=FILE or a directory
	Include []string     // directories from which zone files may include others
	Silent  bool         // write no response to the input lines that succeed ([Node.Run])
	Strict  bool         // exit on an invalid zone file
	Lenient bool         // accept zone files that violate some DNS rules
	Version string       // of this program
	Commit  string       // from which this program was built
	Log     *slog.Logger // repeated warnings are logged once a minute

	UnsilencedLog *slog.Logger        // for the warnings that Silent must not hide; nil: Log
	Narrator      *narration.Narrator // describes the cluster to a user during Run; may be nil

	DroppedLogLines func() uint64    // returns the number of lines that Log has dropped; may be nil
	Jobs            *scheduling.Jobs // jobs of the caller, to which the node adds its own; may be nil

	CreateSecret bool // create Config.SecretFile if this is a single node without keys

	// offline is set by [StartTemporary]. Such a node contacts no other server. It also keeps its
	// configuration when the settings of `eider config set` change in its store.
	offline bool
}

// ErrRestartRequired is returned by Run if the process has to be restarted. The new process quarantines
// unusable data before it opens any file.
var ErrRestartRequired = errors.New("the node has to restart")

// Start starts a node. When it returns, the node answers queries, unless ctx has ended. Only one
// node per process is supported, since Start tunes garbage collection and threads.
//
// After a clean stop, the files are not verified in advance, so the store may turn out to be damaged
// while it is loaded. Start then quarantines its file, and starts the node again.
func Start(ctx context.Context, s Settings) (*Node, error) {
	s.Log = slog.New(newRepeatFilter(s.Log.Handler()))
	tuning.TuneGC(s.Node.Witness)
	processMemory.applyLimit()
	if s.Config.Limits.TuneThreads {
		if err := scheduling.RelaxMonitor(); err != nil {
			s.Log.Debug("failed to slow down the runtime monitor", slog.Any("err", err))
		}
	}

	n := newNode(&s)
	err := n.start(ctx)
	if err == nil {
		return n, nil
	}

	if !errors.Is(err, store.ErrDamaged) {
		return nil, err
	}
	// Quarantine the damaged store. In a single-node cluster that fails, and the error explains how
	// to recover.
	if _, err := n.files.judgeStore(err); err != nil {
		return nil, err
	}

	again := newNode(&s)
	again.files.inspection = n.files.inspection
	if err := again.start(ctx); err != nil {
		return nil, err
	}
	return again, nil
}

// Run executes lines from in, writes the answers to out, and loads the zone files of the settings.
// It returns when ctx ends, with nil after the node was removed from the cluster, with ErrRestartRequired if
// the process has to restart, with another error if systemd has to start it again, or with the error of
// an invalid file if Strict is set. Call it once, then Stop.
func (n *Node) Run(ctx context.Context, in io.Reader, out io.Writer) error {
	summaries := make(chan narration.Import, 1)
	stopNarrator := n.input.startNarrator(summaries)
	defer stopNarrator()

	imported := make(chan error, 1)
	importEnded := make(chan struct{})
	go func() {
		defer close(importEnded)
		summary, err := n.input.importZones(ctx)
		summaries <- summary
		imported <- err
	}()
	go func() {
		n.input.delayFirstLines(ctx, importEnded)
		waitForImport := func() error { return n.input.waitForImport(ctx, importEnded) }
		n.input.serveInput(console.WithImportWait(ctx, waitForImport), in, out)
	}()

	outdatedMount := n.files.watchReadOnlyMount(ctx)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-n.raft.get().Removed():
			n.log.Warn("this node was removed from the cluster and exits; " +
				"to join again as a new node, move its data directory away (keep its subdirectory backups)")
			return nil
		case <-n.raft.get().RestartRequired():
			return ErrRestartRequired
		case err := <-outdatedMount:
			return err
		case err := <-imported:
			if err != nil && n.settings.Strict {
				return err
			}
			imported = nil // a nil channel is never selected
		}
	}
}

// Stop stops the node and records a clean stop in the data directory. It takes at most stopTimeout,
// unless the last checkpoint takes longer.
func (n *Node) Stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()

	select {
	case <-n.raft.get().RestartRequired(): // the process continues; systemd would kill it after a STOPPING message
	default:
		n.systemd.stop()
		n.systemd.notify("STOPPING=1\nSTATUS=stopping")
	}

	if err := n.stop(ctx); err != nil {
		return err
	}
	n.files.recordCleanStop()
	return nil
}
