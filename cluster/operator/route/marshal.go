package route

import (
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
)

// onlyValidUTF8 selects the format of encoding/json, which nodes expect, but refuses invalid UTF-8.
var onlyValidUTF8 = json.JoinOptions(jsonv1.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false))

// MarshalValidUTF8 returns v as JSON. It returns a [*BodyError] if v contains invalid UTF-8, which
// encoding/json would replace by U+FFFD.
func MarshalValidUTF8(v any) ([]byte, error) {
	b, err := json.Marshal(v, onlyValidUTF8)
	if err == nil {
		return b, nil
	}

	// The library has no error value for invalid UTF-8. It is the cause if allowing it helps.
	if _, err := jsonv1.Marshal(v); err != nil {
		return nil, err
	}
	return nil, &BodyError{fmt.Sprintf("cannot send invalid UTF-8%s; save or enter the text as UTF-8", locateInvalidUTF8(v))}
}

// locateInvalidUTF8 returns a phrase such as ` in "/ops/0/comment"`, or "" if the place is unknown.
func locateInvalidUTF8(v any) string {
	_, err := json.Marshal(v, onlyValidUTF8, jsonv1.ReportErrorsWithLegacySemantics(false)) // legacy errors have no path
	if invalid, ok := errors.AsType[*jsontext.SyntacticError](err); ok && invalid.JSONPointer != "" {
		return fmt.Sprintf(" in %q", invalid.JSONPointer)
	}
	return ""
}
