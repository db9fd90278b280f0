package client

import (
	"net/http"
	"net/url"
	"sync"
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
// A route must not be byRequest if it makes several changes, unless they are safe to repeat and use
// operator.WithoutRequest.
var repeatRules = map[string]repeatRule{
	"GET /debug/pprof/":        {repetition: never},
	"POST /v1/config/reload":   {repetition: never},
	"POST /v1/members/leave":   {repetition: never},
	"POST /v1/members/recover": {repetition: never},

	"POST /eider/v1/members/leave":   {repetition: never},
	"POST /eider/v1/members/recover": {repetition: never},

	"POST /v1/sandboxes":    {repetition: harmless},
	"POST /v1/web":          {repetition: harmless},
	"POST /v1/zone/refresh": {repetition: harmless},

	"POST /v1/zone":           {repetition: byRequest},
	"POST /v1/zone/rollback":  {byRequest, lostOmissions},
	"POST /v1/undo":           {byRequest, lostOmissions},
	"POST /v1/trials/end":     {byRequest, lostOmissions},
	"POST /v1/keys":           {repetition: byRequest},
	"POST /v1/keys/remove":    {repetition: byRequest},
	"POST /v1/rules":          {byRequest, "`eider acl list` shows the number of the rule"},
	"POST /v1/rules/remove":   {repetition: byRequest},
	"POST /v1/tokens":         {byRequest, "the secret is lost; remove the token, and add it again"},
	"POST /v1/tokens/remove":  {repetition: byRequest},
	"POST /v1/people":         {byRequest, lostInvitation},
	"POST /v1/people/reset":   {byRequest, lostInvitation},
	"POST /v1/people/remove":  {repetition: byRequest},
	"POST /v1/dnssec/roll":    {byRequest, lostSigningStatus},
	"POST /v1/dnssec/ds-seen": {byRequest, lostSigningStatus},
	"POST /v1/dnssec/keys":    {repetition: byRequest},
	"POST /v1/rotate-cookies": {repetition: byRequest},

	"POST /eider/v1/changes":                {repetition: byRequest}, // commands send only small ones, which need no load
	"POST /eider/v1/owners":                 {byRequest, "`eider owner list` shows whether records remain"},
	"POST /eider/v1/views":                  {repetition: byRequest},
	"DELETE /eider/v1/views/{name}":         {repetition: byRequest},
	"POST /eider/v1/templates":              {repetition: byRequest},
	"DELETE /eider/v1/templates/{name}":     {repetition: byRequest},
	"PUT /eider/v1/checks/{address}":        {repetition: byRequest},
	"DELETE /eider/v1/checks/{address}":     {repetition: byRequest},
	"POST /eider/v1/tokens/{name}/rotate":   {byRequest, "the new secret is lost; rotate the token again"},
	"POST /eider/v1/people/{name}/role":     {repetition: byRequest},
	"DELETE /eider/v1/people/{name}/factor": {repetition: byRequest},
	"DELETE /eider/v1/sessions/{id}":        {repetition: byRequest},
	"POST /eider/v1/keytabs":                {byRequest, "`eider keytab list` shows the entries"},
	"POST /eider/v1/keytabs/remove":         {repetition: byRequest},
	"POST /eider/v1/revocations":            {repetition: byRequest},
}

// repeatPatterns finds the key in repeatRules for a request.
var repeatPatterns = sync.OnceValue(func() *http.ServeMux {
	mux := http.NewServeMux()
	for pattern := range repeatRules {
		mux.Handle(pattern, http.NotFoundHandler())
	}
	return mux
})

// ruleFor returns the rule for a request. path may include a query string.
func ruleFor(method, path string) repeatRule {
	if u, err := url.Parse(path); err == nil {
		if _, pattern := repeatPatterns().Handler(&http.Request{Method: method, URL: u}); pattern != "" {
			if u.Path == v1EndUnconfirmed.Path && !u.Query().Has("undo") { // a confirmation restores nothing
				return repeatRule{repetition: byRequest}
			}
			return repeatRules[pattern]
		}
	}
	if isRead(method) {
		return repeatRule{repetition: harmless}
	}
	return repeatRule{repetition: ifNotSent}
}

func isRead(method string) bool { return method == http.MethodGet || method == http.MethodHead }
