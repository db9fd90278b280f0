package phrase

import "testing"

func TestCountIsSingularOnlyForOne(t *testing.T) {
	for _, tt := range []struct {
		n          int
		noun, want string
	}{
		{0, "zone", "0 zones"}, {1, "zone", "1 zone"}, {2, "TSIG key", "2 TSIG keys"}, {1, "query", "1 query"}, {21, "query", "21 queries"},
	} {
		if got := Count(tt.n, tt.noun); got != tt.want {
			t.Errorf("Count(%d, %q) = %q, want %q", tt.n, tt.noun, got, tt.want)
		}
	}
}
