package rekey

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
)

// rekeyAmong returns a rekey on the host of ns1, whose other members respond without its files.
func rekeyAmong(others ...consensus.Member) *rekey {
	r := &rekey{self: monitor.NodeStatus{ID: "ns1"}, members: append(others, consensus.Member{ID: "ns1", Voter: true})}
	for _, m := range r.members {
		r.status.Nodes = append(r.status.Nodes, monitor.NodeStatus{ID: m.ID, Witness: m.ID == "witness"})
	}
	return r
}

func TestNewHostWithStolenIDIsInvited(t *testing.T) {
	r := rekeyAmong(consensus.Member{ID: "reused"}, consensus.Member{ID: "stolen"})
	state := &client.Rekey{CA: "new", Stolen: []string{"reused", "stolen"}}
	assert.Equal(t, "reused", strings.Join(r.guests(state, []string{"stolen"}), " "))
}

func TestHostsWithCAKeyAreInvitedFirst(t *testing.T) {
	r := rekeyAmong(consensus.Member{ID: "witness", Voter: true}, consensus.Member{ID: "non-voter"},
		consensus.Member{ID: "keyless", Voter: true, NoCAKey: true}, consensus.Member{ID: "voter", Voter: true})
	assert.Equal(t, "voter witness non-voter keyless", strings.Join(r.guests(&client.Rekey{CA: "new"}, nil), " "))
}

func TestFinishDoesNotLockOutRunningFirstHost(t *testing.T) {
	for _, tt := range []struct {
		rule, host, role, ca string
		isRefused            bool
	}{
		{"the first host waits for its certificate", "ns2", "leader", "old", true},
		{"the first host is lost", "ns2", monitor.RoleUnreachable, "", false},
		{"the first host has its new certificate", "ns2", "leader", "new", false},
		{"the first host was removed", "ns9", "leader", "old", false},
		{"this is the first host", "ns1", "follower", "old", false},
	} {
		r := rekeyAmong(consensus.Member{ID: "ns2"})
		r.status.Nodes[0].Role = tt.role
		r.status.Nodes[0].CertificateCA = tt.ca
		err := r.checkFirstHost(&client.Rekey{Host: tt.host, CA: "new"})
		assert.Equal(t, tt.isRefused, err != nil, "%s: got %v, want a refusal: %t", tt.rule, err, tt.isRefused)
	}
}

func TestTokensAreSafeOnlyAfterTheEndOfTheTrust(t *testing.T) {
	ca, err := pki.NewCA("eider", time.Now(), time.Hour)
	require.NoError(t, err)
	r := rekeyAmong()
	r.self.Rekey = &client.Rekey{CA: pki.CAID(ca.Cert)}
	r.bundle.CAs = append(r.bundle.CAs, ca.Cert)

	finished := time.Unix(1_800_000_000, 0)
	r.host.CAFile = filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, pki.WriteBundle(r.host.CAFile, r.bundle.CAs))
	require.NoError(t, os.Chtimes(r.host.CAFile, finished, finished))
	assert.WithinDuration(t, finished, r.safeSince(), 0)

	r.bundle.Transitional = r.bundle.CAs
	assert.Zero(t, r.safeSince(), "a file from before the end of the trust")
}

func TestNodeThatHasNotJoinedIsNamed(t *testing.T) {
	r := rekeyAmong()
	r.members = []consensus.Member{{ID: "ns1", In: true}, {ID: "pending"}, {ID: "stolen"}}
	var named []any
	r.out.Warnf = func(_ string, ids ...any) { named = append(named, ids...) }

	r.warnAboutExpectedNodes([]string{"stolen"})

	assert.Equal(t, []any{"pending"}, named)
}

func TestAbsolutePathsStopOnlyARekeyWithGuests(t *testing.T) {
	r := rekeyAmong(consensus.Member{ID: "ns2", In: true})
	r.host.Config = &config.Config{SecretFile: "/etc/eider/secret.key", CAFile: "tls/ca.pem"}
	assert.False(t, r.canInvite())

	r.opts.Stolen = []string{"ns2"}
	assert.True(t, r.canInvite())
}
