package tokens

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// ListedSession describes a session in the replicated state. It does not grant access.
type ListedSession struct {
	ID      string    `json:"id"` // SessionID
	Until   time.Time `json:"until"`
	Ended   bool      `json:"ended,omitempty"` // signed out; the entry stays until the session would have expired
	Session *Session  `json:"session,omitempty"`
	Begun   time.Time `json:"begun,omitzero"`
	From    string    `json:"from,omitempty"`    // address of the client
	Browser string    `json:"browser,omitempty"` // User-Agent
}

// SessionList holds the sessions of the cluster and which of them were ended. A session is valid
// unless the list says that it was ended, so that signing in needs no quorum. Its methods may be
// called from any goroutine.
type SessionList struct {
	store *Store

	mu           sync.Mutex
	lastCounter  []byte               // value of record.SettingSessions when ended was read
	ended        map[string]bool      // by ID
	slots        map[string]uint16    // by ID; read with ended
	endedLocally map[string]time.Time // expiry of the sessions ended on this node, by ID; the change may not be committed yet
}

// NewSessionList returns the session list that is stored through k.
func NewSessionList(store *Store) *SessionList {
	return &SessionList{store: store, endedLocally: map[string]time.Time{}}
}

// errUpToDate cancels an edit that changes nothing.
var errUpToDate = errors.New("the session list is up to date")

func readSession(view Reader, slot uint16) (s ListedSession, ok bool) {
	b := view.Setting(record.SettingSession + record.Setting(slot))
	return s, b != nil && json.Unmarshal(b, &s) == nil
}

// update replaces the entry with the given ID by the result of edit, unless that is nil. The
// argument of edit is nil if the ID is not listed. New entries reuse the slots of expired ones.
func (l *SessionList) update(ctx context.Context, id string, edit func(listed *ListedSession) *ListedSession) error {
	_, err := l.store.edit(ctx, sessionList, func(view Reader, s *listState) (record.Op, error) {
		slot, free := -1, -1
		var listed *ListedSession
		for i := range s.slots {
			entry, ok := readSession(view, i)
			switch {
			case ok && entry.ID == id:
				slot, listed = int(i), &entry
			case free < 0 && (!ok || !l.store.now().Before(entry.Until)):
				free = int(i)
			}
		}
		entry := edit(listed)
		if entry == nil {
			return record.Op{}, errUpToDate
		}
		value, err := json.Marshal(entry)
		switch {
		case err != nil:
			return record.Op{}, err
		case slot >= 0:
			return s.set(uint16(slot), value), nil
		case free >= 0:
			return s.set(uint16(free), value), nil
		}
		return s.add(view, value)
	})
	if errors.Is(err, errUpToDate) {
		return nil
	}
	return err
}

// Add adds a new session to the list. A session that was already ended stays ended.
func (l *SessionList) Add(ctx context.Context, s ListedSession) error {
	return l.update(ctx, s.ID, func(listed *ListedSession) *ListedSession {
		if listed != nil {
			return nil
		}
		return &s
	})
}

// End ends a session on all nodes, even if it is not listed. It expires at until.
func (l *SessionList) End(ctx context.Context, id string, until time.Time) error {
	return l.update(ctx, id, func(listed *ListedSession) *ListedSession {
		if listed != nil && listed.Ended {
			return nil
		}
		return &ListedSession{ID: id, Until: until, Ended: true}
	})
}

// EndLocally ends a session on this node only. It is used while no quorum is available.
func (l *SessionList) EndLocally(id string, until time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endedLocally[id] = until
}

// HasEnded reports whether a session was ended.
func (l *SessionList) HasEnded(id string) bool {
	view := l.store.View()
	if view != nil {
		defer view.Close()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if view != nil {
		l.refresh(view)
	}
	_, endedLocally := l.endedLocally[id]
	return endedLocally || l.ended[id]
}

// Unchanged returns a precondition that fails once a session is ended. For a session that is not
// listed, it fails after any change of the list.
func (l *SessionList) Unchanged(id string) record.Precondition {
	return l.store.unchanged(sessionList, func(view Reader) (uint16, bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.refresh(view)
		slot, ok := l.slots[id]
		return slot, ok
	})
}

// refresh reloads the list if it has changed.
func (l *SessionList) refresh(view Reader) {
	current := sessionList.read(view)
	if l.ended != nil && bytes.Equal(current.encoded, l.lastCounter) {
		return
	}
	l.lastCounter, l.ended, l.slots = current.encoded, map[string]bool{}, map[string]uint16{}
	for i := range current.slots {
		if s, ok := readSession(view, i); ok {
			l.ended[s.ID], l.slots[s.ID] = s.Ended, i
		}
	}
	maps.DeleteFunc(l.endedLocally, func(id string, until time.Time) bool { return l.ended[id] || !l.store.now().Before(until) })
}

// Has reports whether a session is listed, ended or not.
func (l *SessionList) Has(id string) bool {
	all, err := l.readAll()
	return err == nil && slices.ContainsFunc(all, func(s ListedSession) bool { return s.ID == id })
}

// Active returns the sessions that were neither ended nor expired, newest first.
func (l *SessionList) Active() ([]ListedSession, error) {
	all, err := l.readAll()
	all = slices.DeleteFunc(all, func(s ListedSession) bool {
		return s.Ended || s.Session == nil || !l.store.now().Before(s.Until) || l.HasEnded(s.ID)
	})
	slices.SortStableFunc(all, func(a, b ListedSession) int { return b.Begun.Compare(a.Begun) })
	return all, err
}

// readAll returns all entries of the list.
func (l *SessionList) readAll() ([]ListedSession, error) {
	view := l.store.View()
	if view == nil {
		return nil, errNoView
	}
	defer view.Close()
	out := []ListedSession{}
	for i := range sessionList.slotCount(view) {
		if s, ok := readSession(view, i); ok {
			out = append(out, s)
		}
	}
	return out, nil
}
