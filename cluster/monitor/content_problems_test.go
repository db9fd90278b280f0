package monitor

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/consensus"
)

func TestOnlyARefutedNodeIsToBeEmptied(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		diverged   uint64
		content    consensus.ContentStatus
		code, next string
	}{
		{0, consensus.ContentStatus{Index: 9, Outcome: "equal"}, "", ""},
		{9, consensus.ContentStatus{Index: 5, Outcome: "equal"}, "node_diverged", "move the data directory away"},
		{9, consensus.ContentStatus{Index: 9, Outcome: "differs"}, "node_diverged", "wait"},
		{9, consensus.ContentStatus{Index: 9, Outcome: "differs", Obstacle: "it was repaired"}, "node_diverged", "data directory away"},
		{0, consensus.ContentStatus{Index: 9, Outcome: "undecided"}, "data_in_doubt", "start all voters"},
		{0, consensus.ContentStatus{Index: 9, Outcome: "damaged"}, "data_in_doubt", "systemctl restart"},
		{0, consensus.ContentStatus{Index: 9, Outcome: "damaged", Mark: "/my data/mark"}, "data_in_doubt", "sudo rm '/my data/mark'"},
	} {
		var l problemList
		st := StatusOf(consensus.Status{ID: "a", Diverged: tt.diverged, Content: tt.content})
		l.addNode(&st)
		if tt.code == "" && len(l) == 0 {
			continue
		}
		if len(l) != 1 || l[0].Code != tt.code {
			t.Fatalf("%+v: %+v, want %s", tt.content, l, tt.code)
		}
		if !strings.Contains(l[0].Next, tt.next) || !strings.Contains(l[0].Cause, tt.content.Obstacle) {
			t.Errorf("%+v: %+v, want %s with %q", tt.content, l, tt.code, tt.next)
		}
	}
}
