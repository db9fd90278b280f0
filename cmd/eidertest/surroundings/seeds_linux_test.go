package surroundings_test

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

var (
	firstSeed = flag.Uint64("seed", testenv.Seed(0), "first seed (0: the fixed seeds of CI)")
	seedCount = flag.Uint64("seeds", 1, "number of consecutive seeds, from -seed on")
	stepCount = flag.Int("steps", 40, "number of steps for each seed")
	timeBound = flag.Duration("bound", eidertest.Patience, "time within which the invariants must hold after a step")
)

var fixedSeeds = []uint64{1, 2, 3}

// runEnv passes the seed, the number of steps and the bound to the process in the namespaces, which
// does not get the flags.
const runEnv = "EIDER_TEST_SURROUNDINGS"

// After each step of an operator, resolvers and secondaries have the zones, or health says what to do.
func TestLongSurroundings(t *testing.T) {
	eidertest.Long(t)
	SkipIfSigned(t, "it signs its own zones")
	RequireServers(t, otherservers.Knot, otherservers.BIND)
	RequireTools(t, "unbound", "nsupdate", "dig")
	t.Parallel()

	for _, seed := range selectSeeds(t) {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) {
			t.Parallel()
			if !RunInNamespaces(t, fmt.Sprintf("%s=%d %d %d", runEnv, seed, *stepCount, *timeBound)) {
				return
			}

			OnRouter(t, "ip link set lo up")
			newWorld(t, seed, *timeBound).play(*stepCount)
		})
	}
}

// selectSeeds returns the seeds of this process. In the namespaces, it also sets the flags.
func selectSeeds(t *testing.T) (seeds []uint64) {
	if run := os.Getenv(runEnv); run != "" {
		var nanoseconds int64
		_, err := fmt.Sscan(run, firstSeed, stepCount, &nanoseconds)
		require.NoError(t, err)
		*timeBound = time.Duration(nanoseconds)
	}

	if *firstSeed == 0 {
		return fixedSeeds
	}

	for i := range *seedCount {
		seeds = append(seeds, *firstSeed+i)
	}
	return seeds
}
