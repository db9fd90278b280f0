package powerdns

import (
	"fmt"
	"iter"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/internal/zonetest"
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
	for _, tt := range []struct {
		rule, records string
		requests      string // separated by " | "
		want          string
	}{
		{"REPLACE", one, "replace " + two, two},
		{"REPLACE keeps comments", one + " +comment=x", "REPLACE " + two, two + " #x"},
		{"REPLACE drops disabled records", one + " +disabled", "REPLACE " + two, two},
		{"REPLACE of comments keeps records", one + " +comment=x", "REPLACE a - A #y", one + " #y"},
		{"REPLACE disables", one, "REPLACE a 30 A !192.0.2.1", "a 30 A !192.0.2.1"},
		{"DELETE drops annotations", one + " +comment=x; " + two + " +disabled", "DELETE a - A", ""},
		{"DELETE ignores the SOA", one, "DELETE @ - SOA; DELETE a - A", ""},
		{"the placeholder NS is hidden", "", "DELETE @ - NS", ""},
		{"deletions come first", one, "REPLACE a 60 CNAME b.test.; DELETE a - A", "a 60 CNAME b.test."},
		{"steps of one RRset keep their order", one, "REPLACE " + two + "; DELETE a - A", ""},
		{"PRUNE finds a pool by its text", "", "EXTEND a - POOL 192.0.2.1 check=https:/ | PRUNE a - POOL 192.0.2.1 check=https:/", ""},
		{"EXTEND keeps the TTL", one, "EXTEND a - A 192.0.2.2", one + ",192.0.2.2"},
		{"EXTEND sets the TTL", one, "EXTEND a 30 A 192.0.2.2", "a 30 A 192.0.2.1,192.0.2.2"},
		{"EXTEND has a default TTL", "", "EXTEND a - A 192.0.2.1", "a 3600 A 192.0.2.1"},
		{"EXTEND disables", one, "EXTEND a - A !192.0.2.1", "a 60 A !192.0.2.1"},
		{"EXTEND enables", one + " +disabled", "EXTEND a - A 192.0.2.1", one},
		{"PRUNE", one + "; " + two, "PRUNE " + one, two},
		{"PRUNE of a disabled record", one + " +disabled; " + two, "PRUNE " + one, two},
		{"disabled RRsets are in order", "b 60 A 192.0.2.2", "REPLACE a 60 A !192.0.2.1", "a 60 A !192.0.2.1; b 60 A 192.0.2.2"},
		{"generated addresses are hidden", "", "REPLACE a 60 POOL 192.0.2.1", "a 60 POOL 192.0.2.1"},
		{"the text of the client", "", "REPLACE " + escaped, escaped},
		{"its latest text", "", "REPLACE " + escaped + " | REPLACE " + plain, plain},
		{"its text after a comment", "", "REPLACE " + escaped + " | REPLACE a - TXT #x", escaped + " #x"},
		{"its text after EXTEND", "", "REPLACE " + escaped + ` | EXTEND a - TXT "\121"`, escaped + `,"\121"`},
		{"its texts of one request", "", "EXTEND " + escaped + `; EXTEND a - TXT "\121"`, escaped + `,"\121"`},
		{"its text restores no deleted comment", plain + " +comment=x", "DELETE a - TXT; REPLACE " + escaped, escaped},
		{"its text drops no new comment", plain, "REPLACE a - TXT #x; EXTEND " + escaped, escaped + " #x"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			st := zonetest.New(t, tt.records)
			for request := range strings.SplitSeq(tt.requests, " | ") {
				ops, err := rrsetOps(zonetest.Apex, parseRRsets(request), newAnnotationReader(st.State(), zonetest.Apex))
				if err != nil {
					t.Fatal(err)
				}
				st.Commit(record.Change{Ops: ops})
			}
			zone, _ := st.State().FindZone(zonetest.Apex)
			if got := describeRRsets(annotatedRRsets(st.State(), zone, "")); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestDisabledDelegationKeepsItsTTLBesideTheChildZone(t *testing.T) {
	st := zonetest.New(t, "sub 100 NS ns.test.")
	st.LoadText("sub.z.test. 60 SOA ns.test. host.test. 1 60 60 60 60\nsub.z.test. 60 NS ns.test.\n")

	ops, err := rrsetOps(zonetest.Apex, parseRRsets("EXTEND sub - NS !ns.test."), newAnnotationReader(st.State(), zonetest.Apex))
	if err != nil {
		t.Fatal(err)
	}
	st.Commit(record.Change{Ops: ops})

	zone, _ := st.State().FindZone(zonetest.Apex)
	if got, want := describeRRsets(annotatedRRsets(st.State(), zone, "")), "sub 100 NS !ns.test."; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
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
		if _, err := rrsetOps(zonetest.Apex, parseRRsets(request), nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", request, err, want)
		}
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
	if err != nil || change.Fits() != nil {
		t.Fatalf("rrsetOps: %v, Fits: %v; want no errors", err, change.Fits())
	}
	st.Commit(change)
}
