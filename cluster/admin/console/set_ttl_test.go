package console

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestSetAndTTL(t *testing.T) {
	const www = "ADD: www.example.org 60 A 192.0.2.1\nADD: www.example.org A 192.0.2.2\n"
	for _, tt := range []struct {
		rule, input string
		want        string // prefix of the last response
		owner, has  string
	}{
		{
			"SET replaces the RRset and keeps its TTL", www + "SET: www.example.org A 192.0.2.3", "OK index=",
			"www.example.org", "www.example.org. 60 IN A 192.0.2.3\n",
		},
		{
			"SET with a TTL", www + "set www.example.org 5 IN A 192.0.2.3", "OK index=", "www.example.org",
			"www.example.org. 5 IN A 192.0.2.3\n",
		},
		{
			"SET of a new RRset", "SET: new.example.org A 192.0.2.3", "OK index=", "new.example.org",
			"new.example.org. 3600 IN A 192.0.2.3\n",
		},
		{
			"SET without a difference", www + "REMOVE: www.example.org A 192.0.2.1\nSET: www.example.org A 192.0.2.2",
			"UNCHANGED index=", "www.example.org", "www.example.org. 60 IN A 192.0.2.2\n",
		},
		{
			"several values: SET, then ADD, in one change",
			www + "BEGIN\nSET: www.example.org A 192.0.2.3\nADD: www.example.org A 192.0.2.4\nCOMMIT", "OK index=",
			"www.example.org", "www.example.org. 60 IN A 192.0.2.3\nwww.example.org. 60 IN A 192.0.2.4\n",
		},
		{
			"SET needs a value", www + "SET: www.example.org A", "ERROR: ", "www.example.org",
			"www.example.org. 60 IN A 192.0.2.1\nwww.example.org. 60 IN A 192.0.2.2\n",
		},
		{
			"TTL changes all records of the RRset", www + "TTL: www.example.org A 1h", "OK index=",
			"www.example.org", "www.example.org. 3600 IN A 192.0.2.1\nwww.example.org. 3600 IN A 192.0.2.2\n",
		},
		{
			"the order of other lines is accepted", www + "TTL: WWW.example.org 300 in a ; soon", "OK index=",
			"www.example.org", "www.example.org. 300 IN A 192.0.2.1\nwww.example.org. 300 IN A 192.0.2.2\n",
		},
		{"an unchanged TTL", www + "TTL: www.example.org A 60", "UNCHANGED index=", "www.example.org", ""},
		{"TTL of a missing RRset", "TTL: none.example.org A 60", "NOT-FOUND index=", "none.example.org", ""},
		{
			"TTL depends on the preceding lines",
			www + "REMOVE: www.example.org A 192.0.2.1\nTTL: www.example.org A 5\nTTL: www.example.org A 6",
			"OK index=", "www.example.org", "www.example.org. 6 IN A 192.0.2.2\n",
		},
		{
			"TTL in a transaction",
			www + "BEGIN\nREMOVE: www.example.org A 192.0.2.1\nTTL: www.example.org A 5\nADD: www.example.org A 192.0.2.9\nCOMMIT",
			"OK index=", "www.example.org", "www.example.org. 5 IN A 192.0.2.2\nwww.example.org. 5 IN A 192.0.2.9\n",
		},
		{
			"TTL of an RRset created in the transaction", "BEGIN\nADD: new.example.org A 192.0.2.1\nTTL: new.example.org A 5\nCOMMIT",
			"OK index=", "new.example.org", "new.example.org. 5 IN A 192.0.2.1\n",
		},
		{
			"TTL of an RRset removed in the transaction", www + "BEGIN\nREMOVE: www.example.org\nTTL: www.example.org A 5\nCOMMIT",
			"REFUSED: www.example.org. A does not exist", "www.example.org",
			"www.example.org. 60 IN A 192.0.2.1\nwww.example.org. 60 IN A 192.0.2.2\n",
		},
		{
			"TTL of the SOA record, without a note about its serial", "TTL: example.org SOA 77",
			"OK index=3 zone=example.org. serial=2", "example.org", "",
		},
		{"no TTL", "TTL: www.example.org A", "ERROR: expected owner, type and TTL", "www.example.org", ""},
		{"no type", "TTL: www.example.org 5 60", `ERROR: unknown type "5"`, "www.example.org", ""},
		{"an invalid TTL", "TTL: www.example.org A soon", "ERROR: ", "www.example.org", ""},
		{"an owner outside all zones", "TTL: www.example.net A 5", "NOT-FOUND", "www.example.org", ""},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s, p := newStoreConsole(t, "example.org")
			answers := sendLines(t, s, tt.input+"\n")
			if got := answers[len(answers)-1]; !strings.HasPrefix(got, tt.want) || strings.Contains(got, "note=") {
				t.Errorf("responses %q, want the last to start with %q", answers, tt.want)
			}
			if got := p.recordsAt(tt.owner); tt.has != "" && got != tt.has {
				t.Errorf("got\n%swant\n%s", got, tt.has)
			}
		})
	}
}

// interferingProposer adds a record before each of the first proposals.
type interferingProposer struct {
	*recordingProposer
	remaining int
}

func (p *interferingProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	if p.remaining > 0 {
		p.remaining--
		op := record.Op{
			Kind:  record.OpAdd,
			Flags: record.OpKeepTTL,
			Name:  record.MustName("www.example.org"),
			Type:  record.TypeA,
			TTL:   60,
			Data:  [][]byte{{192, 0, 2, byte(100 + p.remaining)}},
		}
		if _, err := p.recordingProposer.Propose(ctx, []record.Change{{Ops: []record.Op{op}}}); err != nil {
			return nil, err
		}
	}
	return p.recordingProposer.Propose(ctx, changes)
}

// Concurrent changes between reading and proposing are preserved, and the TTL change is retried.
func TestTTLChangeRetriesAfterConflicts(t *testing.T) {
	for _, tt := range []struct {
		others  int
		want    string
		records int
		ttl     string
	}{
		{1, "OK index=", 2, " 5 IN A "},
		{3, "OK index=", 4, " 5 IN A "},
		{100, "REFUSED: www.example.org. A is changed too often", 1 + record.MaxAttempts, " 60 IN A "},
	} {
		s, p := newStoreConsole(t, "example.org")
		proposer := &interferingProposer{recordingProposer: p}
		s.Proposer = proposer
		sendLines(t, s, "ADD: www.example.org 60 A 192.0.2.1\n")
		proposer.remaining = tt.others
		got := sendLines(t, s, "TTL: www.example.org A 5\n")[0]
		if records := p.recordsAt("www.example.org"); !strings.HasPrefix(got, tt.want) || strings.Count(records, tt.ttl) != tt.records {
			t.Errorf("%d concurrent changes: %q\n%s", tt.others, got, records)
		}
	}
}

// TTL lines are proposed in batches, like other lines.
func TestTTLChangesAreBatched(t *testing.T) {
	s, p := newStoreConsole(t, "example.org")
	var in strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&in, "ADD: n%d.example.org A 192.0.2.1\n", i)
	}
	for i := range 1000 {
		fmt.Fprintf(&in, "TTL: n%d.example.org A 5\n", i)
	}
	for i, answer := range sendLines(t, s, in.String()) {
		if !strings.HasPrefix(answer, "OK index=") {
			t.Fatalf("response %d: %q", i, answer)
		}
	}
	if len(p.proposals) > 20 {
		t.Errorf("%d proposals for 2000 lines", len(p.proposals))
	}
}
