package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

// Nodes of older releases ignore unknown parameters, take any value of force for all overrides and
// any value of reverse for auto, or apply the lines after a BEGIN that they have refused. A request
// with such an option is therefore only sent to a node that knows it.

// requirement is the option of a request that needs the newest release. The zero value stands for none.
type requirement struct {
	option string // for messages
	level  uint16 // of the first release that knows it
}

// routeRequirements contains the routes that are declared with since.
var routeRequirements routeIndex[requirement]

func optionsRequirement(o operator.ChangeOptions) requirement {
	switch {
	case o.ForceOnly != 0:
		return requirement{"force=" + operator.OverrideName(o.ForceOnly), record.PartialOverrideLevel}
	case o.Owner != "":
		return requirement{"owners", record.OwnerLevel}
	case o.Expires != 0:
		return requirement{"leases", record.OwnerLevel}
	case o.Confirm != 0:
		return requirement{"changes that need confirmation", record.ConfirmLevel}
	}
	return requirement{}
}

// requestRequirement returns the requirement of an HTTP request. path may include a query string.
func requestRequirement(method, path string) requirement {
	u, err := url.Parse(path)
	if err != nil { // the request cannot be sent
		return requirement{}
	}
	if r, ok := routeRequirements.find(method, u); ok {
		return r
	}

	q := u.Query() // the node reports invalid parameters
	switch {
	case q.Has("expect"):
		return requirement{"an expected rule", record.Level9}
	case !isRead(method):
		options, _ := operator.ParseChangeOptions(q)
		return optionsRequirement(options)
	case strings.HasSuffix(u.Path, "/v1/zones") && q.Get("role")+q.Get("signing")+q.Get("problem") != "":
		return requirement{"filters for zones", record.Level11}
	case q.Has("no_routine"):
		return requirement{"omitting routine changes", record.Level14}
	case q.Get("owned_by") != "":
		return requirement{"owners", record.OwnerLevel}
	}
	return requirement{}
}

// linesRequirement returns the requirement of the lines of one change.
func linesRequirement(lines []string) requirement {
	if len(lines) == 0 {
		return requirement{}
	}
	words, hasOptions := strings.CutPrefix(lines[0], "BEGIN ")
	if !hasOptions {
		return requirement{}
	}

	options, _ := operator.ParseOptionWords(words)
	if r := optionsRequirement(options); r.level > 0 {
		return r
	}
	return requirement{fmt.Sprintf("the option %q", words), record.ConfirmLevel}
}

// changesRequirement returns the requirement of changes that their encoding does not state, or that
// an older node would report as an invalid encoding.
func changesRequirement(changes []record.Change) (r requirement) {
	for i := range changes {
		if only := changes[i].Overrides(); operator.OverrideName(only) != "" && r.level < record.PartialOverrideLevel {
			r = optionsRequirement(operator.ChangeOptions{ForceOnly: only})
		}
		for j := range changes[i].Ops {
			if key, level := zoneconfig.RequiredLevel(&changes[i].Ops[j]); level > r.level {
				r = requirement{"this value of " + key, level}
			}
		}
	}
	return r
}

// checkRelease returns an error if the node of an attempt is too old for a request. It then marks the
// attempt as responded, so that no other node is tried.
func (a *attempt) checkRelease(ctx context.Context, r requirement) error {
	// A sandbox changes nothing, so dry runs with the options of earlier releases stay accepted.
	if r.level == 0 || (a.node.sandbox != "" && r.level < record.Level9) {
		return nil
	}

	outside := *a.node // the same node, without the path of a sandbox
	outside.base, _, _ = strings.Cut(outside.base, SandboxPath)
	status, err := outside.Status(ctx)
	switch {
	case errors.As(err, new(*RequestError)): // the caller may not read the status; the node decides about the request
		return nil
	case err != nil:
		return err
	case status.Level == 0 || status.Level >= r.level:
		return nil
	}

	a.responded = true
	return fmt.Errorf("node %s runs an older release that does not support %s; connect to an upgraded node", status.ID, r.option)
}

// Nodes of older releases report these errors only as text, which therefore cannot change any more.

// IsUnsupportedLine reports whether the reason in the response to a line means that the node is too
// old for its verb or options.
func IsUnsupportedLine(reason string) bool {
	return strings.HasPrefix(reason, `"SET" is no verb`) || strings.HasPrefix(reason, `"TTL" is no verb`) ||
		strings.HasPrefix(reason, "BEGIN takes nothing")
}

// IsUnsupportedChange reports whether a node is too old to decode a proposed change.
func IsUnsupportedChange(err error) bool {
	var refused *RequestError
	return errors.As(err, &refused) && strings.Contains(refused.Text, "this build knows")
}

// IsUnknownMember reports whether a node is too old for a member of the JSON body of a request.
func IsUnknownMember(err error) bool {
	var refused *RequestError
	return errors.As(err, &refused) && strings.HasPrefix(refused.Text, "unknown member")
}

// isMuxNotFound reports whether body is the response of http.ServeMux to an unknown path.
func isMuxNotFound(body []byte) bool { return bytes.Contains(body, []byte("page not found")) }

// withoutFirstStep returns the detail of an error about a Transaction with one step, for a response
// without the member "problems".
func withoutFirstStep(text string) string { return strings.TrimPrefix(text, "ops[0]: ") }
