package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// Observations are facts about external servers on which the cluster has agreed, one for each
// subject. They belong to no zone and change no records. The proposer of an observation also
// regenerates the addresses that depend on it (generated_addresses.go).

// MaxObservations is the maximum number of observations: three for each of 10,000 health checks.
const MaxObservations = 30_000

// observationTable stores the observations, by subject.
type observationTable struct {
	*transaction
	ch *changeState
}

// observe applies OpObserve.
func (ot *observationTable) observe(op *record.Op) error {
	if op.Zone != "" || op.Owner != record.Root || op.Type != 0 || op.TTL != 0 || op.Flags != 0 || len(op.Data) != 3 {
		return refuse(record.ReasonBadObserve, op.Kind)
	}
	subject := record.Subject(op.Data[0])
	was := op.Data[1]
	is := op.Data[2]
	_, _, target, err := subject.Split()
	if ot.level >= record.AliasAudiencesLevel {
		if alias, _, ok := subject.Alias(); ok {
			target = alias
			err = nil
		}
	}
	if err != nil {
		return refuseError(record.CauseFormat, err)
	}
	if len(is) > 0 {
		o, err := record.DecodeObservation(is)
		denied := ot.level >= record.AliasAudiencesLevel && o.State == record.Down // the audience may not query the target
		if err != nil || ((o.State == 0) != (target != "") && !(denied && target != "")) {
			return refuse(record.ReasonBadObservation, subject, err)
		}
	}
	key := codec.AppendObservationKey(nil, subject)
	old, had := ot.tree.Get(key)
	switch {
	case !bytes.Equal(old, was):
		return refuse(record.ReasonObservationChanged, subject)
	case len(is) == 0:
		ot.ch.setOrDelete(key, nil)
	case !had && ot.tree.Root.Count([]byte{layout.Observation}, []byte{layout.Observation + 1}) >= MaxObservations:
		return refuse(record.ReasonObservations, MaxObservations)
	default:
		ot.ch.setOrDelete(key, is)
	}
	return nil
}

// observed returns the observation of a subject in the current state.
func (ot *observationTable) observed(s record.Subject) (record.Observation, bool) {
	val, _ := ot.tree.Get(codec.AppendObservationKey(ot.key[:0], s))
	o, err := record.DecodeObservation(val)
	return o, err == nil
}
