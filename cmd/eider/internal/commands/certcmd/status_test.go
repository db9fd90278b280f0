package certcmd

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/monitor"
)

func TestStateShowsANameWithoutAnAddress(t *testing.T) {
	n := nodeStatus{HTTPSStatus: monitor.HTTPSStatus{Ready: true, NameLacksAddress: true}}
	if got := n.state(); !strings.Contains(got, "no address") {
		t.Errorf("got %q", got)
	}
}
