package clustercmd

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/nameserver/access"
)

func TestReplacementInheritsTheRestrictionOfTheCAKey(t *testing.T) {
	for name, isRestricted := range map[string]bool{"a restricted voter": true, "an ordinary voter": false} {
		t.Run(name, func(t *testing.T) {
			flags := flag.NewFlagSet("invite", flag.ContinueOnError)
			flags.String("replace", "old", "")
			members := []consensus.Member{{ID: "old", In: true, Voter: true, NoCAKey: isRestricted}}
			plan := invitationPlan{
				c:        cli.NewContext(cli.NewApp(), flags, nil),
				issuer:   &nodefiles.Issuer{Config: config.Default()},
				members:  members,
				expected: members,
			}

			replacement, err := plan.parseInvitee("new=192.0.2.4")

			require.NoError(t, err)
			assert.Equal(t, isRestricted, replacement.NoCAKey)
		})
	}
}

// planIn returns a plan without flags for the member ns1, whose files are in dir.
func planIn(dir string) *invitationPlan {
	members := []consensus.Member{{ID: "ns1", Address: "192.0.2.1:4321", In: true, Voter: true}}
	conf := &config.Config{CAFile: filepath.Join(dir, "ca.pem"), SecretFile: filepath.Join(dir, "secret.key")}
	return &invitationPlan{
		c:        cli.NewContext(cli.NewApp(), new(flag.FlagSet), nil),
		issuer:   &nodefiles.Issuer{Config: conf},
		members:  members,
		expected: members,
	}
}

func TestAdmittedNodeKeepsOnlyItsRoleInAnotherInvitation(t *testing.T) {
	tests := []struct {
		name     string
		admitted consensus.Member
		want     invitation.Role
	}{
		{name: "a non-voter", admitted: consensus.Member{ID: "ns2", Vote: "no"}, want: invitation.NonVoter},
		{name: "a replacement", admitted: consensus.Member{ID: "ns2", Vote: "yes", Replaces: "ns1"}, want: invitation.Voter},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			plan := planIn(t.TempDir())
			plan.expected = append(plan.expected, tt.admitted)

			guest, err := plan.parseInvitee("ns2=192.0.2.2")

			require.NoError(t, err)
			assert.Equal(t, tt.want, guest.Role)
			assert.Empty(t, guest.Replaces, "only --replace may remove a member")
		})
	}
}

func TestStoppedMemberKeepsItsRememberedPorts(t *testing.T) {
	const remembered = `{"nodes": {"ns1": {"raft_loc": "192.0.2.1:4321", "query_loc": "192.0.2.1:5353"}}}`
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "invited"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "invited", "node-ns1.json"), []byte(remembered), 0o600))

	guest, err := planIn(dir).parseInvitee("ns1")

	require.NoError(t, err)
	assert.Equal(t, []string{"192.0.2.1:5353"}, guest.node.QueryLoc)
}

func TestInvitationNeedsTheSecretOfTheCluster(t *testing.T) {
	plan := planIn(t.TempDir())
	require.NoError(t, access.Init(plan.issuer.Config.SecretFile))
	own, err := access.SecretIDOf(plan.issuer.Config.SecretFile)
	require.NoError(t, err)

	assert.NoError(t, plan.checkSecret(&monitor.NodeStatus{SecretID: own}))
	assert.ErrorContains(t, plan.checkSecret(&monitor.NodeStatus{SecretID: "0123456789abcdef"}), "which the files here lack")
}

func TestFailedInvitationIsNotRemembered(t *testing.T) {
	const shared = `{"tls": {"ca_file": "ca.pem"}, "nodes": {"ns1": {"raft_loc": "192.0.2.1:4321", "query_loc": "192.0.2.1:53"}}}`
	dir := writeCompanyCA(t)
	require.NoError(t, os.WriteFile(dir+"/shared.json", []byte(shared), 0o600))
	require.NoError(t, access.Init(dir+"/secret.key"))

	plan := planIn(dir)
	guest, err := plan.parseInvitee("ns2=192.0.2.2")
	require.NoError(t, err)
	plan.issuer, err = nodefiles.OpenIssuer(dir+"/shared.json", "")
	require.NoError(t, err)
	node := client.New(dir + "/absent.sock")
	defer node.Close()

	_, err = plan.open(t.Context(), node, guest, invitation.NewToken())

	require.ErrorContains(t, err, "absent.sock")
	assert.NoDirExists(t, dir+"/invited")
}
