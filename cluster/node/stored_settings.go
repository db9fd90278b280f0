package node

import (
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/replicated"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// The cluster stores the settings of `eider config set`, so that they apply to all nodes. Each node
// combines them with its own file into its [activeConfig]. The [settingsFollower] repeats that
// whenever either changes, and passes the result to the components.

// newActiveConfig combines the file of a node with the settings that its cluster stores. previous is an
// earlier entry of the node.
func newActiveConfig(file *config.Config, previous config.Node, stored map[string]string) *activeConfig {
	next := &activeConfig{file: file, stored: stored}
	next.config, next.report = file.WithSettings(previous.ID, stored)
	next.node, _ = next.config.Node(previous.ID) // a reload removes no node

	// Flags may have overridden these two values of the file.
	next.node.DataDir = previous.DataDir
	next.node.AdminLoc = previous.AdminLoc
	return next
}

// at returns the configuration with the settings of another state, or c if they are the same. It opens
// and closes a view of that state.
func (c *activeConfig) at(state func() *store.View) *activeConfig {
	view := state()
	defer view.Close()
	return c.in(view)
}

// in is like at, for an open view.
func (c *activeConfig) in(view *store.View) *activeConfig {
	if stored := replicated.Read(view); !maps.Equal(stored, c.stored) {
		return newActiveConfig(c.file, c.node, stored)
	}
	return c
}

// isSet reports whether the file or the cluster has a value for a setting.
func (c *activeConfig) isSet(key string) bool {
	_, isInFile := c.report.File[key]
	_, isStored := c.stored[key]
	return isInFile || isStored
}

// settingsFollower activates a new configuration when the stored settings or the file change.
type settingsFollower struct {
	view   func() *store.View
	active func() *activeConfig
	apply  func(*activeConfig)
	log    *slog.Logger

	mu        sync.Mutex             // held while a configuration is derived from the active one and applied
	isRunning bool                   // false before start, and after the node has begun to stop
	version   atomic.Pointer[string] // version of the stored settings in effect; nil before start
}

// start applies the changes since the components were created, and from then on all others.
func (f *settingsFollower) start() {
	f.setRunning(true)
	f.refresh()
}

func (f *settingsFollower) stop() { f.setRunning(false) }

func (f *settingsFollower) setRunning(to bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isRunning = to
}

// isBehind reports whether the stored settings have changed since the last refresh.
func (f *settingsFollower) isBehind() bool {
	version := f.version.Load()
	if version == nil {
		return false
	}

	view := f.view()
	defer view.Close()
	return *version != string(view.Setting(record.SettingConfigs))
}

// stateChanged activates the stored settings in the background if they may have changed.
// mayBeReplaced means that the whole state may be new, and thus have other settings of the same
// version.
func (f *settingsFollower) stateChanged(mayBeReplaced bool) {
	if mayBeReplaced || f.isBehind() {
		go f.refresh()
	}
}

// refresh returns once the settings of the current state are in effect.
func (f *settingsFollower) refresh() {
	f.mu.Lock()
	defer f.mu.Unlock()

	for again := f.isRunning; again; again = f.isBehind() {
		view := f.view()
		old := f.active()
		version := string(view.Setting(record.SettingConfigs))
		view.Close()

		if next := old.at(f.view); next != old {
			f.apply(next)
			f.log.Info("cluster settings applied",
				slog.Any("changed", differenceKeys(config.Differences(old.config, next.config, old.node.ID))))
		}
		f.version.Store(&version)
	}
}

// activateWith puts the settings of a withheld state into effect, and then calls release, so that no
// client sees its data under other settings. If the follower is not running yet, it only calls
// release, and start applies the settings.
func (f *settingsFollower) activateWith(state func() *store.View, release func()) {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.isRunning {
		old := f.active()
		if next := old.at(state); next != old {
			f.apply(next)
		}
	}
	release()
}

// report returns which settings this node has in its file, and which stored ones it ignores. It
// first activates all settings up to its applied index, on which `eider config set` relies.
func (f *settingsFollower) report() *config.SettingsReport {
	if f.isBehind() {
		f.refresh()
	}
	return f.active().report
}

// useFile activates a reloaded file, and returns the changes of the effective configuration.
func (f *settingsFollower) useFile(file *config.Config) []config.Difference {
	f.mu.Lock()
	defer f.mu.Unlock()
	old := f.active()
	next := newActiveConfig(file, old.node, old.stored)
	f.apply(next)
	return config.Differences(old.config, next.config, old.node.ID)
}
