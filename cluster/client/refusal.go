package client

import (
	"errors"
	"net/http"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// RefusedError means that the cluster has rejected a request. No record was changed.
type RefusedError struct {
	// Code is the error_code of the HTTP API: one of the constants, or for example "not_found" (no zone
	// contains the name), "invalid" (a rule of DNS), "forbidden" or "unauthorized". It may be empty.
	Code string
	Text string // for users; its wording may change
}

func (e *RefusedError) Error() string { return e.Text }

// Values of RefusedError.Code for conflicts with other writers. To act as an owner, call [RouteTransaction]
// with the parameter owner=NAME. With force=1, it overrides owners and guards, but not for a token.
const (
	CodePreconditionFailed = "precondition_failed" // the records do not meet a Precondition
	CodeOverrideRequired   = "override_required"   // an owner or a guard protects the records, or the change needs consent
)

// CodeExists is the RefusedError.Code of a request that would create something that exists.
const CodeExists = "exists"

// As lets [errors.As] find a [*RefusedError] if the status is 4xx.
func (e *RequestError) As(target any) bool {
	refused, ok := target.(**RefusedError)
	return ok && e.Status/100 == 4 && errors.As(asRefusal(e), refused)
}

// asRefusal converts a response with a status 4xx to a RefusedError, and returns other errors unchanged.
func asRefusal(err error) error {
	var response *RequestError
	switch {
	case !errors.As(err, &response) || response.Status/100 != 4:
		return err
	case response.Status == http.StatusUnauthorized: // operator_loc responds before the API, without a code
		return &RefusedError{Code: "unauthorized", Text: response.Detail}
	case response.Status == http.StatusForbidden:
		return &RefusedError{Code: "forbidden", Text: response.Detail}
	case response.code == CodeOverrideRequired: // the node advises a flag of commands
		return &RefusedError{Code: response.code, Text: record.WithoutCommands(response.Detail)}
	}
	return &RefusedError{Code: response.code, Text: response.Detail}
}

// withOutcome is asRefusal for a change. It also classifies the failures of the cluster.
func withOutcome(err error) error {
	var response *RequestError
	switch {
	case !errors.As(err, &response) || response.Status < http.StatusInternalServerError:
		return asRefusal(err)
	case response.Status == http.StatusServiceUnavailable:
		return &operator.OutcomeError{Text: response.Text, Kind: operator.ErrNoLeader}
	}
	return &operator.OutcomeError{Text: response.Text, Kind: operator.ErrUnknown}
}
