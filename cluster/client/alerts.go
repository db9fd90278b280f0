package client

import "github.com/eider-dns/eider/cluster/monitor/alerts/webhook"

// Routes for the targets of alerts. A URL is a secret, so it is only ever part of the body of a request.
var (
	RouteAlertTargets = read[[]webhook.AlertTarget]("/alerts", "list the targets of alerts, without their URLs").
				withRole(adminRole)
	RouteAddAlertTarget = action[webhook.NewAlertTarget, Changed](post, "/alerts",
		"add a target of alerts; one with the same URL is updated and resumed").oneChange("")
	RouteRemoveAlertTarget = action[webhook.AlertSelection, Changed](post, "/alerts/remove",
		"remove a target of alerts").oneChange("")
	RouteResumeAlertTargets = action[webhook.AlertSelection, Changed](post, "/alerts/resume",
		"resume the targets that a restore has paused").oneChange("")
	RouteTestAlertTargets = action[webhook.AlertSelection, []webhook.AlertTestResult](post, "/alerts/test",
		"send a test message from this node, or call a heartbeat").repeated(fixedRule(harmless))
)
