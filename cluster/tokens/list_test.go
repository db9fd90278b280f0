package tokens

import (
	"fmt"
	"testing"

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
		if _, _, err := writer.Add(t.Context(), fmt.Sprint("t", i), Read, 0); err != nil {
			t.Fatal(err)
		}
	}
	view := sharedSettings{}
	for id, value := range settings.values {
		view[id] = []byte(value)
	}
	reader := Store{View: func() Reader { return view }}
	if allocs := testing.AllocsPerRun(3, func() { _, _ = reader.List() }); allocs >= count/2 {
		t.Errorf("%.0f allocations for %d unchanged tokens", allocs, count)
	}
	delete(view, tokenList.Setting(0))
	if list, err := reader.List(); err != nil || len(list) != count-1 || list[0].Name != "t1" {
		t.Errorf("after the removal of t0: %d tokens, %v", len(list), err)
	}
}
