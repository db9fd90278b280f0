package exit

import (
	"context"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReleaseKeepsASignalThatHasJustArrived(t *testing.T) {
	ctx, stop := SignalContext()
	defer stop()

	// A signal to the own thread arrives before the call returns.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	require.NoError(t, syscall.Tgkill(syscall.Getpid(), syscall.Gettid(), syscall.SIGTERM))
	ReleaseSignals(ctx)

	assert.ErrorIs(t, ctx.Err(), context.Canceled)
}

func TestReleaseWithoutASignalCancelsNothing(t *testing.T) {
	ctx, stop := SignalContext()
	defer stop()

	ReleaseSignals(ctx)

	assert.NoError(t, ctx.Err())
}
