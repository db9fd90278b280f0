package client

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// Clients do not format codes, and the notes of a node are only in the messages.
func TestResultFramesHaveMessagesInsteadOfCodes(t *testing.T) {
	code := record.EncodeReason(record.NewReason(record.ReasonWarnSerial))
	outcomes := []record.OpOutcome{{Count: 1, Status: record.OK, Coded: code}}
	sent := record.FormatReasons([]record.Result{{Status: record.OK, Coded: code, Outcomes: outcomes}})
	message := sent[0].Reason
	sent[0].Reason += "; a note"

	received, err := readResultFrames(bytes.NewReader(AppendResultFrames(nil, 1, sent, nil)), 1)

	require.NoError(t, err)
	want := record.Result{
		Status: record.OK, Reason: message + "; a note", Outcomes: []record.OpOutcome{{Count: 1, Status: record.OK, Reason: message}},
	}
	assert.Equal(t, []record.Result{want}, received)
	assert.Equal(t, code, sent[0].Outcomes[0].Coded, "the node keeps its codes")
}
