package record

import (
	"strings"
	"testing"
)

func TestMessageParts(t *testing.T) {
	for _, tt := range []struct{ detail, advice, withoutCommands string }{
		{"", "", ""},
		{"no zone", "", "no zone"},
		{"no zone", "create it", "no zone; create it"},
		{"no zone", "create it: eider zone create a.; or wait", "no zone"},
		{"no zone", "it was deleted; `eider changes` shows when", "no zone; it was deleted"},
		{"guarded", "add a record, or use --force", "guarded; add a record"},
		{"create it: eider zone create a.", "", "create it"},
		{"only users may use --force", "", "only users may use --force"},
	} {
		text := strings.TrimSuffix(tt.detail+"; "+tt.advice, "; ")
		if got := ParseMessage(text); got != (Message{tt.detail, tt.advice}) {
			t.Errorf("%q has the parts %q", text, got)
		}
		if got := WithoutCommands(text); got != tt.withoutCommands {
			t.Errorf("%q without commands is %q, want %q", text, got, tt.withoutCommands)
		}
	}
}

// DNS clients get only the detail of a refusal, and browsers get no commands.
func TestRefusalsHaveCommandsOnlyInTheirAdvice(t *testing.T) {
	for _, r := range reasons {
		if r.cause == CauseNone {
			continue
		}
		shown := WithoutCommands(r.text)
		if !strings.HasPrefix(shown, ParseMessage(r.text).Detail) || strings.Contains(shown, "eider ") {
			t.Errorf("%q is shown as %q", r.text, shown)
		}
	}
}

// The text is the only thing that distinguishes an owner from a guard, so a new wording must keep it.
func TestOnlyTheOwnerOfARecordIsRecognizedAsOwner(t *testing.T) {
	for number := ReasonNumber(1); int(number) < len(reasons); number++ {
		res := Result{Status: Refused, Cause: number.Cause(), Reason: reasons[number].text}
		if got, want := res.IsRefusedByOwner(), number == ReasonOtherOwner; got != want {
			t.Errorf("IsRefusedByOwner of %q: got %v, want %v", res.Reason, got, want)
		}
	}
}
