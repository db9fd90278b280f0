package operator

import (
	"context"
	"errors"
	"net/url"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Change options can be converted to words and parameters, and back.
func TestChangeOptionsRoundTrip(t *testing.T) {
	for _, m := range []ChangeOptions{{}, {Force: true}, {Confirm: 10 * time.Minute}, {Force: true, Confirm: time.Second}} {
		if got, err := ParseOptionWords(m.Words()); err != nil || got != m {
			t.Errorf("%+v: words %q are parsed as %+v, %v", m, m.Words(), got, err)
		}
		q := url.Values{}
		m.SetParams(q)
		if got, err := ParseChangeOptions(q); err != nil || got != m {
			t.Errorf("%+v: parameters %q are parsed as %+v, %v", m, q.Encode(), got, err)
		}
	}
	for _, text := range []string{"confirm", "confirm=", "confirm=0s", "confirm=25h", "confirm=10", "force=1", "work"} {
		if m, err := ParseOptionWords(text); err == nil {
			t.Errorf("%q is parsed as %+v", text, m)
		}
	}
}

// Tokens can neither override nor change the guard of a zone.
func TestTokensCannotOverrideGuards(t *testing.T) {
	apex := record.MustName("example.org")
	add := record.Op{Kind: record.OpAdd, Name: apex, Type: record.TypeTXT, Data: [][]byte{{1, 'x'}}}
	token := WithCaller(context.Background(), Caller{Who: "token ci", Token: "ci"})
	user := WithCaller(context.Background(), Caller{Who: "person ann"})
	for _, tt := range []struct {
		rule  string
		users bool // forbidden for tokens
		ops   []record.Op
	}{
		{"a record", false, []record.Op{add}},
		{"overriding the guard", true, []record.Op{add, record.OverrideAllOp()}},
		{"changing the guard", true, []record.Op{add, {Kind: record.OpZoneSetting, Name: apex, Type: record.ZoneGuard}}},
	} {
		changes := []record.Change{{Ops: []record.Op{add}}, {Ops: tt.ops}}
		if err := CheckGuardPermission(token, changes); errors.Is(err, ErrUserRequired) != tt.users {
			t.Errorf("%s, by a token: %v", tt.rule, err)
		}
		if err := CheckGuardPermission(user, changes); err != nil {
			t.Errorf("%s, by a user: %v", tt.rule, err)
		}
	}
}
