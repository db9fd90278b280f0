package node

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// configCheckInterval is the interval between checks for changes of the configuration file, each a
// stat call.
const configCheckInterval = 5 * time.Second

// configWatch compares the configuration file with the active configuration.
type configWatch struct {
	settings     *Settings
	raft         *deferredRaft
	activeConfig func() *activeConfig
	reload       func() (client.Reloaded, error)

	mu         sync.Mutex             // held during a check, so that the latest result is stored last
	difference atomic.Pointer[string] // nil or empty if there is none
}

// run calls check whenever the file or the active configuration has changed, until ctx ends.
func (w *configWatch) run(ctx context.Context) {
	if w.settings.Again == nil {
		return
	}

	type stamp struct {
		size     int64
		modified time.Time
		active   *activeConfig // stored settings decide whether a change of the file has an effect
	}

	job := w.settings.Jobs.Add("reading the configuration file") // works on each node
	var seen stamp
	for range scheduling.Ticks(ctx, configCheckInterval) {
		job.StepIO(0)
		var now stamp
		if info, err := os.Stat(w.settings.File); err == nil {
			now = stamp{info.Size(), info.ModTime(), w.activeConfig()}
		}

		// Without a stamp, the file is unreadable, and the reason may have changed.
		if now != seen || now == (stamp{}) {
			seen = now
			if err := w.followPublicAddrs(); err != nil {
				seen = stamp{} // the node may still be starting
			}
			w.check()
		}
		job.End()
	}
}

// followPublicAddrs reloads the file of a pod if only public_addrs has changed. The Helm chart restarts the pods
// for any other change, but not for this one, which accompanies each new replica.
func (w *configWatch) followPublicAddrs() error {
	if !installed.IsInPod() {
		return nil
	}
	file, err := w.readConfigFile()
	if err != nil {
		return err
	}

	id := w.settings.Node.ID
	keys := differenceKeys(config.Differences(w.activeConfig().file, file, id))
	if slices.Equal(keys, []string{"nodes." + id + ".public_addrs"}) {
		_, err = w.reload()
	}
	return err
}

// check reads the file and compares it with the active configuration.
func (w *configWatch) check() {
	if w.settings.Again == nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	file, err := w.readConfigFile()
	if err != nil {
		text := "is invalid, so the node could not restart: " + strings.Join(strings.Fields(err.Error()), " ")
		w.difference.Store(&text)
		return
	}

	active := w.activeConfig()
	id := w.settings.Node.ID
	next := newActiveConfig(active.file.Reloaded(file, id), active.node, active.stored)

	var text []string
	if keys := differenceKeys(config.Differences(active.config, next.config, id)); len(keys) > 0 {
		text = append(text, "has changes of "+strings.Join(keys, ", ")+", which apply after `eider config reload`")
	}
	if keys := differenceKeys(config.Differences(next.file, file, id)); len(keys) > 0 {
		text = append(text, "has changes of "+strings.Join(keys, ", ")+", which apply after a restart")
	}
	w.difference.Store(new(strings.Join(text, "; it ")))
}

// text describes the difference for the user; "" if there is none.
func (w *configWatch) text() string {
	if t := w.difference.Load(); t != nil {
		return *t
	}
	return ""
}

// readConfigFile reads the configuration file. After the cluster has been bootstrapped, it ignores
// the expected number of nodes: in Kubernetes, that changes in the files of all nodes with each new
// node.
func (w *configWatch) readConfigFile() (*config.Config, error) {
	file, err := w.settings.Again()
	if err != nil {
		return nil, err
	}

	if c := w.raft.get(); c != nil && c.Applied() > 0 {
		adjusted := *file
		adjusted.Expect = w.activeConfig().config.Expect
		return &adjusted, nil
	}
	return file, nil
}
