package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/autorecords/alias"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// problemZonesRequest starts a request for the zones in which a node sees a problem; its code follows.
// The response has one name a line.
const problemZonesRequest = 'z'

const (
	// problemZonesRetryTime is the time for which a failed request to the leader is repeated. It covers an election.
	problemZonesRetryTime = 5 * time.Second
	// leaderZonesTimeout limits a request to the leader, which may have to examine all zones.
	leaderZonesTimeout = 30 * time.Second
	// followerZonesTimeout limits a request to another node, which only reads its status.
	followerZonesTimeout = 2 * time.Second
)

// zonesWithProblem returns all zones that have the problem with a code, of which health names only
// the first. A name may occur several times.
func (sr *statusReporter) zonesWithProblem(ctx context.Context, code string) ([]record.Name, error) {
	c := sr.raft.get()
	if c == nil {
		return nil, errStarting
	}

	end := time.Now().Add(problemZonesRetryTime)
	for {
		zones, err := sr.collectProblemZones(ctx, c, code)
		if err == nil || time.Now().After(end) || !sleep.For(ctx, conditionsRetry) {
			return zones, err
		}
	}
}

// collectProblemZones queries all members. Only the leader must respond: health does not have the
// problems of an unreachable node either.
func (sr *statusReporter) collectProblemZones(ctx context.Context, n *consensus.Node, code string) ([]record.Name, error) {
	leader := n.Status().Leader
	if leader == "" {
		return nil, consensus.ErrNoLeader
	}

	zones, err := requestProblemZones(ctx, n, leader, code, leaderZonesTimeout)
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", leader, err)
	}
	if n.Status().Leader != leader { // a node that has stepped down responds without the findings of a leader
		return nil, consensus.ErrNoLeader
	}

	followers := slices.DeleteFunc(sr.raft.memberIDs(), func(id string) bool { return id == leader })
	found := make([][]record.Name, len(followers))
	var requests sync.WaitGroup
	for i, id := range followers {
		requests.Go(func() { found[i], _ = requestProblemZones(ctx, n, id, code, followerZonesTimeout) })
	}
	requests.Wait()
	return append(zones, slices.Concat(found...)...), nil
}

func requestProblemZones(ctx context.Context, n *consensus.Node, id, code string, timeout time.Duration) (zones []record.Name, _ error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	response, err := n.Request(ctx, id, append([]byte{problemZonesRequest}, code...))
	if err != nil {
		return nil, err
	}

	for line := range strings.Lines(string(response)) {
		apex, err := record.ParseName(strings.TrimSuffix(line, "\n"))
		if err != nil {
			return nil, err
		}
		zones = append(zones, apex)
	}
	return zones, nil
}

// answerProblemZones answers a problemZonesRequest.
func (sr *statusReporter) answerProblemZones(code string) ([]byte, error) {
	zones, err := sr.localZonesWithProblem(code)
	return []byte(strings.Join(zones, "\n")), err
}

// localZonesWithProblem returns the zones in which this node sees the problem with a code.
func (sr *statusReporter) localZonesWithProblem(code string) ([]string, error) {
	st, err := sr.completeStatus(code)
	if err != nil {
		return nil, err
	}

	// The problems with these codes are about a name or the cluster, and name none of their zones.
	switch code {
	case "alias_unresolved":
		return sr.zonesWithUnresolvedAliases(&st), nil
	case "addresses_outdated":
		return sr.zonesWithOutdatedAddresses(&st), nil
	case "keys_stolen":
		return sr.zonesWithStolenKeys(&st)
	}

	if code == "mname_outdated" && st.Role == "leader" {
		st.OutdatedMNAMEs = sr.allOutdatedMNAMEs(&st)
	}
	return monitor.ZonesWithProblem(&st, code), nil
}

func (sr *statusReporter) zonesWithUnresolvedAliases(st *monitor.NodeStatus) (zones []string) {
	if len(st.AliasErrors) == 0 {
		return nil
	}

	isUnresolved := map[string]bool{}
	for _, failure := range st.AliasErrors {
		isUnresolved[failure.Target] = true
	}

	view := sr.store.View()
	defer view.Close()

	for source := range view.AddressSources() {
		if source.Type != record.TypeAlias {
			continue
		}
		target := alias.Target{Name: record.Name(source.RData).Lower(), For: record.Audience{View: source.View}}
		if isUnresolved[target.String()] {
			zones = append(zones, source.Zone.Apex.String())
		}
	}
	return slices.Compact(zones)
}

func (sr *statusReporter) zonesWithOutdatedAddresses(st *monitor.NodeStatus) (zones []string) {
	if len(st.Outdated) == 0 {
		return nil
	}

	view := sr.store.View()
	defer view.Close()

	for _, outdated := range st.Outdated {
		name, _ := record.ParseName(outdated.Name) // was formatted from a name
		if zone, ok := view.ZoneOf(name); ok {
			zones = append(zones, zone.Apex.String())
		}
	}
	return zones
}

func (sr *statusReporter) zonesWithStolenKeys(st *monitor.NodeStatus) (zones []string, _ error) {
	if st.Role != "leader" {
		return nil, nil
	}

	stolen, err := sr.secret.StolenKeys()
	for _, key := range stolen.Keys {
		if key.Zone != "" {
			zones = append(zones, key.Zone)
		}
	}
	return slices.Compact(zones), err
}

func (sr *statusReporter) allOutdatedMNAMEs(st *monitor.NodeStatus) []monitor.OutdatedMNAME {
	ctx, cancel := context.WithTimeout(context.Background(), problemsMaxWait)
	defer cancel()
	nodes := sr.nodes(ctx)

	view := sr.store.View()
	defer view.Close()
	return monitor.AllOutdatedMNAMEs(view, nodes, st.Left, sr.currentAccess().NeedsMNAME)
}
