package history_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// wholeJournal is a view for which package history reads all diffs, as for the views of other programs.
type wholeJournal struct{ *store.View }

// answers returns the results of all questions about the last changes of the zone.
func (z *sharedZone) answers(view store.Reader, changes int) map[string]any {
	stored := z.View()
	zone, _ := stored.FindZone(z.apex)
	r := history.Restorer{View: view, Now: z.now()}
	out := map[string]any{}
	add := func(question string, result any, err error) { out[question] = []any{result, fmt.Sprint(err)} }

	for entry := range stored.Recent(z.apex) {
		if change, err := history.FindChange(view, entry.Change()); err == nil {
			plan, err := r.UndoChange(&change)
			add(fmt.Sprint("undo ", change.Number), plan, err)
		}

		plan, err := r.Rollback(zone, entry.To, "", false)
		add(fmt.Sprint("rollback ", entry.To), plan, err)
		lines, err := history.DiffLines(view, zone, entry.To-1, zone.Serial)
		add(fmt.Sprint("diff ", entry.To-1), lines, err)
		add(fmt.Sprint("history ", changes), slices.Collect(history.OfZone(view, z.apex, changes, changes%2 == 0)), nil)

		changes--
		if changes == 0 {
			break
		}
	}
	return out
}

// tryLoad replaces the content of the zone with one record, regardless of owners.
func (z *sharedZone) tryLoad(line string) {
	id := record.LoadID{1, byte(z.Current().Index)}
	ops := []record.Op{record.BeginLoadOp(id, z.apex)}
	for _, set := range storetest.RRsets(z.t, "$ORIGIN z.test.\n@"+apexData+line+"\n") {
		ops = append(ops, record.LoadAddOp(id, set.Name, set.Type, set.TTL, set.Data...))
	}
	z.apply(record.Change{Ops: append(ops, record.CommitLoadOp(id, z.apex, 0), record.OverrideAllOp())})
}

// randomStep tries a change of few names, an undo of a recent change, or an interruption of the journal.
func (z *sharedZone) randomStep(random *rand.Rand) {
	host := fmt.Sprint("h", random.IntN(2))
	address := fmt.Sprintf("%s %d A 192.0.2.%d", host, 60<<random.IntN(3), random.IntN(3))
	isSigned := z.View().ZoneSetting(z.apex, record.ZoneDNSSEC) != nil

	switch kind := random.IntN(40); {
	case kind < 22:
		verb := []string{"add ", "add ", "set ", "remove ", "owner=git; add ", "confirm; add ", "disable "}[random.IntN(7)]
		z.apply(z.change(verb + address))
	case kind < 25:
		z.apply(z.change(fmt.Sprint("comment ", host, " text", random.IntN(3))))
	case kind < 36:
		recent := slices.Collect(z.View().Recent(z.apex))
		change, err := history.FindChange(z.View(), recent[random.IntN(min(6, len(recent)))].Change())
		if err != nil || change.Parts[0].Again {
			return
		}
		if plan, err := (&history.Restorer{View: z.View(), Now: z.now()}).UndoChange(&change); err == nil {
			z.apply(plan.Change)
		}
	case kind == 36:
		z.Must(record.DeleteZoneOp(z.apex))
		z.Must(record.UndeleteZoneOp(z.apex, 0))
	case kind == 37:
		z.tryLoad(address)
	case isSigned:
		z.Must(record.DeleteZoneSettingOp(z.apex, record.ZoneDNSSEC))
	default:
		z.Must(record.SetZoneSettingOp(z.apex, record.ZoneDNSSEC, []byte("on")))
	}
}

func TestEndOfTheJournalGivesTheSameAnswersAsAllOfIt(t *testing.T) {
	seed := testenv.Seed(1)
	random := rand.New(rand.NewPCG(seed, 0))
	for episode := range 4 {
		z := newSharedZone(t)
		z.run("add a 60 A 192.0.2.1", "add b 60 A 192.0.2.1", "add c 60 A 192.0.2.1", "add d 60 A 192.0.2.1", "add e 60 A 192.0.2.1")
		z.run("add f 60 A 192.0.2.1") // so that no step undoes the creation

		for step := range 50 {
			z.randomStep(random)

			want := z.answers(wholeJournal{z.View()}, 4)
			for question, got := range z.answers(z.View(), 4) {
				require.Equal(t, want[question], got, "seed %d, episode %d, step %d: %s", seed, episode, step, question)
			}
		}
	}
}

// The TTL that change 3 found is that of change 2, which was undone later.
func TestUndoReadsEarlierChangesThatWereUndoneLater(t *testing.T) {
	z := newSharedZone(t)
	z.run("add www 60 A 192.0.2.1")
	longTTL := z.apply(z.change("add www 86400 A 192.0.2.2"))
	z.run("add x 60 A 192.0.2.1", "add y 60 A 192.0.2.1")
	removal := z.apply(z.change("remove www 60 A 192.0.2.1"))

	for _, number := range []uint64{longTTL.Change, removal.Change} {
		change, err := history.FindChange(z.View(), number)
		require.NoError(t, err)
		plan, err := (&history.Restorer{View: z.View(), Now: z.now()}).UndoChange(&change)
		require.NoError(t, err)
		require.Equal(t, record.OK, z.apply(plan.Change).Status)
	}

	assert.Contains(t, z.content(), "www 60 192.0.2.1")
}

// Allocations stand for the work, since they do not depend on the load of the host.
func TestCostOfRecentChangesDoesNotGrowWithTheJournal(t *testing.T) {
	z := newSharedZone(t)
	cost := func(changes int) float64 {
		for i := range changes {
			z.run(fmt.Sprintf("set www 60 A 192.0.%d.%d", i/256, i%256))
		}
		return testing.AllocsPerRun(1, func() {
			view := z.View()
			z.answers(view, 3)
			list, _ := history.List(view, history.Filter{Zone: z.apex, Limit: 3})
			last := slices.Collect(list)[2]

			selection := history.Selection{Numbers: []uint64{last.Change}, FromChange: last.Change, IsAutomatic: history.IsAutomaticAuthor}
			selection.MayUndo = func(*store.JournalEntry) bool { return true }
			selected := history.Select(view, &selection)
			secured := history.Secure(view).With(view)
			_, _ = (&history.Restorer{View: secured}).UndoChange(selected.Changes[0]) // a conflict needs the same reads
			selected.Differences(secured, &selection, func(record.Name) bool { return true })
		})
	}

	short := cost(10)
	long := cost(200)

	assert.InEpsilon(t, short, long, 0.05)
}

func TestSerialThatOccursTwiceIsRefusedHoweverFarBack(t *testing.T) {
	z := newSharedZone(t)
	transfer := func(serial int) {
		id := record.LoadID{2, byte(z.Current().Index)}
		ops := []record.Op{record.BeginLoadOp(id, z.apex).WithFlags(record.OpTransferred)}
		text := fmt.Sprintf("$ORIGIN z.test.\n@ 300 SOA ns h %d 3600 600 86400 60\n@ 300 NS ns\nh%d 60 A 192.0.2.1\n", serial, id[1])
		for _, set := range storetest.RRsets(t, text) {
			ops = append(ops, record.LoadAddOp(id, set.Name, set.Type, set.TTL, set.Data...))
		}
		z.Must(append(ops, record.CommitLoadOp(id, z.apex, 0).WithFlags(record.OpTransferred))...)
	}
	z.Must(record.SetZoneSettingOp(z.apex, record.ZoneSecondary, []byte("primaries")))
	for _, serial := range []int{7, 8, 2, 3, 4, 5, 6, 7, 9} {
		transfer(serial)
	}
	zone, _ := z.View().FindZone(z.apex)

	_, err := history.Between(z.View(), zone, 7, 9)

	assert.ErrorContains(t, err, "had serial 7 several times")
}
