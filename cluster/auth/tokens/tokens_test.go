package tokens

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/eider-dns/eider/cluster/operator/callers"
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
	secret, _, err := k.Add(ctx, "ci", callers.Admin, 0)
	require.NoError(t, err)
	short, _, err := k.Add(ctx, "probe", callers.Metrics, time.Hour)
	require.NoError(t, err)

	t.Run("a token is found by its secret", func(t *testing.T) {
		got, ok := k.Find(secret)
		require.True(t, ok)
		assert.Equal(t, "ci", got.Name)
		assert.Equal(t, callers.Admin, got.Role)
	})

	t.Run("an unknown token is not found", func(t *testing.T) {
		_, ok := k.Find(New())
		assert.False(t, ok)
	})

	t.Run("a name is used only once", func(t *testing.T) {
		_, _, err = k.Add(ctx, "ci", callers.Read, 0)
		assert.Error(t, err)
	})

	t.Run("the secret is not stored", func(t *testing.T) {
		for _, v := range s.values {
			assert.NotContains(t, v, secret.Text())
			assert.NotContains(t, v, string(secret[:]))
		}
	})

	t.Run("an expired token is not found", func(t *testing.T) {
		*now = now.Add(time.Hour)
		_, ok := k.Find(short)
		assert.False(t, ok)
	})

	t.Run("a removed token is not found", func(t *testing.T) {
		_, err = k.Remove(ctx, "ci")
		require.NoError(t, err)

		_, ok := k.Find(secret)
		assert.False(t, ok)
	})

	t.Run("a token is removed only once", func(t *testing.T) {
		var missing *NotFoundError
		_, err = k.Remove(ctx, "ci")
		assert.ErrorAs(t, err, &missing)
	})

	t.Run("a new token takes the free slot", func(t *testing.T) {
		_, _, err = k.Add(ctx, "again", callers.Read, 0)
		require.NoError(t, err)

		list, err := k.List()
		require.NoError(t, err)
		require.Len(t, list, 2)
		assert.Equal(t, "again", list[0].Name)
		assert.Equal(t, "probe", list[1].Name)
		assert.Len(t, s.values, 3)
	})
}

func TestConcurrentChanges(t *testing.T) {
	k, s, _ := newTestStore()
	s.beforeChange = func() {
		_, _, err := k.Add(t.Context(), "first", callers.Read, 0)
		assert.NoError(t, err)
	}
	_, _, err := k.Add(t.Context(), "second", callers.Read, 0)
	require.NoError(t, err)
	list, _ := k.List()
	assert.Len(t, list, 2, "List = %+v, want 2 tokens", list)
}

func TestEveryTokenAndUserIsFound(t *testing.T) {
	k, _, _ := newTestStore()
	users := NewUserStore(k)

	for n := range 300 {
		name := fmt.Sprint(n)
		secret, _, errToken := k.Add(t.Context(), name, callers.Read, 0)
		_, _, _, errUser := users.Add(t.Context(), name, callers.Read)
		require.NoError(t, errToken)
		require.NoError(t, errUser)

		token, _ := k.Find(secret)
		user, _ := users.Named(name)
		require.Equal(t, name, token.Name)
		require.Equal(t, name, user.Name)
	}
}

// A token whose slot another one has taken is not found, whichever node has made the changes.
func TestIndexFollowsOtherNodes(t *testing.T) {
	here, _, _ := newTestStore()
	other := &Store{View: here.View, Propose: here.Propose}
	old, _, _ := other.Add(t.Context(), "a", callers.Admin, 0)
	_, ok := here.Find(old)
	require.True(t, ok)

	_, err := other.Remove(t.Context(), "a")
	require.NoError(t, err)
	secret, _, _ := other.Add(t.Context(), "b", callers.Read, 0)

	_, hasOld := here.Find(old)
	_, hasName := here.Named("a")
	token, ok := here.Find(secret)
	assert.False(t, hasOld, "old token")
	assert.False(t, hasName)
	require.True(t, ok)
	assert.Equal(t, "b", token.Name)
}

func TestInvalidNamesAndRolesAreRejected(t *testing.T) {
	k, _, _ := newTestStore()
	for _, name := range []string{"", "a b", "a\nb", strings.Repeat("x", 64), "é"} {
		_, _, err := k.Add(t.Context(), name, callers.Read, 0)
		assert.Error(t, err, "the name %q was accepted", name)
	}
	_, _, err := k.Add(t.Context(), "x", "root", 0)
	assert.Error(t, err, "an unknown role was accepted")
}

func TestSecretsAreNotPrinted(t *testing.T) {
	s := New()
	text := fmt.Sprintf("%v %s %#v %+v", s, s, s, struct{ S Secret }{s})
	assert.NotContains(t, text, s.Text(), "printed")
	assert.NotContains(t, text, fmt.Sprint(s[0])+" "+fmt.Sprint(s[1]), "printed")
}

// Each token has exactly one text form.
func FuzzParse(f *testing.F) {
	f.Add(New().Text())
	f.Add("eider_")
	f.Add("eider_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAB")

	f.Fuzz(func(t *testing.T, text string) {
		s, err := Parse(text)
		if err == nil {
			require.Equal(t, text, s.Text())
		} else if len(text) > 8 {
			require.NotContains(t, err.Error(), text)
		}
	})
}
