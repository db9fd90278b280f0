package eidertest

import (
	"testing"
	"testing/fstest"
)

func TestOnlyAnEmptySelectionNeedsNoNamespace(t *testing.T) {
	source := fstest.MapFS{
		"a_test.go": {Data: []byte("func TestMain(m *testing.M) {}\nfunc TestBackup(t *testing.T) {}\n")},
		"b_test.go": {Data: []byte("func TestNotify(t *testing.T) {}\n")},
	}
	for pattern, want := range map[string]bool{
		"^$":               true,
		"Other|Main":       true,
		"Other/Notify":     true,
		".":                false,
		"/subtest":         false,
		"Notify/subtest":   false,
		"Other/a|Notify":   false,
		"TestNotify/(a|b)": false,
	} {
		if got := selectsNothing(pattern, source); got != want {
			t.Errorf("-run %s: got %t, want %t", pattern, got, want)
		}
	}

	if selectsNothing(".", fstest.MapFS{}) {
		t.Error("without the source, the selection counts as empty")
	}
}
