package apply

import (
	"bytes"
	"strings"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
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

// observe applies OpObserve. Its data are the subject, the expected value, and the new one. An empty
// value means that there is no observation.
func (ot *observationTable) observe(op *record.Op) error {
	namesRRset := op.Zone != "" || op.Name != record.Root || op.Type != 0
	hasOptions := op.TTL != 0 || op.Flags != 0
	if namesRRset || hasOptions || len(op.Data) != 3 {
		return refuse(record.ReasonBadObserve, op.Kind)
	}

	subject := record.Subject(op.Data[0])
	expected := op.Data[1]
	value := op.Data[2]
	if err := ot.checkObservation(subject, value); err != nil {
		return err
	}

	key := codec.AppendObservationKey(nil, subject)
	old, had := ot.tree.Get(key)
	switch {
	case !bytes.Equal(old, expected):
		return refuse(record.ReasonObservationChanged, subject)
	case len(value) == 0:
		ot.ch.setOrDelete(key, nil)
	case !had && ot.tree.Root.Count([]byte{keyformat.Observation}, []byte{keyformat.Observation + 1}) >= MaxObservations:
		return refuse(record.ReasonObservations, MaxObservations)
	default:
		ot.ch.setOrDelete(key, value)
	}
	return nil
}

// checkObservation refuses an invalid subject, and a value that does not suit it.
func (ot *observationTable) checkObservation(subject record.Subject, value []byte) error {
	if ot.level >= keptAddressesLevel {
		subject = record.Subject(strings.TrimSuffix(string(subject), record.FormerSuffix))
	}

	_, _, aliasTarget, err := subject.Split()
	if ot.level >= record.AliasAudiencesLevel {
		if alias, _, ok := subject.Alias(); ok {
			aliasTarget = alias
			err = nil
		}
	}
	if err != nil {
		return refuseError(record.CauseFormat, err)
	}
	if len(value) == 0 {
		return nil
	}

	// A health check has a state. The target of an ALIAS has none, unless its audience may not query it.
	o, err := record.DecodeObservation(value)
	hasValidState := o.State != 0
	if aliasTarget != "" {
		isDenied := ot.level >= record.AliasAudiencesLevel && o.State == record.Down
		hasValidState = o.State == 0 || isDenied
	}
	if err != nil || !hasValidState {
		return refuse(record.ReasonBadObservation, subject, err)
	}
	return nil
}

// observed returns the observation of a subject in the current state.
func (ot *observationTable) observed(s record.Subject) (record.Observation, bool) {
	val, _ := ot.tree.Get(codec.AppendObservationKey(ot.key[:0], s))
	o, err := record.DecodeObservation(val)
	return o, err == nil
}
