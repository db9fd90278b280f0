package scheduling

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// Tickers that were started at different times tick simultaneously.
func TestTickersAreSynchronized(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		epoch = time.Now()
		var tickers []*Ticker
		for i := range 5 {
			time.Sleep(time.Duration(i) * 17 * time.Millisecond)
			tickers = append(tickers, NewTicker(250*time.Millisecond))
		}

		for range 8 {
			for _, k := range tickers {
				assert.Zero(t, (<-k.C).Sub(epoch)%(250*time.Millisecond), "offset from the common interval")
			}
		}

		for _, k := range tickers {
			k.Stop()
		}
		time.Sleep(time.Second)
		assert.Empty(t, tickers[0].C, "a stopped ticker still ticks")
	})
}
