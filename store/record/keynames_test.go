package record

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// Each key yields its name, regardless of the previous key.
func TestKeyNames(t *testing.T) {
	label := rapid.OneOf(
		rapid.SampledFrom([]string{"a", "ab", "b", "\x00", "\x01", "a\x01", "org"}),
		rapid.Custom(func(t *rapid.T) string { return string(make([]byte, rapid.IntRange(1, MaxLabel).Draw(t, "long"))) }),
		rapid.Custom(func(t *rapid.T) string { return strings.Repeat("x", rapid.IntRange(50, MaxLabel).Draw(t, "length")) }),
	)

	rapid.Check(t, func(t *rapid.T) {
		var names KeyNames
		for range rapid.IntRange(1, 30).Draw(t, "names") {
			var wire []byte
			for range rapid.IntRange(0, 5).Draw(t, "labels") {
				if l := label.Draw(t, "label"); len(wire)+1+len(l) < MaxName {
					wire = append(append(wire, byte(len(l))), l...)
				}
			}
			wire = append(wire, 0)

			got, err := names.Name(Name(wire).Key())
			require.NoError(t, err)
			require.Equal(t, string(wire), string(got))
		}

		_, err := names.Name([]byte("a"))
		require.Error(t, err, "a key without its final zero byte")
	})
}
