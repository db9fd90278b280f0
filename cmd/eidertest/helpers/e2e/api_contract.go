package e2e

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// apiContract is the OpenAPI description of the HTTP API and the set of operations that tests have
// used. All nodes run the same binary, so all tests share one instance.
type apiContract struct {
	Paths map[string]map[string]apiOperation

	mu        sync.Mutex
	compiler  *jsonschema.Compiler
	schemas   map[string]*jsonschema.Schema
	requested map[string]bool // "METHOD PATH" of authorized requests
}

type apiOperation struct {
	Parameters  []struct{ Name, In string }
	RequestBody *struct {
		Content map[string]struct{ Schema any }
	}
	Responses map[string]struct {
		Content map[string]struct{ Schema any }
	}
}

var sharedContract struct {
	sync.Mutex
	*apiContract
}

func APIContractOf(t *testing.T, node *eidertest.Node) *apiContract {
	t.Helper()
	sharedContract.Lock()
	defer sharedContract.Unlock()
	if sharedContract.apiContract == nil {
		res, err := http.Get("http://" + node.HTTP + "/eider/v1/openapi.json")
		require.NoError(t, err)
		defer res.Body.Close()
		text, err := io.ReadAll(res.Body)
		require.NoError(t, err)
		sharedContract.apiContract, err = parseAPIContract(string(text))
		require.NoError(t, err)
		sharedContract.requested["GET /eider/v1/openapi.json"] = true
	}
	return sharedContract.apiContract
}

// URLs under which the schema compiler knows the description. Requests are validated against the
// original, which ignores unknown members. Responses are validated against a copy that forbids
// them.
const (
	lenientSpecURL = "http://node.test/open.json"
	strictSpecURL  = "http://node.test/closed.json"
)

func parseAPIContract(text string) (*apiContract, error) {
	c := &apiContract{compiler: jsonschema.NewCompiler(), schemas: map[string]*jsonschema.Schema{}, requested: map[string]bool{}}
	if err := json.Unmarshal([]byte(text), c); err != nil {
		return nil, err
	}
	for _, location := range []string{lenientSpecURL, strictSpecURL} {
		doc, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
		if err != nil {
			return nil, err
		}
		if location == strictSpecURL {
			components, _ := doc.(map[string]any)["components"].(map[string]any)
			schemas, _ := components["schemas"].(map[string]any)
			if len(schemas) == 0 {
				return nil, errors.New("the description has no schemas")
			}
			for _, s := range schemas {
				s.(map[string]any)["additionalProperties"] = false
			}
		}
		if err := c.compiler.AddResource(location, doc); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// find returns the path pattern and operation that match a request.
func (c *apiContract) find(method, path string) (pattern string, op apiOperation, ok bool) {
	parts := strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
	for pattern, ops := range c.Paths {
		op, has := ops[strings.ToLower(method)]
		want := strings.Split(strings.Trim(pattern, "/"), "/")
		matches := has && len(want) == len(parts)
		for i := 0; matches && i < len(want); i++ {
			matches = want[i] == parts[i] || strings.HasPrefix(want[i], "{")
		}
		if matches {
			return pattern, op, true
		}
	}
	return "", op, false
}

// check validates a request and its response against the description. For a rejected request, it
// validates only the response.
func (c *apiContract) check(method string, u *url.URL, body string, res *http.Response, response string) error {
	pattern, op, ok := c.find(method, u.EscapedPath())
	switch {
	case !ok && res.StatusCode < 300:
		return errors.New("the request succeeded, but its route is not described")
	case !ok:
		return nil
	}

	if res.StatusCode != http.StatusUnauthorized && res.StatusCode != http.StatusForbidden {
		c.mu.Lock()
		c.requested[method+" "+pattern] = true
		c.mu.Unlock()
	}

	location := "/paths/" + strings.NewReplacer("~", "~0", "/", "~1", "{", "%7B", "}", "%7D").Replace(pattern) +
		"/" + strings.ToLower(method)
	const media = "/content/application~1json/schema"
	if res.StatusCode >= 300 {
		return c.validate(strictSpecURL+"#"+location+"/responses/default"+media, response)
	}

	for name := range u.Query() {
		if !slices.ContainsFunc(op.Parameters, func(p struct{ Name, In string }) bool { return p.In == "query" && p.Name == name }) {
			return fmt.Errorf("parameter %s was accepted, but is not described", name)
		}
	}
	if op.RequestBody != nil && op.RequestBody.Content["application/json"].Schema != nil {
		if err := c.validate(lenientSpecURL+"#"+location+"/requestBody"+media, body); err != nil {
			return fmt.Errorf("the request succeeded, but does not match the description: %w", err)
		}
	}

	code := strconv.Itoa(res.StatusCode)
	described, ok := op.Responses[code]
	if !ok {
		return fmt.Errorf("status %s is not described", code)
	}
	if _, isJSON := described.Content["application/json"]; !isJSON {
		return nil
	}

	if got := res.Header.Get("Content-Type"); got != "application/json" {
		if _, isAlternative := described.Content[got]; isAlternative {
			return nil
		}
		return fmt.Errorf("the response is described as JSON, but has Content-Type %q", got)
	}
	return c.validate(strictSpecURL+"#"+location+"/responses/"+code+media, response)
}

// validate validates JSON against the schema at a location in the description.
func (c *apiContract) validate(location, text string) error {
	c.mu.Lock()
	schema := c.schemas[location]
	if schema == nil {
		var err error
		if schema, err = c.compiler.Compile(location); err != nil {
			c.mu.Unlock()
			return err
		}
		c.schemas[location] = schema
	}
	c.mu.Unlock()
	value, err := jsonschema.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return err
	}
	return schema.Validate(value)
}

// Each operation needs a test in one directory: in protocol, along with its effect on DNS, in core,
// or else in api.
var (
	protocolOperations = regexp.MustCompile(`^(POST|PUT|DELETE) /eider/v1/(checks|countries|keytabs|views)\b`)
	coreOperations     = regexp.MustCompile(`^GET .*/watch$|^PATCH .*/{zone}/settings$|^POST .*/(members/{act}|undelete)$`)
)

// directoryOf returns the directory whose tests must use an operation.
func directoryOf(operation string) string {
	switch {
	case protocolOperations.MatchString(operation):
		return "protocol"
	case coreOperations.MatchString(operation):
		return "core"
	}
	return "api"
}

// CheckOperationsOfAPI fails if all tests in api ran, but none used one of their operations.
func CheckOperationsOfAPI() error { return checkOperations("api") }

// CheckOperationsOfProtocol is the same for the tests in protocol.
func CheckOperationsOfProtocol() error { return checkOperations("protocol") }

// CheckOperationsOfCore is the same for the tests in core.
func CheckOperationsOfCore() error { return checkOperations("core") }

// isCompleteRun reports whether the flags select all ordinary tests. Make omits the others with -skip.
func isCompleteRun() bool {
	value := func(name string) string { return flag.Lookup(name).Value.String() }
	runsAll := value("test.run") == "" || value("test.run") == "."
	skipsNoOrdinaryTest := value("test.skip") == "" || strings.HasPrefix(value("test.skip"), "^TestLong")
	return runsAll && skipsNoOrdinaryTest && value("test.list") == ""
}

func checkOperations(directory string) error {
	if sharedContract.apiContract == nil || !isCompleteRun() {
		return nil
	}

	var missing []string
	for pattern, ops := range sharedContract.Paths {
		for method := range ops {
			key := strings.ToUpper(method) + " " + pattern
			if directoryOf(key) == directory && !sharedContract.requested[key] {
				missing = append(missing, key)
			}
		}
	}
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	return fmt.Errorf("operations of the HTTP API that no test uses: %s", strings.Join(missing, ", "))
}
