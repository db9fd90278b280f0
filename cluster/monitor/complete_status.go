package monitor

import (
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
)

// AllProblems is like Problems, but describes each warning and each critical problem. If the status of a
// node omits some, it calls request for one that is complete for their codes. If that fails, an entry
// with Problem.Omitted remains.
func AllProblems(st ClusterStatus, now time.Time, request func(node string, codes []string) (NodeStatus, error)) []Problem {
	current := mostCurrent(st)
	return listProblems(st, now, func(n *NodeStatus) *NodeStatus {
		codes := slices.Sorted(maps.Keys(countOmitted(n, n == current)))
		codes = slices.DeleteFunc(codes, func(code string) bool { return severities[code] == Notice })
		if len(codes) == 0 {
			return n
		}

		// A node that has stepped down responds without the findings of a leader.
		complete, err := request(n.ID, codes)
		if err != nil || complete.Role != n.Role {
			return n
		}
		return &complete
	})
}

// ZonesWithProblem returns the zones that have the problem with a code, according to the complete status
// of one node. The conditions of zones are those of the leader, as in Problems.
func ZonesWithProblem(n *NodeStatus, code string) (zones []string) {
	relevant := Shorten(*n, code)
	var l problemList
	l.addLists(&relevant, nil, n.Role == "leader", n.Clock)
	for i := range l {
		if p := &l[i]; p.Code == code && p.Zone != "" {
			zones = append(zones, p.Zone)
		}
	}

	if code == codeSecondaryBehind.name { // its problems name only one of their zones
		for _, secondary := range n.Behind {
			for _, apex := range secondary.Apexes {
				zones = append(zones, apex.String())
			}
		}
	}

	slices.Sort(zones)
	return slices.Compact(zones)
}

// Complete makes the findings with a code, which Fill has added, cover all zones and omit those that
// have been fixed. Soon after an election, it has to examine all zones.
func (c *Collector) Complete(st *NodeStatus, code string) error {
	isFromScan := code == codeZoneIncompatible.name || isFindingCode(code)
	if st.Role != "leader" || !isFromScan {
		return nil
	}

	view := c.Reader()
	if view == nil {
		return operator.ErrNoData
	}
	defer view.Close()

	scanner, err := c.completeScan(view)
	if err != nil {
		return err
	}
	st.Incompatible, st.IncompatibleZones = scanner.results()
	st.Findings.First = scanner.findings.allWithCode(view, code, time.Now())
	return nil
}

// completeScan returns a scanner whose results cover all zones. Soon after an election, it scans them itself.
func (c *Collector) completeScan(reader store.Reader) (*compatibilityScanner, error) {
	if c.incompatible.hasCompleteResults() {
		return &c.incompatible, nil
	}

	view, ok := reader.(*store.View)
	if !ok || !view.Resident() {
		return nil, errors.New("the leader is still loading its zones")
	}

	scanner := new(compatibilityScanner)
	scanner.scan(view, func() bool { return false })
	return scanner, nil
}
