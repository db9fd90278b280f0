package progress

import "testing"

func TestReadIndexIsTheLastCommittedChange(t *testing.T) {
	isChange := func(index uint64) (bool, error) { return index <= 5 || index == 8, nil }
	for _, tt := range []struct {
		name          string
		position      Position
		durable, want uint64
	}{
		{"idle", Position{Applied: 5, ToApply: 5, Commit: 7}, 0, 5},
		{"not applied yet", Position{Applied: 3, ToApply: 5, Commit: 7}, 0, 5},
		{"not applied yet, and a change waits", Position{Applied: 3, ToApply: 8, Commit: 7}, 0, 5},
		{"a change waits", Position{Applied: 5, ToApply: 8, Commit: 7}, 0, 5},
		{"empty log", Position{Applied: 5, Commit: 7}, 7, 5},
		{"entry that a snapshot superseded", Position{Applied: 5, ToApply: 6, Commit: 7}, 6, 5},
	} {
		if got, err := tt.position.ReadIndex(tt.durable, isChange); got != tt.want || err != nil {
			t.Errorf("%s: %d, %v; want %d", tt.name, got, err, tt.want)
		}
	}
}
