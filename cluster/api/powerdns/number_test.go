package powerdns

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestNumbersAreNonNegativeIntegersInAnyNotation(t *testing.T) {
	for text, want := range map[string]number{`60`: {60, true}, `60.0`: {60, true}, `" 60"`: {60, true}, `0`: {0, true}, `null`: {}} {
		var got number
		if err := json.Unmarshal([]byte(text), &got); err != nil || got != want {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
	for text := range strings.FieldsSeq(`-1 1.5 1e16 true "" "0x1p4" "1_0" "NaN" "Inf"`) {
		if json.Unmarshal([]byte(text), new(number)) == nil {
			t.Errorf("%s was accepted", text)
		}
	}
}
