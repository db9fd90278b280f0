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

// For a client, only the text distinguishes an owner from a guard, so a new wording must keep it.
func TestOnlyTheOwnerOfARecordIsRecognizedAsOwner(t *testing.T) {
	for number := ReasonNumber(1); int(number) < len(reasons); number++ {
		res := Result{Status: Refused, Cause: number.Cause(), Reason: reasons[number].text}
		assert.Equal(t, number == ReasonOtherOwner, res.IsRefusedByOwner(), res.Reason)
	}
}

func TestCodeIdentifiesAReasonUntilItsMessageIsChanged(t *testing.T) {
	formatted := func(n ReasonNumber, args ...any) Result {
		return FormatReasons([]Result{{Cause: n.Cause(), Coded: EncodeReason(NewReason(n, args...))}})[0]
	}
	serial := formatted(ReasonWarnSerial)
	noted := serial
	noted.Reason += "; the record is malformed"
	owned := formatted(ReasonOtherOwner, Root, TypeA, "git")
	guarded := formatted(ReasonGuardDelete, Root, "; override the owner", "; override the owner")

	for _, tt := range []struct {
		rule   string
		result Result
		want   ReasonNumber
	}{
		{rule: "no reason", result: Result{Status: OK}},
		{rule: "a coded warning", result: serial, want: ReasonWarnSerial},
		{rule: "the warning at a client", result: serial.WithoutCodes(), want: ReasonWarnSerial},
		{rule: "the warning with a note", result: noted},
		{rule: "a coded refusal", result: owned, want: ReasonOtherOwner},
		{rule: "the refusal at a client", result: owned.WithoutCodes(), want: ReasonOtherOwner},
		{rule: "arguments do not mislead", result: guarded, want: ReasonGuardDelete},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			assert.Equal(t, tt.want, tt.result.reasonNumber())
		})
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
