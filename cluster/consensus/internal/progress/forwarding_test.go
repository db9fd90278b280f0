package progress

import (
	"testing"
	"time"
)

func TestForwardingFailsUntilLargeMessagesPass(t *testing.T) {
	t.Parallel()
	// Each letter is ten seconds: a lost change, or a call (c) or probe (p), in upper case if it failed.
	for _, tt := range []struct {
		rule, events          string
		isFailing, needsProbe bool
	}{
		{"a healthy path is not probed", "ccc", false, false},
		{"lost changes alone prove nothing", "LLLL", false, true},
		{"calls fail", "CCC", true, false},
		{"small calls do not hide lost probes", "LPcPcPc", true, true},
		{"one probe ends the failure", "LPPPp", false, false},
	} {
		var f Forwarding
		now := time.Unix(1e9, 0)
		for _, event := range tt.events {
			now = now.Add(10 * time.Second)
			switch event {
			case 'L':
				f.RecordLostChange()
			case 'c', 'C':
				f.RecordCall(now, event == 'c')
			default:
				f.RecordProbe(now, event == 'p')
			}
		}
		if f.IsFailing(now) != tt.isFailing || f.NeedsProbe() != tt.needsProbe {
			t.Errorf("%s: failing %t, needs a probe %t", tt.rule, f.IsFailing(now), f.NeedsProbe())
		}
	}
}
