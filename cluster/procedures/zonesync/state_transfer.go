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
	"github.com/eider-dns/eider/nameserver/access"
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
// generates from the zone itself.
func WriteState(w io.Writer, view store.Reader, caller operator.Caller, apexes []record.Name) error {
	out := bufio.NewWriterSize(w, 64<<10)
	enc := json.NewEncoder(out)
	hostRules := access.HostRulesIn(view)
	for _, apex := range apexes {
		z, exists := record.ZoneAt(view, apex)
		generated := draft.GeneratedIn(view, apex)
		if err := enc.Encode(StateLine{Zone: &ZoneHeader{
			Name:           apex.String(),
			Exists:         exists,
			Serial:         z.Serial,
			Signed:         generated.Signatures,
			Digest:         generated.Digest,
			Secondary:      view.ZoneSetting(apex, record.ZoneSecondary) != nil,
			KeepsGenerated: true,
		}}); err != nil {
			return err
		}
		if !exists {
			continue
		}

		zoneRules := hostRules.Of(apex)
		for set := range writtenSets(apex, generated, view.RRsets(z.ID, "")) {
			wire := WireRRset{Name: []byte(set.Name), Type: uint16(set.Type), TTL: set.TTL, Data: set.Data, Sigs: set.Sigs}
			wire.Ownerships = view.OwnershipsOf(apex, set.Name, set.Type).Append(nil)
			if !set.Type.IsGenerated() { // generated addresses were omitted
				wire.Generated = generated.Records.GeneratedOf(&set)
			}
			if set.Type == record.TypeView {
				wire.Static = staticRecords(zoneRules, &set)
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

// readZones returns the current state of zones, and the identity of the caller.
func (s *Syncer) readZones(ctx context.Context, apexes []record.Name) (zones []*zoneState, caller record.OwnerID, err error) {
	for len(zones) < len(apexes) {
		var query strings.Builder
		count := 0
		for _, apex := range apexes[len(zones):] {
			query.WriteString("&zone=" + url.QueryEscape(apex.String()))
			count++
			if query.Len() > maxQuery {
				break
			}
		}
		var part []*zoneState
		err = s.retry(ctx, func() (err error) {
			part, caller, err = s.requestZones(ctx, query.String()[1:])
			return err
		})
		if err == nil && len(part) != count {
			err = fmt.Errorf("the node returned %d zones instead of %d", len(part), count)
		}
		if err != nil {
			return nil, "", fmt.Errorf("reading the zones: %w", err)
		}
		zones = append(zones, part...)
	}
	return zones, caller, nil
}

func (s *Syncer) requestZones(ctx context.Context, query string) (zones []*zoneState, caller record.OwnerID, err error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	resp, err := s.Node.Request(ctx, client.RouteSyncState.Method, client.RouteSyncState.Path+"?"+query, nil)
	var refused *client.RequestError
	switch {
	case errors.As(err, &refused) && refused.Status != http.StatusServiceUnavailable:
		return nil, "", err
	case err != nil:
		return nil, "", &operator.OutcomeError{Text: err.Error(), Kind: operator.ErrNoLeader}
	}
	defer resp.Body.Close()
	for dec := json.NewDecoder(resp.Body); ; {
		var line StateLine
		if err := dec.Decode(&line); err != nil {
			return nil, "", &operator.OutcomeError{Text: "the node's response was interrupted: " + err.Error(), Kind: operator.ErrNoLeader}
		}
		switch set := cmp.Or(line.RRset, line.Disabled, line.Ignored); {
		case line.End:
			return zones, line.Caller, nil
		case line.Zone != nil:
			zones = append(zones, &zoneState{*line.Zone, nameIndex{}, nameIndex{}, nameIndex{}})
		case set != nil:
			ownerships, err := record.DecodeOwnerships(set.Ownerships)
			if err != nil || len(zones) == 0 || !record.Name(set.Name).Valid() {
				return nil, "", errors.New("the node's response contains an invalid RRset")
			}
			index := zones[len(zones)-1].names
			switch set {
			case line.Disabled:
				index = zones[len(zones)-1].disabled
			case line.Ignored:
				index = zones[len(zones)-1].ignored
			}
			rrset := record.RRset{Name: record.Name(set.Name), Type: record.Type(set.Type), TTL: set.TTL, Data: set.Data, Sigs: set.Sigs}
			index.add(ownedSet{rrset, ownerships, set.Generated, set.Static})
		}
	}
}

// retry repeats a request without side effects while the cluster is unavailable, up to s.RetryFor.
func (s *Syncer) retry(ctx context.Context, request func() error) error {
	isTemporary := func(err error) bool { return operator.OutcomeOf(err) != operator.Failed }
	return sleep.Retry(ctx, retryPause, s.RetryFor, isTemporary, request)
}
