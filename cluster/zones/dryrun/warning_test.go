package dryrun

import (
	"testing"
)

func TestMessageOmitsOnlyCommands(t *testing.T) {
	for text, want := range map[string]string{
		"zone a. is not ready yet: ns1 has no address: eider record add ns1": "zone a. is not ready yet: ns1 has no address",
		"key k. does not exist; to add it: eider key add k.":                 "key k. does not exist",
		"1 rule for a. will remain; `eider acl list` shows them":             "1 rule for a. will remain",
		"a. has no NS records for it: add them with eider zone edit a":       "a. has no NS records for it: add them",
		"it allows nothing until you run `eider keytab import`":              "",
	} {
		if got := NewWarning("other", Subject{}, text).Message; got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
