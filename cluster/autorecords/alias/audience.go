package alias

import (
	"errors"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/store/record"
)

// The addresses of a target are copied to the names of its ALIAS records. Clients of these names,
// the audience, must not get addresses that they could not query themselves.

// ErrAccessDenied is wrapped by the error for a target in a zone that some clients of the ALIAS may
// not query.
var ErrAccessDenied = errors.New("some clients of the ALIAS may not query the zone of the target")

// Alias is the target of one or more ALIAS records in the same DNS view (split horizon).
type Alias struct {
	Target record.Name
	View   string        // empty: outside of views
	Zones  []record.Name // the zones of these records
	Types  []record.Type // the address types that their names have
}

// Audiences is a store snapshot that knows the audiences of its ALIAS records.
type Audiences interface {
	View
	// Aliases returns the targets of all ALIAS records, each once per view.
	Aliases() []Alias
	// As returns the zones as the clients of a DNS view see them.
	As(view string) lookup.Reader
	// MayQuery reports whether all clients of an audience may query the zone with this apex key.
	// Secondaries are clients, too; it suffices that they may transfer that zone. So are tokens and
	// users that may write an ALIAS; they must be able to read that zone over HTTP.
	MayQuery(a record.Audience, apexKey []byte) bool
}

// aliases returns the targets of all ALIAS records in all views.
func aliases(view View) (list []Alias) {
	if v, ok := view.(Audiences); ok {
		return v.Aliases()
	}
	for _, name := range view.Targets() {
		list = append(list, Alias{Target: name})
	}
	return list
}

// reader reads the zones that are visible to an audience.
type reader struct {
	lookup.Reader
	mayQuery   func(apexKey []byte) bool // nil: all zones are allowed
	deniedZone record.Name               // the apex of the last zone to which access was denied
}

func readerFor(view View, a record.Audience) *reader {
	v, ok := view.(Audiences)
	if !ok || v.Aliases() == nil {
		return &reader{Reader: view}
	}
	return &reader{Reader: v.As(a.View), mayQuery: func(apexKey []byte) bool { return v.MayQuery(a, apexKey) }}
}

// Zone returns the zone of a name if the audience may query it.
func (r *reader) Zone(key []byte) (record.ZoneRef, bool) {
	ref, ok := r.Reader.Zone(key)
	if !ok || r.mayQuery == nil || r.mayQuery(key[:ref.KeyLen]) {
		return ref, ok
	}
	r.deniedZone, _ = record.NameFromKey(key[:ref.KeyLen])
	return record.ZoneRef{KeyLen: ref.KeyLen}, false
}

// deniedZoneIn returns the apex of a zone of this cluster that has a name in the response of a
// resolver, but that the audience may not query. The resolver may have more access than the
// audience.
func (f *Follower) deniedZoneIn(owners []string, a record.Audience) record.Name {
	f.mu.Lock() // views share their list of aliases
	defer f.mu.Unlock()

	view := f.options.View()
	defer view.Close()
	r := readerFor(view, a)
	for _, owner := range owners {
		if name, err := record.ParseName(owner); err == nil {
			r.Zone(name.Key())
		}
	}
	return r.deniedZone
}
