package apicmd

import "github.com/eider-dns/eider/cluster/route"

// routeSummary is an item of `eider api --json`.
type routeSummary struct {
	Method     string            `json:"method"`
	Path       string            `json:"path"`
	Summary    string            `json:"summary"`
	Role       string            `json:"role,omitempty"`
	Parameters map[string]string `json:"parameters"`         // descriptions by name
	MaxBody    int64             `json:"max_body,omitempty"` // bytes
}

func describeRoutes(routes []*route.Route) (list []routeSummary) {
	for _, r := range routes {
		s := routeSummary{Method: r.Method, Path: r.Path, Summary: r.Sum, Parameters: map[string]string{}, MaxBody: r.BodyLimit(0)}
		if r.Role != route.NoAuth {
			s.Role = string(r.Role)
		}
		for _, p := range r.Query {
			s.Parameters[p[0]] = p[1]
		}
		list = append(list, s)
	}
	return list
}
