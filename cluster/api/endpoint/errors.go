package endpoint

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// Error is an error with its HTTP status.
type Error struct {
	Status     int
	Text       string
	Detail     string            // Text without its leading status or field name; empty: Text has no such label
	details    []string          // all errors, if there are several
	current    *currentState     // with status 412
	code       string            // empty: that of the status
	field      string            // the parameter or member that is wrong; may be empty
	cause      record.Cause      // of a refusal with status 412
	problems   Problems          // details, with their positions as members
	overrides  []dryrun.Override // the obstacles to a change that the parameter force can override
	preview    *ChangeResult     // in a dry run: the result if these are overridden
	NeedsCode  bool              // the sign-in requires a code of the second factor
	RetryAfter int               // seconds, with status 429 or 503; 0: one second
}

func (e *Error) Error() string { return e.Text }

// Errorf returns an Error with a formatted text.
func Errorf(status int, format string, args ...any) error {
	return &Error{Status: status, Text: fmt.Sprintf(format, args...)}
}

// LabeledErrorf returns an Error whose text starts with the name of its status, as in PowerDNS.
func LabeledErrorf(status int, format string, args ...any) *Error {
	detail := fmt.Sprintf(format, args...)
	return &Error{Status: status, Text: http.StatusText(status) + ": " + detail, Detail: detail}
}

// existsConflict is like Existsf, with the label that clients of PowerDNS expect.
func existsConflict(detail string) error {
	e := LabeledErrorf(http.StatusConflict, "%s", detail)
	e.code = codeExists
	return e
}

// Invalidf returns the Error for a request with invalid content.
func Invalidf(format string, args ...any) error {
	return Errorf(http.StatusUnprocessableEntity, format, args...)
}

// TooLargef returns the Error for a request that does not fit into one change.
func TooLargef(format string, args ...any) error {
	return &Error{Status: http.StatusUnprocessableEntity, Text: fmt.Sprintf(format, args...), code: codeTooLarge}
}

// FieldErrorf returns an Error about one parameter. Its text starts with the name of the parameter.
func FieldErrorf(status int, field, format string, args ...any) error {
	detail := fmt.Sprintf(format, args...)
	return &Error{Status: status, Text: field + ": " + detail, Detail: detail, field: field}
}

// InvalidField is FieldErrorf for an invalid value.
func InvalidField(field, format string, args ...any) error {
	return FieldErrorf(http.StatusUnprocessableEntity, field, format, args...)
}

// InvalidInput returns the Error for invalid content, with the field of an operator.FieldError.
func InvalidInput(err error) error { return inputError(http.StatusUnprocessableEntity, err) }

// inputError returns an Error that names the wrong field, if err is about a field or a member of a rule.
func inputError(status int, err error) *Error {
	e := &Error{Status: status, Text: err.Error()}
	var inRule interface{ Member() string }
	if inField, ok := errors.AsType[*operator.FieldError](err); ok {
		e.field = inField.Field
		e.Detail = inField.Detail()
	} else if errors.As(err, &inRule) {
		e.field = inRule.Member()
	}
	return e
}

// NotFoundf returns the Error for a missing object. Its text starts like that of PowerDNS.
func NotFoundf(format string, args ...any) error {
	return LabeledErrorf(http.StatusNotFound, format, args...)
}

// ZoneNotFound returns the Error for a missing zone or zone variant.
func ZoneNotFound(name any) error { return NotFoundf("zone %s does not exist", name) }

// ErrorList collects the errors of all parts of a request, so that one response contains them all.
type ErrorList []string

// maxErrors is the maximum length of an ErrorList.
const maxErrors = 100

func (l ErrorList) toError() *Error {
	text := l[0] + phrase.AndMore("; ", len(l)-1)
	return &Error{Status: http.StatusUnprocessableEntity, Text: text, details: l}
}

// ErrorBody is the JSON of all error responses, in the format of PowerDNS.
type ErrorBody struct {
	Error  string        `json:"error"`
	Errors []string      `json:"errors,omitempty"` // each with its position in the body, such as ops[2]
	Now    *currentState `json:"now,omitempty"`    // with 412: the current state, where it differs from the expected one
	// Rule is set with status 409 if the parameter force can override the refusal. The obstacle is the
	// owner of a record, a guard (a condition that the zone enforces), or a harm that needs consent,
	// such as publishing private records ([operator.Hazard]).
	Rule bool `json:"rule,omitempty"`
	Code bool `json:"code,omitempty"` // a code of the second factor is required, or the code was wrong

	ErrorCode string    `json:"error_code,omitempty"` // the kind of the error, which unlike its text never changes
	Message   string    `json:"message,omitempty"`    // Error without its label and suggested CLI commands, if that differs
	Field     string    `json:"field,omitempty"`      // the parameter or member that is wrong, if known
	Problems  []Problem `json:"problems,omitempty"`   // the same as errors, with positions as members

	Overrides []dryrun.Override `json:"overrides,omitempty"` // with rule: all obstacles, whose kinds are the values for force
	Preview   *ChangeResult     `json:"preview,omitempty"`   // with rule and dry_run: the result if they are overridden
}

// WriteError sends an error as the response. Errors other than an Error have the status 500.
func WriteError(w http.ResponseWriter, err error) {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		e = &Error{Status: http.StatusInternalServerError, Text: err.Error()}
	}

	b, _ := json.Marshal(ErrorBody{ // strings can always be encoded
		Error: e.Text, Errors: e.details, Now: e.current, Rule: e.code == codeOverrideRequired, Code: e.NeedsCode,
		ErrorCode: e.errorCode(), Message: e.message(), Field: e.field,
		Problems: e.problems, Overrides: e.overrides, Preview: e.preview,
	})

	h := w.Header()
	h.Set("Content-Type", "application/json")
	switch e.Status {
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		h.Set("Retry-After", strconv.Itoa(max(1, e.RetryAfter)))
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", `Bearer realm="eider"`) // RFC 6750 section 3
	}
	w.WriteHeader(e.Status)
	_, _ = w.Write(b)
}

// ChangeError returns the HTTP error for a change that was not committed, or whose outcome is
// unknown.
func ChangeError(err error) error {
	lostAccess := admin.LostAccessStatus(err)
	switch outcome := operator.OutcomeOf(err); {
	case lostAccess == http.StatusUnauthorized:
		return LabeledErrorf(http.StatusUnauthorized, "%v", err)
	case lostAccess == http.StatusForbidden, errors.Is(err, operator.ErrUserRequired), errors.Is(err, operator.ErrAdminRequired),
		errors.Is(err, operator.ErrOperatorRequired):
		return Errorf(http.StatusForbidden, "%v", err)
	case errors.Is(err, operator.ErrLevel):
		return &Error{Status: http.StatusServiceUnavailable, Text: "not done: " + err.Error(), code: codeFeatureLevel}
	case errors.Is(err, record.ErrTooLarge):
		return TooLargef("%v", err)
	case outcome == operator.NotDone:
		return Errorf(http.StatusServiceUnavailable, "%s", outcome.Message(outcome.Detail(err)))
	case outcome == operator.Unknown:
		return Errorf(http.StatusGatewayTimeout, "%s", outcome.Message(outcome.Detail(err)))
	}
	return InvalidInput(err)
}

// RefusalWithState is like RefusalError. With a view, errors about preconditions include the
// current state.
func RefusalWithState(view store.Reader, pre []record.Precondition, res record.Result) error {
	err := RefusalError(res)
	if e, ok := errors.AsType[*Error](err); ok && e.Status == http.StatusPreconditionFailed && view != nil {
		e.current = findCurrentState(view, pre)
	}
	return err
}

// refusal is RefusalWithState for the change of this request.
func (c *Call) refusal(view store.Reader, pre []record.Precondition, res record.Result) error {
	if res.Cause == record.CauseGuard && c.hidesOverrides(view) {
		res.Reason = "the records have another owner, or a guard of the zone refuses the change; ask an administrator"
	}

	err := RefusalWithState(view, pre, res)
	if e, ok := errors.AsType[*Error](err); ok && e.Status == http.StatusPreconditionFailed {
		c.addChangedVersions(view, e)
	}
	return err
}

// RefusalError returns the error for a change that the state machine rejected, or nil.
func RefusalError(res record.Result) error {
	if res.Status != record.Refused {
		return nil
	}

	switch res.Cause {
	case record.CauseNoZone:
		return NotFoundf("%s", res.Reason)
	case record.CauseExists:
		return existsConflict(res.Reason)
	case record.CauseOwner:
		return &Error{Status: http.StatusConflict, Text: res.Reason, code: codeOthersRecords}
	case record.CauseGuard:
		return &Error{Status: http.StatusConflict, Text: res.Reason, code: codeOverrideRequired}
	}

	if res.LostRace(handlerBasis) { // a precondition has failed, whether the handler or the client has set it
		return &Error{Status: http.StatusPreconditionFailed, Text: res.Reason, cause: res.Cause}
	}
	return Invalidf("%s", res.Reason)
}

// AccessError returns the HTTP error for an error about tokens, users or access rules.
func AccessError(err error) error {
	if _, ok := errors.AsType[*Error](err); ok {
		return err
	}

	var noToken *tokens.NotFoundError
	var noUser *tokens.NoUserError
	if errors.As(err, &noToken) || errors.As(err, &noUser) {
		return NotFoundf("%v", err)
	}
	if errors.Is(err, access.ErrOtherRule) {
		return Errorf(http.StatusPreconditionFailed, "%v", err)
	}
	return KeyError(err)
}

// KeyError returns the HTTP error for an error about TSIG keys.
func KeyError(err error) error {
	var notFound *access.NotFoundError
	var exists *access.ExistsError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &notFound):
		e := LabeledErrorf(http.StatusNotFound, "%s", notFound.What)
		e.Detail = notFound.Sentence() // graphical clients show no label
		return e
	case errors.As(err, &exists):
		return existsConflict(err.Error())
	}
	return ChangeError(err)
}
