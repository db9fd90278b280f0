package apply_test

import (
	"errors"
	"path/filepath"
	"testing"
	_ "unsafe" // for go:linkname

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// reasonTexts is not exported, since nothing but this test may change it. Its elements must have the
// fields of reasonText in package record.
//
//go:linkname reasonTexts github.com/eider-dns/eider/store/record.reasons
var reasonTexts []struct {
	_    record.Cause
	_    error
	text string
}

// setReasonText replaces a message until the test ends.
func setReasonText(t *testing.T, n record.ReasonNumber, text string) {
	old := reasonTexts[n].text
	reasonTexts[n].text = text
	t.Cleanup(func() { reasonTexts[n].text = old })
}

// The wording of messages is neither in results nor in the state or its hash chain.
func TestWordingIsNotReplicated(t *testing.T) {
	type replicated struct {
		results [][]record.Result
		digest  [32]byte
		chain   record.Chain
	}
	apply := func() (state replicated, message string) {
		s := storetest.NewAt(t, record.Level1)
		add := record.Change{ID: record.RequestID{1}, Ops: storetest.Add(t, "www.example.org. 60 A 192.0.2.1")}
		encoded, err := add.AppendBinary(nil)
		require.NoError(t, err)

		var results [][]record.Result
		for i := range uint64(2) { // the second result is the stored one
			results = append(results,
				s.Store.Apply([]store.Entry{{Index: i + 1, Term: 1, Level: record.CorrectedLevel, Changes: [][]byte{encoded}}})[0])
		}
		require.NotEmpty(t, results[0][0].Coded, "a result with text")
		require.Empty(t, results[0][0].Reason)

		v := s.View()
		defer v.Close()
		state = replicated{results: results, digest: v.Digest(), chain: s.Current().Chain}
		return state, record.FormatReasons([]record.Result{results[1][0]})[0].Reason
	}

	before, message := apply()
	setReasonText(t, record.ReasonNoZoneOf, "no zone for %v in %v")
	after, reworded := apply()

	assert.Equal(t, before, after)
	assert.NotEqual(t, message, reworded)
	assert.Equal(t, "no zone for www.example.org. in example.org.", reworded)
}

// Results that a released version stored as text stay valid in the data directory.
func TestStoredTextIsReturned(t *testing.T) {
	path := filepath.Join(t.TempDir(), "store.db")
	refused := record.Change{ID: record.RequestID{1}, Ops: storetest.Add(t, "www.example.org. 60 A 192.0.2.1")}
	encoded, err := refused.AppendBinary(nil)
	require.NoError(t, err)

	var results []record.Result
	for i, level := range []uint16{record.CorrectedLevel - 1, record.CorrectedLevel} {
		s := storetest.Reopen(t, path)
		results = append(results, s.Apply([]store.Entry{{Index: uint64(i + 1), Term: 1, Level: level, Changes: [][]byte{encoded}}})[0][0])
		require.NoError(t, errors.Join(s.Checkpoint(store.LogPosition{}), s.Close()))
	}

	assert.NotEmpty(t, results[0].Reason)
	assert.Equal(t, results[0], results[1])
}
