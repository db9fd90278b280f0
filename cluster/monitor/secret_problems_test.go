package monitor

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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

	tests := []struct {
		rule  string
		nodes []NodeStatus
		want  code // of the first node
		next  string
	}{
		{
			rule:  "no keys",
			nodes: []NodeStatus{node("0", "b", fine), right, right},
			want:  codeSecretWrong.asWarning(),
			next:  "from node right",
		},
		{
			rule:  "the majority can be wrong",
			nodes: []NodeStatus{node("0", "b", wrong), node("1", "b", fine), right},
			want:  codeSecretWrong,
			next:  "from node right",
		},
		{rule: "a deleted file", nodes: []NodeStatus{node("0", "a", missing), right}, want: codeSecretMissing, next: "from node right"},
		{
			rule:  "a witness",
			nodes: []NodeStatus{node("witness", "none", missing), right},
			want:  codeSecretMissing.asWarning(),
			next:  "from node right",
		},
		{
			rule:  "in memory",
			nodes: []NodeStatus{node("0", "b", access.SecretState{Unusable: 1, Remembered: 1})},
			want:  codeSecretWrong,
			next:  "export-secret",
		},
		{rule: "no file decrypts all keys", nodes: []NodeStatus{node("0", "b", partial)}, want: codeSecretWrong, next: "keep this file"},
		{rule: "lost", nodes: []NodeStatus{node("0", "b", wrong)}, want: codeSecretWrong, next: "adopt-secret"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var l problemList
			l.addSecretMismatches(ClusterStatus{Nodes: tt.nodes})

			require.NotEmpty(t, l)
			assert.Equal(t, tt.want, code{name: l[0].Code, severity: l[0].Severity})
			assert.Contains(t, l[0].Next, tt.next)
			assert.NotEqual(t, "right", l[len(l)-1].Node)
		})
	}
}
