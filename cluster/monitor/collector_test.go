package monitor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store"
)

// Rates cover the last rateWindow seconds, although more samples are stored for the latency.
func TestRatesCoverTheRateWindow(t *testing.T) {
	var total uint64
	c := Collector{
		Reader:  func() store.Reader { return nil },
		Queries: func() uint64 { return total },
		Traffic: func() Traffic {
			return Traffic{Rcodes: map[string]uint64{"NOERROR": total}, Latency: []uint64{0, total}}
		},
	}

	for second := range 2 * latencyWindow {
		total += 5
		if second < 2*latencyWindow-rateWindow {
			total += 1000
		}
		c.addSample(time.Unix(int64(second), 0))
	}

	var st NodeStatus
	c.Fill(&st)

	assert.Equal(t, total, st.Queries)
	assert.EqualValues(t, 5, st.QueriesPerSecond)
	assert.EqualValues(t, 5, st.Rcodes["NOERROR"])
	assert.Equal(t, 1.5e-6, st.LatencyP50)
	assert.Len(t, c.samples, latencyWindow+1)
}
