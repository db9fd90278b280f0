package zonefile

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

const (
	firstLineOfDump = "; zone a., serial 1\n"
	oneMinute       = "expires=1970-01-01T00:01:00Z"
)

// marksIn returns the mark of each record as OWNER/EXPIRES, or "-".
func marksIn(text string, isMarked bool) (string, error) {
	var marks []string
	options := Options{Form: RFC1035, Origin: record.Root, Part: true, Marked: isMarked, WholeTexts: true}
	_, err := Read(strings.NewReader(text), options, func(rr RR) error {
		if rr.Mark == nil {
			marks = append(marks, "-")
		} else {
			marks = append(marks, fmt.Sprintf("%s/%d", rr.Mark.Owner, rr.Mark.Expires))
		}
		return nil
	})
	return strings.Join(marks, " "), err
}

func TestMarkBelongsToItsLine(t *testing.T) {
	for name, tt := range map[string]struct{ text, want string }{
		"among its RRset":         {"a A 192.0.2.1\na A 192.0.2.2\t; owner=git " + oneMinute + "\na A 192.0.2.3\n", "- git/60 -"},
		"in another order":        {"a A 192.0.2.1;" + oneMinute + "  owner=git shared\r\n", "git/60"},
		"between other comments":  {"a A 192.0.2.1 ; desk ; owner=git ; rack 7\n", "git/0"},
		"a semicolon in an owner": {"a A 192.0.2.1 ; owner=a;b\n", "a;b/0"},
		"several lines":           {"a TXT ( x\n y ) ; owner=git\nb TXT x\n", "git/0 -"},
		"a pool":                  {";$ a POOL 192.0.2.1 ; owner=git\n", "git/0"},
		"generated records":       {"$GENERATE 1-2 h$ TXT $ ; owner=git\n", "git/0 git/0"},
		"no part of a text":       {"a TXT \"v=spf1\" ; owner=git\n", "git/0"},
		"a text like a mark":      {"a TXT \"; owner=git\"\n", "-"},
		"another comment":         {"a A 192.0.2.1 ; the owner=git\n", "-"},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := marksIn(firstLineOfDump+tt.text, false)

			require.NoError(t, err)
			assert.Equal(t, tt.want, got)
		})
	}
}

func TestMarksOfEarlierReleasesApplyToTheNextRRset(t *testing.T) {
	const records = "a A 192.0.2.1\na A 192.0.2.2\nb A 192.0.2.1\n"
	for comments, want := range map[string]string{
		"; owner=git\n": "git/0 git/0 -",
		"; owner=old\n; a comment\n; owner=key:dhcp " + oneMinute + "\n":                        "key:dhcp/60 key:dhcp/60 -",
		"; " + oneMinute + " for 192.0.2.2\n":                                                   "- /60 -",
		"; owner=a for 192.0.2.1\n; owner=b for invalid\n":                                      "a/0 - -",
		"; owner=for for 192.0.2.1\n":                                                           "for/0 - -",
		"; owner=git\n$TTL 60\n":                                                                "- - -",
		"; marks of A. A\n; owner=git\n":                                                        "git/0 - -",
		"; marks of gone. A\n; owner=git\n":                                                     "- - -",
		"; marks of a. TXT\n; owner=git\n":                                                      "- - -",
		"; " + headingsRequired + "\n; owner=git\n":                                             "- - -",
		"; " + headingsRequired + "\n; owner=old\n; marks of a. A\n; owner=git for 192.0.2.2\n": "- git/0 -",
		string(AppendComment(nil, escapeMarks("owner=a\nowner=b is on holiday"))):               "- - -",
	} {
		got, err := marksIn(firstLineOfDump+comments+records, false)

		require.NoError(t, err, comments)
		assert.Equal(t, want, got, comments)
	}
}

func TestCommentIsOnlyAMarkInADumpOrOnRequest(t *testing.T) {
	for _, text := range []string{
		"a A 192.0.2.1 ; owner=git\n",
		"; marks of a. A\n; owner=git\na A 192.0.2.1\n",
	} {
		got, err := marksIn(text, false)
		require.NoError(t, err)
		assert.Equal(t, "-", got, text)

		got, err = marksIn(text, true)
		require.NoError(t, err)
		assert.Equal(t, "git/0", got, text)
	}
}

func TestInvalidMarkIsOnlyAnErrorWhereMarksCount(t *testing.T) {
	for mark, want := range map[string]string{
		"owner=git is on holiday": `unexpected "is"`,
		"owner=":                  "invalid owner",
		"expires=soon":            `invalid time "soon"`,
		"owner=a owner=b":         `unexpected "owner=b"`,
		"owner=a ; " + oneMinute:  "invalid mark",
		oneMinute + " shared":     "with an owner",
	} {
		for _, text := range []string{"a A 192.0.2.1 ; " + mark + "\n", "; " + mark + "\na A 192.0.2.1\n"} {
			_, err := marksIn(firstLineOfDump+text, false)
			require.ErrorContains(t, err, want, text)
			assert.Contains(t, err.Error(), "line 2:")

			_, err = marksIn(text, false)
			assert.NoError(t, err, text)
		}
	}
}

func TestDumpHasItsMarksInBothPlaces(t *testing.T) {
	apex := record.MustName("a.")
	sets := []record.RRset{
		{Name: apex, Type: record.TypeSOA, TTL: 60, Data: [][]byte{DefaultSOA(apex, "", "")}},
		{Name: apex, Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}, {192, 0, 2, 2}}},
	}
	ownerships := func(set *record.RRset) record.Ownerships {
		if set.Type != record.TypeA {
			return nil
		}
		return record.Ownerships{{RData: set.Data[1], Owner: "git", Expires: 60, Shared: true}}
	}

	const first, second = "a.\t60\tIN\tA\t192.0.2.1\n", "a.\t60\tIN\tA\t192.0.2.2"
	const mark = "; owner=git " + oneMinute + " shared"
	for isAbove, want := range map[bool]string{
		false: first + second + "\t" + mark + "\n",
		true:  "; marks of a. A\n" + mark + " for 192.0.2.2\n" + first + second + "\n",
	} {
		var dump strings.Builder
		require.NoError(t, Dump{Ownerships: ownerships, MarksAbove: isAbove}.Format(&dump, apex, slices.Values(sets)))
		assert.Contains(t, dump.String(), want)
		assert.Equal(t, isAbove, strings.Contains(dump.String(), "marks of"))
		assert.Equal(t, !isAbove, strings.Contains(dump.String(), marksInLines))

		got, err := marksIn(dump.String(), false)
		require.NoError(t, err)
		assert.Equal(t, "- - git/60", got)
	}
}

func TestOnlyEarlierDumpsHaveMarksAboveRecords(t *testing.T) {
	const text = "; owner=git\na A 192.0.2.1\na A 192.0.2.2\n"
	const laterDump = firstLineOfDump + "; " + marksInLines + "\n$TTL 60\n"

	_, err := marksIn(laterDump+text, false)
	require.ErrorContains(t, err, "move it to the end")
	_, err = marksIn(text, true)
	require.ErrorContains(t, err, "move it to the end")

	got, err := marksIn(firstLineOfDump+text, true)
	require.NoError(t, err)
	assert.Equal(t, "git/0 git/0", got)

	got, err = marksIn(text, false)
	require.NoError(t, err)
	assert.Equal(t, "- -", got)
}

func TestInvalidMarksCanBeSkipped(t *testing.T) {
	const text = "; owner=git\n; expires=soon\na A 192.0.2.1 ; owner=web team\nb A 192.0.2.1 ; owner=git\n"
	var hasMark []bool
	options := Options{Form: RFC1035, Origin: record.Root, Part: true, Marked: true, SkipsInvalidMarks: true}

	_, err := Read(strings.NewReader(text), options, func(rr RR) error {
		hasMark = append(hasMark, rr.Mark != nil)
		return nil
	})

	require.NoError(t, err)
	assert.Equal(t, []bool{false, true}, hasMark)
}
