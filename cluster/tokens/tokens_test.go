package tokens

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/eider-dns/eider/store/record"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testSettings is a state machine that only has settings.
type testSettings struct {
	mu           sync.Mutex
	values       map[record.Setting]string
	beforeChange func() // called before the next change is applied
}

func (s *testSettings) Setting(id record.Setting) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v, ok := s.values[id]; ok {
		return []byte(v)
	}
	return nil
}
func (s *testSettings) Close() {}

func (s *testSettings) propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	if f := s.beforeChange; f != nil {
		s.beforeChange = nil
		f()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c := changes[0]
	if _, err := c.AppendBinary(nil); err != nil {
		return nil, err
	}
	for _, p := range c.Pre {
		value, ok := s.values[p.Type]
		if ok != (len(p.Data) == 1) || (ok && value != string(p.Data[0])) {
			return []record.Result{{Status: record.Refused, Cause: record.CauseSetting}}, nil
		}
	}
	for _, op := range c.Ops {
		if len(op.Data) == 0 {
			delete(s.values, op.Type)
		} else {
			s.values[op.Type] = string(op.Data[0])
		}
	}
	return []record.Result{{Status: record.OK, Index: 1}}, nil
}

func newTestStore() (*Store, *testSettings, *time.Time) {
	s := &testSettings{values: map[record.Setting]string{}}
	now := time.Date(2026, 11, 21, 0, 0, 0, 0, time.UTC)
	return &Store{View: func() Reader { return s }, Propose: s.propose, Now: func() time.Time { return now }}, s, &now
}

func TestTokens(t *testing.T) {
	k, s, now := newTestStore()
	ctx := t.Context()
	secret, _, err := k.Add(ctx, "ci", Admin, 0)
	if err != nil {
		t.Fatal(err)
	}
	short, _, err := k.Add(ctx, "probe", Metrics, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if got, ok := k.Find(secret); !ok || got.Name != "ci" || got.Role != Admin {
		t.Errorf("found %+v, %v", got, ok)
	}
	if _, ok := k.Find(New()); ok {
		t.Error("an unknown token was found")
	}
	if _, _, err := k.Add(ctx, "ci", Read, 0); err == nil {
		t.Error("a name was used twice")
	}
	for id, v := range s.values {
		if strings.Contains(v, secret.Text()) || strings.Contains(v, string(secret[:])) {
			t.Errorf("setting %x contains the token itself", id)
		}
	}
	*now = now.Add(time.Hour)
	if _, ok := k.Find(short); ok {
		t.Error("an expired token was accepted")
	}
	if _, err := k.Remove(ctx, "ci"); err != nil {
		t.Fatal(err)
	}
	if _, ok := k.Find(secret); ok {
		t.Error("a removed token was accepted")
	}
	var missing *NotFoundError
	if _, err := k.Remove(ctx, "ci"); !errors.As(err, &missing) {
		t.Errorf("removed twice: %v", err)
	}
	if _, _, err := k.Add(ctx, "again", Read, 0); err != nil { // reuses the free slot
		t.Fatal(err)
	}
	list, err := k.List()
	if err != nil || len(list) != 2 || list[0].Name != "again" || list[1].Name != "probe" {
		t.Errorf("List = %+v, %v; want the tokens again and probe", list, err)
	}
	if len(s.values) != 3 {
		t.Errorf("%d settings", len(s.values))
	}
}

func TestConcurrentChanges(t *testing.T) {
	k, s, _ := newTestStore()
	s.beforeChange = func() {
		if _, _, err := k.Add(t.Context(), "first", Read, 0); err != nil {
			t.Error(err)
		}
	}
	if _, _, err := k.Add(t.Context(), "second", Read, 0); err != nil {
		t.Fatal(err)
	}
	if list, _ := k.List(); len(list) != 2 {
		t.Errorf("List = %+v, want 2 tokens", list)
	}
}

// The limits depend on the feature level, and every entry can be found.
func TestLimits(t *testing.T) {
	k, s, _ := newTestStore()
	users := NewUserStore(k)
	n := 0
	for _, tt := range []struct {
		level  byte
		limit  int
		advice string
	}{{record.CredentialsLevel - 1, record.MaxTokens, "upgrade finish"}, {record.CredentialsLevel, record.MaxTokens + 10, ""}} {
		s.values[record.SettingLevel] = string([]byte{0, tt.level})
		for ; n < tt.limit; n++ {
			name := fmt.Sprint(n)
			secret, _, errToken := k.Add(t.Context(), name, Read, 0)
			_, _, _, errUser := users.Add(t.Context(), name, Read)
			token, _ := k.Find(secret)
			user, _ := users.Named(name)
			if errToken != nil || errUser != nil || token.Name != name || user.Name != name {
				t.Fatalf("entry %d: %v, %v, %+v, %+v", n, errToken, errUser, token, user)
			}
		}
		if tt.advice == "" {
			continue
		}
		_, _, errToken := k.Add(t.Context(), "more", Read, 0)
		_, _, _, errUser := users.Add(t.Context(), "more", Read)
		for _, err := range []error{errToken, errUser} {
			if err == nil || !strings.Contains(err.Error(), tt.advice) {
				t.Errorf("level %d, above the limit: %v", tt.level, err)
			}
		}
	}
}

// A token whose slot another one has taken is not found, whichever node has made the changes.
func TestIndexFollowsOtherNodes(t *testing.T) {
	here, _, _ := newTestStore()
	other := &Store{View: here.View, Propose: here.Propose}
	old, _, _ := other.Add(t.Context(), "a", Admin, 0)
	if _, ok := here.Find(old); !ok {
		t.Fatal("the token was not found")
	}
	if _, err := other.Remove(t.Context(), "a"); err != nil {
		t.Fatal(err)
	}
	secret, _, _ := other.Add(t.Context(), "b", Read, 0)
	_, hasOld := here.Find(old)
	_, hasName := here.Named("a")
	if token, ok := here.Find(secret); hasOld || hasName || !ok || token.Name != "b" {
		t.Errorf("old token: %t, its name: %t, new token: %+v", hasOld, hasName, token)
	}
}

func TestInvalidNamesAndRolesAreRejected(t *testing.T) {
	k, _, _ := newTestStore()
	for _, name := range []string{"", "a b", "a\nb", strings.Repeat("x", 64), "é"} {
		if _, _, err := k.Add(t.Context(), name, Read, 0); err == nil {
			t.Errorf("the name %q was accepted", name)
		}
	}
	if _, _, err := k.Add(t.Context(), "x", "root", 0); err == nil {
		t.Error("an unknown role was accepted")
	}
}

func TestSecretsAreNotPrinted(t *testing.T) {
	s := New()
	text := fmt.Sprintf("%v %s %#v %+v", s, s, s, struct{ S Secret }{s})
	if strings.Contains(text, s.Text()) || strings.Contains(text, fmt.Sprint(s[0])+" "+fmt.Sprint(s[1])) {
		t.Errorf("printed: %s", text)
	}
}

// Each token has exactly one text form.
func FuzzParse(f *testing.F) {
	f.Add(New().Text())
	f.Add("eider_")
	f.Add("eider_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAB")
	f.Fuzz(func(t *testing.T, text string) {
		s, err := Parse(text)
		if err == nil && s.Text() != text {
			t.Fatalf("%q is formatted as %q", text, s.Text())
		}
		if err != nil && len(text) > 8 && strings.Contains(err.Error(), text) {
			t.Fatalf("the error contains %q", text)
		}
	})
}
