package consensus

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/internal/batch"
)

func TestLateRetryIsRecognizedAfterForwarding(t *testing.T) {
	response := appendForwardResult(nil, failedOutcome(batch.ErrRetryTooLate))
	assert.Equal(t, forwardTooLate, response[0])

	result, err := parseForwardResult(response, 1)
	require.NoError(t, err)
	assert.ErrorIs(t, result.Err, batch.ErrRetryTooLate)
}
