package consensus

import (
	"context"
	"errors"
	"reflect"
	"slices"

	"github.com/eider-dns/eider/cluster/internal/addressbook"
	"github.com/eider-dns/eider/store/record"
)

// PublicAddrs returns the public addresses in the table of members. The result is read-only.
func (n *Node) PublicAddrs() addressbook.Stored {
	if t := n.settings.table(); t != nil {
		return t.table.Public
	}
	return addressbook.Stored{}
}

// StorePublicAddrs replaces the public addresses in the table of members by the result of update. It
// does nothing on a follower, before the table exists, or below feature level 9.
func (n *Node) StorePublicAddrs(ctx context.Context, update func(addressbook.Stored) addressbook.Stored) error {
	t := n.settings.table()
	mayStore := t != nil && n.IsLeader() && n.ClusterLevel() >= record.Level9
	if !mayStore || reflect.DeepEqual(update(t.table.Public), t.table.Public) {
		return nil
	}
	_, err := record.Edit(ctx, "the table of members", n.Propose, nil, func() (record.Change, error) {
		c, err := n.settings.planTable(func(t *memberTable) error {
			t.Public = update(t.Public)
			return nil
		})
		level := [][]byte{n.settings.value(record.SettingLevel)}
		c.Pre = append(c.Pre, record.Precondition{Kind: record.PreSettingIs, Type: record.SettingLevel, Data: level})
		return c, err
	})
	return err
}

// storesPublicAddrs reports whether c is from StorePublicAddrs: no other change of the table has a
// precondition on the feature level.
func storesPublicAddrs(c record.Change) bool {
	return slices.EqualFunc(c.Pre, []record.Setting{record.SettingMembers, record.SettingLevel},
		func(p record.Precondition, s record.Setting) bool {
			return p.Kind == record.PreSettingIs && p.Type == s
		})
}

// addRestoredAddr performs MemberMoved.
func (m *memberManager) addRestoredAddr(ctx context.Context, r *raftInstance, op MemberOp) (uint64, error) {
	if m.settings.level() < record.Level9 {
		return 0, errors.New("the cluster stores no addresses until `eider cluster upgrade finish`")
	}
	return m.updateTable(ctx, r, func(t *memberTable) error {
		t.Public = t.Public.WithRestored(op.ID, op.Addr)
		return nil
	})
}
