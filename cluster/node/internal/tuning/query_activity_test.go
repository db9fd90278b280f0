package tuning

import "testing"

// A node becomes active in the first busy second, and inactive after quietSeconds with few
// responses.
func TestAsked(t *testing.T) {
	var a queryActivity
	var answers uint64
	second := func(n uint64, want, wantChanged bool) {
		t.Helper()
		answers += n
		if changed := a.update(answers); changed != wantChanged || a.active != want {
			t.Errorf("after %d responses in a second: active %t, changed %t; want %t, %t", n, a.active, changed, want, wantChanged)
		}
	}
	second(0, false, false)
	second(minActiveRate-1, false, false)
	second(minActiveRate, true, true)
	for range 2 { // a busy second restarts the count
		second(5*minActiveRate, true, false)
		for range quietSeconds - 1 {
			second(minActiveRate-1, true, false)
		}
	}
	second(0, false, true)
	for range 2 * quietSeconds {
		second(0, false, false)
	}
	second(minActiveRate, true, true)
}
