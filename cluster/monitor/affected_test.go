package monitor

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
)

func problemsOfLeader(n NodeStatus) []Problem {
	n.ID = "a"
	n.Role = "leader"
	n.Leader = "a"
	return Problems(ClusterStatus{Responder: "a", Nodes: []NodeStatus{Shorten(n)}}, time.Now())
}

func TestProblemsNameTheirPools(t *testing.T) {
	for _, tt := range []struct {
		named, problems int
		last            string
	}{
		{0, 1, "pools with healthy"},
		{1, 1, "p0.a.test. is on its standby"},
		{nodestatus.MaxAffected + 2, nodestatus.MaxAffected + 1, "2 more"},
	} {
		c := Conditions{PoolsInLastGroup: max(1, tt.named)}
		for i := range tt.named {
			c.Affected.Standby.AddIf(true, Affected{Zone: "a.test.", Name: fmt.Sprintf("p%d.a.test.", i)})
		}
		got := problemsOfLeader(NodeStatus{Conditions: c})
		require.Len(t, got, tt.problems, "%d named pools", tt.named)
		assert.Regexp(t, "^"+regexp.QuoteMeta(tt.last), got[len(got)-1].Cause, "%d named pools", tt.named)
	}
}

func TestOneCauseMakesOneGroup(t *testing.T) {
	n := NodeStatus{NotRefreshed: 2, Conditions: Conditions{ExpiredZones: 2}}
	for _, zone := range []string{"a.test.", "b.test."} {
		n.RefreshErrors = append(n.RefreshErrors, secondary.Failure{Zone: zone})
		n.Conditions.Affected.Expired.AddIf(true, Affected{Zone: zone})
	}

	problems := problemsOfLeader(n)

	require.Len(t, problems, 4)
	assert.Equal(t, problems[2].Group, problems[0].Group)
	assert.Equal(t, problems[3].Group, problems[1].Group)
	assert.NotEqual(t, problems[1].Group, problems[0].Group)
}
