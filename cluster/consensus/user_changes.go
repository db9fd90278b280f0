package consensus

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/record"
)

// userChanges records whether a single node has accepted changes of users, and refuses them on request.
// It is safe for concurrent use.
type userChanges struct {
	refusal atomic.Pointer[string] // why changes are refused, or nil
	// accepted is the number of proposals since Open that had an effect, or may still have one.
	accepted atomic.Int64
	// startIndex is the end of the log when Raft first started. accepted covers the later entries.
	startIndex atomic.Uint64
}

type startupImportKey struct{}

// AsStartupImport marks the changes of a context as those that a node makes at each start with an
// empty disk. They do not keep it from rejoining its former cluster.
func AsStartupImport(ctx context.Context) context.Context {
	return context.WithValue(ctx, startupImportKey{}, true)
}

// pass calls propose for changes, and counts the proposal if it may have changed data for a user. While changes
// of users are refused, it returns an error for these instead.
func (u *userChanges) pass(ctx context.Context, changes []record.Change, propose func() ([]record.Result, error)) ([]record.Result, error) {
	if !slices.ContainsFunc(changes, isUserChange) || ctx.Value(startupImportKey{}) != nil {
		return propose()
	}

	u.accepted.Add(1) // first, so that hasAccepted sees every proposal that has missed the refusal
	if err := u.checkRefusal(); err != nil {
		u.accepted.Add(-1)
		return nil, fmt.Errorf("%w: %w", ErrNoLeader, err)
	}

	results, err := propose()
	hadEffect := func(r record.Result) bool { return r.Status == record.OK || len(r.Outcomes) > 0 }
	if !errors.Is(err, ErrUnknown) && !slices.ContainsFunc(results, hadEffect) {
		u.accepted.Add(-1)
	}
	return results, err
}

// checkRefusal returns an error while changes of users are refused.
func (u *userChanges) checkRefusal() error {
	if refusal := u.refusal.Load(); refusal != nil {
		return fmt.Errorf("%s; see `eider cluster health`", *refusal)
	}
	return nil
}

// hasAccepted reports whether the node may have accepted a change of a user since the bootstrap.
// A negative result stays valid if changes were refused before the call.
func (u *userChanges) hasAccepted(r *raftInstance) bool {
	if u.accepted.Load() > 0 {
		return true
	}

	for index := uint64(bootstrapIndex); index <= u.startIndex.Load(); index++ {
		var l raft.Log
		if r.logs.GetLog(index, &l) != nil || (l.Type == raft.LogCommand && hasUserChange(l.Data)) {
			return true
		}
	}
	return false
}

func hasUserChange(encodedEntry []byte) bool {
	entry, err := record.DecodeEntry(encodedEntry)
	return err != nil || slices.ContainsFunc(entry.Changes, func(b []byte) bool {
		c, err := record.DecodeChange(b)
		return err != nil || isUserChange(c)
	})
}

// isUserChange reports whether c is more than what every leader writes: the first table of members,
// their certificates, and single settings such as the feature level.
// Users change zones, and the lists whose settings start at SettingKeys, such as TSIG keys and access rules.
func isUserChange(c record.Change) bool {
	isFirstTable := slices.ContainsFunc(c.Pre, func(p record.Precondition) bool {
		return p.Kind == record.PreSettingIs && p.Type == record.SettingMembers && len(p.Data) == 0
	})

	recordsCertificates := c.By == "" && slices.ContainsFunc(c.Pre, func(p record.Precondition) bool {
		return p.Kind == record.PreSettingIs && p.Type == record.SettingNodeCertificates
	})

	isAutomatic := isFirstTable || recordsCertificates || storesPublicAddrs(c)
	return !isAutomatic && slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		return op.Kind != record.OpSetting || op.Type >= record.SettingKeys
	})
}
