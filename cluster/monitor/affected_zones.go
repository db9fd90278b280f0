package monitor

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/internal/nodestatus"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
)

// A status names only the first zones with a problem, since nodes exchange it all the time. To list all
// zones with one problem, a node builds a complete status, whose lists have no limit, and derives the
// problems from it with the code that Problems uses. Only the names of the zones leave the node.

// ZonesWithProblem returns the zones that have the problem with a code, according to the complete status
// of one node. The conditions of zones are those of the leader, as in Problems.
func ZonesWithProblem(n *NodeStatus, code string) (zones []string) {
	complete := *n
	complete.Conditions = withAllZones(n.Conditions)

	var l problemList
	l.addZones(&complete)
	l.addMovedServers(complete.MovedServers, nil)
	l.addFindings(&complete)
	if n.Role == "leader" {
		l.addZoneConditions(&complete, n.Clock)
	}

	for _, p := range l {
		if p.Code == code && p.Zone != "" {
			zones = append(zones, p.Zone)
		}
	}
	slices.Sort(zones)
	return slices.Compact(zones)
}

// withAllZones returns conditions whose lists include the zones that are not sent to other nodes.
func withAllZones(c Conditions) Conditions {
	a := &c.Affected
	for _, list := range []*nodestatus.AffectedList{
		&a.Standby, &a.Disputed, &a.Expired, &a.Empty, &a.Catalogs, &a.Leases, &a.WrongDS, &a.Expiring, &a.Waiting, &a.WrongDelegation,
	} {
		list.First = slices.Concat(list.First, list.Omitted)
	}

	var omitted []SecondaryFinding
	for _, f := range c.Secondaries {
		for _, zone := range f.OmittedZones {
			omitted = append(omitted, SecondaryFinding{Code: f.Code, Zone: zone.String()})
		}
	}
	c.Secondaries = slices.Concat(c.Secondaries, omitted)
	return c
}

// Complete removes the limit from the list that Fill has added for the problem with a code.
func (c *Collector) Complete(st *NodeStatus, code string) error {
	if st.Role != "leader" {
		return nil
	}

	view := c.Reader()
	if view == nil {
		return operator.ErrNoData
	}
	defer view.Close()

	switch code {
	case codeFormerNameServer.name:
		st.FormerServers, _ = findFormerServers(view, st.Left, math.MaxInt)
	case codeMovedNameServer.name:
		st.MovedServers, _ = findMovedServers(view, st.Moved, math.MaxInt)
	case codeWriterConflict.name:
		st.Conflicts = nil
		for conflict := range operator.Complete(view).Conflicts(cmp.Or(st.ClusterClock, time.Now())) {
			st.Conflicts = append(st.Conflicts, describeConflict(&conflict))
		}
	}

	if code != codeZoneIncompatible.name && !isFindingCode(code) {
		return nil
	}

	scanner, err := c.completeScan(view)
	if err != nil {
		return err
	}
	st.Unfit = scanner.allResults()
	st.Findings.First = scanner.findings.allWithCode(view, code, time.Now())
	return nil
}

// completeScan returns a scanner whose results cover all zones. Soon after an election, it scans them itself.
func (c *Collector) completeScan(reader operator.Reader) (*compatibilityScanner, error) {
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
