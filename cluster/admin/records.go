package admin

import (
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Filter selects records. Empty fields match all records.
type Filter struct {
	Zone  record.Name // only this zone
	Owner record.Name // only this owner, in its closest zone
	Below bool        // with Owner: include names below it in the zone
	Type  record.Type
}

func (f Filter) params() url.Values {
	q := url.Values{}
	if f.Zone != "" {
		q.Set("zone", f.Zone.String())
	}
	if f.Owner != "" {
		q.Set("owner", f.Owner.String())
	}
	if f.Below {
		q.Set("below", "1")
	}
	if f.Type != 0 {
		q.Set("type", zonefile.TypeString(f.Type))
	}
	return q
}

func parseFilter(q url.Values) (f Filter, err error) {
	if s := q.Get("zone"); s != "" {
		if f.Zone, err = zonefile.ParseName(s); err != nil {
			return f, fmt.Errorf("zone: %w", err)
		}
	}
	if s := q.Get("owner"); s != "" {
		if f.Owner, err = zonefile.ParseName(s); err != nil {
			return f, fmt.Errorf("owner: %w", err)
		}
	}
	if s := q.Get("type"); s != "" {
		t, ok := zonefile.ParseType(s)
		if !ok {
			return f, fmt.Errorf("type: unknown type %q; for example \"AAAA\" or \"TYPE65280\"", truncate(s))
		}
		f.Type = t
	}
	f.Below = q.Get("below") == "1"
	return f, nil
}

// matchingRRsets returns the matching RRsets, in canonical order within each zone. RRSIGs are part of the
// RRset they cover.
func matchingRRsets(view Reader, f Filter) (iter.Seq[record.RRset], error) {
	if f.Zone == "" && f.Owner == "" {
		return func(yield func(record.RRset) bool) {
			for z := range view.Zones() {
				for set := range view.RRsets(z.ID, "") {
					if !yield(set) {
						return
					}
				}
			}
		}, nil
	}
	var zone record.Zone
	var ok bool
	if f.Zone == "" {
		if zone, ok = record.ZoneFor(view, f.Owner, f.Type); !ok {
			if k, deleted := history.DeletedAncestor(view, f.Owner); deleted {
				return nil, history.ZoneDeletedError(&k)
			}
			return nil, fmt.Errorf("no zone contains %s; `eider zone list` shows the zones", f.Owner)
		}
	} else {
		if zone, ok = record.ZoneAt(view, f.Zone); !ok {
			return nil, history.ZoneNotFoundError(view, f.Zone)
		}
		if f.Owner != "" && !f.Owner.In(zone.Apex) {
			return nil, fmt.Errorf("%s is not in the zone %s", f.Owner, zone.Apex)
		}
	}
	if f.Owner == "" {
		return view.RRsets(zone.ID, ""), nil
	}
	return func(yield func(record.RRset) bool) {
		for set := range view.RRsets(zone.ID, f.Owner) {
			if !set.Owner.Equal(f.Owner) && (!f.Below || !set.Owner.In(f.Owner)) {
				return
			}
			if !yield(set) {
				return
			}
		}
	}, nil
}

// streamBuffer is the size in bytes of the buffer for long responses.
const streamBuffer = 32 << 10

// streamEnd is the last line of a response with one JSON value per line, so that clients detect
// truncation.
type streamEnd struct {
	End bool `json:"end"`
}

// flushWriter applies writeTimeout to each write instead of the whole response.
type flushWriter struct {
	w       io.Writer
	control *http.ResponseController
	written bool // Write was called
}

func (f *flushWriter) Write(p []byte) (int, error) {
	f.written = true
	setDeadline(f.control.SetWriteDeadline, writeTimeout)
	return f.w.Write(p)
}
