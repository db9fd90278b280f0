package progress

import (
	"strings"
	"testing"
)

// Each character is five seconds with a failure (x), a success (o) or no operation.
func TestOnlyLastingFailuresAreReported(t *testing.T) {
	pause := strings.Repeat(".", 9)
	for history, want := range map[string]bool{
		"xxx": false, "x....x": false, "xxxoxxx": false, "xxxxo": false, "xxxx" + pause: false, "xxxx" + pause + "x": false,
		"xxxx": true, "ox.x.x...": true,
	} {
		var s Streak
		for i, c := range history {
			if c != '.' {
				s.Record(at(5*i), c == 'x')
			}
		}
		if got := s.IsLasting(at(5 * (len(history) - 1))); got != want {
			t.Errorf("%s: IsLasting = %v, want %v", history, got, want)
		}
	}
}
