package monitor

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestFormerServerIsReplacedOrRemoved(t *testing.T) {
	const removal = "otherwise run `eider record remove z NS ns2.z`"
	for epoch, want := range []string{
		"if a new node takes its place, give ns2.z. that address",
		"if you replace node ns2, keep the NS record", // after a recovery
	} {
		var l problemList
		l.addZones(&NodeStatus{Epoch: uint64(epoch), FormerServers: []FormerServer{{Node: "ns2", Zone: "z.", Server: "ns2.z."}}})

		require.Len(t, l, 1, "epoch %d", epoch)
		assert.Regexp(t, "^"+want, l[0].Next)
		assert.Contains(t, l[0].Next, removal, "epoch %d", epoch)
	}
}
