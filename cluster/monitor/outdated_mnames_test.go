package monitor

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestOutdatedMNAMEs(t *testing.T) {
	node := func(id int, listen string) NodeStatus {
		return NodeStatus{ID: fmt.Sprint("n", id), RaftAddr: fmt.Sprintf("10.0.0.%d:1", id), QueryAddrs: strings.Fields(listen)}
	}
	first := node(1, "10.0.0.1:53")
	second := node(2, "0.0.0.0:53")
	down := node(3, "")
	down.Role = RoleUnreachable
	const create, repeat = " eider zone mname a.test update.a.test", " eider zone mname a.test all.a.test"

	tests := []struct {
		rule, mname, addresses string
		nodes                  []NodeStatus
		want                   string
	}{
		{rule: "all nodes", mname: "all", addresses: "10.0.0.1 10.0.0.2", nodes: []NodeStatus{first, second, node(4, "")}, want: ""},
		{
			rule:      "a name server needs a new name",
			mname:     "ns1",
			addresses: "10.0.0.1",
			nodes:     []NodeStatus{first, second},
			want:      "n2 false" + create,
		},
		{rule: "a node was added", mname: "all", addresses: "10.0.0.2", nodes: []NodeStatus{first, second}, want: "n1 false" + repeat},
		{rule: "a node has left", mname: "all", addresses: "10.0.0.1 10.0.0.9", nodes: []NodeStatus{first}, want: "n9 true" + repeat},
		{rule: "no address", mname: "all", nodes: []NodeStatus{first, second}, want: "n1 false" + repeat},
		{
			rule:      "the only node of the MNAME is down",
			mname:     "ns1",
			addresses: "10.0.0.3",
			nodes:     []NodeStatus{first, down},
			want:      "n1 false" + create,
		},
		{
			rule:      "the addresses of a node that is down are unknown",
			mname:     "all",
			addresses: "10.0.0.1",
			nodes:     []NodeStatus{first, down},
			want:      "",
		},
		{rule: "a load balancer", mname: "all", addresses: "192.0.2.1", nodes: []NodeStatus{first, second}, want: ""},
		{rule: "anycast", mname: "all", addresses: "10.0.0.1", nodes: []NodeStatus{first, node(2, "10.0.0.2:53 10.0.0.1:53")}, want: ""},
		{rule: "other ports", mname: "ns1", addresses: "10.0.0.1", nodes: []NodeStatus{first, node(2, "10.0.0.2:54")}, want: ""},
		{rule: "a name outside the cluster", mname: "ns.example.", nodes: []NodeStatus{first, second}, want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			text := "$ORIGIN a.test.\n$TTL 60\n@ SOA " + tt.mname + " h 1 1 1 1 1\n@ NS ns1\n"
			for address := range strings.FieldsSeq(tt.addresses) {
				text += tt.mname + " A " + address + "\n"
			}
			view := storetest.NewView(t, text)
			left := map[string]string{"10.0.0.9": "n9"}

			got := ""
			for _, m := range new(MNAMEChecker).Check(view, tt.nodes, left, func(record.Name) bool { return true }) {
				got += fmt.Sprintf("%s %v %s", m.Node, m.Left, m.Command)
			}

			assert.Equal(t, tt.want, got)
			assert.Empty(t, new(MNAMEChecker).Check(view, tt.nodes, left, func(record.Name) bool { return false }),
				"for a zone without updates")
		})
	}
}

func TestOutdatedMNAMENamesAllMissingNodes(t *testing.T) {
	view := storetest.NewView(t, "$ORIGIN a.test.\n$TTL 60\n@ SOA ns1 h 1 1 1 1 1\n@ NS ns1\nns1 A 10.0.0.1\n")
	nodes := []NodeStatus{{ID: "n1", QueryAddrs: []string{"10.0.0.1:53"}}}
	for i, want := range []string{"the address of node n2", "the addresses of the nodes n2, n3", "the addresses of the nodes n2, n3, n4"} {
		nodes = append(nodes, NodeStatus{ID: fmt.Sprint("n", i+2), QueryAddrs: []string{fmt.Sprintf("10.0.0.%d:53", i+2)}})
		outdated := AllOutdatedMNAMEs(view, nodes, nil, func(record.Name) bool { return true })

		var problems problemList
		problems.addOutdatedMNAMEs(&NodeStatus{OutdatedMNAMEs: outdated})
		require.Len(t, problems, 1)
		assert.Regexp(t, regexp.QuoteMeta("lacks "+want)+"$", problems[0].Cause)
	}
}

func TestMNAMECommandIsAccepted(t *testing.T) {
	nodes := []NodeStatus{{ID: "n1", QueryAddrs: []string{"10.0.0.1:53"}}, {ID: "n2", QueryAddrs: []string{"10.0.0.2:53"}}}
	for _, tt := range []struct{ rule, mname, records, want string }{
		{"a name with addresses is in use", "ns1", "update A 10.0.0.7", "update2.a.test"},
		{"a name server is in use", "ns1", "@ NS update", "update2.a.test"},
		{"an alias and a delegation are in use", "ns1", "update CNAME ns1\nupdate2 NS ns1", "update3.a.test"},
		{"the apex keeps its addresses", "@", "@ A 10.0.0.1", "update.a.test"},
		{"addresses below a delegation are unknown", "u.sub", "sub NS ns.example.", ""},
		{"addresses of an alias are unknown", "u", "u CNAME u.example.", ""},
	} {
		view := storetest.NewView(t, "$ORIGIN a.test.\n$TTL 60\n@ SOA "+tt.mname+" h 1 1 1 1 1\n@ NS ns1\nns1 A 10.0.0.1\n"+tt.records+"\n")
		got := ""
		for _, m := range new(MNAMEChecker).Check(view, nodes, nil, func(record.Name) bool { return true }) {
			got += strings.TrimPrefix(m.Command, "eider zone mname a.test ")
		}
		assert.Equal(t, tt.want, got, tt.rule)
	}
}
