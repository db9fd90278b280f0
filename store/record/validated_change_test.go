package record

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnlyValidatedChangesExceedMaxChange(t *testing.T) {
	apex := MustName("example.org.")
	tests := []struct {
		name   string
		policy string
		size   int
		fits   bool
	}{
		{name: "without validation", policy: "", size: 2 * MaxChange},
		{name: "with validation", policy: "enforce", size: 2 * MaxChange, fits: true},
		{name: "above the limit of validated changes", policy: "enforce", size: MaxValidatedChange},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := Change{Pre: []Precondition{ValidatedWith(apex, []byte(tt.policy))}}
			for c.Size() <= tt.size {
				c.Ops = append(c.Ops, Op{Kind: OpAdd, Name: apex, Type: TypeTXT, Data: [][]byte{make([]byte, 60_000)}})
			}

			encoded, err := c.AppendBinary(nil)

			if !tt.fits {
				assert.Error(t, err)
				return
			}
			require.NoError(t, err)
			assert.EqualValues(t, ValidationLevel, Level(encoded))
			_, err = DecodeChange(encoded)
			assert.NoError(t, err)
		})
	}
}
