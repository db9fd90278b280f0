package validation

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

const (
	// parentTimeout is the timeout for querying the parent zone.
	parentTimeout = 10 * time.Second
	// maxParentCache limits the time for which a response of the parent zone, or a failure, is cached.
	maxParentCache = 5 * time.Minute
	// maxStoredDS limits the DS records in a state, which must fit in a setting.
	maxStoredDS = 16
	// maxDSSize is the size of DS rdata with the longest digest, SHA-384.
	maxDSSize = 4 + 48
)

// parentQuery identifies a cached response.
type parentQuery struct {
	apex    record.Name
	servers string // value of record.ZoneParent
}

// parentResponse is the DS RRset of a zone at a Unix time, which is 0 if the query failed.
type parentResponse struct {
	ds [][]byte
	at int64
}

// updateDS sets the DS records of s according to record.ZoneParent in settings. If the parent zone
// is unreachable, s keeps its records for as long as resolvers may cache them. fresh bypasses the
// cache.
func (v *Validator) updateDS(ctx context.Context, view *store.View, settings zoneSettings, apex record.Name, s *state, fresh bool) {
	servers := string(settings.ZoneSetting(apex, record.ZoneParent))
	now := time.Now()
	r, isLocal := localDS(view, apex, now)
	switch {
	case isLocal && (servers == "" || servers == "auto"):
	case servers == "" || servers == "off" || apex == record.Root:
		r = parentResponse{}
	default:
		r = v.queryParent(ctx, parentQuery{apex.Lower(), servers}, fresh)
		if r.at == 0 && now.Sub(time.Unix(s.DSAt, 0)) < signer.DSTTL {
			return
		}
	}
	s.DS = nil
	s.DSAt = r.at
	// Name servers may rotate the records, which must not count as a change.
	for _, ds := range slices.SortedFunc(slices.Values(dnssec.UsableDS(r.ds)), bytes.Compare) {
		if len(s.DS) < maxStoredDS {
			s.DS = append(s.DS, ds[:min(len(ds), maxDSSize+1)]) // a longer one matches no key either way
		}
	}
}

// localDS returns the DS records of a zone if a zone of this cluster delegates it.
func localDS(view *store.View, apex record.Name, now time.Time) (r parentResponse, ok bool) {
	if apex == record.Root {
		return r, false
	}
	zone, ok := view.ZoneOf(apex.Parent())
	if !ok || view.Get(zone.ID, apex.Key(), record.TypeNS) == nil {
		return r, false
	}
	if set := view.Get(zone.ID, apex.Key(), record.TypeDS); set != nil {
		r.ds = set.RRset(apex, record.TypeDS).Data
	}
	r.at = now.Unix()
	return r, true
}

func (v *Validator) queryParent(ctx context.Context, q parentQuery, fresh bool) parentResponse {
	if v.options.Offline {
		return parentResponse{}
	}
	if cached, ok := v.parents.Load(q); ok && !fresh {
		return *cached.(*parentResponse)
	}
	queryCtx, cancel := context.WithTimeout(ctx, parentTimeout)
	defer cancel()
	var answer parent.Answer
	servers, err := signer.ParseParent(q.servers)
	if err == nil {
		answer, err = (&parent.Asker{Resolvers: v.options.Resolvers()}).DS(queryCtx, q.apex, servers)
	}
	r := new(parentResponse)
	ttl := maxParentCache
	switch {
	case ctx.Err() != nil:
		return *r
	case err != nil:
		v.options.Log.Warn("failed to query the parent zone for DNSSEC validation",
			slog.String("zone", q.apex.String()), slog.Any("err", err))
	default:
		r.ds = answer.DS
		r.at = time.Now().Unix()
		ttl = min(ttl, time.Duration(answer.TTL)*time.Second)
	}
	v.parents.Store(q, r)
	time.AfterFunc(ttl, func() { v.parents.CompareAndDelete(q, r) })
	return *r
}
