package apply_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestLeasedReplacementCountsAsRemoval(t *testing.T) {
	// The zone has 10 RRsets that count, so the guard allows two removals. Each step is applied to
	// eight names in turn. A step with the prefix "leased" has a lease.
	tests := map[string]struct {
		level    uint16
		steps    []string
		accepted int // number of names for which all steps succeed
	}{
		"replacement":                {level: 7, steps: []string{"leased replace %s 60 A 192.0.2.2"}, accepted: 2},
		"as in the releases":         {level: 6, steps: []string{"leased replace %s 60 A 192.0.2.2"}, accepted: 8},
		"the same record":            {level: 7, steps: []string{"leased clear %[1]s A; add %[1]s 60 A 192.0.2.1"}, accepted: 2},
		"a pool":                     {level: 7, steps: []string{"leased replace %s 60 POOL 192.0.2.1"}, accepted: 2},
		"addition, then removal":     {level: 7, steps: []string{"leased add %s 60 A 192.0.2.2", "remove %s A 192.0.2.1"}, accepted: 2},
		"removal, then addition":     {level: 7, steps: []string{"clear %s A", "leased add %s 60 A 192.0.2.2"}, accepted: 2},
		"counted once":               {level: 7, steps: []string{"leased replace %s 60 A 192.0.2.2", "clear %s A"}, accepted: 2},
		"a permanent record remains": {level: 7, steps: []string{"leased add %s 60 A 192.0.2.2"}, accepted: 8},
		"permanent again":            {level: 7, steps: []string{"leased replace %s 60 A 192.0.2.2", "add %s 60 A 192.0.2.2"}, accepted: 8},
		"override":                   {level: 7, steps: []string{"leased replace %s 60 A 192.0.2.2; force"}, accepted: 8},
		"a leased challenge":         {level: 7, steps: []string{"leased add %s 60 TXT x", "clear %s TXT"}, accepted: 8},
	}

	for rule, tt := range tests {
		t.Run(rule, func(t *testing.T) {
			s := storetest.NewAt(t, tt.level)
			text := "$ORIGIN example.org.\n$TTL 60\n@ SOA ns.test. admin 1 1 1 1 1\n@ NS ns.test.\n"
			for i := range 9 {
				text += fmt.Sprintf("h%d A 192.0.2.1\n", i)
			}
			s.LoadText(text)
			s.Must(guard(ownedApex, 30))

			accepted := 0
			for i := range 8 {
				refused := false
				for _, step := range tt.steps {
					var w record.Writer
					step, isLeased := strings.CutPrefix(step, "leased ")
					if isLeased {
						w = record.Writer{Lease: 100, Start: 1000}
					}

					res := applyAs(s, w, ownerOps(t, fmt.Sprintf(step, fmt.Sprint("h", i))))
					refused = refused || res.Cause == record.CauseGuard
				}

				if !refused {
					accepted++
				}
			}

			assert.Equal(t, tt.accepted, accepted)
		})
	}
}

func TestLoadThatLeavesLeasedRecordsCountsAsRemoval(t *testing.T) {
	s := storetest.New(t)
	s.Must(loadOps(t, 1, "a 60 A 192.0.2.1", "b 60 A 192.0.2.1")...)
	s.Must(guard(ownedApex, 30))
	applyAs(s, record.Writer{Lease: 100, Start: 1000}, ownerOps(t, "add a 60 A 192.0.2.2; add b 60 A 192.0.2.2"))

	res := applyAs(s, record.Writer{}, loadOps(t, 2, "a 60 A 192.0.2.2", "b 60 A 192.0.2.2"))

	assert.Equal(t, record.CauseGuard, res.Cause)
}
