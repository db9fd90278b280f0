package monitor

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/nameserver/access"
)

func TestSecretIsCriticalIfKeysNeedIt(t *testing.T) {
	node := func(id, secret string, state access.SecretState) NodeStatus {
		return NodeStatus{ID: id, SecretID: secret, Witness: id == "witness", Conditions: Conditions{Secret: state}}
	}
	fine := access.SecretState{}
	wrong := access.SecretState{Unusable: 1}
	missing := access.SecretState{Unusable: 1, FileError: "gone"}
	partial := access.SecretState{Unusable: 1, Remembered: 1, IsPartial: true}
	right := node("right", "a", fine)
	for _, tt := range []struct {
		rule  string
		nodes []NodeStatus
		want  code // of the first node
		next  string
	}{
		{"no keys", []NodeStatus{node("0", "b", fine), right, right}, codeSecretWrong.asWarning(), "from node right"},
		{"the majority can be wrong", []NodeStatus{node("0", "b", wrong), node("1", "b", fine), right}, codeSecretWrong, "from node right"},
		{"a deleted file", []NodeStatus{node("0", "a", missing), right}, codeSecretMissing, "from node right"},
		{"a witness", []NodeStatus{node("witness", "none", missing), right}, codeSecretMissing.asWarning(), "from node right"},
		{"in memory", []NodeStatus{node("0", "b", access.SecretState{Unusable: 1, Remembered: 1})}, codeSecretWrong, "export-secret"},
		{"no file decrypts all keys", []NodeStatus{node("0", "b", partial)}, codeSecretWrong, "keep this file"},
		{"lost", []NodeStatus{node("0", "b", wrong)}, codeSecretWrong, "adopt-secret"},
	} {
		var l problemList
		l.addSecretMismatches(ClusterStatus{Nodes: tt.nodes})
		if len(l) == 0 {
			t.Fatalf("%s: no problem", tt.rule)
		}
		if (code{l[0].Code, l[0].Severity}) != tt.want || !strings.Contains(l[0].Next, tt.next) || l[len(l)-1].Node == "right" {
			t.Errorf(`%s: the problems are %+v, want %v with the advice %q, and none about the node "right"`, tt.rule, l, tt.want, tt.next)
		}
	}
}
