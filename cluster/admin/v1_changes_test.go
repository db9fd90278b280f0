package admin

import (
	"errors"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

func TestReservedSettingsAreRefused(t *testing.T) {
	for _, tt := range []struct {
		rule string
		id   record.Setting
		ok   bool
	}{
		{"the feature level", record.SettingLevel, false},
		{"the table of members", record.SettingMembers, false},
		{"its last part", record.SettingMembers + record.MaxMemberParts - 1, false},
		{"access rules are set by operators", record.SettingRules, true},
		{"so are keys, for example by a restore", record.SettingKeys, true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			_, c := newListeningServer(t, newFakeCluster())
			_, err := c.Propose(t.Context(),
				[]record.Change{{Ops: []record.Op{{Kind: record.OpSetting, Type: tt.id, Data: [][]byte{{0xff, 0xff}}}}}})
			if (err == nil) != tt.ok || (err != nil && !strings.Contains(err.Error(), "managed by the nodes")) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// Refusal causes that the client does not know are replaced: by "not done yet" or by a general
// refusal.
func TestUnknownCausesAreTranslated(t *testing.T) {
	signingResult := record.Result{Status: record.Refused, Cause: record.CauseSigning, Reason: "it is being signed"}
	tooManySignatures := record.Result{Status: record.Refused, Cause: record.CauseSignatures}
	ok := record.Result{Status: record.OK}
	for _, tt := range []struct {
		rule      string
		known     record.Cause
		results   []record.Result
		want      []record.Cause
		retryable bool
	}{
		{
			"all are known", record.KnownCauses,
			[]record.Result{ok, signingResult, tooManySignatures},
			[]record.Cause{0, record.CauseSigning, record.CauseSignatures},
			false,
		},
		{"a load that is being signed", defaultKnownCauses, []record.Result{ok, signingResult, ok}, []record.Cause{0}, true},
		{"too many signatures", defaultKnownCauses, []record.Result{tooManySignatures, ok}, []record.Cause{record.CauseRule, 0}, false},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			got, err := translateCauses(tt.results, nil, tt.known)
			if len(got) != len(tt.want) || errors.Is(err, operator.ErrNoLeader) != tt.retryable {
				t.Fatalf("translateCauses = %+v, %v; want %d results, retryable: %t", got, err, len(tt.want), tt.retryable)
			}
			for i := range got {
				if got[i].Cause != tt.want[i] {
					t.Errorf("result %d has cause %d, want %d", i, got[i].Cause, tt.want[i])
				}
			}
		})
	}
}
