package apply

import (
	"errors"

	"github.com/eider-dns/eider/store/record"
)

// refusal is the error that refuses a change.
type refusal struct {
	cause  record.Cause
	status record.Status // Refused, or Unchanged for OpIfAbsent
	zone   record.Name   // with Unchanged: the existing zone
	serial uint32
	reason error // a record.Reason, or an error that only releases up to 0.3.0 store
}

func (r *refusal) Error() string { return r.reason.Error() }

func (r *refusal) Unwrap() error { return r.reason }

// refuse returns the error that refuses a change for a reason.
func refuse(n record.ReasonNumber, args ...any) error {
	return &refusal{cause: n.Cause(), status: record.Refused, reason: record.NewReason(n, args...)}
}

// refuseError is refuse for an error about a value of the change.
func refuseError(cause record.Cause, err error) error {
	return &refusal{cause: cause, status: record.Refused, reason: err}
}

// result returns the result of a change for the error of an op.
func (e *entryInfo) result(err error) record.Result {
	var r *refusal
	if !errors.As(err, &r) {
		r = &refusal{cause: record.CauseFormat, status: record.Refused, reason: err}
	}

	res := record.Result{Status: r.status, Cause: r.cause, Index: e.index}
	res.Reason, res.Coded = e.reason(r.reason)
	if len(res.Reason) > record.MaxReason {
		res.Reason = res.Reason[:record.MaxReason]
	}

	if r.zone != "" {
		res.Zones = []record.ZoneSerial{{Zone: r.zone, Serial: r.serial}}
	}
	return res
}

// reason returns a reason as results contain it: as text below level 6, else coded.
func (e *entryInfo) reason(cause error) (text, coded string) {
	switch {
	case cause == nil:
		return "", ""
	case e.level < codedReasonsLevel:
		return releasedText(e.level, cause), ""
	}
	return "", record.EncodeReason(cause)
}
