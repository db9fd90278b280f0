package api_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// alertReceiver records the requests to a server on loopback. It refuses those below /refuse.
type alertReceiver struct {
	url string

	mu       sync.Mutex
	requests []string
}

func startAlertReceiver(t *testing.T) *alertReceiver {
	r := &alertReceiver{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.requests = append(r.requests, fmt.Sprintf("%s %s %s", req.Method, req.URL.Path, body))
		if strings.HasPrefix(req.URL.Path, "/refuse") {
			http.Error(w, "SECRET", http.StatusGone)
		}
	}))
	t.Cleanup(server.Close)

	r.url = server.URL
	return r
}

func (r *alertReceiver) count(start string) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, request := range r.requests {
		if strings.HasPrefix(request, start) {
			n++
		}
	}
	return n
}

// The timing of messages is tested in virtual time, in package alerts.
func TestAlertTargetsAreSecretAndFollowBackups(t *testing.T) {
	t.Parallel()
	receiver := startAlertReceiver(t)
	secretFile := filepath.Join(t.TempDir(), "secret.key")
	c := NewCluster(t, 1, map[string]any{"secret_file": secretFile})
	RunEider(t, c, "key", "init-secret", "-c", c.Config)
	require.NoError(t, c.Nodes[0].Start())
	WaitLeader(t, c.Nodes[0])

	wantOutput := func(c *eidertest.Cluster, line, want string) {
		t.Helper()
		var out string
		err := eidertest.Until("the output of "+line, func() bool {
			out, _ = c.Run(append(strings.Fields(line), "-c", c.Config, "-n", "0")...)
			return strings.Contains(out, want)
		})
		require.NoError(t, err, out)
		require.NotContains(t, out, "SECRET", line)
	}
	wantOutput(c, "status", "not set up")

	hook := receiver.url + "/hook/SECRET"
	refusing := receiver.url + "/refuse/SECRET"
	RunAPISteps(t, c, APIToken(t, c, "robot", "admin"), []APIStep{
		{"add", "POST", "/eider/v1/alerts", `{"url":"` + hook + `"}`, 200, "index"},
		{"invalid URL", "POST", "/eider/v1/alerts", `{"url":"mailto:a@b.test"}`, 422, "https://"},
		{"no scheme", "POST", "/eider/v1/alerts", `{"url":"127.0.0.1:9000/x"}`, 422, "must start with https://"},
		{"list", "GET", "/eider/v1/alerts", "", 200, `"format":"json"`},
		{"test", "POST", "/eider/v1/alerts/test", "{}", 200, `"node":"0"}`},
		{"resume", "POST", "/eider/v1/alerts/resume", "{}", 200, "index"},
		{"unknown target", "POST", "/eider/v1/alerts/remove", `{"target":"other.test"}`, 404, "eider alert list"},
		{"no theft", "GET", "/eider/v1/stolen-keys", "", 200, `"keys":[]`},
		{"unknown key", "POST", "/eider/v1/stolen-keys/accept", `{"ids":["0123"]}`, 404, "list-stolen"},
	})
	assert.Equal(t, 1, receiver.count(`POST /hook/SECRET {"text":"Eider cluster `))

	// A failing target is a warning until it is removed.
	Run(t, c, "alert", "add", "--format", "text", refusing, "-n", "0")
	wantOutput(c, "alert test", "status 410")
	wantOutput(c, "cluster health", "WARNING alert_failed")
	wantOutput(c, "alert remove 127.0.0.1", "2 alert targets have the host")
	Run(t, c, "alert", "remove", refusing, "-n", "0")
	wantOutput(c, "cluster health", "OK")
	wantOutput(c, "changes --all", "removed")
	wantOutput(c, "status", "1 webhook, 0 heartbeats")

	// The URL survives a new secret, and a restore in the same cluster pauses nothing.
	backup := filepath.Join(t.TempDir(), "eider.backup")
	Run(t, c, "backup", backup, "-n", "0")
	RunEider(t, c, "backup", "verify", "--deep", "--secret-file", secretFile, backup)
	Run(t, c, "alert", "remove", "127.0.0.1", "-n", "0")
	Run(t, c, "restore", "--with-settings", backup, "-n", "0")
	RunEider(t, c, "key", "new-secret", "-c", c.Config)
	Run(t, c, "key", "switch-secret", "-n", "0")
	wantOutput(c, "key list-secrets", "previous\tvalues=0")
	wantOutput(c, "alert test", "OK 127.0.0.1")

	rehearsal := StartEmptyCluster(t, map[string]any{"secret_file": secretFile})
	wantOutput(rehearsal, "restore "+backup, "is paused")
	wantOutput(rehearsal, "status", "none known") // a restore does not count as a backup
	wantOutput(rehearsal, "cluster health", "WARNING alerts_paused")
	wantOutput(rehearsal, "alert test", "nothing was sent")
	Run(t, rehearsal, "alert", "resume", "-n", "0")
	wantOutput(rehearsal, "alert list", "active")

	Run(t, c, "alert", "add", "--heartbeat", receiver.url+"/ping/SECRET", "-n", "0")
	testenv.Until(t, "the leader calls the heartbeat", func() bool { return receiver.count("GET /ping/SECRET") > 0 })
	wantOutput(c, "alert add --format text "+hook, "changed from json to text")
	assert.NotContains(t, c.Nodes[0].Log(), "SECRET", "the log has a URL or a response")
}
