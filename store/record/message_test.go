package record

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestMessageParts(t *testing.T) {
	tests := []struct{ detail, advice, withoutCommands string }{
		{detail: "", advice: "", withoutCommands: ""},
		{detail: "no zone", advice: "", withoutCommands: "no zone"},
		{detail: "no zone", advice: "create it", withoutCommands: "no zone; create it"},
		{detail: "no zone", advice: "create it: eider zone create a.; or wait", withoutCommands: "no zone"},
		{detail: "no zone", advice: "it was deleted; `eider changes` shows when", withoutCommands: "no zone; it was deleted"},
		{detail: "guarded", advice: "add a record, or use --force", withoutCommands: "guarded; add a record"},
		{detail: "create it: eider zone create a.", advice: "", withoutCommands: "create it"},
		{detail: "only users may use --force", advice: "", withoutCommands: "only users may use --force"},
	}

	for _, tt := range tests {
		text := strings.TrimSuffix(tt.detail+"; "+tt.advice, "; ")
		t.Run(text, func(t *testing.T) {
			assert.Equal(t, Message{Detail: tt.detail, Advice: tt.advice}, ParseMessage(text))
			assert.Equal(t, tt.withoutCommands, WithoutCommands(text))
		})
	}
}

// DNS clients get only the detail of a refusal, and browsers get no commands.
func TestRefusalsHaveCommandsOnlyInTheirAdvice(t *testing.T) {
	for _, r := range reasons {
		if r.cause == CauseNone {
			continue
		}

		shown := WithoutCommands(r.text)

		assert.True(t, strings.HasPrefix(shown, ParseMessage(r.text).Detail), "%q", r.text)
		assert.NotContains(t, shown, "eider ", "%q", r.text)
	}
}

// The text is the only thing that distinguishes an owner from a guard, so a new wording must keep it.
func TestOnlyTheOwnerOfARecordIsRecognizedAsOwner(t *testing.T) {
	for number := ReasonNumber(1); int(number) < len(reasons); number++ {
		res := Result{Status: Refused, Cause: number.Cause(), Reason: reasons[number].text}
		assert.Equal(t, number == ReasonOtherOwner, res.IsRefusedByOwner(), res.Reason)
	}
}

// The other side of a conflict is served, and the change may be the mistake.
func TestRefusalsAdviseNothingThatTakesANameOffline(t *testing.T) {
	for _, r := range reasons {
		if r.cause != CauseNone {
			assert.NotContains(t, r.text, "eider record remove")
		}
	}

	assert.NotContains(t, reasons[ReasonNoZone].text, "create")
}
