package client

import (
	"net/http"
	"net/url"
	"path"

	"github.com/eider-dns/eider/cluster/operator/route"
)

// repetition determines what a client does with a request if its node fails.
type repetition uint8

const (
	ifNotSent repetition = iota // a change that is only sent to another node if the first has not received it
	never                       // it concerns the node itself
	harmless                    // it changes nothing, or repeating it has no further effect
	byOwnIDs                    // it contains changes with request IDs
	byRequest                   // the node builds one change from it; it gets an operator.Request
)

// repeatRule is the treatment of the requests to a route.
type repeatRule struct {
	repetition
	// With byRequest, only the result of the change outlives the node. lost describes what else the
	// response contained, and how to get it; it is empty if the result is sufficient.
	lost string
}

const (
	lostSigningStatus = "`eider dnssec status` shows the next steps"
	lostOmissions     = "`eider changes` shows what it restored"
	lostInvitation    = "the link is lost; create another one with `eider user reset`"
)

// repeatRules contains the exceptions: other GET requests are harmless, and the rest is ifNotSent.
var repeatRules routeIndex[func(*url.URL) repeatRule]

// These routes are not of the type JSONRoute.
func init() {
	repeatRules.add(v1OpenSandbox, fixedRule(harmless))
	repeatRules.add(&route.Route{Method: http.MethodGet, Path: "/debug/pprof/"}, fixedRule(never))
}

func fixedRule(r repetition) func(*url.URL) repeatRule {
	return func(*url.URL) repeatRule { return repeatRule{repetition: r} }
}

// memberRule is the rule for membership operations, two of which concern the node that receives them.
func memberRule(u *url.URL) repeatRule {
	if operation := path.Base(u.Path); operation == "leave" || operation == "recover" {
		return repeatRule{repetition: never}
	}
	return repeatRule{repetition: ifNotSent}
}

// confirmationRule is the rule for confirming or undoing a change. A confirmation restores nothing.
func confirmationRule(u *url.URL) repeatRule {
	if u.Query().Has("undo") {
		return repeatRule{byRequest, lostOmissions}
	}
	return repeatRule{repetition: byRequest}
}

// ruleFor returns the rule for a request. path may include a query string.
func ruleFor(method, path string) repeatRule {
	if u, err := url.Parse(path); err == nil {
		if rule, ok := repeatRules.find(method, u); ok {
			return rule(u)
		}
	}
	if isRead(method) {
		return repeatRule{repetition: harmless}
	}
	return repeatRule{repetition: ifNotSent}
}

func isRead(method string) bool { return method == http.MethodGet || method == http.MethodHead }
