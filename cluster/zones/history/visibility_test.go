package history_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestUndoOfAnEarlierReleaseIsFilteredForItsReader(t *testing.T) {
	for _, level := range []uint16{record.AttributionLevel - 1, record.AttributionLevel} {
		z := newSharedZoneAt(t, level)
		undo := record.Change{
			By: "dan", Undoes: "#5", Reason: record.UndoReason("change 5", "but for www.hidden.test A (bob: merger), of ann"),
			Ops: z.ops("+www.z.test. 60 A 192.0.2.1"),
		}
		undo, _ = undo.AtLevel(level)
		require.Equal(t, record.OK, z.Apply(undo)[0].Status, "level %d", level)
		z.RaiseLevel(record.LatestLevel())

		entry := z.history()[0]
		require.Contains(t, entry.By+entry.Reason, "hidden", "level %d", level)
		history.Visibility(func(zone record.Name, _ record.OwnerID) bool { return zone == z.apex }).Entry(&entry)

		assert.Contains(t, entry.By+entry.Reason, "undo change 5", "level %d", level)
		assert.NotRegexp(t, "hidden|bob|merger", entry.By+entry.Reason, "level %d", level)
	}
}

func TestDescriptionOfUndoIsFilteredForItsReader(t *testing.T) {
	z := newSharedZone(t)
	z.LoadText("$ORIGIN hidden.test.\n@" + apexData)
	submit := func(c record.Change) {
		c, _ = c.AtLevel(record.LatestLevel())
		require.Equal(t, record.OK, z.Apply(c)[0].Status)
	}

	set := func(by, reason, address string, names ...string) {
		c := record.Change{By: by, Reason: reason}
		for _, name := range names {
			c.Ops = append(c.Ops, storetest.Op(t, record.OpReplaceRRset, name+" 60 A "+address))
		}
		submit(c)
	}

	undo := func(number uint64) history.Plan {
		v := z.View()
		defer v.Close()
		c, _ := history.FindChange(v, number)
		plan, err := (&history.Restorer{View: v}).UndoChange(&c)
		require.NoError(t, err)
		plan.Change.By = "dan"
		plan.Change.Reason = record.JoinReasons(plan.Change.Reason, "oops")
		submit(plan.Change)
		return plan
	}

	set("ann", "", "192.0.2.9", "a.z.test.", "b.z.test.", "www.hidden.test.")
	set("ann", "move", "192.0.2.1", "a.z.test.", "b.z.test.", "www.hidden.test.")
	change := z.history()[0].Change
	set("bob", "merger", "192.0.2.2", "www.hidden.test.")
	set("carol", "repair", "192.0.2.2", "b.z.test.")
	plan := undo(change)
	undo(z.history()[0].Change)

	check := func(what, got string, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if unwanted, ok := strings.CutPrefix(text, "!"); ok {
				assert.NotContains(t, got, unwanted, what)
			} else {
				assert.Contains(t, got, text, what)
			}
		}
	}

	shown := func(sees history.Visibility) (text string) {
		for _, e := range z.history()[:2] {
			sees.Entry(&e)
			text += e.By + " " + e.Reason + "\n"
		}
		return text
	}

	oneZone := history.Visibility(func(zone record.Name, _ record.OwnerID) bool { return zone == z.apex })
	ownChanges := history.Visibility(func(_ record.Name, owner record.OwnerID) bool { return owner == "token:k8s" })
	check("one zone", shown(oneZone), fmt.Sprint("dan: undo change ", change), "!hidden", "!bob", "!merger")
	check("own changes", shown(ownChanges), "!hidden", "!z.test", "!ann", "!bob", "!carol")
	check("all zones", shown(nil), "but for b.z.test A (carol: repair), www.hidden.test A (bob: merger), of ann: move: oops")
	check("the response", fmt.Sprint(oneZone.Omissions(plan.Omissions).NotUndone), "A (carol: repair)", "no access", "!hidden")

	check("one zone", shown(oneZone), "b.z.test A (carol: repair)", "of ann: move: oops")
	check("the stored reason", plan.Change.Reason, "!hidden", "!ann")
}

func TestEndedLeasesOfHiddenZonesAreNotCounted(t *testing.T) {
	z := newSharedZone(t)
	z.LoadText("$ORIGIN hidden.test.\n@" + apexData)
	leased := z.change("lease=5")
	removal := z.change("force")

	for _, name := range []string{"a.z.test.", "a.hidden.test.", "b.hidden.test."} {
		leased.Ops = slices.Insert(leased.Ops, 0, storetest.Op(t, record.OpAdd, name+" 60 A 192.0.2.1"))
		removal.Ops = slices.Insert(removal.Ops, 0, storetest.Op(t, record.OpRemove, name+" 60 A 192.0.2.1"))
	}

	z.mustApply(leased.Ops...)
	z.mustApply(removal.Ops...)
	z.run("wait")
	oneZone := history.Visibility(func(zone record.Name, _ record.OwnerID) bool { return zone == z.apex })

	plan, err := z.undo(z.history()[0].Change, "force")

	require.NoError(t, err)
	assert.Equal(t, 3, plan.EndedLeases)
	assert.Equal(t, 1, oneZone.Omissions(plan.Omissions).EndedLeases)
}
