package record

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
)

// Subject identifies what an Observation describes: an address with a health check ("192.0.2.10
// https:/health"), an address regardless of checks ("192.0.2.10"), or the target of an ALIAS
// ("lb.provider.example.").
type Subject string

// SubjectOf returns the subject for an address and its check, which may be nil or empty.
func SubjectOf(a netip.Addr, c *Check) Subject {
	if c == nil || c.Kind == "" {
		return Subject(a.String())
	}
	return Subject(a.String() + " " + c.String())
}

// SubjectOfTarget returns the subject for the target of an ALIAS.
func SubjectOfTarget(target Name) Subject { return Subject(target.Lower().String()) }

// Split is the inverse of SubjectOf and SubjectOfTarget. For an address, target is empty. Without a
// check, c.Kind is empty.
func (s Subject) Split() (a netip.Addr, c Check, target Name, err error) {
	address, check, checked := strings.Cut(string(s), " ")
	if a, err = netip.ParseAddr(address); err != nil {
		target, err = ParseName(string(s))
		if err != nil || SubjectOfTarget(target) != s {
			return a, c, "", NewReason(ReasonSubjectKind, string(s))
		}
		return netip.Addr{}, c, target, nil
	}

	if checked {
		if c, err = ParseCheck(check); err != nil {
			return a, c, "", err
		}
	}

	if SubjectOf(a, &c) != s {
		return a, c, "", NewReason(ReasonSubjectText, string(s), string(SubjectOf(a, &c)))
	}
	return a, c, "", nil
}

// State is the health state of an address.
type State uint8

// The states of an address. An address that has not been probed counts as up.
const (
	Up      State = iota + 1
	Down          // fails its health check
	Drained       // taken out of service for maintenance
)

// String returns the name of the state.
func (s State) String() string {
	switch s {
	case Up:
		return "up"
	case Down:
		return "down"
	case Drained:
		return "drained"
	}
	return "unknown"
}

// Observation is the replicated state of a Subject. It belongs to no zone.
type Observation struct {
	State     State        // of an address. For the target of an ALIAS: 0, or Down if its audience may not query it
	Since     int64        // Unix seconds, by the proposer's clock
	Until     int64        // Unix seconds at which the leader removes it; 0: never
	By        string       // the author, as returned by Author
	Addresses []netip.Addr // addresses of an ALIAS target, sorted
}

// MaxObserved is the maximum number of stored addresses of an ALIAS target.
const MaxObserved = MaxPoolAddresses

// observationHeader is the size in bytes of State, Since, Until and the length of By.
const observationHeader = 1 + 8 + 8 + 1

// Encode is the inverse of DecodeObservation. Each address takes up to 17 bytes with its length.
func (o *Observation) Encode() []byte {
	b := append(make([]byte, 0, observationHeader+len(o.By)+17*len(o.Addresses)), byte(o.State))
	b = binary.BigEndian.AppendUint64(b, uint64(o.Since))
	b = binary.BigEndian.AppendUint64(b, uint64(o.Until))
	by := Author(o.By)
	b = append(append(b, byte(len(by))), by...)
	for _, a := range o.Addresses {
		raw := a.AsSlice()
		b = append(append(b, byte(len(raw))), raw...)
	}
	return b
}

// DecodeObservation is the inverse of Encode.
func DecodeObservation(b []byte) (o Observation, err error) {
	if len(b) < observationHeader {
		return Observation{}, NewReason(ReasonObservationShort)
	}
	authorEnd := observationHeader + int(b[observationHeader-1])
	if len(b) < authorEnd {
		return Observation{}, NewReason(ReasonObservationShort)
	}

	o.State = State(b[0])
	o.Since = int64(binary.BigEndian.Uint64(b[1:]))
	o.Until = int64(binary.BigEndian.Uint64(b[9:]))
	o.By = string(b[observationHeader:authorEnd])
	if o.State > Drained || !validAuthor(o.By) {
		return Observation{}, NewReason(ReasonObservationState)
	}

	if o.Addresses, err = decodeAddresses(b[authorEnd:]); err != nil {
		return Observation{}, err
	}

	// An observation has either a state or addresses.
	if (o.State != 0) == (len(o.Addresses) > 0) {
		return Observation{}, NewReason(ReasonObservationEmpty)
	}
	return o, nil
}

// decodeAddresses decodes the sorted addresses of an Observation, each of which follows its length.
func decodeAddresses(b []byte) (list []netip.Addr, err error) {
	for len(b) > 0 {
		size := int(b[0])
		if (size != 4 && size != 16) || len(b) < 1+size {
			return nil, NewReason(ReasonObservationAddress)
		}

		addr, _ := netip.AddrFromSlice(b[1 : 1+size])
		isSorted := len(list) == 0 || addr.Compare(list[len(list)-1]) > 0
		if !isSorted || len(list) == MaxObserved {
			return nil, NewReason(ReasonObservationOrder)
		}

		list = append(list, addr)
		b = b[1+size:]
	}
	return list, nil
}

// Observe returns an op that changes the observation of s from prev to next (compare-and-set). nil
// means no observation. It sorts the addresses of both in place.
func Observe(s Subject, prev, next *Observation) Op {
	encode := func(o *Observation) []byte {
		if o == nil {
			return []byte{}
		}
		slices.SortFunc(o.Addresses, netip.Addr.Compare)
		return o.Encode()
	}
	return Op{Kind: OpObserve, Name: Root, Data: [][]byte{[]byte(s), encode(prev), encode(next)}}
}

// Remake returns an op that regenerates the addresses of a name from the current observations.
func Remake(zone, owner Name) Op { return Op{Kind: OpRemake, Zone: zone, Name: owner} }

// Audience is the set of clients that get the addresses generated by an ALIAS. The addresses depend
// on it, since clients may be in different views and may query different zones. The zero value
// means all clients.
type Audience struct {
	View string // the clients of this view
	Zone Name   // the clients that may query this restricted zone
}

const (
	viewOption = " view="
	zoneOption = " zone="
)

// SubjectOfAlias returns the subject for the target of an ALIAS and its audience.
func SubjectOfAlias(target Name, a Audience) Subject {
	s := SubjectOfTarget(target)
	if a.View != "" {
		s += Subject(viewOption + a.View)
	}
	if a.Zone != "" {
		s += Subject(zoneOption + a.Zone.Lower().String())
	}
	return s
}

// FormerSuffix follows the subject for the target of an ALIAS that a view no longer has, from Level13 on.
// Only an undo uses these addresses, which the history lacks.
const FormerSuffix = " former"

// Alias is the inverse of SubjectOfAlias. ok is false if the subject is an address.
func (s Subject) Alias() (target Name, a Audience, ok bool) {
	text, zone, hasZone := strings.Cut(string(s), zoneOption)
	text, a.View, _ = strings.Cut(text, viewOption)
	_, _, target, err := Subject(text).Split()
	if err != nil || target == "" {
		return "", Audience{}, false
	}

	if hasZone {
		if a.Zone, err = ParseName(zone); err != nil {
			return "", Audience{}, false
		}
	}

	isValidView := a.View == "" || ValidViewName(a.View)
	if !isValidView || SubjectOfAlias(target, a) != s {
		return "", Audience{}, false
	}
	return target, a, true
}
