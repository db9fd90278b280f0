package consensus

import (
	"bytes"
	"net"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store/record"
)

// settingReader is a state machine with settings.
type settingReader interface {
	Setting(record.Setting) []byte // returns a copy; safe for concurrent use
}

// appliedSettings reads the cluster's own settings from the local state machine: the feature level
// and the table of members. They may be outdated, so a change that depends on one carries it as a
// precondition. It is safe for concurrent use.
type appliedSettings struct {
	*resources

	lastTable atomic.Pointer[appliedTable] // valid while its first part equals the setting
}

// value returns the value of a setting that this node has applied, or nil.
func (a *appliedSettings) value(s record.Setting) []byte {
	if sm, ok := a.fsm.sm.(settingReader); ok {
		return sm.Setting(s)
	}
	return nil
}

// ClusterLevel returns the feature level of the cluster that this node has applied, or 0 if the
// leader has not set it yet.
func (n *Node) ClusterLevel() uint16 { return n.settings.level() }

func (a *appliedSettings) level() uint16 {
	sm, ok := a.fsm.sm.(settingReader)
	if !ok {
		return FeatureLevel // the state machine has no settings
	}
	return record.DecodeLevel(sm.Setting(record.SettingLevel))
}

// appliedTable is a decoded table and its source.
type appliedTable struct {
	first  []byte // first part, whose serial changes with each update
	serial uint64
	table  *memberTable // read-only
}

// table returns the latest table that this node has applied, or nil if there is none.
func (a *appliedSettings) table() *appliedTable {
	sm, ok := a.fsm.sm.(settingReader)
	if !ok {
		return nil
	}

	for range tableReadAttempts { // the parts are read separately and may change in between
		first := sm.Setting(record.SettingMembers)
		if first == nil {
			return nil
		}
		if cached := a.lastTable.Load(); cached != nil && bytes.Equal(cached.first, first) {
			return cached
		}

		t, serial, err := decodeTable(first, sm.Setting)
		if err != nil || !bytes.Equal(first, sm.Setting(record.SettingMembers)) {
			continue
		}

		read := &appliedTable{first, serial, t}
		a.lastTable.Store(read)
		return read
	}
	return a.lastTable.Load()
}

// isFenced reports whether a disk was permanently removed from the cluster.
func (a *appliedSettings) isFenced(incarnation datadir.Token) bool {
	t := a.table()
	return t != nil && t.table.fenced(incarnation)
}

// tableReadAttempts limits the attempts to read a table that is changing.
const tableReadAttempts = 8

// planTable returns the change that f makes to the current table.
func (a *appliedSettings) planTable(f func(*memberTable) error) (record.Change, error) {
	// The first part contains the serial, so a precondition on it covers the whole table.
	pre := record.Precondition{Kind: record.PreSettingIs, Type: record.SettingMembers}
	next := (&memberTable{}).clone()
	serial := uint64(0)
	oldParts := 0
	if old := a.table(); old != nil {
		next = old.table.clone()
		serial = old.serial
		oldParts = int(old.first[tablePartsOffset])
		pre.Data = [][]byte{old.first}
	}

	if err := f(next); err != nil {
		return record.Change{}, err
	}
	parts, err := next.encode(serial + 1)
	if err != nil {
		return record.Change{}, err
	}

	ops := make([]record.Op, 0, record.MaxMemberParts)
	for i, part := range parts {
		ops = append(ops, record.SetSettingOp(record.SettingMembers+record.Setting(i), part))
	}
	for i := len(parts); i < oldParts; i++ {
		ops = append(ops, record.DeleteSettingOp(record.SettingMembers+record.Setting(i)))
	}
	return record.Change{Pre: []record.Precondition{pre}, Ops: ops}, nil
}

// shouldVote reports whether a node should be a voter, according to the operator or, by default, to
// the node's configuration.
func (a *appliedSettings) shouldVote(id string, byConfig bool) bool {
	if t := a.table(); t != nil {
		switch t.table.Nodes[id].Vote {
		case voteYes:
			return true
		case voteNo:
			return false
		}
	}
	return byConfig
}

// formerNodes returns the IDs of nodes that left the cluster, by host. It omits hosts of current
// nodes.
func (a *appliedSettings) formerNodes(servers []raft.Server) map[string]string {
	t := a.table()
	if t == nil || len(t.table.Left) == 0 {
		return nil
	}

	out := map[string]string{}
	for id, host := range t.table.Left {
		out[host] = id
	}

	for _, s := range servers {
		if host, _, err := net.SplitHostPort(addressOf(s)); err == nil {
			delete(out, host)
		}
	}
	return out
}
