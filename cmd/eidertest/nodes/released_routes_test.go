package nodes_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// releasedRoutes lists requests to the admin socket, in order, each with the response of 0.2.0:
//
//	> METHOD PATH BODY
//	STATUS CONTENT-TYPE
//	the body
//
// To record the responses of another release:
//
//	go test -run 'TestReleasedRoutes$' ./cmd/eidertest/nodes -released /path/to/eider
const releasedRoutes = "testdata/released-routes.txt"

// The admin socket's responses stay compatible with third-party programs and released commands.
func TestReleasedRoutes(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it compares serials")
	text, err := os.ReadFile(releasedRoutes)
	require.NoError(t, err)
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	if *released != "" {
		c, err = eidertest.New(*released, t.TempDir(), 1, map[string]any{"secret_file": "secret.key"})
		require.NoError(t, err)
		defer c.StopAll()
	}
	RunEider(t, c, "key", "init-secret", "-c", c.Config)
	require.NoError(t, os.WriteFile(ZoneFile(c),
		[]byte("$ORIGIN zone.test.\n$TTL 300\n@ SOA ns1 host 5 7200 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n"+
			"www A 192.0.2.2\n@ MX 5 ns1\n"),
		0o644))
	require.NoError(t, c.Nodes[0].Start("-z", ZoneFile(c)))
	RunEider(t, c, "cluster", "wait", "--leader", "--zone", "zone.test", "-c", c.Config)

	socket := &http.Client{
		Timeout: eidertest.Patience,
		Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", c.Nodes[0].Socket)
		}},
	}
	defer socket.CloseIdleConnections()
	var recorded strings.Builder
	for _, part := range strings.Split("\n"+string(text), "\n> ")[1:] {
		request, want, _ := strings.Cut(part, "\n")
		words := strings.SplitN(request, " ", 3)
		got := normalizedResponse(t, socket, words[0], words[1], strings.Join(words[2:], ""))
		fmt.Fprintf(&recorded, "> %s\n%s\n", request, got)
		if *released == "" {
			assert.True(t, isCompatibleOutput(want, got), "%s\ngot\n%s\nwant\n%s", request, got, want)
		}
	}
	if *released != "" {
		require.NoError(t, os.WriteFile(releasedRoutes, []byte(recorded.String()), 0o644))
	}
}

var (
	// volatileResponsePattern matches the parts of a response that depend on the time, the node or the current user.
	volatileResponsePattern = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z|eider_[\w-]+|` +
		`(http://|#)[^"]*|"file":"[^"]*|file /[^"]*|"index":\d+|user [^"]+`)
	// errorBodyPattern matches error messages, whose wording may change.
	errorBodyPattern = regexp.MustCompile(`^{"error":"(.+)"}$`)
)

func normalizedResponse(t *testing.T, socket *http.Client, method, path, body string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://eider"+path, strings.NewReader(body))
	require.NoError(t, err)
	res, err := socket.Do(req)
	require.NoError(t, err)
	defer res.Body.Close()
	text, err := io.ReadAll(bufio.NewReader(res.Body))
	require.NoError(t, err)
	normalized := errorBodyPattern.ReplaceAllString(strings.TrimSpace(string(text)), `{"error":"~"}`)
	normalized = volatileResponsePattern.ReplaceAllStringFunc(normalized, func(s string) string {
		switch name, _, _ := strings.Cut(s, ":"); name {
		case `"index"`:
			return `"index":0`
		case `"file"`:
			return `"file":"~`
		}
		return "~"
	})
	return fmt.Sprintf("%d %s\n%s", res.StatusCode, res.Header.Get("Content-Type"), normalized)
}
