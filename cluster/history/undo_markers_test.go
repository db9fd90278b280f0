package history_test

import (
	"strings"
	"testing"
)

func TestUndoLeavesNoRecordWithoutItsMarker(t *testing.T) {
	const mail, own = "add mail 60 A 192.0.2.9; ", "; owner=x"
	for marker, listed := range map[string]string{
		"www 60 DHCID AAIB":                  "www 60 AAIB x",
		"a-www 60 TXT heritage=external-dns": `a-www 60 "heritage=external-dns" x`,
	} {
		both := "add " + a1 + "; add " + marker + own
		for _, tt := range []struct {
			rule, before, change, later string
			address                     string
			hasMarker                   bool
			notUndone                   int
		}{
			{"both are removed", "", both, "", "", false, 0},
			{"both are restored", both, "remove " + a1 + "; remove " + marker + "; force", "", www1 + " x", true, 0},
			{"a marker stays with a changed record", "", mail + both, "set " + a2 + own, www2 + " x", true, 1},
			{"a marker stays with an added record", "", mail + both, "add " + a2 + own, www2 + " x", true, 1},
			{"it does not stay with records of others", "", mail + both, "add " + a2, www2, false, 0},
			{"a marker of an older record is removed", "add " + a1 + own, "add " + marker + own, "", www1 + " x", false, 0},
			{"a record is restored next to its marker", both, "set " + a2 + "; force", "", www1 + " x", true, 0},
			{"it is not restored without it", both, "set " + a2 + "; force", "remove " + marker + own, "", false, 1},
		} {
			z := newSharedZone(t)
			if tt.before != "" {
				z.run(tt.before)
			}
			z.run(tt.change)
			number := z.history()[0].Change
			if tt.later != "" {
				z.run(tt.later)
			}
			plan, err := z.undo(number, "force")
			address := strings.Trim(strings.Replace(z.content(), listed, "", 1), ", ")
			if err != nil || address != tt.address || strings.Contains(z.content(), listed) != tt.hasMarker ||
				len(plan.NotUndone) != tt.notUndone {
				t.Errorf("%s, %s: %v, not undone: %q, got %s", marker, tt.rule, err, plan.NotUndone, z.content())
			}
		}
	}
}
