package zonefile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// A form refuses a misplaced @. An input line accepts it as part of the name, with a warning.
func TestOnlyAnUnescapedAtSignSelectsAView(t *testing.T) {
	zone := record.MustName("z.test.")
	tests := []struct {
		rule, text  string
		label, view string
		isMisplaced bool
	}{
		{rule: "a view", text: `a@b`, label: "a", view: "b"},
		{rule: "an escaped @", text: `a\@b`, label: "a@b"},
		{rule: "an escaped @ at the start", text: `\@b`, label: "@b"},
		{rule: "an escaped @ and a view", text: `a\@b@c`, label: "a@b", view: "c"},
		{rule: "an @ within the name", text: `a@b.z.test.`, isMisplaced: true},
		{rule: "an @ at the start of the name", text: `@.z.test.`, isMisplaced: true},
	}

	for _, tt := range tests {
		t.Run("form/"+tt.rule, func(t *testing.T) {
			p := TypedParser{Zone: zone}

			rr := p.ParseFields(Fields{Name: tt.text, Type: "A", Data: "192.0.2.1"})

			if tt.isMisplaced {
				assert.NotEmpty(t, p.Errors)
				return
			}
			assert.Empty(t, p.Errors)
			assert.Equal(t, zone.Below(tt.label), rr.Name)
			assert.Equal(t, tt.view, rr.View)
		})

		t.Run("line/"+tt.rule, func(t *testing.T) {
			warnings := ""
			_, err := ParseRR(tt.text+" A 192.0.2.1", LineOptions{Warn: func(text string) { warnings += text }})

			require.NoError(t, err)
			assert.Equal(t, tt.isMisplaced, strings.Contains(warnings, "the @ is part of the name"), warnings)
		})
	}
}
