// Package webhook has the types of the routes for alert targets. The client uses them without linking Raft.
package webhook

// The formats of a target of alerts.
const (
	JSON      = "json"      // a POST of an object with the member "text"
	Text      = "text"      // a POST of plain text
	Heartbeat = "heartbeat" // a GET each minute while nothing is critical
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
