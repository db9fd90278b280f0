package zonefile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestMarksApplyToTheNextRRset(t *testing.T) {
	const records = "a A 192.0.2.1\na A 192.0.2.2\nb A 192.0.2.1\n"
	for comments, want := range map[string]string{
		"; owner=git\n": "git/0 git/0 - ",
		"; owner=old\n; a comment\n; owner=key:dhcp expires=1970-01-01T00:01:00Z\n":             "key:dhcp/60 key:dhcp/60 - ",
		"; expires=1970-01-01T00:01:00Z for 192.0.2.2\n":                                        "- /60 - ",
		"; owner=a for 192.0.2.1\n; owner=b for invalid\n":                                      "a/0 - - ",
		"; owner=git is on holiday\n; expires=soon\n; owner=\n":                                 "- - - ",
		"; owner=git\n$TTL 60\n":                                                                "- - - ",
		"; marks of A. A\n; owner=git\n":                                                        "git/0 - - ",
		"; marks of gone. A\n; owner=git\n":                                                     "- - - ",
		"; marks of a. TXT\n; owner=git\n":                                                      "- - - ",
		"; " + HeadingsRequired + "\n; owner=git\n":                                             "- - - ",
		"; " + HeadingsRequired + "\n; owner=old\n; marks of a. A\n; owner=git for 192.0.2.2\n": "- git/0 - ",
		string(AppendComment(nil, EscapeMarks("owner=a\nowner=b"))):                             "- - - ",
	} {
		var got strings.Builder
		_, err := Read(strings.NewReader(comments+records), Options{Form: RFC1035, Origin: record.Root, Part: true}, func(rr RR) error {
			if rr.Mark == nil {
				got.WriteString("- ")
			} else {
				fmt.Fprintf(&got, "%s/%d ", rr.Mark.Owner, rr.Mark.Expires)
			}
			return nil
		})
		if err != nil || got.String() != want {
			t.Errorf("%q: got %q, %v; want %q", comments, &got, err, want)
		}
	}
}
