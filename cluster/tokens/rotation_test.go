package tokens

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// beforeRotationLevel is a view of a cluster that is being upgraded.
type beforeRotationLevel struct{ Reader }

func (v beforeRotationLevel) Setting(id record.Setting) []byte {
	if id == record.SettingLevel {
		return []byte{0, record.TokenRotationLevel - 1}
	}
	return v.Reader.Setting(id)
}

func TestRotatedTokensNeedTheirLevelAndAreRestored(t *testing.T) {
	open := func() *Store {
		s := storetest.New(t)
		return &Store{
			View:    func() Reader { return s.View() },
			Propose: func(_ context.Context, c []record.Change) ([]record.Result, error) { return s.Apply(c...), nil },
		}
	}
	source := open()
	target := open()
	old, _, err := source.Add(t.Context(), "ci", Admin, 0)
	if err != nil {
		t.Fatal(err)
	}
	upgrading := &Store{View: func() Reader { return beforeRotationLevel{source.View()} }, Propose: source.Propose}
	if _, err := upgrading.Rotate(t.Context(), "ci", time.Hour, nil); !errors.Is(err, errRotationLevel) {
		t.Errorf("during an upgrade: %v", err)
	}
	done, err := source.Rotate(t.Context(), "ci", time.Hour, nil)
	if err != nil {
		t.Fatal(err)
	}
	current := target.View()
	saved := source.View()
	defer current.Close()
	defer saved.Close()
	changes := tokenList.PlanRestore(current, saved, true).Changes
	if _, err := target.Propose(t.Context(), changes); err != nil || changes[0].Level != record.TokenRotationLevel {
		t.Errorf("restore at level %d: %v", changes[0].Level, err)
	}
	for secret, expires := range map[Secret]time.Time{old: done.Token.PreviousExpires, done.Secret: {}} {
		if found, ok := target.Find(secret); !ok || !found.Expires.Equal(expires) {
			t.Errorf("restored: %v, %v; want the expiration %v", found, ok, expires)
		}
	}
}
