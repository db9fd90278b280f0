package record

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestRaceIsLostOnlyIfTheBasisChanged(t *testing.T) {
	lostBy := map[Basis][]Cause{
		0:                                {},
		BasisRecords:                     {CauseSerial, CauseNXRRset, CauseYXRRset, CauseNXDomain, CauseYXDomain},
		BasisSettings:                    {CauseSetting},
		BasisZoneAbsent:                  {CauseExists},
		BasisZonePresent:                 {CauseNoZone},
		BasisSettings | BasisZonePresent: {CauseSetting, CauseNoZone},
	}

	for basis, want := range lostBy {
		for cause := range causes {
			refused := Result{Status: Refused, Cause: cause}
			applied := Result{Status: OK, Cause: cause}

			assert.Equal(t, slices.Contains(want, cause), refused.LostRace(basis), "basis %04b, cause %d", basis, cause)
			assert.False(t, applied.LostRace(basis), "basis %04b, cause %d", basis, cause)
		}
	}
}

func TestRetryRepeatsOnlyLostRaces(t *testing.T) {
	lost := Result{Status: Refused, Cause: CauseSetting}
	tests := []struct {
		rule     string
		races    int // before the outcome
		outcome  Result
		err      error
		attempts int
		want     Status
	}{
		{rule: "an applied change is not repeated", races: 0, outcome: Result{Status: OK}, err: nil, attempts: 1, want: OK},
		{
			rule:     "the last attempt may succeed",
			races:    MaxAttempts - 1,
			outcome:  Result{Status: OK},
			err:      nil,
			attempts: MaxAttempts,
			want:     OK,
		},
		{
			rule:     "the limit makes a lost race final",
			races:    MaxAttempts,
			outcome:  Result{Status: OK},
			err:      nil,
			attempts: MaxAttempts,
			want:     Refused,
		},
		{
			rule:     "a precondition of the user is final",
			races:    1,
			outcome:  Result{Status: Refused, Cause: CauseNXRRset},
			err:      nil,
			attempts: 2,
			want:     Refused,
		},
		{rule: "an error is final, whatever the result", races: 1, outcome: lost, err: errors.New("timeout"), attempts: 2, want: Refused},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			attempts := 0

			res, err := Retry(BasisSettings, func() (Result, error) {
				attempts++
				if attempts <= tt.races {
					return lost, nil
				}
				return tt.outcome, tt.err
			})

			assert.Equal(t, tt.attempts, attempts)
			assert.Equal(t, tt.want, res.Status)
			assert.ErrorIs(t, err, tt.err)
		})
	}
}

func TestRetryEachRepeatsOnlyPendingRequests(t *testing.T) {
	tests := []struct {
		name                 string
		races, applied, left []int // a request is the number of races that it loses
		attempts             int
	}{
		{name: "no request", races: nil, attempts: 0},
		{name: "all succeed", races: []int{2, 0}, applied: []int{0, 2}, attempts: 3},
		{
			name:     "one loses every race",
			races:    []int{MaxAttempts, MaxAttempts - 1},
			applied:  []int{MaxAttempts - 1},
			left:     []int{MaxAttempts},
			attempts: MaxAttempts,
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var applied []int
			attempts := 0

			left := RetryEach(tt.races, func(earlier int, pending []int) (lost []int) {
				attempts++
				for _, races := range pending {
					if earlier < races {
						lost = append(lost, races)
					} else {
						applied = append(applied, races)
					}
				}

				return lost
			})

			assert.Equal(t, tt.attempts, attempts)
			assert.Equal(t, tt.applied, applied)
			assert.Equal(t, tt.left, left)
		})
	}
}
