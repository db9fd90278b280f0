package monitor

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// maxClockOffset is the tolerated difference between clocks. It is well above the time within
	// which the nodes report them.
	maxClockOffset = 10 * time.Second
	// wrongClockOffset is the usual tolerance of TSIG (RFC 8945 section 10).
	wrongClockOffset = 5 * time.Minute

	nextSetClock = "on its host, check `date -u` and turn on time synchronization: `sudo timedatectl set-ntp true`"
)

// clusterTime returns the median of the nodes' clocks, or fallback if there is none. isAgreed
// reports whether more than half of the clocks show this time.
func clusterTime(c ClusterStatus, fallback time.Time) (now time.Time, isAgreed bool) {
	var clocks []time.Time
	for i := range c.Nodes {
		if clock := c.Nodes[i].Clock; !clock.IsZero() {
			clocks = append(clocks, clock)
		}
	}
	if len(clocks) == 0 {
		return fallback, true
	}
	slices.SortFunc(clocks, time.Time.Compare)
	now = clocks[(len(clocks)-1)/2]
	agreeing := 0
	for _, clock := range clocks {
		if clock.Sub(now).Abs() <= maxClockOffset {
			agreeing++
		}
	}
	return now, 2*agreeing > len(clocks)
}

// addClocks adds each node whose clock differs from now. Without a majority, it blames no node.
func (l *problemList) addClocks(st ClusterStatus, now time.Time, isAgreed bool) {
	var readings []string
	largest := time.Duration(0)
	for i := range st.Nodes {
		n := &st.Nodes[i]
		if n.Clock.IsZero() {
			continue
		}
		offset := n.Clock.Sub(now)
		readings = append(readings, fmt.Sprintf("%s on node %s", formatTime(n.Clock), n.ID))
		largest = max(largest, offset.Abs())
		if !isAgreed || offset.Abs() <= maxClockOffset {
			continue
		}
		direction := "ahead of"
		if offset < 0 {
			direction = "behind"
		}
		l.addAtNode(clockCode(offset), n,
			fmt.Sprintf("its clock is %v %s the clocks of most nodes", offset.Abs().Round(time.Second), direction), nextSetClock)
	}
	if !isAgreed {
		l.add(clockCode(largest), Problem{
			Cause: "the clocks of the nodes differ: it is " + strings.Join(readings, ", "),
			Next:  "on each host with a wrong time, run `sudo timedatectl set-ntp true`",
		})
	}
}

func clockCode(offset time.Duration) code {
	if offset.Abs() >= wrongClockOffset {
		return codeClockWrong
	}
	return codeClockOffset
}
