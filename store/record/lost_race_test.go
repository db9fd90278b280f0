package record

import (
	"errors"
	"slices"
	"testing"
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
			if got := (Result{Status: Refused, Cause: cause}).LostRace(basis); got != slices.Contains(want, cause) {
				t.Errorf("basis %04b, cause %d: lost is %t", basis, cause, got)
			}
			if (Result{Status: OK, Cause: cause}).LostRace(basis) {
				t.Errorf("basis %04b, cause %d: an applied change has lost", basis, cause)
			}
		}
	}
}

func TestRetryRepeatsOnlyLostRaces(t *testing.T) {
	lost := Result{Status: Refused, Cause: CauseSetting}
	for _, tt := range []struct {
		rule     string
		races    int // before the outcome
		outcome  Result
		err      error
		attempts int
		want     Status
	}{
		{"an applied change is not repeated", 0, Result{Status: OK}, nil, 1, OK},
		{"the last attempt may succeed", MaxAttempts - 1, Result{Status: OK}, nil, MaxAttempts, OK},
		{"the limit makes a lost race final", MaxAttempts, Result{Status: OK}, nil, MaxAttempts, Refused},
		{"a precondition of the user is final", 1, Result{Status: Refused, Cause: CauseNXRRset}, nil, 2, Refused},
		{"an error is final, whatever the result", 1, lost, errors.New("timeout"), 2, Refused},
	} {
		attempts := 0
		res, err := Retry(BasisSettings, func() (Result, error) {
			attempts++
			if attempts <= tt.races {
				return lost, nil
			}
			return tt.outcome, tt.err
		})
		if attempts != tt.attempts || res.Status != tt.want || !errors.Is(err, tt.err) {
			t.Errorf("%s: %d attempts, %v, %v", tt.rule, attempts, res.Status, err)
		}
	}
}

func TestRetryEachRepeatsOnlyPendingRequests(t *testing.T) {
	for _, tt := range []struct {
		races, applied, left []int // a request is the number of races that it loses
		attempts             int
	}{
		{nil, nil, nil, 0},
		{[]int{2, 0}, []int{0, 2}, nil, 3},
		{[]int{MaxAttempts, MaxAttempts - 1}, []int{MaxAttempts - 1}, []int{MaxAttempts}, MaxAttempts},
	} {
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
		if attempts != tt.attempts || !slices.Equal(applied, tt.applied) || !slices.Equal(left, tt.left) {
			t.Errorf("%v: %d attempts, applied %v, left %v", tt.races, attempts, applied, left)
		}
	}
}
