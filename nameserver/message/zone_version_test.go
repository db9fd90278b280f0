package message

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// RFC 9660 section 3.2.1.
func TestQueryHasAtMostOneEmptyZoneVersion(t *testing.T) {
	tests := []struct {
		name    string
		options []byte
		isValid bool
	}{
		{name: "empty", options: []byte{0, OptionVersion, 0, 0}, isValid: true},
		{name: "with content", options: []byte{0, OptionVersion, 0, 1, 7}},
		{name: "twice", options: []byte{0, OptionVersion, 0, 0, 0, OptionVersion, 0, 0}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			assert.Equal(t, tt.isValid, new(Query).ParseOptions(tt.options))
		})
	}
}
