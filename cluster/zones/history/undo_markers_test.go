package history_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
			{rule: "both are removed", before: "", change: both, notUndone: 0},
			{
				rule:      "both are restored",
				before:    both,
				change:    "remove " + a1 + "; remove " + marker + "; force",
				address:   www1 + " x",
				hasMarker: true,
				notUndone: 0,
			},
			{
				rule:      "a marker stays with a changed record",
				before:    "",
				change:    mail + both,
				later:     "set " + a2 + own,
				address:   www2 + " x",
				hasMarker: true,
				notUndone: 1,
			},
			{
				rule:      "a marker stays with an added record",
				before:    "",
				change:    mail + both,
				later:     "add " + a2 + own,
				address:   www2 + " x",
				hasMarker: true,
				notUndone: 1,
			},
			{
				rule:      "it does not stay with records of others",
				before:    "",
				change:    mail + both,
				later:     "add " + a2,
				address:   www2,
				notUndone: 0,
			},
			{
				rule:      "a marker of an older record is removed",
				before:    "add " + a1 + own,
				change:    "add " + marker + own,
				address:   www1 + " x",
				notUndone: 0,
			},
			{
				rule:      "a record is restored next to its marker",
				before:    both,
				change:    "set " + a2 + "; force",
				address:   www1 + " x",
				hasMarker: true,
				notUndone: 0,
			},
			{
				rule:      "it is not restored without it",
				before:    both,
				change:    "set " + a2 + "; force",
				later:     "remove " + marker + own,
				notUndone: 1,
			},
		} {
			t.Run(marker+", "+tt.rule, func(t *testing.T) {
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

				require.NoError(t, err)
				address := strings.Trim(strings.Replace(z.content(), listed, "", 1), ", ")
				assert.Equal(t, tt.address, address)
				assert.Equal(t, tt.hasMarker, strings.Contains(z.content(), listed), "whether the marker exists")
				assert.Len(t, plan.NotUndone, tt.notUndone)
			})
		}
	}
}
