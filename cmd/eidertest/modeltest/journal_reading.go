package modeltest

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// comparedChanges is the number of changes of each zone that compareJournalReadings looks at.
const comparedChanges = 12

// wholeJournal is a view for which package history reads all diffs, as for the views of other programs.
type wholeJournal struct{ *store.View }

// compareJournalReadings checks that the end of each journal leads to the same undos, rollbacks, differences
// and lists as the whole journal.
func (e *episode) compareJournalReadings() {
	path := filepath.Join(e.Dir, "journals")
	e.mustRun("backup", path)
	defer os.Remove(path)

	file, err := backup.Open(path, e.Dir)
	must(err)
	defer file.Close()

	view := file.Store.View()
	defer view.Close()

	now := time.Now()
	for zone := range view.Zones() {
		count := 0
		for entry := range view.Recent(zone.Apex) {
			count++
			if count > comparedChanges {
				break
			}

			got := readJournal(view, zone, &entry, count, now)
			want := readJournal(wholeJournal{view}, zone, &entry, count, now)
			if !reflect.DeepEqual(got, want) {
				failf("the end of the journal of %s gives other results for change %d:\n%+v\nwant\n%+v", zone.Apex, entry.Change(), got,
					want)
			}
		}
	}
}

// readJournal returns the results and errors of the questions about one of the last count changes of a zone.
func readJournal(view store.Reader, zone record.Zone, entry *store.JournalEntry, count int, now time.Time) []any {
	r := history.Restorer{View: view, Now: now, SettingName: zoneconfig.SettingKey}
	rollback, rollbackErr := r.Rollback(zone, entry.To, "", false)
	diff, diffErr := history.DiffLines(view, zone, entry.To, zone.Serial)
	list := slices.Collect(history.OfZone(view, zone.Apex, count, count%2 == 0))

	var undo history.Plan
	change, undoErr := history.FindChange(view, entry.Change())
	if undoErr == nil {
		undo, undoErr = r.UndoChange(&change)
	}
	return []any{undo, rollback, diff, list, fmt.Sprint(undoErr, rollbackErr, diffErr)}
}
