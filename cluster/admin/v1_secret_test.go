package admin

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/nameserver/access"
)

func TestSecretIsExportedOnlyToItsOwner(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret.key")
	require.NoError(t, access.Init(path))
	tests := []struct {
		rule      string
		uid       any
		isAllowed bool
	}{
		{rule: "root", uid: uint32(0), isAllowed: true},
		{rule: "the user of the node", uid: uint32(os.Geteuid()), isAllowed: true},
		{rule: "another user", uid: uint32(os.Geteuid() + 2), isAllowed: false},
		{rule: "an administrator over TCP", uid: nil, isAllowed: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var logged strings.Builder
			auditLog, err := audit.Open("0", "", slog.New(slog.NewTextHandler(&logged, nil)))
			require.NoError(t, err)

			s := newServer(t, newFakeCluster(), func(o *Options) {
				o.Audit = auditLog
				o.Access = &access.Editor{Secret: access.NewSecret(path)}
			})

			w := httptest.NewRecorder()
			ctx := context.WithValue(t.Context(), peerUIDKey{}, tt.uid)
			s.mux.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/v1/secret/export", nil))

			assert.Equal(t, tt.isAllowed, w.Code == http.StatusOK)
			assert.Equal(t, tt.isAllowed, strings.Contains(logged.String(), "secret of the cluster read"))
		})
	}
}

func TestSecretIsAdoptedOnlyIfNoNodeHasAnother(t *testing.T) {
	for want, n := range map[string]monitor.NodeStatus{
		"unreachable":         {Role: monitor.RoleUnreachable},
		"another secret_file": {SecretID: "old"},
		"in memory":           {SecretID: "new", Conditions: monitor.Conditions{Secret: access.SecretState{Remembered: 1}}},
	} {
		err := checkSecretIsLost(&n, "new")
		assert.ErrorContains(t, err, want)
	}
}

func TestSwitchNeedsEveryMemberWithASecret(t *testing.T) {
	tests := []struct {
		rule                 string
		node                 monitor.NodeStatus
		maySwitch, isOldLost bool
	}{
		{rule: "both files", node: monitor.NodeStatus{SecretID: "old", SecretFiles: []string{"old", "new"}}, maySwitch: true},
		{rule: "only the old file", node: monitor.NodeStatus{SecretID: "old", SecretFiles: []string{"old"}}},
		{rule: "only in memory", node: monitor.NodeStatus{SecretID: "new"}, isOldLost: true},
		{rule: "no secret", node: monitor.NodeStatus{SecretID: access.NoSecret}, maySwitch: true, isOldLost: true},
		{rule: "unreachable", node: monitor.NodeStatus{Role: monitor.RoleUnreachable}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			nodes := []monitor.NodeStatus{tt.node}

			switchErr := checkMaySwitch(nodes, "new")
			lostErr := checkNoneHasSecret(nodes, "old")

			assert.Equal(t, tt.maySwitch, switchErr == nil)
			assert.Equal(t, tt.isOldLost, lostErr == nil)
		})
	}
}

func TestSupersededSecretIsRefused(t *testing.T) {
	files := []string{"stolen", "new"}
	nodes := []monitor.NodeStatus{{SecretFiles: files}, {SecretFiles: files, Rekey: &consensus.Rekey{Superseded: files[:1]}}}

	assert.Error(t, checkMaySwitch(nodes, "stolen"))
	assert.NoError(t, checkMaySwitch(nodes, "new"))
}

func TestSecretIsNotSwitchedWhileTheThiefIsTrusted(t *testing.T) {
	for _, tt := range []struct {
		name      string
		rekey     client.Rekey
		maySwitch bool
	}{
		{name: "a planned rekey", maySwitch: true},
		{name: "the stolen CA is trusted", rekey: client.Rekey{Stolen: []string{"ns2"}}},
		{name: "the trust has ended", rekey: client.Rekey{Stolen: []string{"ns2"}, TrustEnded: true}, maySwitch: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			nodes := []monitor.NodeStatus{{ID: "ns1", SecretFiles: []string{"new"}, Rekey: &tt.rekey}}

			err := checkMaySwitch(nodes, "new")

			assert.Equal(t, tt.maySwitch, err == nil, "the error is %v, want success: %t", err, tt.maySwitch)
		})
	}
}
