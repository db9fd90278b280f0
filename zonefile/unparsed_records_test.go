package zonefile

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// Options.Unread is called with records that cannot be parsed. Errors that affect other records
// stop the reader.
func TestUnread(t *testing.T) {
	const head = "$TTL 60\n@ SOA ns. h. 1 2 3 4 5\n@ NS ns.\n"
	for _, tt := range []struct{ rule, text, unread, read, err string }{
		{
			"an unknown type, with its TTL, origin and quotes",
			"$ORIGIN sub.z.\nx 7 IN MOON a \"b c\" (\n d ) ; e\n", `x.sub.z. 7 sub.z. MOON a "b c" d`, "", "",
		},
		{"invalid rdata", "x A 1.2.3\ny A 192.0.2.1\n", "x.z. 60 z. A 1.2.3", "y.z.", ""},
		{"a valid owner applies to the next line", "x A 1.2.3\n  A 192.0.2.1\n", "x.z. 60 z. A 1.2.3", "x.z.", ""},
		{
			"an invalid owner does not apply to the next line", "y A 192.0.2.1\nx..y A 192.0.2.1\n  A 192.0.2.2\nv A 192.0.2.3\n",
			". 60 z. A 192.0.2.1|. 60 z. A 192.0.2.2", "y.z. v.z.", "",
		},
		{"a record outside the zone", "x.example. A 192.0.2.1\n", "x.example. 60 z. A 192.0.2.1", "", ""},
		{"an unclosed parenthesis", "x A ( 192.0.2.1\ny A 192.0.2.2\n", "", "", "expected a ) to close"},
		{
			"the rest of an overlong line is not read as a record",
			"x TXT" + strings.Repeat(" ", 2*MaxRecordText) + "A 192.0.2.1\n", "", "", "expected the end of the line",
		},
		{"a missing file", "$INCLUDE gone\n", "", "", "not allowed here"},
		{"a second SOA", "@ SOA ns. h. x 2 3 4 5\ny A 192.0.2.2\n", "z. 60 z. SOA ns. h. x 2 3 4 5", "y.z.", ""},
		{"an unterminated text", "x TXT \"a\n  A 192.0.2.1\ny A 192.0.2.2\n", "x.z. 60 z. TXT", "x.z. y.z.", ""},
		{
			"an unterminated first word", "v A 192.0.2.1\n\"x A 192.0.2.1\n  A 192.0.2.3\ny A 192.0.2.2\n",
			". 0 z. |. 60 z. A 192.0.2.3", "v.z. y.z.", "",
		},
		{"an unterminated text in parentheses", "x TXT ( a\n \"b\n c )\ny A 192.0.2.2\n", "", "", "closing quote"},
		{
			"some records of a $GENERATE", "$GENERATE 255-256 h$ A 192.0.2.$\ny A 192.0.2.2\n",
			". 0 z. $GENERATE 255-256 h$ A 192.0.2.$", "h255.z. y.z.", "",
		},
	} {
		var unread, read []string
		_, err := Read(strings.NewReader(head+tt.text), Options{Form: RFC1035, Origin: record.MustName("z."), Unread: func(u Unread) error {
			unread = append(unread, fmt.Sprintf("%v %d %v %s", u.Owner, u.TTL, u.Origin, strings.Join(u.Words, " ")))
			return nil
		}}, func(rr RR) error {
			if rr.Type == record.TypeA {
				read = append(read, rr.Owner.String())
			}
			return nil
		})
		if (err == nil) != (tt.err == "") || (err != nil && !strings.Contains(err.Error(), tt.err)) {
			t.Errorf("%s: got %v, want the error %q (empty: none)", tt.rule, err, tt.err)
		}
		if got := strings.Join(unread, "|"); got != tt.unread || (tt.err == "" && strings.Join(read, " ") != tt.read) {
			t.Errorf("%s: unread %q, read %q", tt.rule, got, read)
		}
	}
	stop := errors.New("stop")
	_, err := Read(strings.NewReader(head+"x A 1\n"),
		Options{Form: RFC1035, Origin: record.MustName("z."), Unread: func(Unread) error { return stop }}, nil)
	if !errors.Is(err, stop) {
		t.Errorf("an error of Unread: %v", err)
	}
}
