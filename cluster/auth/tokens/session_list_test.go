package tokens

import (
	"fmt"
	"testing"
	"time"
)

func TestSessionList(t *testing.T) {
	k, s, now := newTestStore()
	l := NewSessionList(k)
	ctx := t.Context()
	until := now.Add(time.Hour)
	entry := func(id string) ListedSession {
		return ListedSession{ID: id, Until: until, Session: &Session{Kind: ByPassword, Name: "alice"}, SignedInAt: *now}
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
			t.Errorf("%s: Active = %+v, %v; want %d sessions", rule, list, err, want)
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

// sessionTester starts sessions.
type sessionTester struct {
	*testing.T
	list     *SessionList
	settings *testSettings
	now      *time.Time
	sessions map[string]*Session // by ID
}

func newSessionTester(t *testing.T) *sessionTester {
	store, settings, now := newTestStore()
	return &sessionTester{t, NewSessionList(store), settings, now, map[string]*Session{}}
}

func (s *sessionTester) signIn(name, id string) error {
	session := &Session{Kind: ByToken, Name: name, Until: s.now.Add(time.Hour)}
	s.list.Start(session)
	s.sessions[id] = session
	if s.list.IsEnded(id, session) {
		s.Errorf("the new session %s is ended", id)
	}
	return s.add(id)
}

func (s *sessionTester) add(id string) error {
	return s.list.Add(s.Context(), ListedSession{ID: id, Until: s.sessions[id].Until, Session: s.sessions[id]})
}

func (s *sessionTester) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// expect checks whether a session has ended, on another node and after it was listed again.
func (s *sessionTester) expect(id string, ended bool) {
	s.Helper()
	s.must(s.add(id))
	if got := NewSessionList(s.list.store).IsEnded(id, s.sessions[id]); got != ended {
		s.Errorf("session %s has ended: %v, want %v", id, got, ended)
	}
}

// One identity cannot fill the list, and its ended sessions stay invalid without their slots.
func TestSessionsAreLimitedPerIdentity(t *testing.T) {
	const n = 3 * MaxIdentitySessions
	for name, tt := range map[string]struct {
		step    time.Duration
		signOut bool
	}{
		"open sessions":            {time.Second, false},
		"ended sessions":           {time.Second, true},
		"the clock stands still":   {0, true},
		"the clock goes backwards": {-time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSessionTester(t)
			s.must(s.signIn("other", "other"))
			s.must(s.signIn("viewer", "first"))
			for i := range n {
				*s.now = s.now.Add(tt.step)
				id := fmt.Sprint(i)
				s.must(s.signIn("viewer", id))
				if tt.signOut {
					s.must(s.list.End(t.Context(), id, s.sessions[id].Until))
				}
			}
			s.expect("other", false)
			s.expect("first", !tt.signOut)
			for i := range n {
				s.expect(fmt.Sprint(i), tt.signOut || i <= n-MaxIdentitySessions)
			}
			if used := sessionList.Used(s.settings); used != 1+MaxIdentitySessions {
				t.Errorf("%d slots are used", used)
			}
		})
	}
}

// If the list is full, the identity with the most sessions gives up a slot.
func TestFullSessionListAcceptsOtherIdentities(t *testing.T) {
	defer func(limit int) { sessionList.Limit = limit }(sessionList.Limit)
	sessionList.Limit = 4
	s := newSessionTester(t)
	for _, id := range []string{"a1", "b1", "b2", "b3", "c1"} {
		*s.now = s.now.Add(time.Second)
		s.must(s.signIn(id[:1], id))
	}
	for id, ended := range map[string]bool{"a1": false, "b1": true, "b2": true, "b3": false, "c1": false} {
		s.expect(id, ended)
	}
}
