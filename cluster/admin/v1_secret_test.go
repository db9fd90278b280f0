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

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/audit"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/access"
)

func TestSecretIsExportedOnlyToItsOwner(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret.key")
	if err := access.Init(path); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		rule      string
		uid       any
		isAllowed bool
	}{
		{"root", uint32(0), true},
		{"the user of the node", uint32(os.Geteuid()), true},
		{"another user", uint32(os.Geteuid() + 2), false},
		{"an administrator over TCP", nil, false},
	} {
		var logged strings.Builder
		auditLog, err := audit.Open("0", "", slog.New(slog.NewTextHandler(&logged, nil)))
		if err != nil {
			t.Fatal(err)
		}
		s := newServer(t, newFakeCluster(), func(o *Options) {
			o.Audit, o.Access = auditLog, &access.Editor{Secret: access.NewSecret(path)}
		})
		w := httptest.NewRecorder()
		ctx := context.WithValue(t.Context(), peerUIDKey{}, tt.uid)
		s.mux.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/v1/secret/export", nil))
		if (w.Code == http.StatusOK) != tt.isAllowed || strings.Contains(logged.String(), "secret of the cluster read") != tt.isAllowed {
			t.Errorf("%s: status %d, audit log %q", tt.rule, w.Code, logged.String())
		}
	}
}

func TestSecretIsAdoptedOnlyIfNoNodeHasAnother(t *testing.T) {
	for want, n := range map[string]monitor.NodeStatus{
		"unreachable":         {Role: monitor.RoleUnreachable},
		"another secret_file": {SecretID: "old"},
		"in memory":           {SecretID: "new", Conditions: monitor.Conditions{Secret: access.SecretState{Remembered: 1}}},
	} {
		if err := checkSecretIsLost(&n, "new"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestSwitchNeedsEveryMemberWithASecret(t *testing.T) {
	for _, tt := range []struct {
		rule                 string
		node                 monitor.NodeStatus
		maySwitch, isOldLost bool
	}{
		{"both files", monitor.NodeStatus{SecretID: "old", SecretFiles: []string{"old", "new"}}, true, false},
		{"only the old file", monitor.NodeStatus{SecretID: "old", SecretFiles: []string{"old"}}, false, false},
		{"only in memory", monitor.NodeStatus{SecretID: "new"}, false, true},
		{"no secret", monitor.NodeStatus{SecretID: access.NoSecret}, true, true},
		{"unreachable", monitor.NodeStatus{Role: monitor.RoleUnreachable}, false, false},
	} {
		nodes := []monitor.NodeStatus{tt.node}
		if all, none := checkMaySwitch(nodes, "new"), checkNoneHasSecret(nodes, "old"); (all == nil) != tt.maySwitch ||
			(none == nil) != tt.isOldLost {
			t.Errorf("%s: checkMaySwitch = %v, checkNoneHasSecret = %v; want success: %t and %t",
				tt.rule, all, none, tt.maySwitch, tt.isOldLost)
		}
	}
}

func TestSupersededSecretIsRefused(t *testing.T) {
	files := []string{"stolen", "new"}
	nodes := []monitor.NodeStatus{{SecretFiles: files}, {SecretFiles: files, Rekey: &cluster.Rekey{Superseded: files[:1]}}}
	if stolen, next := checkMaySwitch(nodes, "stolen"), checkMaySwitch(nodes, "new"); stolen == nil || next != nil {
		t.Errorf("the superseded secret: %v; the new one: %v", stolen, next)
	}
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

			if (err == nil) != tt.maySwitch {
				t.Errorf("the error is %v, want success: %t", err, tt.maySwitch)
			}
		})
	}
}
