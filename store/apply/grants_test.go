package apply_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Releases search in the value in lower case, and all nodes must select the same rules.
func TestRulesAreSearchedForANameInAnyCase(t *testing.T) {
	seed := testenv.Seed(1)
	random := rand.New(rand.NewPCG(seed, 0))
	randomText := func(maxParts int, parts ...string) (text []byte) {
		for range random.IntN(maxParts + 1) {
			text = append(text, parts[random.IntN(len(parts))]...)
		}
		return text
	}

	for range 50_000 {
		value := randomText(12, "a", "A", "b", "B", ".", ".", `"`, "ä", "\xff")
		name := randomText(5, "a", "b", ".")

		want := bytes.Contains(bytes.ToLower(value), name)
		require.Equal(t, want, apply.ContainsName(value, name), "seed %d: %q in %q", seed, name, value)
	}
}
