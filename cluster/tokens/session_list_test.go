package tokens

import (
	"fmt"
	"testing"
	"time"
)

func TestSessionList(t *testing.T) {
	k, s, now := newTestStore()
	l, ctx := NewSessionList(k), t.Context()
	until := now.Add(time.Hour)
	entry := func(id string) ListedSession {
		return ListedSession{ID: id, Until: until, Session: &Session{Kind: ByPassword, Name: "alice"}, Begun: *now}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	open := func(rule string, want int) {
		t.Helper()
		if list, err := l.Active(); err != nil || len(list) != want {
			t.Errorf("%s: %+v, %v", rule, list, err)
		}
	}
	must(l.Add(ctx, entry("a")))
	must(l.Add(ctx, entry("a")))
	must(l.Add(ctx, entry("b")))
	open("each session is listed once", 2)

	must(l.End(ctx, "a", until))
	must(l.End(ctx, "unlisted", until))
	open("an ended session is not open", 1)
	must(l.Add(ctx, entry("a")))
	for id, want := range map[string]bool{"a": true, "unlisted": true, "b": false, "c": false} {
		if got := l.HasEnded(id); got != want {
			t.Errorf("session %s has ended: %v, want %v", id, got, want)
		}
	}

	l.EndLocally("b", until)
	open("a session that was ended on this node is not open", 0)
	if other := NewSessionList(k); other.HasEnded("b") || !l.HasEnded("b") {
		t.Error("EndHere must end a session on one node only")
	}

	*now = until
	used := len(s.values)
	for i := range 3 {
		e := entry(fmt.Sprint("later ", i))
		e.Until = until.Add(time.Hour)
		must(l.Add(ctx, e))
	}
	if len(s.values) != used {
		t.Errorf("new sessions must reuse the slots of expired ones: %d values, want %d", len(s.values), used)
	}
	open("expired sessions are not open", 3)
}
