package setupcmd

import (
	"flag"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
)

func TestInvitedNodeMustFindItsCluster(t *testing.T) {
	ofSetup := func(join ...string) *nodefiles.Files {
		return &nodefiles.Files{Config: &config.Config{NoBootstrap: true, Join: join}}
	}
	ofInit := func(join []string, others ...config.Node) *nodefiles.Files {
		return &nodefiles.Files{Config: &config.Config{Join: join, Nodes: append(others, config.Node{RaftLoc: "self:1"})}}
	}
	for _, tc := range []struct {
		name          string
		kept, invited *nodefiles.Files
		role          invitation.Role
		ok            bool
	}{
		{"new host", nil, ofSetup("a:1"), invitation.Voter, true},
		{"emptied first node", ofSetup(), ofSetup("a:1"), invitation.Member, true},
		{"removed first node", ofSetup(), ofSetup("a:1"), invitation.Voter, false},
		{"only former peers", ofSetup("b:1"), ofSetup("a:1"), invitation.Voter, false},
		{"name for all nodes", ofInit([]string{"all:1"}), ofSetup("a:1"), invitation.Voter, true},
		{"shared file", nil, ofInit(nil, config.Node{ID: "a", RaftLoc: "a:1"}), invitation.Member, true},
		{"file of a single node", nil, ofInit(nil), invitation.Member, false},
		{"kept file of a single node", ofInit(nil), ofSetup("a:1"), invitation.Member, false},
	} {
		h := host{c: cli.NewContext(nil, new(flag.FlagSet), nil), current: tc.kept}
		if err := h.checkFindsCluster(tc.invited, tc.role); (err == nil) != tc.ok {
			t.Errorf("%s: error %v, want success %v", tc.name, err, tc.ok)
		}
	}
}

func TestInvitedWitnessKeepsItsRole(t *testing.T) {
	files := func(id string, isWitness bool) *nodefiles.Files {
		return &nodefiles.Files{Config: &config.Config{NoBootstrap: true}, Node: config.Node{ID: id, Witness: isWitness}}
	}
	for _, tc := range []struct {
		name      string
		kept      *nodefiles.Files
		role      invitation.Role
		isWitness bool
	}{
		{"witness", files("a", true), invitation.Member, true},
		{"full node", files("a", false), invitation.Member, false},
		{"new host", nil, invitation.Member, false},
		{"host of another witness", files("b", true), invitation.Member, false},
		{"removed witness that returns as a voter", files("a", true), invitation.Voter, false},
	} {
		h := host{current: tc.kept}
		invited := files("a", false)
		h.keepRole(invited, tc.role)
		if invited.Node.Witness != tc.isWitness {
			t.Errorf("%s: witness %v, want %v", tc.name, invited.Node.Witness, tc.isWitness)
		}
	}
}
