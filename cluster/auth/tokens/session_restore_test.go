package tokens

import "testing"

func TestRestoreRevivesNoSession(t *testing.T) {
	alice := func(started int64) *Session { return &Session{Name: "alice", Started: started} }
	for _, tt := range []struct {
		rule           string
		current, saved ListedSession
		restored       bool
	}{
		{"an ended session is restored", ListedSession{ID: "b"}, ListedSession{ID: "a", Ended: true}, true},
		{"a listed session stays ended", ListedSession{ID: "a", Ended: true}, ListedSession{ID: "a", Session: alice(1)}, false},
		{"a merged session stays ended", ListedSession{Session: alice(0), NotBefore: 2}, ListedSession{ID: "a", Session: alice(1)}, false},
		{"a later session is restored", ListedSession{Session: alice(0), NotBefore: 2}, ListedSession{ID: "a", Session: alice(3)}, true},
		{"a time is restored", ListedSession{Session: alice(0), NotBefore: 2}, ListedSession{Session: alice(0), NotBefore: 5}, true},
	} {
		if got, _ := mergeSessions([]ListedSession{tt.current}, []ListedSession{tt.saved}, true); (len(got) == 1) != tt.restored {
			t.Errorf("%s: got %v", tt.rule, got)
		}
	}
}
