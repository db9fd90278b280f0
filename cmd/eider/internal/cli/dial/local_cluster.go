package dial

import (
	"encoding/json"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/store/util/suggest"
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

// StoppedMember returns the ID of the first configured node that does not run, or else of the first member.
func StoppedMember(members []LocalMember) string {
	conf, err := config.Load(option.DefaultConfig)
	if err != nil {
		return members[0].ID
	}

	for _, n := range conf.Nodes {
		// The other nodes of a cluster on several hosts have no data here, and never will.
		isLocal := slices.ContainsFunc(members, func(m LocalMember) bool { return m.ID == n.ID }) || hasLoopbackAddress(n.RaftLoc)
		if isLocal && !isListening(n.AdminLoc) {
			return n.ID
		}
	}
	return members[0].ID
}

func hasLoopbackAddress(address string) bool {
	parsed, err := netip.ParseAddrPort(address)
	return err == nil && parsed.Addr().IsLoopback()
}

func isListening(socket string) bool {
	conn, err := net.DialTimeout("unix", socket, time.Second)
	return err == nil && conn.Close() == nil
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
