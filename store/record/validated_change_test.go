package record

import "testing"

func TestOnlyValidatedChangesExceedMaxChange(t *testing.T) {
	apex := MustName("example.org.")
	for _, tt := range []struct {
		policy string
		size   int
		fits   bool
	}{{"", 2 * MaxChange, false}, {"enforce", 2 * MaxChange, true}, {"enforce", MaxValidatedChange, false}} {
		c := Change{Pre: []Precondition{ValidatedWith(apex, []byte(tt.policy))}}
		for c.Size() <= tt.size {
			c.Ops = append(c.Ops, Op{Kind: OpAdd, Owner: apex, Type: TypeTXT, Data: [][]byte{make([]byte, 60_000)}})
		}
		encoded, err := c.AppendBinary(nil)
		if (err == nil) != tt.fits {
			t.Fatalf("policy %q, %d bytes: %v", tt.policy, c.Size(), err)
		}
		if _, err := DecodeChange(encoded); tt.fits && (err != nil || Level(encoded) != ValidationLevel) {
			t.Errorf("decoding a change of level %d: %v", Level(encoded), err)
		}
	}
}
