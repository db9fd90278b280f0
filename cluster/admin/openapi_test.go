package admin

import (
	_ "embed"
	"encoding/json"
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
	if err := json.Unmarshal(route.OpenAPI(route.DocumentInfo{Failure: apiError{}}, client.Routes()), &doc); err != nil {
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
