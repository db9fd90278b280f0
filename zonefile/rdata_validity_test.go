package zonefile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// readWithSOA reads a zone with an SOA record and line, and counts its records and warnings.
func readWithSOA(line string, lenient bool) (records, warnings int, err error) {
	o := Options{Name: "z", Lenient: lenient, Warn: func(Warning) { warnings++ }}
	_, err = Read(strings.NewReader("example.org. 60 IN SOA a. b. 1 2 3 4 5\n"+line+"\n"), o, func(RR) error {
		records++
		return nil
	})
	return records, warnings, err
}

// Records that would make secondaries reject a transfer cannot be added in any syntax. They can be
// removed, and a lenient load keeps them with a warning.
func TestRDataThatSecondariesRejectCannotBeAdded(t *testing.T) {
	tests := map[string]string{
		"a truncated LOC":              `LOC \# 1 00`,
		"a short fingerprint":          `SSHFP 1 1 3A85`,
		"the same in the generic form": `SSHFP \# 3 010101`,
		"a short digest":               `DS 12345 13 2 3A85`,
	}

	for name, rdata := range tests {
		t.Run(name, func(t *testing.T) {
			line := "a.example.org. " + rdata

			_, err := ParseRR(line, LineOptions{})
			assert.Error(t, err, "adding it")

			_, err = ParseTarget(line)
			assert.NoError(t, err, "removing it")

			_, warnings, err := readWithSOA(line, false)
			assert.Error(t, err, "a strict load")
			assert.Zero(t, warnings)

			records, warnings, err := readWithSOA(line, true)
			require.NoError(t, err, "a lenient load")
			assert.Equal(t, 2, records)
			assert.Equal(t, 1, warnings)
		})
	}
}

func TestTruncatedRDataCannotBeAdded(t *testing.T) {
	_, err := ParseRR(`a.example.org. SRV \# 5 0001000200`, LineOptions{})

	assert.Error(t, err)
}

func TestValidRDataIsAcceptedWithoutAWarning(t *testing.T) {
	tests := map[string]string{
		"a generic LOC":                 `LOC \# 16 00121613 8914c470 71adf378 008a9f0c`,
		"a generic TXT":                 `TXT \# 3 026161`,
		"a complete fingerprint":        `SSHFP 1 1 3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B`,
		"an unknown digest of any size": `SSHFP 1 240 3A85`,
		"a private type":                `TYPE65300 \# 1 00`,
	}

	for name, rdata := range tests {
		t.Run(name, func(t *testing.T) {
			line := "a.example.org. " + rdata

			_, err := ParseRR(line, LineOptions{})
			assert.NoError(t, err, "adding it")

			_, err = ParseTarget(line)
			assert.NoError(t, err, "removing it")

			for _, lenient := range []bool{false, true} {
				records, warnings, err := readWithSOA(line, lenient)
				require.NoError(t, err, "lenient=%t", lenient)
				assert.Equal(t, 2, records, "lenient=%t", lenient)
				assert.Zero(t, warnings, "lenient=%t", lenient)
			}
		})
	}
}
