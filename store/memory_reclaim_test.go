package store

import "testing"

// Memory is reclaimed after a large part of a large store was written, but not repeatedly while it
// changes.
func TestReclaimDue(t *testing.T) {
	rows := []struct {
		rule                       string
		keys, unsettled, settledAt int
		calm, want                 bool
	}{
		{"a small store", reclaimMinKeys - 1, reclaimMinKeys, 0, true, false},
		{"a load has ended", reclaimMinKeys, reclaimMinKeys, 0, true, true},
		{"no reclaim while changes continue", reclaimMinKeys, reclaimMinKeys, 0, false, false},
		{"not even after it has doubled", 4 * reclaimMinKeys, 2 * reclaimMinKeys, 2 * reclaimMinKeys, false, false},
		{
			"a large store is not reclaimed before it has doubled", 4 * reclaimMinKeysInLoad, reclaimMinKeysInLoad,
			2*reclaimMinKeysInLoad + 1, false, false,
		},
		{"but afterwards", 4 * reclaimMinKeysInLoad, 2 * reclaimMinKeysInLoad, 2 * reclaimMinKeysInLoad, false, true},
		{"small writes add up to the required part", 4 * reclaimMinKeysInLoad, reclaimMinKeysInLoad, 4 * reclaimMinKeysInLoad, true, true},
		{"a smaller part is not sufficient", 4 * reclaimMinKeysInLoad, reclaimMinKeysInLoad - 1, 4 * reclaimMinKeysInLoad, true, false},
	}
	for _, row := range rows {
		if got := reclaimDue(row.keys, row.unsettled, row.settledAt, row.calm); got != row.want {
			t.Errorf("%s: reclaimDue = %v, want %v", row.rule, got, row.want)
		}
	}
}
