package modeltest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// The zones of an episode. Only viewZone has views, and only signedZone is ever signed.
const (
	viewZone    = "a.test."
	signedZone  = "b.test."
	reverseZone = "2.0.192.in-addr.arpa."
)

var apexes = []string{viewZone, signedZone, reverseZone}

// fileHeader contains the SOA and NS records of all zones.
const fileHeader = "@ 60 SOA ns1.example. hostmaster.example. 1 3600 900 1209600 60\n@ 60 NS ns1.example.\n@ 60 NS ns2.example.\n"

// cluster sends requests to the nodes of a cluster.
type cluster struct {
	*eidertest.Cluster
	driver  Driver
	node    int               // index of the node that receives the requests
	secrets map[string]string // of tokens and keys, by name
	client  http.Client
}

func newCluster(o Options, dir string) *cluster {
	nodes, err := eidertest.New("", dir, o.Nodes, map[string]any{
		"secret_file": filepath.Join(dir, "secret.key"), "limits": map[string]any{"tune_threads": false, "workers": 1},
	})
	must(err)
	c := &cluster{Cluster: nodes, driver: o.Driver(nodes), secrets: map[string]string{}}
	c.client = http.Client{Timeout: eidertest.Patience, Transport: &http.Transport{DialContext: c.dial}}
	return c
}

// dial connects to an HTTP port. Host names of the form localhost:N select the admin socket of
// node N.
func (c *cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	for _, n := range c.Nodes {
		if address == "localhost:"+n.ID {
			network = "unix"
			address = n.Socket
		}
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

func (c *cluster) close() {
	c.client.CloseIdleConnections()
	for _, n := range c.Nodes {
		c.driver.Stop(n)
	}
}

// setUp starts the nodes, and creates the zones, the view and the writers.
func (c *cluster) setUp() {
	if out, status := c.driver.Run("key", "init-secret", "-c", c.Config); status != 0 {
		failf("key init-secret: %s", out)
	}
	for _, n := range c.Nodes {
		must(c.driver.Start(n))
	}
	c.waitForLeader()
	for _, apex := range apexes {
		c.mustRun("zone", "load", apex+"="+c.writeFile(fileHeader))
		c.mustRun("zone", "set", apex, "notify=off")
	}
	c.mustRun("zone", "set", reverseZone, "reverse=auto")
	c.mustRun("view", "set", "office", "10.0.0.0/8")
	for name, role := range map[string]string{"admin": "admin", "k8s": "rules", "acme": "rules"} {
		c.secrets[name] = regexp.MustCompile(`(?m)^\S+$`).FindString(c.mustRun("token", "add", name, "--role", role))
	}
	for _, name := range []string{"dhcp", "script", "office"} {
		c.mustRun("key", "add", name)
		c.secrets[name] = regexp.MustCompile(`secret "(.*)"`).FindStringSubmatch(c.mustRun("key", "export", name))[1]
	}
	for _, rule := range []string{"--token k8s --own", "--token acme --own --shared", "--key dhcp --own --expires 8d", "--key script"} {
		c.mustRun(strings.Fields("acl add --zone * --allow update " + rule)...)
	}
	c.mustRun("acl", "add", "--zone", viewZone, "--key", "office", "--allow", "update", "--view", "office")
}

// waitForLeader waits until all nodes are voters at the latest feature level and have a leader, and
// returns its ID.
func (c *cluster) waitForLeader() (leader string) {
	must(eidertest.Until("all nodes have a leader", func() bool {
		for _, n := range c.Nodes {
			var s struct {
				Leader        string
				Voters, Level int
				ClusterLevel  int       `json:"cluster_level"`
				Since         time.Time `json:"answering_since"`
			}
			if n.Get("/v1/status", &s) != nil || s.Leader == "" || s.Since.IsZero() {
				return false
			}
			if s.Voters != len(c.Nodes) || s.ClusterLevel != s.Level {
				return false
			}
			leader = s.Leader
		}
		return true
	}))
	return leader
}

// restTime is longer than the pause after which a job of the leader repeats a step that has failed.
const restTime = 1500 * time.Millisecond

// waitForRest waits until no job proposes changes any more. A job that has given up reports a failure.
func (c *cluster) waitForRest() {
	var lastIndex uint64
	lastWork := time.Now()
	must(eidertest.Until("all jobs of the leader have come to rest", func() bool {
		for _, n := range c.Nodes {
			var s monitor.NodeStatus
			if n.Get("/v1/status", &s) != nil || s.Applied > lastIndex || len(s.Conditions.FailedJobs) > 0 {
				lastIndex = max(lastIndex, s.Applied)
				lastWork = time.Now()
			}
		}
		return time.Since(lastWork) > restTime
	}))
}

func (c *cluster) writeFile(content string) string {
	path := filepath.Join(c.Dir, "zone")
	must(os.WriteFile(path, []byte(content), 0o644))
	return path
}

// command runs a command on the current node.
func (c *cluster) command(args ...string) (output string, status int) {
	output, status = c.driver.Run(append(args, "--socket", c.Nodes[c.node].Socket)...)
	if status != 0 && (strings.Contains(output, "outcome unknown") || strings.Contains(output, "not done")) {
		panic(&earlyEnd{output, true})
	}
	return output, status
}

func (c *cluster) mustRun(args ...string) string {
	output, status := c.command(args...)
	if status != 0 {
		failf("%s: status %d: %s", strings.Join(args, " "), status, output)
	}
	return output
}

// request sends an HTTP request with the token of that name, or to the admin socket if it is empty.
func (c *cluster) request(token, method, path string, body any) (status int, response []byte) {
	host := "localhost:" + c.Nodes[c.node].ID
	if token != "" {
		host = c.Nodes[c.node].HTTP
	}

	var content []byte
	if text, ok := body.(string); ok {
		content = []byte(text)
	} else if body != nil {
		content, _ = json.Marshal(body)
	}

	must(eidertest.Until("the cluster accepts "+path, func() bool {
		r, err := http.NewRequestWithContext(context.Background(), method, "http://"+host+path, bytes.NewReader(content))
		must(err)
		if token != "" {
			r.Header.Set("X-Api-Key", c.secrets[token])
		}

		res, err := c.client.Do(r)
		must(err)
		defer res.Body.Close()
		response, err = io.ReadAll(res.Body)
		must(err)

		status = res.StatusCode
		isStale := res.Header.Get("Eider-Stale") != "" && (method == http.MethodGet || r.URL.Query().Has("dry_run"))
		return status != http.StatusTooManyRequests && status != http.StatusServiceUnavailable && !isStale
	}))

	switch status {
	case http.StatusGatewayTimeout:
		panic(&earlyEnd{string(response), true})
	case http.StatusInternalServerError, http.StatusUnauthorized:
		failf("%s %s: status %d: %s", method, path, status, response)
	}
	return status, response
}

// get decodes the response to a GET request into v.
func (c *cluster) get(v any, format string, a ...any) {
	path := fmt.Sprintf(format, a...)
	token := ""
	if strings.HasPrefix(path, powerDNSZones) {
		token = "admin"
	}
	status, response := c.request(token, http.MethodGet, path, nil)
	if status != http.StatusOK {
		failf("GET %s: status %d: %s", path, status, response)
	}
	must(json.Unmarshal(response, v))
}
