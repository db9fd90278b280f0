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

const observationHeader = 1 + 8 + 8 + 1

// Encode is the inverse of DecodeObservation.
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
	fail := func(n ReasonNumber) (Observation, error) { return Observation{}, NewReason(n) }
	if len(b) < observationHeader || len(b) < observationHeader+int(b[observationHeader-1]) {
		return fail(ReasonObservationShort)
	}
	o.State = State(b[0])
	o.Since, o.Until = int64(binary.BigEndian.Uint64(b[1:])), int64(binary.BigEndian.Uint64(b[9:]))
	rest := b[observationHeader:]
	n := int(b[observationHeader-1])
	o.By, rest = string(rest[:n]), rest[n:]
	if o.State > Drained || !validAuthor(o.By) {
		return fail(ReasonObservationState)
	}
	for len(rest) > 0 {
		n := int(rest[0])
		if n != 4 && n != 16 || len(rest) < 1+n {
			return fail(ReasonObservationAddress)
		}
		a, _ := netip.AddrFromSlice(rest[1 : 1+n])
		if k := len(o.Addresses); k > 0 && a.Compare(o.Addresses[k-1]) <= 0 || k == MaxObserved {
			return fail(ReasonObservationOrder)
		}
		o.Addresses, rest = append(o.Addresses, a), rest[1+n:]
	}
	if (o.State == 0) != (len(o.Addresses) > 0) {
		return fail(ReasonObservationEmpty)
	}
	return o, nil
}

// Observe returns an op that changes the observation of s from prev to next (compare-and-set). nil
// means no observation.
func Observe(s Subject, prev, next *Observation) Op {
	encode := func(o *Observation) []byte {
		if o == nil {
			return []byte{}
		}
		slices.SortFunc(o.Addresses, netip.Addr.Compare)
		return o.Encode()
	}
	return Op{Kind: OpObserve, Owner: Root, Data: [][]byte{[]byte(s), encode(prev), encode(next)}}
}

// Remake returns an op that regenerates the addresses of a name from the current observations.
func Remake(zone, owner Name) Op { return Op{Kind: OpRemake, Zone: zone, Owner: owner} }
