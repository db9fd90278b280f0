package consensus

import "testing"

func TestUpgradeStartedAt(t *testing.T) {
	t.Parallel()
	const day, now = 86400, 1_800_000_000
	for _, c := range []struct {
		name        string
		since, want int64
	}{
		{"recorded start", now - 3*day, now - 3*day},
		{"overdue upgrade", now - 8*day, now - 8*day},
		{"the leader's clock was at its initial time", 3600, now},
		{"the leader's clock was ahead", now + 400*day, now},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			mark := upgradeMark{Level: 5, Since: c.since, After: 7 * day}
			if got := mark.startedAt(now); got != c.want {
				t.Errorf("start %d, want %d", got, c.want)
			}
		})
	}
}
