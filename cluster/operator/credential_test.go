package operator

import (
	"context"
	"errors"
	"testing"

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
	for _, tt := range []struct {
		rule                  string
		races                 int
		changes               bool // the credential, in each race
		invalid, failure      error
		applied, results, ids int
		want                  error
	}{
		{"only the refused change is repeated, with a new ID", 2, true, nil, nil, 2, 2, 4, nil},
		{"a precondition of the caller is final", 1, false, nil, nil, 1, 2, 2, nil},
		{"a revocation is final", 1, true, ErrRevoked, nil, 1, 1, 2, ErrRevoked},
		{"an unknown outcome is final", 1, true, nil, ErrUnknown, 1, 1, 2, ErrUnknown},
		{"the attempts are limited", releasedAttempts, true, nil, nil, 1, 1, 1 + releasedAttempts, ErrNoLeader},
	} {
		p := &racingProposer{races: tt.races, err: tt.failure, ids: map[record.RequestID]bool{}}
		credential := func() ([]record.Precondition, error) {
			if p.applied == 0 || !tt.changes {
				return nil, nil
			}
			return []record.Precondition{{Kind: record.PreSettingIs, Data: [][]byte{{byte(p.races)}}}}, tt.invalid
		}
		results, err := proposeIfValid(t.Context(), p, credential, []record.Change{{ID: record.RequestID{1}}, {ID: record.RequestID{2}}})
		if !errors.Is(err, tt.want) {
			t.Errorf("%s: error %v, want %v", tt.rule, err, tt.want)
		}
		if p.applied != tt.applied || len(results) != tt.results || len(p.ids) != tt.ids {
			t.Errorf("%s: %d applied, %d results, %d IDs", tt.rule, p.applied, len(results), len(p.ids))
		}
	}
}
