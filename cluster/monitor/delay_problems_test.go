package monitor

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/consensus"
)

func TestLastingDelaysNameTheNode(t *testing.T) {
	t.Parallel()
	for delays, want := range map[consensus.Delays]string{
		{BehindSeconds: 29, StuckSeconds: 29, CommitSeconds: 19}: "",

		{BehindSeconds: 90, StuckSeconds: 29}: "node_catching_up at a",
		{BehindSeconds: 30, StuckSeconds: 30}: "node_stuck at a",
		{CommitSeconds: 20}:                   "leader_stuck at a",
		{CannotForward: true}:                 "forwarding_failed at a",
		{SlowSyncMS: 900}:                     "disk_slow at a",
	} {
		var l problemList
		st := StatusOf(consensus.Status{ID: "a", Delays: delays})
		l.addNode(&st)
		got := ""
		for _, p := range l {
			got += p.Code + " at " + p.Node
		}
		assert.Equal(t, want, got, "%+v", delays)
	}
}
