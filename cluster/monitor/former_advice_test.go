package monitor

import (
	"strings"
	"testing"
)

func TestFormerServerIsReplacedOrRemoved(t *testing.T) {
	const removal = "otherwise run `eider record remove z NS ns2.z`"
	for epoch, want := range []string{
		"if a new node takes its place, give ns2.z. that address",
		"if you replace node ns2, keep the NS record", // after a recovery
	} {
		var l problemList
		l.addZones(&NodeStatus{Epoch: uint64(epoch), FormerServers: []FormerServer{{Node: "ns2", Zone: "z.", Server: "ns2.z."}}})
		if len(l) != 1 || !strings.HasPrefix(l[0].Next, want) || !strings.Contains(l[0].Next, removal) {
			t.Errorf("epoch %d: got %+v, want %q and %q", epoch, l, want, removal)
		}
	}
}
