package zoneload

import (
	"context"
	"errors"
	"net/http"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// A load replaces a zone that others may change while the file is being read and sent. Their
// acknowledged changes would be lost. Therefore, the load requires that the zone is still in the
// version it had at the beginning.

// ZoneVersion identifies the content of a zone.
type ZoneVersion struct {
	Exists bool
	Serial uint32
}

// Precondition returns the precondition that the zone still has this version.
func (v ZoneVersion) Precondition(apex record.Name) []record.Precondition {
	if !v.Exists {
		return []record.Precondition{{Kind: record.PreZoneAbsent, Name: apex}}
	}
	return []record.Precondition{{Kind: record.PreSerialIs, Name: apex, Serial: v.Serial}}
}

// ChangedMeanwhile explains a refusal caused by a precondition of Precondition. It returns "" for other
// refusals.
func ChangedMeanwhile(res record.Result) string {
	switch res.Cause {
	case record.CauseSerial, record.CauseExists:
		return ": it was changed in the meantime; nothing was done: load it again, or use --force to overwrite such changes"
	case record.CauseNoZone:
		return ": nothing was done: load it again"
	}
	return ""
}

// conflictAdvice returns the explanation of ChangedMeanwhile if the load had preconditions.
func conflictAdvice(z *draft.Zone) string {
	if len(z.Pre) == 0 {
		return ""
	}
	return ChangedMeanwhile(z.Result)
}

const (
	// maxZoneRequests is the number of requests for single zones before VersionReader considers
	// requesting all zones.
	maxZoneRequests = 100
	// zonesPerRequest is the number of zones in a list that cost as much as one request.
	zonesPerRequest = 100
)

// VersionReader reads the versions of zones from a node. It is not safe for concurrent use.
type VersionReader struct {
	Node      *client.Client
	requests  int
	zoneCount int // number of zones on the node; set after maxZoneRequests
	versions  map[record.Name]ZoneVersion
}

// Held returns the version of a zone. If a quorum is available, the first response contains all
// acknowledged changes. Later responses may be outdated, which only makes a load fail.
func (r *VersionReader) Held(ctx context.Context, apex record.Name) (ZoneVersion, error) {
	r.requests++
	if r.requests == maxZoneRequests+1 {
		st, err := r.Node.Status(ctx)
		if err != nil {
			return ZoneVersion{}, err
		}
		r.zoneCount = st.Zones
	}

	isListCheaper := r.requests > maxZoneRequests && r.requests*zonesPerRequest >= r.zoneCount
	if isListCheaper && r.versions == nil {
		if err := r.readAllVersions(ctx); err != nil {
			return ZoneVersion{}, err
		}
	}
	if r.versions != nil {
		return r.versions[apex.Lower()], nil
	}

	var z client.ZoneDetail
	err := errors.New("not requested")
	if r.requests == 1 {
		z, err = r.Node.WithLevel(client.Level{Consistency: client.Linearizable}).Zone(ctx, apex)
	}
	var reqErr *client.RequestError
	if err != nil && (!errors.As(err, &reqErr) || reqErr.Status != http.StatusNotFound) {
		z, err = r.Node.Zone(ctx, apex) // without a quorum, the load itself fails
	}
	if errors.As(err, &reqErr) && reqErr.Status == http.StatusNotFound {
		return ZoneVersion{}, nil
	}
	return ZoneVersion{true, z.Serial}, err
}

// recordVersions returns a callback that records the version of each zone of a file when its SOA
// record is read, and passes all records to next.
func (r *loadRun) recordVersions(ctx context.Context, next func(zonefile.RR) error) func(zonefile.RR) error {
	if r.Held == nil {
		return next
	}
	return func(rr zonefile.RR) error {
		if rr.Type == record.TypeSOA {
			if err := r.recordVersion(ctx, rr.Name.Lower()); err != nil {
				return err
			}
		}
		return next(rr)
	}
}

// recordVersion records the current version of a zone, unless an earlier file of this run contains
// it.
func (r *loadRun) recordVersion(ctx context.Context, apex record.Name) error {
	r.versionsMu.Lock()
	defer r.versionsMu.Unlock()
	if _, known := r.versions[apex]; known {
		return nil
	}
	v, err := r.Held(ctx, apex)
	if err == nil {
		r.versions[apex] = v
	}
	return err
}

// versionOf returns the recorded version of a zone.
func (r *loadRun) versionOf(apex record.Name) ZoneVersion {
	r.versionsMu.Lock()
	defer r.versionsMu.Unlock()
	return r.versions[apex.Lower()]
}

// preconditions returns the preconditions for replacing a zone.
func (r *loadRun) preconditions(apex record.Name) []record.Precondition {
	if r.synthesizedSOA[apex.Lower()] {
		return ZoneVersion{}.Precondition(apex)
	}
	if r.Held == nil {
		return nil
	}
	return r.versionOf(apex).Precondition(apex)
}

// recordResult records the version of a loaded zone.
func (r *loadRun) recordResult(l *Loaded, res record.Result) {
	switch {
	case l.Err != nil && res.Cause == record.CauseExists && r.synthesizedSOA[l.Zone.Lower()]:
		l.Err = NoSOA(l.Source.Path, l.Zone)
	case r.Held != nil && l.Err == nil:
		r.versionsMu.Lock()
		defer r.versionsMu.Unlock()
		r.versions[l.Zone.Lower()] = ZoneVersion{true, l.Serial}
	}
}

// readAllVersions sets r.versions from the list of all zones.
func (r *VersionReader) readAllVersions(ctx context.Context) error {
	versions := make(map[record.Name]ZoneVersion)
	_, err := r.Node.Zones(ctx, func(z client.ZoneInfo) error {
		name, err := record.ParseName(z.Zone)
		versions[name.Lower()] = ZoneVersion{true, z.Serial}
		return err
	})
	if err != nil {
		return err
	}

	r.versions = versions
	return nil
}
