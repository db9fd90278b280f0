package record

import "testing"

func TestChangeIsTooLargeWithoutRoom(t *testing.T) {
	for _, tt := range []struct {
		rule  string
		kind  OpKind
		limit int
	}{
		{"an ordinary change", OpTouch, MaxChange},
		{"an undo has a higher limit", OpRestoring, MaxValidatedChange},
	} {
		c := Change{Ops: []Op{{Kind: tt.kind}}}
		if room := tt.limit - c.Size(); c.TooLarge(room) || !c.TooLarge(room+1) {
			t.Errorf("%s: the limit is not %d bytes", tt.rule, tt.limit)
		}
	}
	if c := (Change{Independent: true, Ops: make([]Op, MaxIndependentOps+1)}); !c.TooLarge(0) {
		t.Error("the number of ops is not limited")
	}
}

func TestOnlySignaturesMakeARefusedChangeTooLarge(t *testing.T) {
	for cause := range causes {
		if got := (Result{Status: Refused, Cause: cause}).TooLarge(); got != (cause == CauseSignatures) {
			t.Errorf("cause %d: too large is %t", cause, got)
		}
	}
}
