package operator

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFieldErrorWithAndWithoutLabel(t *testing.T) {
	wrong := errors.New("wrong")
	tests := []struct {
		err          error
		text, detail string
	}{
		{err: &FieldError{Field: "ttl", Err: wrong}, text: "wrong", detail: ""}, // unkeyed literals compile as in 0.5.0
		{err: InLabeledField("ttl", wrong), text: "ttl: wrong", detail: "wrong"},
	}

	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			var got *FieldError
			require.ErrorAs(t, tt.err, &got)

			require.ErrorIs(t, tt.err, wrong)
			assert.Equal(t, "ttl", got.Field)
			assert.Equal(t, tt.text, got.Error())
			assert.Equal(t, tt.detail, got.Detail())
		})
	}
}
