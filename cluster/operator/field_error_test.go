package operator

import (
	"errors"
	"testing"
)

func TestFieldErrorWithAndWithoutLabel(t *testing.T) {
	wrong := errors.New("wrong")
	for _, tt := range []struct {
		err          error
		text, detail string
	}{
		{&FieldError{"ttl", wrong}, "wrong", ""}, // unkeyed literals compile as in 0.5.0
		{InLabeledField("ttl", wrong), "ttl: wrong", "wrong"},
	} {
		var got *FieldError
		if !errors.As(tt.err, &got) || !errors.Is(tt.err, wrong) {
			t.Fatalf("%#v is not a FieldError that wraps its cause", tt.err)
		}
		if got.Field != "ttl" || got.Error() != tt.text || got.Detail() != tt.detail {
			t.Errorf("got %q with the detail %q in %q, want %q and %q", got, got.Detail(), got.Field, tt.text, tt.detail)
		}
	}
}
