package main

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
)

// values is the number of distinct records in a contended RRset.
const values = 4

// mask is the state of a contended RRset: bit v represents the record 10.9.0.v.
type mask uint8

func (m mask) String() string { return fmt.Sprintf("{%0*b}", values, m) }

// action is the type of an operation on an RRset.
type action int

const (
	add      action = iota // add one record
	remove                 // remove one record
	replace                // replace the RRset with one record
	cas                    // replace, if the RRset equals op.old
	clearAll               // remove the RRset
	read                   // a client's read, or the final state
)

var actionNames = []string{"add", "remove", "replace", "cas", "clear", "read"}

// op is a client's request.
type op struct {
	rrset  string
	action action
	value  int
	old    mask         // for cas
	level  client.Level // for read
}

func (o op) String() string {
	switch o.action {
	case cas:
		return fmt.Sprintf("%s cas %v->%d", o.rrset, o.old, o.value)
	case read:
		return fmt.Sprintf("%s read %s", o.rrset, o.level.Consistency)
	case clearAll:
		return fmt.Sprintf("%s %s", o.rrset, actionNames[o.action])
	}
	return fmt.Sprintf("%s %s %d", o.rrset, actionNames[o.action], o.value)
}

// outcome is the result of an op as the client saw it.
type outcome struct {
	status record.Status // 0 if the client received no result
	known  bool          // with status 0: certainly not applied
	state  mask          // for read
}

func (o outcome) String() string {
	switch {
	case o.status != 0:
		return o.status.String()
	case o.known:
		return "not done"
	}
	return "unknown"
}

// step applies o to state s and returns the new state and the expected status.
func (o op) step(s mask) (mask, record.Status) {
	bit := mask(1) << o.value
	change := func(to mask, otherwise record.Status) (mask, record.Status) {
		if to == s {
			return s, otherwise
		}
		return to, record.OK
	}
	switch o.action {
	case add:
		return change(s|bit, record.Unchanged)
	case remove:
		return change(s&^bit, record.NotFound)
	case cas:
		if s != o.old {
			return s, record.Refused
		}
		return change(bit, record.Unchanged)
	case replace:
		return change(bit, record.Unchanged)
	}
	return change(0, record.NotFound)
}

// model specifies one RRset. Each change takes effect atomically between its call and its return. A
// change with an unknown outcome may also take effect later, or never.
var model = porcupine.NondeterministicModel{
	Init: func() []any { return []any{mask(0)} },
	Step: func(state, input, output any) []any {
		s := state.(mask)
		in := input.(op)
		out := output.(outcome)
		if in.action == read {
			if s == out.state {
				return []any{s}
			}
			return nil
		}
		next, status := in.step(s)
		switch {
		case out.status == 0 && out.known:
			return []any{s}
		case out.status == 0:
			if next == s {
				return []any{s}
			}
			return []any{s, next}
		case out.status == status:
			return []any{next}
		}
		return nil
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%v -> %v", input, output) },
}

// forever is the return time of a change with an unknown outcome.
const forever = int64(1) << 62

// entry is one operation in the history, including its retries.
type entry struct {
	client      int
	node        int
	op          op     // operation on a contended RRset
	description string // description of a marker change
	out         outcome
	call, ret   time.Duration // since the start; with an unknown outcome, ret is when the client gave up
	serial      uint32        // zone serial, if the status is OK
	index       uint64        // log index of the change, or of the state that was read
	tries       int
	dataLosses  int // for read: number of times the node had lost data
}

func (e entry) String() string {
	what := e.description
	if what == "" {
		what = e.op.String()
	}
	if e.op.action == read && e.description == "" {
		what += fmt.Sprintf(" -> %v", e.out.state)
	}
	return fmt.Sprintf("%10.4f..%10.4f client %d node %d tries %d serial %d index %d: %s -> %v",
		e.call.Seconds(), e.ret.Seconds(), e.client, e.node, e.tries, e.serial, e.index, what, e.out)
}

// checkTimeout limits the linearizability check of one RRset.
const checkTimeout = 60 * time.Second

// isChange reports whether e is a change rather than a read.
func (e entry) isChange() bool { return e.description != "" || e.op.action != read }

// intervalFunc returns the interval in which e took effect. If ok is false, e is not checked.
type intervalFunc func(e entry) (call, ret int64, ok bool)

// realTimeOrder places changes and linearizable reads between their call and their return. Other
// reads may be stale and are skipped.
func realTimeOrder(e entry) (call, ret int64, ok bool) {
	if e.op.action == read && e.op.level.Consistency != client.Linearizable {
		return 0, 0, false
	}
	if e.out.status == 0 {
		return int64(e.call), forever, true
	}
	return int64(e.call), int64(e.ret), true
}

// logOrder places a change at its log index, or anywhere if its outcome is unknown. A read at any
// consistency level follows the index that it reported.
func logOrder(e entry) (call, ret int64, ok bool) {
	at := int64(e.index) * 4
	switch {
	case e.out.status == 0:
		return 0, forever, true
	case e.op.action == read:
		return at + 2, at + 3, true
	}
	return at, at + 1, true // changes within one log entry may be in any order
}

// checkRRsets returns the RRsets whose history, followed by a read of the final state, is not
// linearizable.
func checkRRsets(entries []entry, final map[string]mask, interval intervalFunc) (bad []string, checked int) {
	byRRset := map[string][]porcupine.Operation{}
	for name := range final {
		byRRset[name] = nil
	}
	for i, e := range entries {
		if e.description != "" || (e.out.known && e.out.status == 0) {
			continue // certainly not applied, or not a contended RRset
		}
		if call, ret, ok := interval(e); ok {
			byRRset[e.op.rrset] = append(byRRset[e.op.rrset],
				porcupine.Operation{ClientId: i, Input: e.op, Output: e.out, Call: call, Return: ret})
		}
	}
	m := model.ToModel()
	for _, name := range slices.Sorted(maps.Keys(byRRset)) {
		h := append(byRRset[name], porcupine.Operation{
			ClientId: len(entries),
			Input:    op{rrset: name, action: read},
			Output:   outcome{state: final[name]},
			Call:     forever - 1,
			Return:   forever,
		})
		if result := porcupine.CheckOperationsTimeout(m, h, checkTimeout); result != porcupine.Ok {
			bad = append(bad, fmt.Sprintf("%s (%v, %d changes, final state %v)", name, result, len(h)-1, final[name]))
		}
		checked++
	}
	return bad, checked
}

// checkReads checks that all nodes return the same state for an index, that a session read reaches
// the requested index, and that a node's index decreases only after data loss.
func checkReads(entries []entry) (bad []string) {
	type incarnation struct{ node, resets int }
	type version struct {
		rrset string
		index uint64
	}

	byVersion := map[version]entry{}
	newest := map[incarnation]entry{} // completed read with the highest index
	byEnd := slices.Clone(entries)
	slices.SortFunc(byEnd, func(a, b entry) int { return cmp.Compare(a.ret, b.ret) })
	next := 0

	for _, e := range entries { // sorted by call time
		if e.op.action != read || e.description != "" {
			continue
		}

		for ; next < len(byEnd) && byEnd[next].ret < e.call; next++ {
			if b := byEnd[next]; b.op.action == read && b.description == "" && b.index > newest[incarnation{b.node, b.dataLosses}].index {
				newest[incarnation{b.node, b.dataLosses}] = b
			}
		}

		if h, ok := byVersion[version{e.op.rrset, e.index}]; ok && h.out.state != e.out.state {
			bad = append(bad, fmt.Sprintf("different states at the same index:\n    %v\n    %v", h, e))
		}
		byVersion[version{e.op.rrset, e.index}] = e

		if e.index < e.op.level.Index {
			bad = append(bad, fmt.Sprintf("a session read is below the requested index %d: %v", e.op.level.Index, e))
		}

		if b := newest[incarnation{e.node, e.dataLosses}]; e.index < b.index {
			bad = append(bad, fmt.Sprintf("a node's index decreased:\n    %v\n    %v", b, e))
		}
	}
	return bad
}

// checkSerials checks the acknowledged changes. Each increments the zone serial, so serials define
// a total order, which must agree with real time.
func checkSerials(entries []entry) (bad []string) {
	var done []entry
	for _, e := range entries {
		if e.out.status == record.OK && e.isChange() {
			done = append(done, e)
		}
	}
	slices.SortFunc(done, func(a, b entry) int { return int(a.serial) - int(b.serial) })
	last := 0 // the preceding change with the latest call time
	for i := 1; i < len(done); i++ {
		if done[i].serial == done[i-1].serial {
			bad = append(bad, fmt.Sprintf("two changes have the same serial:\n    %v\n    %v", done[i-1], done[i]))
		}
		if done[i].ret < done[last].call {
			bad = append(bad, fmt.Sprintf("a change is ordered before one that completed before it started:\n    %v\n    %v",
				done[last], done[i]))
		}
		if done[i].call > done[last].call {
			last = i
		}
	}
	return bad
}

// maskOf returns the mask that contains the listed values.
func maskOf(list []int) (m mask) {
	for _, v := range list {
		m |= 1 << v
	}
	return m
}

// data returns the RDATA of the records in m, in ascending order.
func (m mask) data() [][]byte {
	out := make([][]byte, 0, bits.OnesCount8(uint8(m)))
	for v := range values {
		if m&(1<<v) != 0 {
			out = append(out, valueData(v))
		}
	}
	return out
}

func valueData(v int) []byte { return []byte{10, 9, 0, byte(v)} }
