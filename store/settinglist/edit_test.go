package settinglist

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// countingReader is a Reader that counts its calls.
type countingReader struct {
	values map[record.Setting][]byte
	reads  int
}

func (r *countingReader) Setting(id record.Setting) []byte {
	r.reads++
	return r.values[id]
}

// listWith returns a list that is not declared, and a state with some of its entries.
func listWith(t *testing.T, entries int) (*List[int], *countingReader) {
	t.Helper()
	list := &List[int]{Kind: Kind{First: 100, Limit: 1000, Counter: Counter{Setting: 1, Lists: 1}}}
	state := &countingReader{values: map[record.Setting][]byte{}}
	e := list.Edit(state)
	for i := range entries {
		list.Add(e, i)
	}

	c, err := e.Change()
	require.NoError(t, err)
	for _, op := range c.Ops {
		state.values[op.Type] = op.SettingValue()
	}
	return list, state
}

func TestAdditionsSearchFilledSlotsOnce(t *testing.T) {
	const entries = 100
	list, state := listWith(t, entries)
	state.reads = 0

	e := list.Edit(state)
	for i := range entries {
		assert.Equal(t, entries+i, list.Add(e, i))
	}

	assert.Less(t, state.reads, 3*entries)
}

func TestAdditionTakesTheFirstFreeSlot(t *testing.T) {
	list, state := listWith(t, 5)
	delete(state.values, list.Setting(3))
	e := list.Edit(state)

	e.Write(list.Setting(1), nil)
	assert.Equal(t, 1, list.Add(e, 0))
	assert.Equal(t, 3, list.Add(e, 0))
	assert.Equal(t, 5, list.Add(e, 0))

	e.Write(list.Setting(0), nil)
	assert.Equal(t, 0, list.Add(e, 0))
	assert.Equal(t, 6, list.Add(e, 0))
}
