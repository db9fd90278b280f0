package api

import (
	"slices"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/signin"
	"github.com/eider-dns/eider/cluster/route"
)

// buildOpenAPI generates the OpenAPI document from the routes.
func (s *Server) buildOpenAPI() []byte {
	routes := make([]*route.Route, len(s.routes))
	for i, r := range s.routes {
		routes[i] = &r.Route
	}
	return route.OpenAPI(route.DocumentInfo{
		Text: "The PowerDNS API v1 and the Eider API, on every node of a cluster.", Version: s.Version, Failure: endpoint.ErrorBody{},
		Headers: func(r *route.Route) (request, response []route.Parameter) {
			return s.routes[slices.Index(routes, r)].Headers()
		},
		Security: route.Object{
			"key":    route.Object{"type": "apiKey", "in": "header", "name": "X-API-Key"},
			"bearer": route.Object{"type": "http", "scheme": "bearer"},
			"cookie": route.Object{"type": "apiKey", "in": "cookie", "name": signin.SecureCookie},
		},
	}, routes)
}

func (s *Server) getOpenAPI(c *endpoint.Call) error {
	c.W.Header().Set("Content-Type", "application/json")
	_, _ = c.W.Write(s.openAPI()) // ignore clients that have disconnected
	return nil
}
