package endpoint

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestParseAbsoluteName(t *testing.T) {
	tests := []struct{ rule, text, want string }{
		{rule: "absolute name", text: "www.example.org.", want: "www.example.org."},
		{rule: "IDNA 2008: an internationalized name becomes its A-label", text: "büro.example.org.", want: "xn--bro-hoa.example.org."},
		{rule: "escaped bytes are kept", text: `b\195\188ro.example.org.`, want: `b\195\188ro.example.org.`},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			name, err := ParseAbsoluteName("name", tt.text)
			require.NoError(t, err)
			assert.Equal(t, tt.want, name.String())
		})
	}
}

func TestAbsoluteNameNeedsFinalDot(t *testing.T) {
	_, err := ParseAbsoluteName("name", "www.example.org")

	assert.ErrorContains(t, err, "www.example.org")
}
