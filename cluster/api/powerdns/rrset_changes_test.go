package powerdns

import (
	"fmt"
	"iter"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store/record"
)

const (
	one = "a 60 A 192.0.2.1"
	two = "a 60 A 192.0.2.2"
)

// parseRRsets converts entries such as "REPLACE a 60 A 192.0.2.1,!192.0.2.2 #text" to a request.
// Entries are separated by "; ". "!" marks a disabled record, "#" a comment, and "-" a missing TTL.
func parseRRsets(text string) (sets []rrset) {
	for entry := range strings.SplitSeq(text, "; ") {
		entry, commentText, hasComment := strings.Cut(entry, " #")
		fields := strings.SplitN(entry, " ", 5)
		set := rrset{ChangeType: fields[0], Name: strings.TrimPrefix(fields[1]+".z.test.", "@."), Type: fields[3]}
		set.TTL.UnmarshalJSON([]byte(fields[2]))
		if len(fields) == 5 {
			for content := range strings.SplitSeq(fields[4], ",") {
				content, disabled := strings.CutPrefix(content, "!")
				set.Records = append(set.Records, recordContent{Content: content, Disabled: disabled})
			}
		}

		if hasComment {
			set.Comments = []comment{{Content: commentText}}
		}
		sets = append(sets, set)
	}

	return sets
}

// describeRRsets returns RRsets as clients get them, in the notation of parseRRsets. It omits the
// records of zonetest.Header.
func describeRRsets(sets iter.Seq[annotatedRRset]) string {
	var entries []string
	for stored := range sets {
		set := formatRRset(&stored.RRset, &stored.annotation, true)
		var contents []string
		for _, rec := range set.Records {
			if rec.Disabled {
				rec.Content = "!" + rec.Content
			}
			contents = append(contents, rec.Content)
		}

		entry := fmt.Sprintf("%s %d %s %s", strings.TrimSuffix(set.Name, ".z.test."), set.TTL.n, set.Type, strings.Join(contents, ","))
		for _, c := range set.Comments {
			entry += " #" + c.Content
		}
		if set.Type != "SOA" && entry != "z.test. 60 NS ns.test." {
			entries = append(entries, entry)
		}
	}

	return strings.Join(entries, "; ")
}

func TestClientsReadWhatTheyHavePatched(t *testing.T) {
	const escaped, plain = `a 60 TXT "\120"`, `a 60 TXT "x"`
	tests := []struct {
		rule, records string
		requests      string // separated by " | "
		want          string
	}{
		{rule: "REPLACE", records: one, requests: "replace " + two, want: two},
		{rule: "REPLACE keeps comments", records: one + " +comment=x", requests: "REPLACE " + two, want: two + " #x"},
		{rule: "REPLACE drops disabled records", records: one + " +disabled", requests: "REPLACE " + two, want: two},
		{rule: "REPLACE of comments keeps records", records: one + " +comment=x", requests: "REPLACE a - A #y", want: one + " #y"},
		{rule: "REPLACE disables", records: one, requests: "REPLACE a 30 A !192.0.2.1", want: "a 30 A !192.0.2.1"},
		{rule: "DELETE drops annotations", records: one + " +comment=x; " + two + " +disabled", requests: "DELETE a - A", want: ""},
		{rule: "DELETE ignores the SOA", records: one, requests: "DELETE @ - SOA; DELETE a - A", want: ""},
		{rule: "the placeholder NS is hidden", records: "", requests: "DELETE @ - NS", want: ""},
		{rule: "deletions come first", records: one, requests: "REPLACE a 60 CNAME b.test.; DELETE a - A", want: "a 60 CNAME b.test."},
		{rule: "steps of one RRset keep their order", records: one, requests: "REPLACE " + two + "; DELETE a - A", want: ""},
		{
			rule:     "PRUNE finds a pool by its text",
			records:  "",
			requests: "EXTEND a - POOL 192.0.2.1 check=https:/ | PRUNE a - POOL 192.0.2.1 check=https:/",
			want:     "",
		},
		{rule: "EXTEND keeps the TTL", records: one, requests: "EXTEND a - A 192.0.2.2", want: one + ",192.0.2.2"},
		{rule: "EXTEND sets the TTL", records: one, requests: "EXTEND a 30 A 192.0.2.2", want: "a 30 A 192.0.2.1,192.0.2.2"},
		{rule: "EXTEND has a default TTL", records: "", requests: "EXTEND a - A 192.0.2.1", want: "a 3600 A 192.0.2.1"},
		{rule: "EXTEND disables", records: one, requests: "EXTEND a - A !192.0.2.1", want: "a 60 A !192.0.2.1"},
		{rule: "EXTEND enables", records: one + " +disabled", requests: "EXTEND a - A 192.0.2.1", want: one},
		{rule: "PRUNE", records: one + "; " + two, requests: "PRUNE " + one, want: two},
		{rule: "PRUNE of a disabled record", records: one + " +disabled; " + two, requests: "PRUNE " + one, want: two},
		{
			rule:     "disabled RRsets are in order",
			records:  "b 60 A 192.0.2.2",
			requests: "REPLACE a 60 A !192.0.2.1",
			want:     "a 60 A !192.0.2.1; b 60 A 192.0.2.2",
		},
		{rule: "generated addresses are hidden", records: "", requests: "REPLACE a 60 POOL 192.0.2.1", want: "a 60 POOL 192.0.2.1"},
		{rule: "the text of the client", records: "", requests: "REPLACE " + escaped, want: escaped},
		{rule: "its latest text", records: "", requests: "REPLACE " + escaped + " | REPLACE " + plain, want: plain},
		{rule: "its text after a comment", records: "", requests: "REPLACE " + escaped + " | REPLACE a - TXT #x", want: escaped + " #x"},
		{
			rule:     "its text after EXTEND",
			records:  "",
			requests: "REPLACE " + escaped + ` | EXTEND a - TXT "\121"`,
			want:     escaped + `,"\121"`,
		},
		{
			rule:     "its texts of one request",
			records:  "",
			requests: "EXTEND " + escaped + `; EXTEND a - TXT "\121"`,
			want:     escaped + `,"\121"`,
		},
		{
			rule:     "its text restores no deleted comment",
			records:  plain + " +comment=x",
			requests: "DELETE a - TXT; REPLACE " + escaped,
			want:     escaped,
		},
		{rule: "its text drops no new comment", records: plain, requests: "REPLACE a - TXT #x; EXTEND " + escaped, want: escaped + " #x"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			st := zonetest.New(t, tt.records)
			for request := range strings.SplitSeq(tt.requests, " | ") {
				ops, err := rrsetOps(zonetest.Apex, parseRRsets(request), newAnnotationReader(st.State(), zonetest.Apex))
				require.NoError(t, err)
				st.Commit(record.Change{Ops: ops})
			}

			zone, _ := st.State().FindZone(zonetest.Apex)
			assert.Equal(t, tt.want, describeRRsets(annotatedRRsets(st.State(), zone, "")))
		})
	}
}

func TestDisabledDelegationKeepsItsTTLBesideTheChildZone(t *testing.T) {
	st := zonetest.New(t, "sub 100 NS ns.test.")
	st.LoadText("sub.z.test. 60 SOA ns.test. host.test. 1 60 60 60 60\nsub.z.test. 60 NS ns.test.\n")

	ops, err := rrsetOps(zonetest.Apex, parseRRsets("EXTEND sub - NS !ns.test."), newAnnotationReader(st.State(), zonetest.Apex))
	require.NoError(t, err)
	st.Commit(record.Change{Ops: ops})

	zone, _ := st.State().FindZone(zonetest.Apex)
	assert.Equal(t, "sub 100 NS !ns.test.", describeRRsets(annotatedRRsets(st.State(), zone, "")))
}

func TestInvalidPatchesAreRejected(t *testing.T) {
	for request, want := range map[string]string{
		"UPSERT " + one:                    "not understood",
		"DELETE a - AXFR":                  "unknown type",
		"DELETE a - A; DELETE A - A":       "Duplicate RRset",
		"REPLACE a 60 A":                   "records and comments are missing",
		"REPLACE a - A 192.0.2.1":          "'ttl' is missing",
		"REPLACE a 2147483648 A 192.0.2.1": "the maximum is",
		"REPLACE a 60 A 192.0.2":           "'192.0.2'",
		"REPLACE " + one + ",!192.0.2.1":   "Duplicate record",
		"EXTEND " + one + ",192.0.2.2":     "exactly one record",
		"PRUNE a 60 A":                     "exactly one record",
	} {
		_, err := rrsetOps(zonetest.Apex, parseRRsets(request), nil)
		assert.Contains(t, fmt.Sprint(err), want, request)
	}
}

func TestManyEntriesForOneRRsetFitIntoAChange(t *testing.T) {
	st := zonetest.New(t, "")
	var sets []rrset
	for i := range 100 {
		sets = append(sets, parseRRsets(fmt.Sprintf(`EXTEND a 60 TXT "\120%0100d"`, i))...)
	}
	ops, err := rrsetOps(zonetest.Apex, sets, newAnnotationReader(st.State(), zonetest.Apex))
	change := record.Change{Ops: ops}
	require.NoError(t, err)
	require.NoError(t, change.Fits())

	st.Commit(change)
}
