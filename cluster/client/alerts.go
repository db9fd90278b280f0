package client

// Routes for the targets of alerts. A URL is a secret, so it is only ever part of the body of a request.
var (
	RouteAlertTargets = read[[]AlertTarget]("/alerts", "list the targets of alerts, without their URLs").
				withRole(adminRole)
	RouteAddAlertTarget = action[NewAlertTarget, Changed](post, "/alerts",
		"add a target of alerts; one with the same URL is updated and resumed").oneChange("")
	RouteRemoveAlertTarget = action[AlertSelection, Changed](post, "/alerts/remove",
		"remove a target of alerts").oneChange("")
	RouteResumeAlertTargets = action[AlertSelection, Changed](post, "/alerts/resume",
		"resume the targets that a restore has paused").oneChange("")
	RouteTestAlertTargets = action[AlertSelection, []AlertTestResult](post, "/alerts/test",
		"send a test message from this node, or call a heartbeat").repeated(fixedRule(harmless))
)

// The formats of a target of alerts.
const (
	AlertJSON      = "json"      // a POST of an object with the member "text"
	AlertText      = "text"      // a POST of plain text
	AlertHeartbeat = "heartbeat" // a GET each minute while nothing is critical
)

// AlertTarget is a target of alerts, without its URL.
type AlertTarget struct {
	ID     string `json:"id"`
	Host   string `json:"host"`   // with the port, if the URL has one
	Format string `json:"format"` // json, text or heartbeat
	Paused bool   `json:"paused"` // it was restored from another cluster
}

// NewAlertTarget is the request to add a target of alerts.
type NewAlertTarget struct {
	URL    string `json:"url"`
	Format string `json:"format,omitempty"` // json (the default), text or heartbeat
}

// AlertSelection selects targets of alerts.
type AlertSelection struct {
	Target string `json:"target,omitempty"` // an ID, a host or a URL; empty: all, except for a removal
}

// AlertTestResult is the result of a test of one target.
type AlertTestResult struct {
	AlertTarget
	Node  string `json:"node"`            // that has made the test
	Error string `json:"error,omitempty"` // empty if the target has accepted the request
}
