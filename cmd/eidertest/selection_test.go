package eidertest

import (
	"testing"
	"testing/fstest"
)

func TestOnlyCoreTestsRunWithoutANamespace(t *testing.T) {
	source := fstest.MapFS{
		"a_test.go": {Data: []byte("func TestMain(m *testing.M) {}\nfunc TestCoreBackup(t *testing.T) {}\n")},
		"b_test.go": {Data: []byte("func TestNotify(t *testing.T) {}\n")},
	}
	for pattern, want := range map[string]bool{
		"^$":               true,
		"Backup|Main":      true,
		"Backup/Notify":    true,
		".":                false,
		"/subtest":         false,
		"Notify/subtest":   false,
		"Backup/a|Notify":  false,
		"TestNotify/(a|b)": false,
	} {
		if got := selectsOnlyCore(pattern, source); got != want {
			t.Errorf("-run %s: got %t, want %t", pattern, got, want)
		}
	}

	if selectsOnlyCore(".", fstest.MapFS{}) {
		t.Error("without the source, all tests count as core tests")
	}
}
