package accounts

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/operator/callers"
)

func TestBrowserIsKnownOnlyForItsRecentUsers(t *testing.T) {
	m := newTestManager(t)
	cookie := "damaged"
	for i := range maxBrowserUsers + 1 {
		name := fmt.Sprint("user", i)
		if _, err := m.AddUser(t.Context(), name, callers.Read); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			cookie, _ = m.RememberBrowser(cookie, SignedIn{User: name})
		}
	}
	m.RemoveUser(t.Context(), "user2")
	m.ResetUser(t.Context(), "user3")
	for name, want := range map[string]bool{"user0": false, "user1": true, "user2": false, "user3": true, "user8": true, "": false} {
		if got := m.KnownBrowser(cookie, name) != ""; got != want {
			t.Errorf("%q: known: %t", name, got)
		}
	}
	entry, _, _ := strings.Cut(cookie, browserSeparator)
	if _, err := m.Resume(entry, ""); err == nil || m.KnownBrowser("x"+cookie, "user8") != "" {
		t.Error("the cookie is a session, or a changed one is valid")
	}
}
