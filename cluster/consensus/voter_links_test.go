package consensus

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestLinkIsLastingAfterThreeEqualChecks(t *testing.T) {
	for checks, want := range map[string]Link{ // one character per interval; a space is a pause of the node
		"": {}, "++": {Works: true}, "+++": {Works: true, Lasting: true}, "+--": {}, "---": {Lasting: true},
		"---+": {Works: true}, "+++ +": {Works: true}, "+++  ": {Works: true},
	} {
		l := voterLinks{byPeer: map[string]linkState{}}
		now := time.Now()
		for i, result := range checks {
			if result != ' ' {
				l.record("1", now.Add(time.Duration(i+1-len(checks))*measureInterval), result == '+')
			}
		}
		l.record("1", now.Add(-time.Hour), false) // an early check that times out late
		if got := l.report([]raft.Server{{ID: "1"}})["1"]; got.Works != want.Works || got.Lasting != want.Lasting {
			t.Errorf("%q: got %+v, want %+v", checks, got, want)
		}
	}
}
