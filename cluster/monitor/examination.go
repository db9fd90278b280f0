package monitor

import (
	"time"

	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// The findings about zones are not replicated, so each leader starts without any. Until it has examined
// all zones, a missing finding means nothing, and health says so with a notice. Small clusters never show
// that notice: a status that precedes the leader's scan examines their zones itself. Their health thus
// does not depend on how soon after a start it is requested.

const (
	// maxImmediateRRsets is the size of the zones up to which a status examines them. It costs milliseconds.
	maxImmediateRRsets = 10_000
	// rrsetsPerZone is the cost of examining an empty zone, in RRsets.
	rrsetsPerZone = 5
)

// latestScan returns the scanner whose results a status of the leader lists, and whether they cover all zones.
func (c *Collector) latestScan(reader store.Reader) (scanner *compatibilityScanner, isComplete bool) {
	if c.incompatible.hasCompleteResults() {
		return &c.incompatible, true
	}

	view, ok := reader.(*store.View)
	if !ok || !view.Resident() || !isSmall(view) {
		return &c.incompatible, false
	}

	scanner = new(compatibilityScanner)
	scanner.scan(view, func() bool { return false })
	return scanner, true
}

// ExamineZone returns the findings that `zone show` lists. On the leader, it reuses the scan of a large
// zone while that is current.
func (c *Collector) ExamineZone(view store.Reader, apex record.Name) []diagnose.Finding {
	return c.incompatible.findings.surveys.Examine(view, apex, diagnose.InZone, time.Now())
}

// isSmall reports whether a status may examine all zones of a view.
func isSmall(view *store.View) bool {
	cost := 0
	for zone := range view.Zones() {
		cost += rrsetsPerZone + view.CountDataRRsets(zone.ID)
		if cost > maxImmediateRRsets {
			return false
		}
	}
	return true
}

// addIncompleteExamination adds the notice that problems with zones may be missing.
func (l *problemList) addIncompleteExamination(n *NodeStatus) {
	if !n.Findings.IsIncomplete {
		return
	}

	l.add(codeZonesNotExamined, Problem{
		Cause: "the leader has not examined all zones since its election, so problems with their records may be missing",
		Next:  "wait, and run `eider cluster health` again",
	})
}
