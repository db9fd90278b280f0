package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
)

func TestKeyIsReportedAfterAnHourOfRefusalsAtAllNodes(t *testing.T) {
	at := func(minute int) time.Time { return time.Date(2027, 1, 4, 12, minute, 0, 0, time.UTC) }
	accepted := func(minute int) access.KeyOutcome { return access.KeyOutcome{Key: "k8s.", Last: at(minute)} }
	refused := func(first, last int) access.KeyOutcome {
		return access.KeyOutcome{Key: "k8s.", RefusedSince: at(first), Last: at(last), Why: "from 192.0.2.9: BADSIG"}
	}

	tests := []struct {
		name       string
		atNodes    []access.KeyOutcome
		isReported bool
	}{
		{name: "an hour", atNodes: []access.KeyOutcome{refused(0, 60)}, isReported: true},
		{name: "less than an hour", atNodes: []access.KeyOutcome{refused(0, 59)}},
		{name: "two nodes make one problem", atNodes: []access.KeyOutcome{refused(0, 60), refused(5, 70)}, isReported: true},
		{name: "another node has accepted since", atNodes: []access.KeyOutcome{refused(0, 60), accepted(61)}},
		{name: "another node has accepted within the hour", atNodes: []access.KeyOutcome{refused(0, 90), accepted(31)}},
		{name: "another node has accepted before that", atNodes: []access.KeyOutcome{refused(0, 90), accepted(30)}, isReported: true},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			nodes := make([]NodeStatus, len(tt.atNodes))
			for i, o := range tt.atNodes {
				nodes[i].Conditions.KeyOutcomes = []access.KeyOutcome{o}
			}

			var l problemList
			l.addRefusedKeys(nodes)

			if !tt.isReported {
				assert.Empty(t, l)
				return
			}
			require.Len(t, l, 1)
			assert.Equal(t, "updates_refused", l[0].Code)
			assert.Regexp(t, `key k8s\. .* from 192.0.2.9: BADSIG`, l[0].Cause)
		})
	}
}
