package metrics

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/eider-dns/eider/checkpoint"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/server"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func sources() Sources {
	q := server.Stats{
		Replies: []server.ReplyCount{
			{Transport: 0, Type: "A", Rcode: "NOERROR", Count: 7},
			{Transport: 1, Type: "MX", Rcode: "NXDOMAIN", Count: 2},
		},
		Dropped:          map[string]uint64{"short": 3},
		Slipped:          21,
		Cookies:          22,
		KernelDropped:    23,
		HasKernel:        true,
		Updates:          24,
		UpdatesDropped:   25,
		HasTLS:           true,
		TLS:              server.TCPStats{Open: 27, Accepted: 28},
		HandshakesFailed: 29,
		HasQUIC:          true,
		QUIC:             server.TCPStats{Open: 31, Evicted: 32},
		QUICFailed:       33,
		HasHTTPS:         true,
		HTTPS:            server.TCPStats{Open: 34, Accepted: 35},
		HTTPSFailed:      36,
		Workers:          map[string]int{"slice": 26},
	}
	q.Latency[0] = 5
	q.Latency[3] = 2
	return Sources{
		Queries: func() server.Stats { return q },
		Status: func() monitor.NodeStatus {
			return monitor.NodeStatus{
				ID: "1", Role: "follower", Leader: "0", Voter: true, Voters: 3, NonVoters: 2, Epoch: 1, Term: 4, Applied: 90, Commit: 91,
				Checkpointed: 80, Staleness: 0.25, Zones: 3, AnsweringSince: time.UnixMilli(1500), QueryCertExpires: time.Unix(30, 0),
			}
		},
		State: func() (checkpoint.Stats, bool) {
			return checkpoint.Stats{
				Entries: 11, Changes: 12, Refused: 1, Checkpoints: 6, CheckpointTime: 1500 * time.Millisecond, Dirty: 4, SnapshotsIn: 1,
			}, true
		},
		Writes: func() (l consensus.Latencies) {
			l.Sync.Add(3 * time.Millisecond)
			l.Commit.Add(time.Minute)
			return l
		},
		Version: "1.2.3", Commit: "abc", Go: "go1.26",
	}
}

func get(t *testing.T, h http.Handler, path, from string) (int, string) {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.RemoteAddr = from
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func TestMetrics(t *testing.T) {
	code, body := get(t, Handler(sources(), nil), "/metrics", "192.0.2.1:1")
	require.Equal(t, http.StatusOK, code, "GET /metrics: status %d, want 200: %s", code, body)
	for _, want := range []string{
		`eider_dns_replies_total{rcode="NOERROR",transport="udp",type="A"} 7`,
		`eider_dns_replies_total{rcode="NXDOMAIN",transport="tcp",type="MX"} 2`,
		`eider_dns_dropped_total{reason="short"} 3`,
		`eider_dns_rate_limited_replies_total 21`,
		`eider_dns_valid_cookies_total 22`,
		`eider_dns_kernel_dropped_total 23`,
		`eider_dns_quic_connections 31`,
		`eider_dns_https_connections 34`,
		`eider_dns_https_connections_total{event="accepted"} 35`,
		`eider_dns_https_connections_total{event="failed"} 36`,
		`eider_dns_quic_connections_total{event="evicted"} 32`,
		`eider_dns_quic_connections_total{event="failed"} 33`,
		`eider_dns_udp_workers{ahead_by="slice"} 26`,
		`eider_dns_updates_total{event="taken"} 24`,
		`eider_dns_updates_total{event="dropped"} 25`,
		`eider_dns_tls_connections 27`,
		`eider_dns_tls_connections_total{event="accepted"} 28`,
		`eider_dns_tls_connections_total{event="failed"} 29`,
		`eider_tls_certificate_expires_seconds{of="query"} 30`,
		`eider_dns_latency_seconds_bucket{le="1e-06"} 5`,
		`eider_dns_latency_seconds_bucket{le="4e-06"} 5`,
		`eider_dns_latency_seconds_bucket{le="8e-06"} 7`,
		`eider_dns_latency_seconds_bucket{le="+Inf"} 7`,
		`eider_raft_leader 0`,
		`eider_raft_leader_known 1`,
		`eider_raft_role{role="follower"} 1`,
		`eider_raft_role{role="leader"} 0`,
		`eider_raft_term 4`,
		`eider_raft_sync_duration_seconds_bucket{le="0.0025"} 0`,
		`eider_raft_sync_duration_seconds_bucket{le="0.01"} 1`,
		`eider_raft_commit_duration_seconds_sum 60`,
		`eider_cluster_nodes{vote="yes"} 3`,
		`eider_cluster_nodes{vote="no"} 2`,
		`eider_cluster_epoch 1`,
		`eider_raft_commit_index 91`,
		`eider_applied_index 90`,
		`eider_checkpointed_index 80`,
		`eider_staleness_seconds 0.25`,
		`eider_zones 3`,
		`eider_answering_since_seconds 1.5`,
		`eider_apply_changes_total 12`,
		`eider_checkpoint_folds_total{outcome="ok"} 6`,
		`eider_checkpoint_fold_seconds_total 1.5`,
		`eider_raft_snapshots_total{direction="in"} 1`,
		`eider_build_info{commit="abc",go="go1.26",version="1.2.3"} 1`,
		"go_goroutines ",
	} {
		assert.Contains(t, body, "\n"+want, "the scrape does not contain %s", want)
	}
}

// Each scrape reads the current values, and works without sources.
func TestMetricsAtScrape(t *testing.T) {
	var term atomic.Uint64
	h := Handler(Sources{Status: func() monitor.NodeStatus { return monitor.NodeStatus{Term: term.Add(1)} }}, nil)
	for _, want := range []string{"\neider_raft_term 1\n", "\neider_raft_term 2\n"} {
		_, body := get(t, h, "/metrics", "192.0.2.1:1")
		assert.Contains(t, body, want, "the scrape does not contain %q", want)
	}
	code, _ := get(t, Handler(Sources{}, nil), "/metrics", "192.0.2.1:1")
	assert.Equal(t, http.StatusOK, code, "without sources")
}

func TestPaths(t *testing.T) {
	notReady := errors.New("no data yet")
	tests := []struct {
		rule, path, from string
		ready            error
		want             int
		body             string // a regular expression
	}{
		{rule: "healthy, even if not ready", path: "/health", from: "192.0.2.1:1", ready: notReady, want: 200},
		{rule: "ready", path: "/ready", from: "192.0.2.1:1", ready: nil, want: 200, body: `^ready\nbut its disk is full\n$`},
		{rule: "not ready", path: "/ready", from: "192.0.2.1:1", ready: notReady, want: 503, body: "no data yet"},
		{
			rule:  "no profiles, which a reverse proxy on this host could expose",
			path:  "/debug/pprof/heap",
			from:  "127.0.0.1:1",
			ready: nil,
			want:  404,
		},
		{rule: "an unknown path", path: "/", from: "127.0.0.1:1", ready: nil, want: 404},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			handler := Handler(Sources{}, func() ([]string, error) { return []string{"its disk is full"}, tt.ready })

			code, body := get(t, handler, tt.path, tt.from)

			assert.Equal(t, tt.want, code)
			assert.Regexp(t, tt.body, body)
		})
	}
}

func TestListener(t *testing.T) {
	l, err := Listen("127.0.0.1:0", sources(), nil, nil)
	require.NoError(t, err)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + l.Addr().String() + "/metrics")
	require.NoError(t, err)
	body, err := io.ReadAll(resp.Body)
	resp.Body.Close()
	require.NoError(t, err, "reading the metrics")
	assert.Contains(t, string(body), "eider_zones 3", "reading the metrics")
	_, err = Listen(l.Addr().String(), sources(), nil, nil)
	assert.Error(t, err, "two listeners use the same address")
	assert.NoError(t, l.Close())
	resp, err = client.Get("http://" + l.Addr().String() + "/health")
	if !assert.Error(t, err, "it responds after Close") {
		resp.Body.Close()
	}
}
