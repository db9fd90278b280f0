package api_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/joeig/go-powerdns/v3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// PowerDNS clients work with only a new address and key, both in steady state and right after the
// leader is killed. The same requests run against PowerDNS to validate the expectations.
func TestPowerDNSClients(t *testing.T) {
	t.Parallel()
	t.Run("PowerDNS", func(t *testing.T) {
		t.Parallel()
		server, url, err := otherservers.StartAPI(otherservers.Setup{Dir: t.TempDir(), Options: "gsqlite3-dnssec=yes\n"}, "gsqlite3")
		if errors.Is(err, otherservers.ErrMissing) {
			t.Skip(err)
		}
		require.NoError(t, err)
		t.Cleanup(server.Stop)
		runPDNSClients(t, url, otherservers.APIKey, http.DefaultClient, 1) // SQLite fails concurrent writes
		if t.Failed() {
			t.Log(server.LogTail())
		}
	})
	t.Run("Eider", func(t *testing.T) {
		t.Parallel()
		c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
		Run(t, c, "key", "init-secret")
		token := APIToken(t, c, "robot", "admin")
		WithAndWithoutFailover(t, c, func(t *testing.T, _ int, node *eidertest.Node) {
			runPDNSClients(t, "http://"+node.HTTP, token, &http.Client{Transport: retryTransport{t}}, len(pdnsClients)+1)
		})
	})
}

// runPDNSClients runs the requests of all clients, up to concurrency clients at a time.
func runPDNSClients(t *testing.T, url, key string, httpClient *http.Client, concurrency int) {
	t.Helper()
	var wg sync.WaitGroup
	slots := make(chan struct{}, concurrency)
	for _, client := range pdnsClients {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			id := "" // of the most recent key in a response
			for i, step := range client.steps {
				step.path = strings.ReplaceAll(step.path, "{key}", id)
				problem := step.send(t.Context(), httpClient, url, key, client.header, &id)
				if !assert.Empty(t, problem, "%s, request %d: %s %s", client.name, i+1, step.method, step.path) {
					return
				}
			}
		})
	}

	wg.Go(func() {
		slots <- struct{}{}
		defer func() { <-slots }()
		err := runGoPowerDNS(t.Context(), powerdns.New(url, "localhost", powerdns.WithAPIKey(key), powerdns.WithHTTPClient(httpClient)))
		assert.NoError(t, err, "go-powerdns")
	})

	wg.Wait()
}

// retryTransport retries a request if an election outlasted the write timeout. A 503 response
// before that timeout is a bug and is not retried. RRset changes are idempotent, so they are also
// retried if the outcome is unknown.
type retryTransport struct{ *testing.T }

func (rt retryTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	for {
		start := time.Now()
		res, err := http.DefaultTransport.RoundTrip(req)
		elapsed := time.Since(start)
		unknown := err == nil && res.StatusCode == http.StatusGatewayTimeout && req.Method != http.MethodPost &&
			req.Method != http.MethodDelete
		if err != nil || (!unknown && (res.StatusCode != http.StatusServiceUnavailable || elapsed < 4*time.Second)) {
			return res, err
		}

		rt.Logf("%s %s: no leader for %v", req.Method, req.URL.Path, elapsed)
		_ = res.Body.Close()
		if req.GetBody != nil {
			if req.Body, err = req.GetBody(); err != nil {
				return nil, err
			}
		}
	}
}

// pdnsKeyIDPattern matches the ID of a key. Zone IDs are strings and do not match.
var pdnsKeyIDPattern = regexp.MustCompile(`"id": ?(\d+)`)

// send sends the request and describes any problem with the response.
func (r pdnsRequest) send(ctx context.Context, httpClient *http.Client, url, key string, header [2]string, id *string) (problem string) {
	path := "/api/v1/servers/localhost" + r.path
	if strings.HasPrefix(r.path, "/api") {
		path = r.path
	}
	req, err := http.NewRequestWithContext(ctx, r.method, url+path, strings.NewReader(r.body))
	if err != nil {
		return err.Error()
	}

	req.Header.Set("X-API-Key", key)
	req.Header.Set(header[0], header[1])
	res, err := httpClient.Do(req)
	if err != nil {
		return err.Error()
	}
	defer res.Body.Close()

	text, err := io.ReadAll(res.Body)
	if err != nil {
		return err.Error()
	}
	if m := pdnsKeyIDPattern.FindSubmatch(text); m != nil {
		*id = string(m[1])
	}
	if res.StatusCode != r.status {
		return fmt.Sprintf("%d, want %d: %s", res.StatusCode, r.status, text)
	}

	if contentType := res.Header.Get("Content-Type"); r.status < 300 && len(text) > 0 && contentType != "application/json" {
		return "unexpected content type " + contentType
	}
	return r.checkBody(string(text))
}

func (r pdnsRequest) checkBody(text string) (problem string) {
	if r.wantJSON != "" {
		var got, want any
		if err := json.Unmarshal([]byte(r.wantJSON), &want); err != nil {
			return err.Error()
		}
		if err := json.Unmarshal([]byte(text), &got); err != nil {
			return fmt.Sprintf("%v: %s", err, text)
		}
		if !jsonIncludes(got, want) {
			return fmt.Sprintf("the client needs %s and gets %s", r.wantJSON, text)
		}
	}
	if r.pattern != "" {
		var got []string
		for _, m := range regexp.MustCompile(r.pattern).FindAllStringSubmatch(text, -1) {
			got = append(got, m[1])
		}
		if strings.Join(got, " ") != r.want {
			return fmt.Sprintf("the client reads %q, want %q, in %s", got, r.want, text)
		}
	}
	return ""
}

// jsonIncludes reports whether got contains everything in want: each object member, and a match for
// each list element in any order. An empty list matches only an empty list.
func jsonIncludes(got, want any) bool {
	switch want := want.(type) {
	case nil:
		return true
	case map[string]any:
		object, ok := got.(map[string]any)
		for name, value := range want {
			element, present := object[name]
			ok = ok && present && jsonIncludes(element, value)
		}
		return ok
	case []any:
		list, ok := got.([]any)
		ok = ok && (len(want) > 0 || len(list) == 0)
		for _, value := range want {
			found := false
			for _, element := range list {
				found = found || jsonIncludes(element, value)
			}
			ok = ok && found
		}
		return ok
	}
	return got == want
}

// runGoPowerDNS exercises the go-powerdns library.
func runGoPowerDNS(ctx context.Context, client *powerdns.Client) error {
	const zone, name = "library.test.", "www.library.test."
	if _, err := client.Zones.AddNative(ctx, zone, false, "", false, "", "", true, []string{"ns1.library.test."}); err != nil {
		return fmt.Errorf("create a zone: %w", err)
	}

	for _, data := range [][]string{{"192.0.2.1"}, {"192.0.2.1", "192.0.2.2"}} {
		if err := client.Records.Change(ctx, zone, name, powerdns.RRTypeA, 300, data); err != nil {
			return fmt.Errorf("change: %w", err)
		}
		sets, err := client.Records.Get(ctx, zone, name, powerdns.RRTypePtr(powerdns.RRTypeA))
		if err != nil || len(sets) != 1 || len(sets[0].Records) != len(data) || *sets[0].TTL != 300 ||
			*sets[0].Records[0].Content != data[0] {
			return fmt.Errorf("after a change to %v: %+v, %w", data, sets, err)
		}
	}

	if err := client.Records.Delete(ctx, zone, name, powerdns.RRTypeA); err != nil {
		return fmt.Errorf("delete: %w", err)
	}
	if list, err := client.Zones.List(ctx); err != nil || len(list) == 0 {
		return fmt.Errorf("list: %v, %w", list, err)
	}
	full, err := client.Zones.Get(ctx, zone)
	if err != nil || len(full.RRsets) != 2 {
		return fmt.Errorf("zone with only SOA and NS: %+v, %w", full, err)
	}

	if err := client.Zones.Change(ctx, zone, &powerdns.Zone{Kind: powerdns.ZoneKindPtr(powerdns.MasterZoneKind)}); err != nil {
		return fmt.Errorf("change the zone: %w", err)
	}
	if res, err := client.Zones.Notify(ctx, zone); err != nil || res.Result == nil {
		return fmt.Errorf("notify: %v, %w", res, err)
	}
	if text, err := client.Zones.Export(ctx, zone); err != nil {
		return fmt.Errorf("export: %q, %w", text, err)
	}

	if servers, err := client.Servers.List(ctx); err != nil || len(servers) != 1 {
		return fmt.Errorf("servers: %v, %w", servers, err)
	}
	if found, err := client.Search.Data(ctx, "library*", 5, powerdns.SearchObjectTypeZone); err != nil || len(found) != 1 {
		return fmt.Errorf("search: %v, %w", found, err)
	}
	return client.Zones.Delete(ctx, zone)
}
