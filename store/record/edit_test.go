package record

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEdit(t *testing.T) {
	lost := errors.New("lost")
	conflict := Result{Status: Refused, Cause: CauseSetting}
	tests := []struct {
		rule          string
		results       []Result // for successive proposals; the last one repeats
		proposeErr    error
		planErr       error
		wantProposals int
		want          Status
		wantErr       string
	}{
		{
			rule:          "success is not retried",
			results:       []Result{{Status: OK}},
			proposeErr:    nil,
			planErr:       nil,
			wantProposals: 1,
			want:          OK,
		},
		{
			rule:          "UNCHANGED is not an error",
			results:       []Result{{Status: Unchanged}},
			proposeErr:    nil,
			planErr:       nil,
			wantProposals: 1,
			want:          Unchanged,
		},
		{
			rule:          "two conflicts",
			results:       []Result{conflict, conflict, {Status: OK}},
			proposeErr:    nil,
			planErr:       nil,
			wantProposals: 3,
			want:          OK,
		},
		{
			rule:          "endless conflicts",
			results:       []Result{conflict},
			proposeErr:    nil,
			planErr:       nil,
			wantProposals: MaxAttempts,
			want:          0,
			wantErr:       "cannot change things: too many concurrent changes",
		},
		{
			rule:          "refused by a rule",
			results:       []Result{{Status: Refused, Cause: CauseRule, Reason: "a rule"}},
			proposeErr:    nil,
			planErr:       nil,
			wantProposals: 1,
			want:          Refused,
			wantErr:       "a rule",
		},
		{rule: "proposing fails", results: []Result{{}}, proposeErr: lost, planErr: nil, wantProposals: 1, want: 0, wantErr: "lost"},
		{rule: "planning fails", results: []Result{{}}, proposeErr: nil, planErr: lost, wantProposals: 0, want: 0, wantErr: "lost"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var proposed, planned int
			propose := func(context.Context, []Change) ([]Result, error) {
				proposed++
				if tt.proposeErr != nil {
					return nil, tt.proposeErr
				}
				return tt.results[min(proposed, len(tt.results))-1:][:1], nil
			}
			plan := func() (Change, error) {
				planned++
				return Change{}, tt.planErr
			}

			res, err := Edit(t.Context(), "things", propose, nil, plan)

			assert.Equal(t, tt.wantProposals, proposed)
			assert.Equal(t, max(1, tt.wantProposals), planned)
			assert.Equal(t, tt.want, res.Status)
			if tt.wantErr == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.wantErr)
			}
		})
	}
}

// A missing object may have been created on another node, so Edit catches up before it fails.
func TestEditCatchesUp(t *testing.T) {
	notFound := errors.New("not found")
	propose := func(context.Context, []Change) ([]Result, error) { return []Result{{Status: OK}}, nil }
	tests := []struct {
		rule         string
		failedPlans  int
		wantCatchUps int
		wantErr      error
	}{
		{rule: "exists at once", failedPlans: 0, wantCatchUps: 0, wantErr: nil},
		{rule: "exists after catching up", failedPlans: 1, wantCatchUps: 1, wantErr: nil},
		{rule: "does not exist", failedPlans: 2, wantCatchUps: 1, wantErr: notFound},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			catchUps := 0
			plan := func() (Change, error) {
				if catchUps < tt.failedPlans {
					return Change{}, notFound
				}
				return Change{}, nil
			}

			res, err := Edit(t.Context(), "things", propose, func(context.Context) { catchUps++ }, plan)

			assert.ErrorIs(t, err, tt.wantErr)
			assert.Equal(t, tt.wantErr == nil, res.Status == OK)
			assert.Equal(t, tt.wantCatchUps, catchUps)
		})
	}
}
