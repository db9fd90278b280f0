package progress

import "testing"

func TestOnlyConflictsWithAppliedEntriesAreALoss(t *testing.T) {
	for _, tt := range []struct {
		name             string
		from, to         uint64
		superseded, want bool
	}{
		{"compaction", 1, 5, false, false},
		{"whole log", 1, 9, false, false},
		{"uncommitted entries", 8, 9, false, false},
		{"uncommitted entries before a snapshot", 5, 9, true, false},
		{"applied entry", 7, 9, false, true},
	} {
		request := Truncation{From: tt.from, To: tt.to, First: 1, Last: 9, Applied: 7, Superseded: tt.superseded, MayCompact: true}
		if got := request.DropsApplied(); got != tt.want {
			t.Errorf("%s: DropsApplied = %v, want %v", tt.name, got, tt.want)
		}
	}
	if !(Truncation{From: 5, To: 9, First: 5, Last: 9, Applied: 7}).DropsApplied() {
		t.Error("the first entry after a snapshot may be replaced")
	}
}
