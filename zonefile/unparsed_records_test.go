package zonefile

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

const unreadHead = "$TTL 60\n@ SOA ns. h. 1 2 3 4 5\n@ NS ns.\n"

// Options.Unread is called with records that cannot be parsed. Errors that affect other records
// stop the reader.
func TestUnread(t *testing.T) {
	tests := []struct{ rule, text, unread, read, err string }{
		{
			rule:   "an unknown type, with its TTL, origin and quotes",
			text:   "$ORIGIN sub.z.\nx 7 IN MOON a \"b c\" (\n d ) ; e\n",
			unread: `x.sub.z. 7 sub.z. MOON a "b c" d`,
		},
		{rule: "invalid rdata", text: "x A 1.2.3\ny A 192.0.2.1\n", unread: "x.z. 60 z. A 1.2.3", read: "y.z."},
		{rule: "a valid owner applies to the next line", text: "x A 1.2.3\n  A 192.0.2.1\n", unread: "x.z. 60 z. A 1.2.3", read: "x.z."},
		{
			rule:   "an invalid owner does not apply to the next line",
			text:   "y A 192.0.2.1\nx..y A 192.0.2.1\n  A 192.0.2.2\nv A 192.0.2.3\n",
			unread: ". 60 z. A 192.0.2.1|. 60 z. A 192.0.2.2",
			read:   "y.z. v.z.",
		},
		{rule: "a record outside the zone", text: "x.example. A 192.0.2.1\n", unread: "x.example. 60 z. A 192.0.2.1"},
		{rule: "an unclosed parenthesis", text: "x A ( 192.0.2.1\ny A 192.0.2.2\n", err: "expected a ) to close"},
		{
			rule: "the rest of an overlong line is not read as a record",
			text: "x TXT" + strings.Repeat(" ", 2*MaxRecordText) + "A 192.0.2.1\n",
			err:  "expected the end of the line",
		},
		{rule: "a missing file", text: "$INCLUDE gone\n", err: "not allowed here"},
		{rule: "a second SOA", text: "@ SOA ns. h. x 2 3 4 5\ny A 192.0.2.2\n", unread: "z. 60 z. SOA ns. h. x 2 3 4 5", read: "y.z."},
		{rule: "an unterminated text", text: "x TXT \"a\n  A 192.0.2.1\ny A 192.0.2.2\n", unread: "x.z. 60 z. TXT", read: "x.z. y.z."},
		{
			rule:   "an unterminated first word",
			text:   "v A 192.0.2.1\n\"x A 192.0.2.1\n  A 192.0.2.3\ny A 192.0.2.2\n",
			unread: ". 0 z. |. 60 z. A 192.0.2.3",
			read:   "v.z. y.z.",
		},
		{rule: "an unterminated text in parentheses", text: "x TXT ( a\n \"b\n c )\ny A 192.0.2.2\n", err: "closing quote"},
		{
			rule:   "some records of a $GENERATE",
			text:   "$GENERATE 255-256 h$ A 192.0.2.$\ny A 192.0.2.2\n",
			unread: ". 0 z. $GENERATE 255-256 h$ A 192.0.2.$",
			read:   "h255.z. y.z.",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var unread, read []string
			o := Options{Form: RFC1035, Origin: record.MustName("z.")}
			o.Unread = func(u Unread) error {
				unread = append(unread, fmt.Sprintf("%v %d %v %s", u.Name, u.TTL, u.Origin, strings.Join(u.Words, " ")))
				return nil
			}

			_, err := Read(strings.NewReader(unreadHead+tt.text), o, func(rr RR) error {
				if rr.Type == record.TypeA {
					read = append(read, rr.Name.String())
				}
				return nil
			})

			assert.Equal(t, tt.unread, strings.Join(unread, "|"))
			if tt.err != "" {
				assert.ErrorContains(t, err, tt.err)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, tt.read, strings.Join(read, " "))
		})
	}
}

func TestErrorOfUnreadStopsRead(t *testing.T) {
	stop := errors.New("stop")
	o := Options{Form: RFC1035, Origin: record.MustName("z."), Unread: func(Unread) error { return stop }}

	_, err := Read(strings.NewReader(unreadHead+"x A 1\n"), o, nil)

	assert.ErrorIs(t, err, stop)
}
