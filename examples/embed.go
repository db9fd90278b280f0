// Package examples embeds the examples that the manual links to. It is not an API.
package examples

import "embed"

// Files lists each file by name: nodes serve them without a sign-in, and a pattern could match keys
// that a user has created in this directory.
//
//go:embed alerts.yml ansible/site.yml anycast/bird.conf compose.yaml eider.service grafana.json kubernetes/eider/values.yaml
//go:embed eider.logrotate fail2ban.conf five-nodes.json tls-cluster-config.json zones-in-git/.github/workflows/zones.yml
var Files embed.FS
