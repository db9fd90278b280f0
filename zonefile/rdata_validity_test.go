package zonefile

import (
	"strings"
	"testing"
)

// Records that would make secondaries reject a transfer cannot be added in any syntax. They can be
// removed, and a lenient load keeps them with a warning.
func TestRDataThatSecondariesRejectCannotBeAdded(t *testing.T) {
	for _, tt := range []struct {
		rdata string
		valid bool
	}{
		{`LOC \# 1 00`, false},
		{`LOC \# 16 00121613 8914c470 71adf378 008a9f0c`, true},
		{`SSHFP \# 3 010101`, false},
		{`SSHFP 1 1 3A85`, false},
		{`SSHFP 1 1 3A85DE2A5B3A85DE2A5B3A85DE2A5B3A85DE2A5B`, true},
		{`SSHFP 1 240 3A85`, true}, // unknown digest type, so any size is valid
		{`DS 12345 13 2 3A85`, false},
		{`TXT \# 3 026161`, true},
		{`SRV \# 5 0001000200`, false},
		{`TYPE65300 \# 1 00`, true},
	} {
		line := "a.example.org. " + tt.rdata
		if _, err := ParseRR(line, LineOptions{}); (err == nil) != tt.valid {
			t.Errorf("ADD %s: %v", line, err)
		}
		if strings.HasPrefix(tt.rdata, "SRV") {
			continue // rejected by record.CheckRData
		}
		if _, err := ParseTarget(line); err != nil {
			t.Errorf("REMOVE %s: %v", line, err)
		}
		for _, lenient := range []bool{false, true} {
			records := 0
			warnings := 0
			o := Options{Name: "z", Lenient: lenient, Warn: func(Warning) { warnings++ }}
			_, err := Read(strings.NewReader("example.org. 60 IN SOA a. b. 1 2 3 4 5\n"+line+"\n"), o, func(RR) error {
				records++
				return nil
			})
			if (err == nil) != (lenient || tt.valid) || (err == nil && records != 2) || (warnings == 1) != (lenient && !tt.valid) {
				t.Errorf("a file with %s, lenient %t: %d records, %d warnings, %v", line, lenient, records, warnings, err)
			}
		}
	}
}
