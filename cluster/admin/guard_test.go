package admin

import (
	"context"
	"errors"
	"net/url"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
)

func TestParseGuard(t *testing.T) {
	for _, tt := range []struct {
		text, want string // empty: invalid
	}{
		{"@ MX, www A|AAAA, removals<30%", "@ MX, www A|AAAA, removals<30%"},
		{" removals < 30 % ,@  mx", "@ MX, removals<30%"},
		{"_sip._tcp srv,@ caa", "_sip._tcp SRV, @ CAA"},
		{"removals A, removals-log TXT", "removals A, removals-log TXT"},
		{"removals", ""},
		{"www", ""},
		{"www A AAAA", ""},
		{"www.example.org. A", ""},
		{"www NOTYPE", ""},
		{"@ ANY", ""},
		{"@ RRSIG", ""},
		{"removals<0%", ""},
		{"removals<101%", ""},
		{"removals<30", ""},
		{"removals=30%", ""},
		{"removals<3%, removals<4%", ""},
		{"@ MX,", ""},
		{`a\032b A`, `a\032b A`},
	} {
		g, err := ParseGuard(tt.text)
		if tt.want == "" {
			if err == nil {
				t.Errorf("%q was accepted as %q", tt.text, &g)
			}
			continue
		}
		decoded, decodeErr := record.DecodeGuard(g.Encode())
		if err != nil || decodeErr != nil || g.String() != tt.want || decoded.String() != tt.want {
			t.Errorf("%q: %v, %v, %q", tt.text, err, decodeErr, &decoded)
		}
		if reparsed, err := ParseGuard(g.String()); err != nil || reparsed.String() != g.String() {
			t.Errorf("%q is shown as %q, which is read as %q, %v", tt.text, &g, &reparsed, err)
		}
	}
}

// Change options can be converted to words and parameters, and back.
func TestChangeOptionsRoundTrip(t *testing.T) {
	for _, m := range []ChangeOptions{{}, {Force: true}, {Confirm: 10 * time.Minute}, {Force: true, Confirm: time.Second}} {
		if got, err := parseOptionWords(m.Words()); err != nil || got != m {
			t.Errorf("%+v: words %q are parsed as %+v, %v", m, m.Words(), got, err)
		}
		q := url.Values{}
		m.setParams(q)
		if got, err := ParseChangeOptions(q); err != nil || got != m {
			t.Errorf("%+v: parameters %q are parsed as %+v, %v", m, q.Encode(), got, err)
		}
	}
	for _, text := range []string{"confirm", "confirm=", "confirm=0s", "confirm=25h", "confirm=10", "force=1", "work"} {
		if m, err := parseOptionWords(text); err == nil {
			t.Errorf("%q is parsed as %+v", text, m)
		}
	}
}

// Tokens can neither override nor change the guard of a zone.
func TestTokensCannotOverrideGuards(t *testing.T) {
	apex := record.MustName("example.org")
	add := record.Op{Kind: record.OpAdd, Owner: apex, Type: record.TypeTXT, Data: [][]byte{{1, 'x'}}}
	token := WithCaller(context.Background(), Caller{Who: "token ci", Token: "ci"})
	person := WithCaller(context.Background(), Caller{Who: "person ann"})
	for _, tt := range []struct {
		rule   string
		people bool // forbidden for tokens
		ops    []record.Op
	}{
		{"a record", false, []record.Op{add}},
		{"overriding the guard", true, []record.Op{add, record.Overrule()}},
		{"changing the guard", true, []record.Op{add, {Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneGuard}}},
	} {
		changes := []record.Change{{Ops: []record.Op{add}}, {Ops: tt.ops}}
		if err := MayPropose(token, changes); errors.Is(err, ErrUserRequired) != tt.people {
			t.Errorf("%s, by a token: %v", tt.rule, err)
		}
		if err := MayPropose(person, changes); err != nil {
			t.Errorf("%s, by a user: %v", tt.rule, err)
		}
	}
}
