package endpoint

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// expectedVersion is the version of an RRset that the client has seen.
type expectedVersion struct {
	rrsetRef
	version string
}

// ExpectVersion returns the preconditions that an RRset has a version when the change is applied.
// A version covers only what the caller sees, so this node compares it, and the state machine checks
// that the RRset has not changed since. apex may be empty.
func (c *Call) ExpectVersion(view store.Reader, apex, owner record.Name, t record.Type, version string) []record.Precondition {
	c.expected = append(c.expected, expectedVersion{rrsetRef{apex, owner, t}, version})
	zone := operator.ZoneOfRRset(view, apex, owner, t)
	seen := operator.ReadRRset(view, zone, owner, t)

	pre := record.Precondition{Zone: apex, Name: owner, Type: t}
	if seen.Version() != version {
		// These contradict each other. The change is still proposed: it may be a repeated request,
		// which has changed the version itself and gets its earlier result.
		absent := pre
		pre.Kind = record.PreNameExists
		absent.Kind = record.PreNameAbsent
		return []record.Precondition{pre, absent}
	}

	stored := operator.ReadRRset(Unrestricted(view), zone, owner, t)
	pre.Kind = record.PreRRsetDigest
	pre.Data = [][]byte{stored.Digest()}
	return []record.Precondition{pre}
}

// addChangedVersions adds the RRsets that do not have their expected version to the error about a
// failed precondition.
func (c *Call) addChangedVersions(view store.Reader, e *Error) {
	var changed []currentRRset
	for _, expected := range c.expected {
		zone := operator.ZoneOfRRset(view, expected.zone, expected.name, expected.t)
		stored := operator.ReadRRset(view, zone, expected.name, expected.t)
		if stored.Version() == expected.version {
			continue
		}

		current := currentRRset{Zone: zone.Apex.String(), RRset: stored.FormatWithDetails()}
		if len(changed) < maxErrors { // each lookup reads the journal
			current.By, current.Time = history.LastChangeIn(view, zone.Apex, expected.name, expected.t)
		}
		changed = append(changed, current)
	}
	if len(changed) == 0 {
		return
	}

	e.Text = fmt.Sprintf("%s %s has changed since it was read; check the current records, and try again", changed[0].Name, changed[0].Type)
	if e.current == nil {
		e.current = new(currentState)
	}

	isListed := map[[2]string]bool{}
	for i := range changed {
		isListed[[2]string{changed[i].Name, changed[i].Type}] = true
	}
	for _, other := range e.current.RRsets {
		if !isListed[[2]string{other.Name, other.Type}] {
			changed = append(changed, other)
		}
	}
	e.current.RRsets = changed
}
