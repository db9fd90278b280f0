package api

import (
	_ "embed"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/route"
)

//go:embed testdata/schemas.txt
var releasedSchemas string

// Generated clients use the names of schemas. If a Go type has a new name, add the old one to
// schemaNames in package route.
func TestSchemasKeepTheirNames(t *testing.T) {
	var doc struct {
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	if err := json.Unmarshal(New(Options{}).openAPI(), &doc); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(releasedSchemas) {
		words := strings.Fields(line)
		schema, found := doc.Components.Schemas[words[0]]
		if !found {
			t.Errorf("the schema %s is missing", words[0])
			continue
		}
		for _, member := range words[1:] {
			if schema.Properties[member] == nil {
				t.Errorf("the schema %s has no member %s", words[0], member)
			}
		}
	}
}

func TestOpenAPIDescribesHeadersAndBodies(t *testing.T) {
	var doc struct {
		Paths map[string]map[string]json.RawMessage
	}
	s := New(Options{})
	noError(t, json.Unmarshal(s.openAPI(), &doc))
	noError(t, json.Unmarshal(route.OpenAPI(route.DocumentInfo{Failure: ""}, client.Routes()), &doc))
	for _, line := range []string{
		"post /eider/v1/changes If-Match Idempotency-Key Eider-Reason Eider-Serving",
		"post /eider/v1/zones/{zone}/import If-Match Idempotency-Key",
		"delete /eider/v1/rules/{id} Idempotency-Key Eider-Reason expect",
		`get /eider/v1/watch "Last-Event-ID" text/event-stream`,
		"get /api/v1/servers/{server}/zones/{zone}/export text/plain zoneExport",
		"get /v1/zones ZoneInfo StreamEnd",
		"get /v1/tail tailSummary",
	} {
		words := strings.Fields(line)
		for _, want := range words[2:] {
			if !strings.Contains(string(doc.Paths[words[1]][words[0]]), want) {
				t.Errorf("%s lacks %s", words[:2], want)
			}
		}
	}
	for _, r := range s.routes {
		if r.Out == nil && r.Status < http.StatusNoContent {
			t.Errorf("%s has no response body", r.Pattern())
		}
	}
}
