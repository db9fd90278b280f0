package zonesync

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/hosts"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// StateLine is a line of the response of client.RouteSyncState. Each zone is followed by its RRsets.
type StateLine = client.StateLine

// ZoneHeader describes a zone.
type ZoneHeader = client.ZoneHeader

// WireRRset is an RRset with its name and data in wire format.
type WireRRset = client.WireRRset

// WriteState writes zones with the attributes of their records. It omits the records that the cluster
// generates from the zone itself. It then lists those of targets that are or were the names of DHCP hosts.
func WriteState(w io.Writer, view store.Reader, caller operator.Caller, apexes, targets []record.Name) error {
	out := bufio.NewWriterSize(w, 64<<10)
	enc := json.NewEncoder(out)
	finder := hosts.In(view)
	for _, apex := range apexes {
		z, exists := record.ZoneAt(view, apex)
		generated := draft.GeneratedIn(view, apex)
		zoneHosts := finder.Current(apex)
		if err := enc.Encode(StateLine{Zone: &ZoneHeader{
			Name:           apex.String(),
			Exists:         exists,
			Serial:         z.Serial,
			Signed:         generated.Signatures,
			Digest:         generated.Digest,
			Secondary:      view.ZoneSetting(apex, record.ZoneSecondary) != nil,
			KeepsGenerated: true,
			Updatable:      scopesToWire(zoneHosts.Scopes),
		}}); err != nil {
			return err
		}
		if !exists {
			continue
		}

		live := liveHosts(finder, z)
		for set := range writtenSets(apex, generated, view.RRsets(z.ID, "")) {
			wire := WireRRset{Name: []byte(set.Name), Type: uint16(set.Type), TTL: set.TTL, Data: set.Data, Sigs: set.Sigs}
			wire.Ownerships = view.OwnershipsOf(apex, set.Name, set.Type).Append(nil)
			if !set.Type.IsGenerated() { // generated addresses were omitted
				wire.Generated = generated.Records.GeneratedOf(&set)
			}
			if len(live) > 0 {
				wire.Hosts = hostRecords(live[set.Name.Lower()], &set)
			}
			if set.Type == record.TypeView {
				wire.Static = record.WithoutRData(set.Type, staticRecords(zoneHosts, &set), wire.Hosts)
			}
			if err := enc.Encode(StateLine{RRset: &wire}); err != nil {
				return err
			}
		}

		for _, set := range ignoredSets(view, z) {
			wire := WireRRset{Name: []byte(set.Name), Type: uint16(set.Type), Data: set.Data}
			if err := enc.Encode(StateLine{Ignored: &wire}); err != nil {
				return err
			}
		}

		for set := range view.Annotations(apex, "") {
			if len(set.Annotation.Disabled) == 0 {
				continue
			}
			wire := WireRRset{Name: []byte(set.Name), Type: uint16(set.Type), TTL: set.Annotation.TTL, Data: set.Annotation.Disabled}
			if err := enc.Encode(StateLine{Disabled: &wire}); err != nil {
				return err
			}
		}
	}

	for _, target := range hostTargets(finder, targets) {
		if err := enc.Encode(StateLine{Target: &target}); err != nil {
			return err
		}
	}
	return errors.Join(enc.Encode(StateLine{End: true, Caller: caller.OwnerID()}), out.Flush())
}

const (
	// maxQuery is the size in bytes up to which a request is filled with names of zones. The header
	// of a request is limited to 16 KiB.
	maxQuery = 8 << 10
	// readTimeout limits one request for the state of zones.
	readTimeout = 5 * time.Minute
	// retryPause is the delay before a request is repeated.
	retryPause = 200 * time.Millisecond
)

// clusterState is the content of responses of client.RouteSyncState.
type clusterState struct {
	zones   []*zoneState
	targets []client.PTRTarget
	caller  record.OwnerID
}

// readZones returns the current state of zones, and the identity of the caller.
func (s *Syncer) readZones(ctx context.Context, apexes []record.Name) (zones []*zoneState, caller record.OwnerID, err error) {
	state, err := s.readState(ctx, "zone", apexes)
	if err == nil && len(state.zones) != len(apexes) {
		err = fmt.Errorf("the node returned %d zones instead of %d", len(state.zones), len(apexes))
	}
	if err != nil {
		return nil, "", fmt.Errorf("reading the zones: %w", err)
	}
	return state.zones, state.caller, nil
}

// readState sends names as the values of a parameter, in as many requests as they need.
func (s *Syncer) readState(ctx context.Context, parameter string, names []record.Name) (state clusterState, err error) {
	for len(names) > 0 {
		var query strings.Builder
		for len(names) > 0 && query.Len() <= maxQuery {
			query.WriteString("&" + parameter + "=" + url.QueryEscape(names[0].String()))
			names = names[1:]
		}

		var part clusterState
		err = s.retry(ctx, func() (err error) {
			part, err = s.requestState(ctx, query.String()[1:])
			return err
		})
		if err != nil {
			return state, err
		}

		state.zones = append(state.zones, part.zones...)
		state.targets = append(state.targets, part.targets...)
		state.caller = part.caller
	}
	return state, nil
}

func (s *Syncer) requestState(ctx context.Context, query string) (state clusterState, err error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	resp, err := s.Node.Request(ctx, client.RouteSyncState.Method, client.RouteSyncState.Path+"?"+query, nil)
	var refused *client.RequestError
	switch {
	case errors.As(err, &refused) && refused.Status != http.StatusServiceUnavailable:
		return state, err
	case err != nil:
		return state, &operator.OutcomeError{Text: err.Error(), Kind: operator.ErrNoLeader}
	}
	defer resp.Body.Close()
	for dec := json.NewDecoder(resp.Body); ; {
		var line StateLine
		if err := dec.Decode(&line); err != nil {
			return state, &operator.OutcomeError{Text: "the node's response was interrupted: " + err.Error(), Kind: operator.ErrNoLeader}
		}
		switch set := cmp.Or(line.RRset, line.Disabled, line.Ignored); {
		case line.End:
			state.caller = line.Caller
			return state, nil
		case line.Target != nil:
			state.targets = append(state.targets, *line.Target)
		case line.Zone != nil:
			state.zones = append(state.zones, &zoneState{*line.Zone, nameIndex{}, nameIndex{}, nameIndex{}})
		case set != nil:
			ownerships, err := record.DecodeOwnerships(set.Ownerships)
			if err != nil || len(state.zones) == 0 || !record.Name(set.Name).Valid() {
				return state, errors.New("the node's response contains an invalid RRset")
			}
			zone := state.zones[len(state.zones)-1]
			index := zone.names
			switch set {
			case line.Disabled:
				index = zone.disabled
			case line.Ignored:
				index = zone.ignored
			}
			rrset := record.RRset{Name: record.Name(set.Name), Type: record.Type(set.Type), TTL: set.TTL, Data: set.Data, Sigs: set.Sigs}
			index.add(ownedSet{rrset, ownerships, set.Generated, set.Static, set.Hosts})
		}
	}
}

// retry repeats a request without side effects while the cluster is unavailable, up to s.RetryFor.
func (s *Syncer) retry(ctx context.Context, request func() error) error {
	isTemporary := func(err error) bool { return operator.OutcomeOf(err) != operator.Failed }
	return sleep.Retry(ctx, retryPause, s.RetryFor, isTemporary, request)
}
