package admin

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

func TestReservedSettingsAreRefused(t *testing.T) {
	tests := []struct {
		rule      string
		id        record.Setting
		isAllowed bool
	}{
		{rule: "the feature level", id: record.SettingLevel, isAllowed: false},
		{rule: "the table of members", id: record.SettingMembers, isAllowed: false},
		{rule: "its last part", id: record.SettingMembers + record.MaxMemberParts - 1, isAllowed: false},
		{rule: "access rules are set by operators", id: record.SettingRules, isAllowed: true},
		{rule: "so are keys, for example by a restore", id: record.SettingKeys, isAllowed: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			_, c := newListeningServer(t, newFakeCluster())
			op := record.Op{Kind: record.OpSetting, Type: tt.id, Data: [][]byte{{0xff, 0xff}}}

			_, err := c.Propose(t.Context(), []record.Change{{Ops: []record.Op{op}}})

			if tt.isAllowed {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, "managed by the nodes")
			}
		})
	}
}

// Refusal causes that the client does not know are replaced: by "not done yet" or by a general
// refusal.
func TestUnknownCausesAreTranslated(t *testing.T) {
	signingResult := record.Result{Status: record.Refused, Cause: record.CauseSigning, Reason: "it is being signed"}
	tooManySignatures := record.Result{Status: record.Refused, Cause: record.CauseSignatures}
	isAllowed := record.Result{Status: record.OK}
	for _, tt := range []struct {
		rule      string
		known     record.Cause
		results   []record.Result
		want      []record.Cause
		retryable bool
	}{
		{
			"all are known", record.KnownCauses,
			[]record.Result{isAllowed, signingResult, tooManySignatures},
			[]record.Cause{0, record.CauseSigning, record.CauseSignatures},
			false,
		},
		{"a load that is being signed", defaultKnownCauses, []record.Result{isAllowed, signingResult, isAllowed}, []record.Cause{0}, true},
		{
			"too many signatures",
			defaultKnownCauses,
			[]record.Result{tooManySignatures, isAllowed},
			[]record.Cause{record.CauseRule, 0},
			false,
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			got, err := translateCauses(tt.results, nil, tt.known)
			require.Len(t, got, len(tt.want))
			require.Equal(t, tt.retryable, errors.Is(err, operator.ErrNoLeader))
			for i := range got {
				assert.Equal(t, tt.want[i], got[i].Cause, "result %d has cause %d, want %d", i, got[i].Cause, tt.want[i])
			}
		})
	}
}
