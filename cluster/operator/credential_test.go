package operator

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

// racingProposer applies the first change that it gets, and refuses the others in its first calls.
type racingProposer struct {
	AppliedProposer
	races   int
	err     error
	applied int
	ids     map[record.RequestID]bool
}

func (*racingProposer) Applied() uint64 { return 0 }

func (p *racingProposer) Propose(_ context.Context, changes []record.Change) (results []record.Result, err error) {
	for _, c := range changes {
		p.ids[c.ID] = true
		if p.applied > 0 && p.races > 0 {
			p.races--
			results = append(results, record.Result{Status: record.Refused, Cause: record.CauseSetting})
			continue
		}
		p.applied++
		results = append(results, record.Result{Status: record.OK})
	}
	return results, p.err
}

func TestOnlyHarmlessChangesOfACredentialAreRetried(t *testing.T) {
	const releasedAttempts = 16 // of 0.5.0, on which a request may be repeated
	tests := []struct {
		rule                  string
		races                 int
		changes               bool // the credential, in each race
		invalid, failure      error
		applied, results, ids int
		want                  error
	}{
		{
			rule:    "only the refused change is repeated, with a new ID",
			races:   2,
			changes: true,
			invalid: nil,
			failure: nil,
			applied: 2,
			results: 2,
			ids:     4,
			want:    nil,
		},
		{rule: "a precondition of the caller is final", races: 1, invalid: nil, failure: nil, applied: 1, results: 2, ids: 2, want: nil},
		{
			rule:    "a revocation is final",
			races:   1,
			changes: true,
			invalid: ErrRevoked,
			failure: nil,
			applied: 1,
			results: 1,
			ids:     2,
			want:    ErrRevoked,
		},
		{
			rule:    "an unknown outcome is final",
			races:   1,
			changes: true,
			invalid: nil,
			failure: ErrUnknown,
			applied: 1,
			results: 1,
			ids:     2,
			want:    ErrUnknown,
		},
		{
			rule:    "the attempts are limited",
			races:   releasedAttempts,
			changes: true,
			invalid: nil,
			failure: nil,
			applied: 1,
			results: 1,
			ids:     1 + releasedAttempts,
			want:    ErrNoLeader,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			p := &racingProposer{races: tt.races, err: tt.failure, ids: map[record.RequestID]bool{}}
			credential := func() ([]record.Precondition, error) {
				if p.applied == 0 || !tt.changes {
					return nil, nil
				}
				return []record.Precondition{{Kind: record.PreSettingIs, Data: [][]byte{{byte(p.races)}}}}, tt.invalid
			}

			changes := []record.Change{{ID: record.RequestID{1}}, {ID: record.RequestID{2}}}

			results, err := proposeIfValid(t.Context(), p, credential, changes)

			assert.ErrorIs(t, err, tt.want)
			assert.Equal(t, tt.applied, p.applied)
			assert.Len(t, results, tt.results)
			assert.Len(t, p.ids, tt.ids)
		})
	}
}
