package core_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// recordChange adds or removes one record.
type recordChange struct {
	record int
	add    bool
}

// recordModel models a record that either exists or not. The output is the first word of the
// response line. An operation with an unknown outcome may or may not have been applied.
var recordModel = porcupine.NondeterministicModel{
	Init: func() []any { return []any{false} },
	Step: func(state, input, output any) []any {
		exists := state.(bool)
		in := input.(recordChange)
		out := output.(string)
		switch {
		case out == "unknown":
			return []any{exists, in.add}
		case out == "not done":
			return []any{exists}
		case in.add && out == "OK" && !exists, in.add && out == "UNCHANGED" && exists,
			!in.add && out == "OK" && exists, !in.add && out == "NOT-FOUND" && !exists:
			return []any{in.add}
		}
		return nil
	},
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byRecord := map[int][]porcupine.Operation{}
		for _, o := range history {
			r := o.Input.(recordChange).record
			byRecord[r] = append(byRecord[r], o)
		}
		var out [][]porcupine.Operation
		for _, h := range byRecord {
			out = append(out, h)
		}
		return out
	},
	DescribeOperation: func(input, output any) string { return fmt.Sprintf("%+v -> %v", input, output) },
}

// Clients on three nodes add and remove the same few records while the leader is killed twice. The
// responses must be linearizable, with one register per record.
func TestRacedHistoryIsLinearizable(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)

	const clients, records = 6, 4
	start := time.Now()
	stop := make(chan struct{})
	var mu sync.Mutex
	var history []porcupine.Operation
	var wg sync.WaitGroup

	for client := range clients {
		wg.Go(func() {
			rnd := rand.New(rand.NewPCG(1, uint64(client)))
			node := c.Nodes[client%3]
			for {
				select {
				case <-stop:
					return
				default:
				}

				in := recordChange{record: rnd.IntN(records), add: rnd.IntN(2) == 0}
				verb := "REMOVE:"
				if in.add {
					verb = "ADD:"
				}

				call := time.Since(start)
				response, err := node.Line(fmt.Sprintf("%s hist.zone.test A 10.1.1.%d", verb, in.record))
				end := time.Since(start)
				word, _, _ := strings.Cut(response, " ")
				var opErr *net.OpError

				switch {
				case errors.As(err, &opErr) && opErr.Op == "dial":
					// The connection failed, so the line was never sent.
					err := eidertest.Until("node "+node.ID+" is back", func() bool {
						var s NodeStatus
						return node.Get("/v1/status", &s) == nil
					})
					if !assert.NoError(t, err) {
						return
					}
					continue

				case err != nil: // the node died while it processed the line
					word = "unknown"
					end = 1 << 62
				case strings.HasPrefix(response, "UNAVAILABLE: not done"):
					word = "not done"
				case strings.HasPrefix(response, "UNAVAILABLE"):
					word = "unknown"
					end = 1 << 62
				}

				mu.Lock()
				history = append(history,
					porcupine.Operation{ClientId: len(history), Input: in, Output: word, Call: int64(call), Return: int64(end)})
				mu.Unlock()
			}
		})
	}

	countKnown := func() (n int) { // counts operations with a known outcome
		mu.Lock()
		defer mu.Unlock()
		for _, o := range history {
			if o.Output != "unknown" {
				n++
			}
		}
		return n
	}

	for range 2 {
		n := countKnown()
		testenv.Until(t, "100 more changes", func() bool { return countKnown() >= n+100 })
		leader := c.Nodes[LeaderIndex(t, c)]
		leader.Kill()
		LeaderIndex(t, c)
		require.NoError(t, leader.Start())
	}

	n := countKnown()
	testenv.Until(t, "100 more changes", func() bool { return countKnown() >= n+100 })
	close(stop)
	wg.Wait()

	t.Logf("%d of %d changes had a known outcome", countKnown(), len(history))
	result := porcupine.CheckOperationsTimeout(recordModel.ToModel(), history, eidertest.Patience)
	if !assert.Equal(t, porcupine.Ok, result, "a history of %d changes", len(history)) {
		for _, o := range history {
			t.Logf("%d..%d %s", o.Call, o.Return, recordModel.DescribeOperation(o.Input, o.Output))
		}
	}
}
