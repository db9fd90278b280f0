package modeltest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest/modeltest/model"
)

// types are the record types that steps write. There are few names and values, so that steps meet.
var types = []string{"A", "TXT", "MX", "CNAME", "POOL", "PTR"}

func namesOf(apex string) []string {
	if apex == reverseZone {
		return []string{"1." + apex, "2." + apex}
	}
	return []string{"a." + apex, "b." + apex, "_c." + apex, apex}
}

func pick[T any](e *episode, list ...T) T { return list[e.random.IntN(len(list))] }

func (e *episode) oneIn(n int) bool { return e.random.IntN(n) == 0 }

// recent returns an index of a list of n elements, mostly one of the last.
func (e *episode) recent(n int) int { return n - 1 - e.random.IntN(min(n, pick(e, 3, 6, 20))) }

func (e *episode) randomApex() string {
	for {
		apex := pick(e, viewZone, viewZone, viewZone, viewZone, viewZone, signedZone, signedZone, signedZone, reverseZone)
		if _, exists := e.zones[apex]; exists {
			return apex
		}
	}
}

func (e *episode) randomData(apex, recordType string) string {
	switch recordType {
	case "A":
		if e.oneIn(16) { // rare, since the comparison waits for each PTR record
			return pick(e, "192.0.2.1", "192.0.2.1", "192.0.2.2")
		}
		return pick(e, "198.51.100.1", "198.51.100.2", "198.51.100.3")
	case "TXT":
		return pick(e, `"1"`, `"2"`, `"3"`)
	case "MX":
		return pick(e, "10 a.", "10 b.") + apex
	case "POOL":
		return pick(e, "198.51.100.1 198.51.100.2", "192.0.2.1")
	case "PTR":
		return pick(e, "a."+viewZone, "b."+viewZone, "host.example.")
	}
	return pick(e, "one.example.", "two.example.")
}

func sortedRecords(z model.Zone) []model.Record {
	return slices.SortedFunc(maps.Keys(z.Records), func(a, b model.Record) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.View, b.View), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Data, b.Data))
	})
}

// randomRecord returns a record that may or may not exist.
func (e *episode) randomRecord(apex string) model.Record {
	if existing := sortedRecords(e.zones[apex]); len(existing) > 0 && e.oneIn(3) {
		return pick(e, existing...)
	}

	set := model.Set{Name: pick(e, namesOf(apex)...), Type: pick(e, "A", "A", "A", "A", "TXT", "TXT", "MX", "CNAME", "POOL")}
	mayHaveView := apex == viewZone && (set.Type == "A" || set.Type == "TXT")
	switch {
	case apex == reverseZone:
		set.Type = pick(e, "PTR", "PTR", "PTR", "CNAME")
	case set.Name == apex && set.Type == "CNAME":
		set.Type = "MX"
	case mayHaveView && e.oneIn(8):
		set.View = "office"
	}
	return model.Record{Set: set, Data: e.randomData(apex, set.Type)}
}

// randomUser returns a user of the admin socket.
func (e *episode) randomUser() writer {
	return writer{
		via:    pick(e, viaAPI, viaAPI, viaAPI, viaAPI, viaCommand),
		Writer: model.Writer{Owner: pick(e, "", "", "git", "git", "ops"), Force: e.oneIn(4)},
	}
}

func (e *episode) randomWriter() writer {
	switch pick(e, "user", "user", "user", "user", "admin", "admin", "k8s", "acme", "dhcp", "script") {
	case "admin":
		return writer{via: viaPowerDNS, credential: "admin", Writer: model.Writer{Owner: pick(e, "", "git", "ops")}}
	case "k8s":
		return writer{via: pick(e, viaAPI, viaPowerDNS), credential: "k8s", Writer: model.Writer{Owner: "token:k8s", Limited: true}}
	case "acme":
		w := model.Writer{Owner: "token:acme", Limited: true, Shared: true}
		return writer{via: pick(e, viaAPI, viaPowerDNS), credential: "acme", Writer: w}
	case "dhcp":
		w := model.Writer{Owner: "key:dhcp", Limited: true, Imposed: true, LeaseEnd: longLeaseBase + imposedHours, IsUpdate: true}
		return writer{via: viaUpdate, credential: "dhcp", Writer: w}
	case "script":
		return writer{via: viaUpdate, credential: "script", Writer: model.Writer{IsUpdate: true}}
	}
	return e.randomUser()
}

// kinds lists the operations of each interface.
var kinds = map[string][]model.Kind{
	viaAPI:      {model.Add, model.Add, model.Add, model.Replace, model.Replace, model.Remove, model.Delete, model.Delete, model.Comment},
	viaPowerDNS: {model.Add, model.Add, model.Replace, model.Remove, model.Delete, model.Disable},
	viaUpdate:   {model.Add, model.Add, model.Add, model.Remove, model.Delete},
	viaCommand:  {model.Add, model.Replace, model.Remove, model.Delete, model.SetTTL},
}

// randomOp returns an operation that the interface of w can express.
func (e *episode) randomOp(w writer, apex string) model.Op {
	for {
		r := e.randomRecord(apex)
		op := model.Op{Kind: pick(e, kinds[w.via]...), Set: r.Set, TTL: pick(e, 60, 60, 300), Data: []string{r.Data}}
		op.WithDisabled = w.removesDisabled()

		hasDisabled := e.zones[apex].Has(func(other model.Record, v model.Value) bool { return other.Name == r.Name && v.Disabled })
		isSingle := r.Type == "CNAME" || r.Type == "POOL"
		isUnsuitableForPool := w.Limited || w.IsUpdate || op.Kind == model.Disable
		isUnsuitableForCNAME := w.IsUpdate || (w.Shared && hasDisabled)
		takesSeveralRecords := w.via == viaAPI || w.IsUpdate || op.Kind == model.Replace

		switch {
		case r.View != "" && w.via != viaCommand,
			r.Type == "POOL" && isUnsuitableForPool,
			isSingle && op.Kind == model.Add && !slices.Equal(append(e.zones[apex].Served(r.Set), r.Data)[:1], op.Data),
			r.Type == "CNAME" && isUnsuitableForCNAME,
			op.Kind == model.Comment && (w.Limited || apex == reverseZone),
			op.Kind == model.SetTTL && (apex == reverseZone || len(e.zones[apex].Served(r.Set)) == 0):
			continue
		case op.Kind == model.Delete || op.Kind == model.SetTTL:
			op.Data = nil
		case op.Kind == model.Comment:
			op.Data[0] = pick(e, "", "first", "second")
		case !isSingle && takesSeveralRecords && e.oneIn(3):
			if second := e.randomData(apex, r.Type); second != r.Data {
				op.Data = append(op.Data, second)
			}
		}

		if host, ok := e.targets[op.Name]; ok && op.Type == "PTR" {
			op.RemovesAutomatic = op.Kind == model.Delete || (op.Kind == model.Remove && slices.Contains(op.Data, host.Name))
		}
		return op
	}
}

// randomOps returns the operations of a request: on different RRsets, with the deletions first. An
// update can also replace an RRset by a deletion and an addition.
func (e *episode) randomOps(w writer, apex string) []model.Op {
	ops := []model.Op{e.randomOp(w, apex)}
	if w.via == viaCommand || ops[0].Kind == model.Comment {
		return ops
	}
	if w.IsUpdate && ops[0].Kind == model.Add && e.oneIn(2) {
		return []model.Op{{Kind: model.Delete, Set: ops[0].Set, WithDisabled: w.removesDisabled()}, ops[0]}
	}
	for range pick(e, 0, 0, 1, 2) {
		op := e.randomOp(w, apex)
		switch {
		case op.Kind == model.Comment || slices.ContainsFunc(ops, func(o model.Op) bool { return writtenSet(o) == writtenSet(op) }):
		case op.Kind == model.Delete:
			ops = slices.Insert(ops, 0, op)
		default:
			ops = append(ops, op)
		}
	}
	return ops
}

// writtenSet returns the RRset that an operation changes in responses.
func writtenSet(op model.Op) model.Set {
	if op.Type == "POOL" {
		op.Type = "A"
	}
	return op.Set
}

// addDeadline sometimes gives a request a lease, or makes it wait for confirmation.
func (e *episode) addDeadline(w *writer, apex string, ops []model.Op) {
	z := e.zones[apex]
	first := ops[0]
	writesRecords := first.Kind == model.Add || first.Kind == model.Replace
	canLease := !w.IsUpdate && first.View == "" && writesRecords
	isLeased := z.Has(func(r model.Record, v model.Value) bool {
		return v.Lease != nil && slices.ContainsFunc(ops, func(op model.Op) bool { return op.Set == r.Set })
	})
	allowsShortLease := !isLeased && !e.restored && !e.endsPending

	switch {
	case canLease && allowsShortLease && e.oneIn(16):
		w.expires = shortTime
		w.LeaseEnd = e.now + 1
		e.startShortTime()
	case canLease && e.oneIn(4):
		hours := imposedHours + 1 + e.steps // later than all earlier leases
		w.expires = time.Duration(hours) * time.Hour
		w.LeaseEnd = longLeaseBase + hours
	case w.undoesOwnChanges() && e.pending == nil && e.oneIn(6):
		if after, _ := z.Write(w.Writer, ops); after.Equal(z) {
			return // there is nothing to confirm
		}
		w.confirm = time.Hour
		if !e.isRunning() && e.oneIn(8) {
			w.confirm = shortTime
			e.endsPending = true
			e.startShortTime()
		}
	}
}

// startShortTime is called before a request that starts a short deadline.
func (e *episode) startShortTime() {
	if !e.isRunning() {
		e.first = time.Now().Add(shortTime)
		e.endStep = e.steps + 1 + e.random.IntN(stepsBeforeEnd+1)
	}
}

// dump is a zone file, and its content.
type dump struct {
	text    string
	content model.Zone
}

// randomFile returns an earlier dump of a zone, or a valid file that resembles the zone.
func (e *episode) randomFile(apex string) dump {
	if d, ok := e.dumps[apex]; ok && e.oneIn(3) {
		return d
	}
	file := model.NewZone()
	add := func(r model.Record, ttl int) {
		file, _ = file.Write(model.Writer{}, []model.Op{{Kind: model.Add, Set: r.Set, TTL: ttl, Data: []string{r.Data}}})
	}
	current := e.zones[apex].File()
	for _, r := range sortedRecords(current) {
		if !e.oneIn(6) {
			add(r, current.Records[r].TTL)
		}
	}
	for range e.random.IntN(3) {
		add(e.randomRecord(apex), pick(e, 60, 300))
	}
	var text strings.Builder
	text.WriteString(fileHeader)
	for _, r := range sortedRecords(file) {
		fmt.Fprintf(&text, "%s %d %s %s\n", ownerName(r.Set), file.Records[r].TTL, r.Type, r.Data)
	}
	return dump{text.String(), file}
}
