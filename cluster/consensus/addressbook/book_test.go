package addressbook

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOtherAddressIsOnlyUsedWhileStoredOneIsSilent(t *testing.T) {
	var stored string
	b := New(Sources{Stored: func(string) string { return stored }})
	for _, step := range []struct{ name, stored, answered, want string }{
		{"both answer", "s", "b s", "s"},
		{"only another answers", "s", "b", "b"},
		{"the choice is stable", "s", "a b", "b"},
		{"none answers", "s", "", "b"},
		{"the stored one returns", "s", "b s", "s"},
		{"it fails again", "s", "b", "b"},
		{"another member takes it", "", "", "b"},
		{"a new one is stored", "n", "", "n"},
	} {
		stored = step.stored
		b.Select("ns1", stored, strings.Fields(step.answered))
		if got := b.Address("ns1"); got != step.want {
			t.Errorf("%s: %q, want %q", step.name, got, step.want)
		}
	}
}

func TestAnnouncementIsOnlyATemporaryHint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(Sources{func(string) string { return "s" }, func() []Hint { return []Hint{{"ns2", Placeholder("ns2")}} }})
		b.Announce(Hint{"ns1", "a"})
		if len(b.Hints()) != 1 || b.Address("ns1") != "s" {
			t.Errorf("hints %v, address %q", b.Hints(), b.Address("ns1"))
		}
		time.Sleep(2 * hintLifetime)
		if len(b.Hints()) != 0 {
			t.Errorf("hints %v", b.Hints())
		}
	})
}
