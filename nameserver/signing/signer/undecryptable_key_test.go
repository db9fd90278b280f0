package signer

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestUndecryptableKeyReason(t *testing.T) {
	const reason = "key 1 of a.test. does not open: no secret"
	for _, tt := range []struct {
		rule       string
		cause      record.Cause
		text, want string
	}{
		{"the cause decides", record.CauseKey, "any text", "any text"},
		{"another refusal", record.CauseRule, "a CNAME cannot have other data", ""},
		{"a warning", record.CauseNone, reason, ""},
	} {
		if got := UndecryptableKeyReason(record.Result{Cause: tt.cause, Reason: tt.text}); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.rule, got, tt.want)
		}
	}
}
