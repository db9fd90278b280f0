package deployment_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest/helpers/clockpatch"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// clockPatch shifts the wall clock of the tested binary. An error ends the test.
type clockPatch struct {
	t     *testing.T
	patch *clockpatch.Patch
}

func newClockPatch(t *testing.T) clockPatch {
	patch, err := clockpatch.New(Binary)
	require.NoError(t, err)
	return clockPatch{t, patch}
}

func (p clockPatch) writeBinary(path string, offset time.Duration) {
	require.NoError(p.t, p.patch.WriteBinary(path, offset))
}

// step changes the clock of a node that the test has started and paused.
func (p clockPatch) step(pid string, offset time.Duration) {
	number, err := strconv.Atoi(pid)
	require.NoError(p.t, err)
	require.NoError(p.t, p.patch.Step(number, offset))
}
