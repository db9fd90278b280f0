package connect

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/store/suggest"
)

// LocalMember is a node that was started with a configuration, and has its data on this host.
type LocalMember struct{ ID, DataDir string }

// MembersBeside returns the nodes next to which a node without a configuration would found a second
// cluster in dataDir. It returns none if dataDir already belongs to a node.
func MembersBeside(dataDir string) []LocalMember {
	if cmdline.FileExists(filepath.Join(dataDir, datadir.IdentityFile)) || hasStore(dataDir) {
		return nil
	}

	var members []LocalMember
	entries, _ := os.ReadDir(dataDir) // the node reports a directory that it cannot use
	for _, entry := range entries {
		members = append(members, LocalMember{entry.Name(), filepath.Join(dataDir, entry.Name())})
	}

	isDefaultDir := filepath.Clean(dataDir) == filepath.Clean(config.DefaultDataDir)
	if conf, err := config.Load(option.DefaultConfig); err == nil && isDefaultDir {
		for _, n := range conf.Nodes {
			members = append(members, LocalMember{n.ID, n.DataDir})
		}
	}
	return slices.DeleteFunc(members, func(m LocalMember) bool { return !m.hasData() })
}

func hasStore(dataDir string) bool { return cmdline.FileExists(filepath.Join(dataDir, "store.db")) }

func (m LocalMember) hasData() bool {
	var identity datadir.Identity
	data, err := os.ReadFile(filepath.Join(m.DataDir, datadir.IdentityFile))
	return err == nil && json.Unmarshal(data, &identity) == nil && identity.ID == m.ID
}

// StartCommand returns the command that starts a node of the cluster in the working directory. It has a
// placeholder if the configuration is elsewhere.
func StartCommand(id string) string {
	path := option.DefaultConfig
	if !cmdline.FileExists(path) {
		path = "CONFIG_FILE"
	}
	return suggest.Command("eider node -n=%v -c=%v", id, path)
}
