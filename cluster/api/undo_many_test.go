package api

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

const wholeHistory = "/undo?by=test&since=1970-01-01T00:00:00Z"

// undoAll undoes the changes of the test's user, and returns the response.
func (a testAPI) undoAll(query string) string {
	a.Helper()
	var list client.UndoableChanges
	if response := a.send("GET", wholeHistory, ""); json.Unmarshal([]byte(response[4:]), &list) != nil {
		a.Fatal(response)
	}

	var request client.UndoRequest
	for _, e := range list.Changes {
		request.Changes = append(request.Changes, e.Change)
	}
	body, _ := json.Marshal(request) // cannot fail
	return a.send("POST", "/undo?"+query, string(body), "Idempotency-Key", "one for all")
}

// recordsWithoutSOA returns the RRsets that the tests change, with their attributes.
func (a testAPI) recordsWithoutSOA() string { return a.send("GET", "/rrsets?type=A,TXT,NS", "") }

// newTestAPIInTheTimeOfItsStore is newTestAPI with a clock at which deleted zones have not expired.
func newTestAPIInTheTimeOfItsStore(t *testing.T) testAPI {
	s := loadTestZones(t)
	server := newAdmin(t, admin.Options{
		Proposer: s, Reader: func() store.Reader { return s.View() },
		Clock: func() time.Time { return time.Unix(100, 0) },
	})
	return testAPI{t, New(Options{Admin: server})}
}

func addressStep(do, label string, host int) string {
	return fmt.Sprintf(`{"do":%q,"name":"%s.a.test.","type":"A","records":["192.0.2.%d"]}`, do, label, host)
}

func TestUndoOfManyChangesRestoresTheRecords(t *testing.T) {
	add := func(label string, host int) string { return addressStep("add", label, host) }
	remove := func(label string, host int) string { return addressStep("remove", label, host) }
	const delegate = `{"do":"add","name":"away.a.test.","type":"NS","records":["ns.example.net."]}`

	for _, tt := range []struct {
		rule    string
		changes []string
	}{
		{"one RRset", []string{addressStep("replace", "www", 3), addressStep("replace", "www", 4), www("comment", `"comments":["x"]`)}},
		{"changes that cancel each other", []string{add("x", 1), delegate, remove("x", 1), add("x", 1)}},
		{"several zones", []string{add("x", 1), add("x", 2) + "," + add("y.sub", 1), add("y.sub", 2), remove("x", 1)}},
		{"a new zone", []string{`{"do":"create-zone","name":"new.a.test."}`, add("x.new", 1), add("y.new", 1)}},
		{"a deleted zone", []string{add("x.sub", 1), add("y.sub", 1), `{"do":"delete-zone","name":"sub.a.test."}`}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			a := newTestAPIInTheTimeOfItsStore(t)
			before := a.recordsWithoutSOA()
			for _, steps := range tt.changes {
				a.change("", steps)
			}

			a.expect(a.undoAll(""), fmt.Sprintf(`"undone":%d,"unchanged":0`, len(tt.changes)), "!remaining")
			a.expect(a.recordsWithoutSOA(), before)
			a.expect(a.send("GET", wholeHistory, ""), `"changes":[]`, fmt.Sprintf(`"undone":%d`, len(tt.changes)), "!short_history")
		})
	}
}

func TestUndoOfManyChangesOutlastsTheJournal(t *testing.T) {
	a := newTestAPI(t)
	a.expect(a.send("PATCH", "/zones/a.test/settings", `{"journal":"count:6"}`), "200 {")
	a.change("", addressStep("add", "dropped", 1))
	before := a.recordsWithoutSOA()
	for i := range 6 { // alternating owners that share a name form no batches
		a.change(fmt.Sprintf("owner=o%d", i%2), addressStep("add", "x", i))
	}

	a.expect(a.send("GET", wholeHistory, ""), `"short_history":["a.test."]`)
	a.expect(a.undoAll("force=owner"), `"undone":6`, "!remaining")
	a.expect(a.recordsWithoutSOA(), before)
}

func TestUndoOfManyChangesKeepsThoseOfOthers(t *testing.T) {
	s := loadTestZones(t)
	a := newTestAPIOf(t, s, s)
	changeAs := func(author string, kind record.OpKind, label string) {
		name, _ := record.ParseName(label + ".a.test.")
		s.Apply(record.Change{By: author, Ops: []record.Op{{Kind: kind, Name: name, Type: record.TypeA, Data: [][]byte{{10, 0, 0, 1}}}}})
	}

	a.change("", addressStep("add", "a", 1))
	changeAs("test 2", record.OpAdd, "between")
	a.change("", addressStep("add", "b", 1))
	changeAs("lease expired", record.OpAdd, "automatic")
	a.change("", addressStep("replace", "www", 9))
	a.change("", addressStep("add", "c", 1))
	changeAs("test 2", record.OpReplaceRRset, "www")

	a.expect(a.send("GET", "/undo?since=1970-01-01T00:00:00Z", ""), "between.a.test.", "!automatic.a.test.")
	a.expect(a.undoAll(""), `"undone":3`, "www.a.test A (test 2)")
	records := a.recordsWithoutSOA()
	a.expect(records, "between.a.test.", "automatic.a.test.", "!192.0.2.9", `!"192.0.2.1"`)

	a.expect(a.undoAll(""), `"status":"UNCHANGED"`, `"undone":0`)
	a.expect(a.recordsWithoutSOA(), records)
}

func TestListOfManyChangesCountsPartlyUndoneOnes(t *testing.T) {
	s := loadTestZones(t)
	a := newTestAPIOf(t, s, s)
	a.change("", addressStep("add", "x", 1)+","+addressStep("replace", "www", 9)+","+addressStep("add", "x.sub", 1))
	name, _ := record.ParseName("www.a.test.")
	s.Apply(record.Change{By: "test 2", Ops: []record.Op{record.ReplaceOp("", name, record.TypeA, 60, []byte{10, 0, 0, 1})}})

	a.expect(a.undoAll(""), `"partly":true`)
	a.expect(a.send("GET", wholeHistory, ""), `"changes":[]`, `"undone":0,"partly_undone":1`)
	a.expect(a.send("GET", wholeHistory+"&zone=sub.a.test", ""), `"changes":[]`, `"undone":1,"partly_undone":0`)
}

func TestUndoOfManyChangesReportsDroppedParts(t *testing.T) {
	a := newTestAPI(t)
	a.expect(a.send("PATCH", "/zones/a.test/settings", `{"journal":"count:1"}`), "200 {")
	a.change("", addressStep("add", "x", 1)+","+addressStep("add", "x.sub", 1))
	a.change("", addressStep("add", "y", 1))

	a.expect(a.undoAll(""), `"short_history":["a.test."]`)
	a.expect(a.recordsWithoutSOA(), "x.a.test.", "!x.sub.a.test.")
}

func TestUndoOfManyChangesRestoresASecondaryZoneOnce(t *testing.T) {
	const deletion = `{"do":"delete-zone","name":"sub.a.test."}`
	a := newTestAPIInTheTimeOfItsStore(t)
	a.expect(a.send("PATCH", "/zones/sub.a.test/settings", `{"primaries":"192.0.2.53"}`), "200 {")
	a.change("", deletion)

	a.expect(a.undoAll(""), `"undone":1`, "!remaining")
	a.expect(a.send("GET", wholeHistory, ""), `"changes":[]`, `"undone":1`)

	// Only the second deletion is in effect.
	a.change("", deletion)
	a.expect(a.undoAll(""), `"undone":1`, "!remaining")
}

func TestUndoOfManyChangesInOneZoneNeedsFewUndos(t *testing.T) {
	const count = 300
	a := newTestAPI(t)
	for i := range count {
		a.change("", addressStep("add", fmt.Sprint("h", i), 1))
	}

	a.expect(a.undoAll(""), fmt.Sprintf(`"undone":%d`, count))
	a.expect(a.send("GET", wholeHistory, ""), fmt.Sprintf(`"undos":2,"undone":%d`, count))
	if got := strings.Count(a.send("GET", "/changes?limit=1000", ""), `"undone":"undone"`); got != count {
		t.Errorf("the history marks %d changes as undone, want %d", got, count)
	}
}

// electingProposer fails for the first undos: one is not applied, and the result of the next is lost.
type electingProposer struct {
	operator.Proposer
	undos *int
}

func (p electingProposer) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	if changes[0].Undoes == "" {
		return p.Proposer.Propose(ctx, changes)
	}

	*p.undos++
	if *p.undos == 1 {
		return nil, operator.ErrNoLeader
	}
	results, err := p.Proposer.Propose(ctx, changes)
	if *p.undos == 2 {
		return nil, operator.ErrUnknown
	}
	return results, err
}

func TestUndoOfManyChangesContinuesAfterAnElection(t *testing.T) {
	s := loadTestZones(t)
	undos := 0
	a := newTestAPIOf(t, s, electingProposer{s, &undos})
	before := a.recordsWithoutSOA()
	a.change("", addressStep("add", "x", 1))
	a.change("", addressStep("add", "x.sub", 1))

	a.expect(a.undoAll(""), `"undone":2,"unchanged":0`, "!remaining")
	a.expect(a.recordsWithoutSOA(), before)
	if undos != 3 {
		t.Errorf("%d undos were proposed, want 3: one without a leader, and one for each zone", undos)
	}
}
