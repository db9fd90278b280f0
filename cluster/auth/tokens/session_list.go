package tokens

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// ListedSession describes a session in the replicated state. It does not grant access.
type ListedSession struct {
	ID         string    `json:"id"` // SessionID
	Until      time.Time `json:"until"`
	Ended      bool      `json:"ended,omitempty"` // signed out; the entry stays until the session would have expired
	Session    *Session  `json:"session,omitempty"`
	SignedInAt time.Time `json:"begun,omitzero"`
	From       string    `json:"from,omitempty"`    // address of the client
	Browser    string    `json:"browser,omitempty"` // User-Agent

	// NotBefore is set in an entry without an ID that replaces others of the identity in Session. The
	// sessions of that identity with a lower Session.Started are ended, unless they are listed.
	NotBefore int64 `json:"not_before,omitempty"`
}

var sessionList = settinglist.Declare(settinglist.List[ListedSession]{
	Kind: settinglist.Kind{
		Name: "session", Plural: "sessions", First: record.SettingSession, Limit: record.MaxSessions,
		Counter: settinglist.Counter{Setting: record.SettingSessions, Lists: 1}, Restore: settinglist.WithCredentials,
	},
	Key: sessionKey, Describe: describeSession, Merge: mergeSessions,
})

// describeSession omits the user who signed in or out, who is the author of the change.
func describeSession(_ string, s ListedSession) string {
	switch {
	case s.NotBefore != 0:
		return "older sessions ended"
	case s.Ended:
		return "session " + s.ID + " ended"
	}
	return "session " + s.ID + " started"
}

// SessionList holds the sessions of the cluster and which of them were ended. A session is valid
// unless the list says that it was ended, so that signing in needs no quorum. Its methods may be
// called from any goroutine.
type SessionList struct {
	store  *Store
	adding chan struct{} // held by Add, so that concurrent sign-ins do not make each other's changes fail

	mu           sync.Mutex
	lastCounter  []byte               // value of record.SettingSessions when index was read
	index        *sessionIndex        // nil before the first read
	endedLocally map[string]time.Time // expiry of the sessions ended on this node, by ID; the change may not be committed yet
}

// NewSessionList returns the session list that is stored through k.
func NewSessionList(store *Store) *SessionList {
	return &SessionList{store: store, adding: make(chan struct{}, 1), endedLocally: map[string]time.Time{}}
}

// errUpToDate cancels an edit that changes nothing.
var errUpToDate = errors.New("the session list is up to date")

// update stores an entry. It replaces a listed one only to end the session.
func (l *SessionList) update(ctx context.Context, entry *ListedSession) error {
	_, err := sessionList.Update(ctx, l.store.cluster(), func(e *settinglist.Edit) error {
		index := l.indexOf(e)
		if index.hasEnded(entry.ID, entry.Session) {
			return errUpToDate
		}
		slot, isListed := index.slots[entry.ID]
		switch {
		case !isListed:
			index.insert(e, entry, l.store.now())
			return nil
		case !entry.Ended:
			return errUpToDate
		}
		ended := *entry
		ended.Session = cmp.Or(entry.Session, index.entries[slot].Session).summary()
		sessionList.Set(e, slot, ended)
		return nil
	})
	if errors.Is(err, errUpToDate) {
		return nil
	}
	return err
}

// Add adds a new session to the list. A session that was already ended stays ended. If its identity
// has MaxIdentitySessions, an ended session or else the oldest one gives up its slot.
func (l *SessionList) Add(ctx context.Context, s ListedSession) error {
	select {
	case l.adding <- struct{}{}:
		defer func() { <-l.adding }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return l.update(ctx, &s)
}

// End ends a session on all nodes, even if it is not listed. It expires at until.
func (l *SessionList) End(ctx context.Context, id string, until time.Time) error {
	return l.EndSession(ctx, id, nil, until)
}

// EndSession is like End, but counts a session that is not listed toward the limit of its identity.
func (l *SessionList) EndSession(ctx context.Context, id string, s *Session, until time.Time) error {
	err := l.update(ctx, &ListedSession{ID: id, Until: until, Ended: true, Session: s.summary()})
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.endedLocally, id) // this node has applied the change
	}
	return err
}

// Start sets the start of a new session, which is never before the "not before" time of its
// identity.
func (l *SessionList) Start(s *Session) {
	view, _ := settinglist.OrEmpty(l.store.View())
	defer view.Close()
	s.Started = max(l.store.now().UnixNano(), l.indexOf(view).notBefore[s.identity()])
}

// EndLocally ends a session on this node only. It is used while no quorum is available.
func (l *SessionList) EndLocally(id string, until time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endedLocally[id] = until
}

// HasEnded reports whether the session with an ID is marked as ended. Only IsEnded also detects
// sessions that have given up their slot.
func (l *SessionList) HasEnded(id string) bool { return l.IsEnded(id, nil) }

// IsEnded reports whether a session was ended.
func (l *SessionList) IsEnded(id string, s *Session) bool {
	l.mu.Lock()
	_, endedLocally := l.endedLocally[id] // first, since it is removed once the list has the change
	l.mu.Unlock()
	index, _ := l.currentIndex() // without data, no other session is known to be ended
	return endedLocally || index.hasEnded(id, s)
}

// Unchanged returns a precondition that fails once a session is ended. For a session that is not
// listed, it fails after any change of the list.
func (l *SessionList) Unchanged(id string) record.Precondition {
	view, _ := settinglist.OrEmpty(l.store.View())
	defer view.Close()
	setting := record.SettingSessions
	if slot, ok := l.indexOf(view).slots[id]; ok {
		setting = sessionList.Setting(slot)
	}
	return record.SettingIs(setting, view.Setting(setting))
}

// currentIndex returns the list of this node. It is empty if there is an error.
func (l *SessionList) currentIndex() (*sessionIndex, error) {
	view, err := settinglist.OrEmpty(l.store.View())
	defer view.Close()
	return l.indexOf(view), err
}

// indexOf returns the list in a view. It reads the list only if it has changed.
func (l *SessionList) indexOf(view settinglist.Reader) *sessionIndex {
	l.mu.Lock()
	defer l.mu.Unlock()

	current := view.Setting(record.SettingSessions)
	if l.index == nil || !bytes.Equal(current, l.lastCounter) {
		l.lastCounter = bytes.Clone(current)
		l.index = readSessionIndex(view)
		now := l.store.now()
		maps.DeleteFunc(l.endedLocally, func(_ string, until time.Time) bool { return !now.Before(until) })
	}
	return l.index
}

// Has reports whether a session is listed, ended or not.
func (l *SessionList) Has(id string) bool {
	index, _ := l.currentIndex()
	_, ok := index.slots[id]
	return ok
}

// Active returns the sessions that were neither ended nor expired, newest first.
func (l *SessionList) Active() ([]ListedSession, error) {
	index, err := l.currentIndex()
	all := slices.DeleteFunc(slices.Clone(index.entries), func(s ListedSession) bool {
		if s.Ended || s.Session == nil {
			return true
		}
		hasExpired := !l.store.now().Before(s.Until)
		return hasExpired || l.HasEnded(s.ID)
	})
	slices.SortStableFunc(all, func(a, b ListedSession) int { return b.SignedInAt.Compare(a.SignedInAt) })
	return all, err
}

// A restored user or token makes its sessions valid again, since these are signed cookies. The list
// of sessions is therefore restored with them: it has the sessions that were ended.

// sessionKey identifies an entry of the list of sessions.
func sessionKey(s ListedSession) string {
	if s.ID != "" || s.Session == nil {
		return s.ID
	}
	return fmt.Sprintf("%s before %s", s.Session.Name, time.Unix(0, s.NotBefore).UTC().Format(time.RFC3339Nano))
}

// mergeSessions returns the saved entries that are missing, except for sessions that were ended
// since by a "not before" time. Listing these would make them valid again.
func mergeSessions(current, saved []ListedSession, _ bool) (missing []ListedSession, _ []string) {
	isListed := map[string]bool{}
	ended := sessionIndex{notBefore: map[identity]int64{}}
	for _, s := range current {
		isListed[sessionKey(s)] = true
		if s.Session != nil {
			ended.notBefore[s.Session.identity()] = max(ended.notBefore[s.Session.identity()], s.NotBefore)
		}
	}
	return slices.DeleteFunc(saved, func(s ListedSession) bool {
		return isListed[sessionKey(s)] || (s.ID != "" && ended.hasEnded(s.ID, s.Session))
	}), nil
}
