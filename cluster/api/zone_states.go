package api

import (
	"context"
	"net/http"
	"sync"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/procedures/zonesync"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

var statesParameter = endpoint.Parameter{
	"states", "1: include the last observed states of delegation, DNSSEC, secondaries and pools, and in the list the number of records",
}

// zoneLines returns the entries of zones in the list of zones.
func (s *Server) zoneLines(c *endpoint.Call, view store.Reader, zones []record.Zone, withCounts bool) []admin.ZoneLine {
	lines := make([]admin.ZoneLine, len(zones))
	wantsStates := endpoint.IsSet(c.R, "states")
	for i, z := range zones {
		lines[i] = c.ZoneLine(view, z)
		switch {
		case !wantsStates || !withCounts:
		case lines[i].RRsets == 0: // the node is starting
		case endpoint.IsPartial(view, z.Apex):
			lines[i].Records = countRecords(view, z)
		default:
			lines[i].Records = s.recordCounts.get(endpoint.Unrestricted(view), z)
		}
	}

	if wantsStates && c.ZoneStates != nil && !c.IsRestricted() {
		rules := c.Rules(view)
		for i, states := range c.ZoneStates(c.R.Context(), view, zones) {
			lines[i].Private = rules.IsClosed(zones[i].Apex)
			lines[i].States = states
			lines[i].Parent = string(view.ZoneSetting(zones[i].Apex, record.ZoneParent))
		}
	}
	return lines
}

// countRecords returns the number of records in a zone, without those of DNSSEC and generated addresses.
func countRecords(view store.Reader, z record.Zone) (count int) {
	classes := record.NewClassifier(view, z.Apex)
	for set := range view.RRsets(z.ID, "") {
		isGenerated := record.MadeBySigning(set.Type, set.Name.Equal(z.Apex)) || set.Type == record.TypeNoAddress ||
			classes.GeneratesRRset(set.Name, set.Type)
		if !isGenerated {
			count += len(set.Data)
		}
		if set.Type.IsAddressSource() {
			for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA} {
				count -= len(draft.RRsetIn(view, z.ID, set.Name, t).Data)
			}
		}
	}
	return count
}

// maxCachedCounts is the number of zone versions at which recordCounts is emptied.
const maxCachedCounts = 100_000

// recordCounts caches the results of countRecords. It is safe for concurrent use.
type recordCounts struct {
	mu        sync.Mutex
	byVersion map[record.Zone]int
}

func (r *recordCounts) get(view store.Reader, z record.Zone) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	count, ok := r.byVersion[z]
	if !ok {
		if r.byVersion == nil || len(r.byVersion) == maxCachedCounts {
			r.byVersion = map[record.Zone]int{}
		}
		count = countRecords(view, z)
		r.byVersion[z] = count
	}
	return count
}

// getSyncState needs a leader: a plan for outdated zones would be wrong, or wrongly empty.
func getSyncState(c *endpoint.Call) error {
	apexes, err := namesInQuery(c, "zone")
	if err != nil {
		return err
	}
	targets, err := namesInQuery(c, "target")
	if err != nil {
		return err
	}

	view, err := openConfirmedView(c)
	if err != nil {
		return err
	}
	defer view.Close()

	c.W.Header().Set("Content-Type", "application/x-ndjson")
	if zonesync.WriteState(c, view, c.Caller, apexes, targets) != nil {
		panic(http.ErrAbortHandler)
	}
	return nil
}

// openConfirmedView returns a view with all acknowledged changes, which the caller must close.
func openConfirmedView(c *endpoint.Call) (store.Reader, error) {
	ctx, cancel := context.WithTimeout(c.R.Context(), endpoint.WriteLeaderWait)
	defer cancel()
	view, confirmed, err := c.Admin.View(ctx)
	if err != nil {
		return nil, endpoint.Errorf(http.StatusServiceUnavailable, "%v", err)
	}

	if !confirmed {
		view.Close()
		return nil, endpoint.Errorf(http.StatusServiceUnavailable, "no leader confirms that the zones of this node are current")
	}
	return view, nil
}

// namesInQuery returns the values of a repeatable parameter.
func namesInQuery(c *endpoint.Call, parameter string) (names []record.Name, err error) {
	for _, text := range c.R.URL.Query()[parameter] {
		name, err := record.ParseName(text)
		if err != nil {
			return nil, endpoint.Invalidf("%s: %v", parameter, err)
		}
		names = append(names, name)
	}
	return names, nil
}
