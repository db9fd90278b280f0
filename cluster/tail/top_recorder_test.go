package tail

import (
	"fmt"
	"testing"
	"time"
)

func TestTopHistoryIsBoundedAndExpires(t *testing.T) {
	for _, keep := range []time.Duration{time.Hour, 3 * time.Hour} {
		h := topHistory{keep: keep}
		now := time.Unix(1e9, 0)
		for i := range 100 {
			lists := TopLists{Since: now, Queries: 1, Names: []TopEntry{{"frequent.test.", 5}}}
			for j := range maxWindowKeys - 1 {
				lists.Names = append(lists.Names, TopEntry{fmt.Sprint(i, ".", j), 1})
			}
			now = now.Add(shortWindow)
			h.add(lists)
			h.expire(now)
			for _, w := range append(h.windows(time.Hour, now), h.long...) {
				if now.Sub(w.Since) > keep || len(w.Names) > maxWindowKeys {
					t.Fatalf("keep %v: a window is %v old and has %d names", keep, now.Sub(w.Since), len(w.Names))
				}
			}
		}
		hour := CombineTopLists(h.windows(time.Hour, now), 1)
		if hour.Queries != 12 || len(h.short) != 12 || hour.Names[0] != (TopEntry{"frequent.test.", 60}) {
			t.Errorf("keep %v, last hour: %+v", keep, hour)
		}
		week := CombineTopLists(h.windows(168*time.Hour, now), 1)
		age := now.Sub(week.Since)
		if age <= keep-time.Hour || week.Queries != uint64(age/shortWindow) || week.Names[0].Queries != 5*week.Queries {
			t.Errorf("keep %v, last week: %+v", keep, week)
		}
	}
}

func TestTopCountsAreScaledByTheSample(t *testing.T) {
	r := TopRecorder{sample: 10, sampled: 3, current: newTopCounters()}
	r.current.names["\x01a\x00"] = 3
	r.current.clients["192.0.2.1"] = 2
	if got := r.currentLists(); got.Queries != 30 || got.Names[0] != (TopEntry{"a.", 30}) || got.Clients[0] != (TopEntry{"192.0.2.1", 20}) {
		t.Errorf("got %+v", got)
	}
}
