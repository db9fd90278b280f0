package tokens

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
)

// sharedSettings returns values without copying them, like the store.
type sharedSettings map[record.Setting][]byte

func (s sharedSettings) Setting(id record.Setting) []byte { return s[id] }
func (s sharedSettings) Close()                           {}

// Each node lists the tokens every few seconds, to find those that expire.
func TestListDecodesOnlyChangedTokens(t *testing.T) {
	const count = 200
	settings := &testSettings{values: map[record.Setting]string{}}
	writer := Store{View: func() Reader { return settings }, Propose: settings.propose}
	for i := range count {
		_, _, err := writer.Add(t.Context(), fmt.Sprint("t", i), callers.Read, 0)
		require.NoError(t, err)
	}

	view := sharedSettings{}
	for id, value := range settings.values {
		view[id] = []byte(value)
	}
	reader := Store{View: func() Reader { return view }}
	assert.Less(t, testing.AllocsPerRun(3, func() { _, _ = reader.List() }), float64(count/2))

	delete(view, tokenList.Setting(0))
	list, err := reader.List()
	require.NoError(t, err)
	require.Len(t, list, count-1, "after the removal of t0")
	assert.Equal(t, "t1", list[0].Name)
}
