package monitor

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/store/storetest"
)

func TestOnlyLastingCutsBetweenRunningVotersAreReported(t *testing.T) {
	type links = map[string]consensus.Link
	steady := consensus.Link{Works: true, Lasting: true}
	recent := consensus.Link{Works: true}
	cut := consensus.Link{Lasting: true}
	for _, tt := range []struct {
		rule    string
		a, b, c links
		want    int
	}{
		{"both directions", links{"b": steady, "c": steady}, links{"c": cut}, links{"b": cut}, 2},
		{"to an older release", links{"b": steady, "c": steady}, links{"c": cut}, nil, 1},
		{"a single failure", links{"b": steady, "c": steady}, links{"c": {}}, nil, 0},
		{"a node has just returned", links{"b": steady, "c": recent}, links{"c": cut}, links{"a": recent, "b": cut}, 0},
	} {
		var l problemList
		l.addDisconnectedVoters([]NodeStatus{
			{ID: "a", Voter: true, Links: tt.a}, {ID: "b", Voter: true, Links: tt.b}, {ID: "c", Voter: true, Links: tt.c},
		})
		if len(l) != tt.want {
			t.Errorf("%s: the problems are %q, want %d", tt.rule, Texts(l), tt.want)
		}
	}
}

func TestSilentPortIsReportedOnceAndOnlyForRunningNodes(t *testing.T) {
	silent := map[string][]string{"c": {"10.0.0.3:53"}, "d": {"10.0.0.4:53"}}
	var l problemList
	l.addSilentPorts([]NodeStatus{
		{ID: "a", SilentPorts: silent}, {ID: "b", SilentPorts: silent}, {ID: "c"}, {ID: "d", Role: RoleUnreachable},
	})
	if len(l) != 1 || !strings.HasSuffix(l[0].Cause, "from a, b at 10.0.0.3:53") {
		t.Errorf("the problems are %q, want one about 10.0.0.3:53, seen from a and b", Texts(l))
	}
}

func TestMovedServersIncludeTheMNAME(t *testing.T) {
	view := storetest.NewView(t, "$ORIGIN a.test.\n$TTL 60\n@ SOA all h 1 1 1 1 1\n@ NS ns1\n@ NS ns2\n"+
		"ns1 A 10.0.0.1\nns2 A 10.0.0.2\nall A 10.0.0.1\nwww A 10.0.0.1\n")
	var l problemList
	moved := findMovedServers(view, map[string]string{"10.0.0.1": "n1"})
	l.addMovedServers(moved,
		[]NodeStatus{{ID: "n1", PublicAddrs: []string{"[fd00::9]:53", "10.0.0.9:53"}}})
	if len(l) != 2 || !strings.Contains(l[1].Next, "add ns1.a.test. A 10.0.0.9`, then `eider record remove ns1.a.test. A 10.0.0.1") {
		t.Errorf("the problems are %q, want two, the second with the advice to replace the address of ns1.a.test.", Texts(l))
	}
}

func TestCorrectedServerIsNoLongerReported(t *testing.T) {
	const zone = "$ORIGIN a.test.\n$TTL 60\n@ SOA ns1 h 1 1 1 1 1\n@ NS ns1\nns1 A "
	before := storetest.NewView(t, zone+"10.0.0.1\n")
	after := storetest.NewView(t, zone+"10.0.0.9\n")
	synctest.Test(t, func(t *testing.T) {
		var c formerCache[nodestatus.MovedServer]
		moved := map[string]string{"10.0.0.1": "n1"}
		was := c.servers(findMovedServers, before, moved, time.Now())
		is := c.servers(findMovedServers, after, moved, time.Now())
		if len(was) != 1 || len(is) != 0 {
			t.Errorf("before: %v, after: %v", was, is)
		}
	})
}
