package main

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// records reads a zone file with miekg/dns.
func records(t *testing.T, path, origin string) map[string]dns.RR {
	t.Helper()
	f, err := os.Open(path)
	require.NoError(t, err)
	defer f.Close()
	out := map[string]dns.RR{}
	p := dns.NewZoneParser(f, origin, path)
	for rr, ok := p.Next(); ok; rr, ok = p.Next() {
		out[recordTexts([]dns.RR{rr}, 0)[0]] = rr
	}
	require.NoError(t, p.Err())
	return out
}

// The expected records of each query exist in the generated zone.
func TestQueriesMatchTheZone(t *testing.T) {
	z := bigZone{apex: "bench.test.", hosts: 1000}
	path := filepath.Join(t.TempDir(), "zone")
	require.NoError(t, z.write(path))
	zone := records(t, path, z.apex)

	assert.Len(t, zone, 2150+wildcards+5) // SOA, NS twice, A twice

	owners := map[string]bool{}
	for _, rr := range zone {
		owners[rr.Header().Name] = true
	}

	r := rand.New(rand.NewPCG(5, 6))
	for k := positive; k <= nxdomain; k++ {
		for range 500 {
			q := z.query(r, k)
			for _, text := range slices.Concat(q.answer, q.referral) {
				if k != wildcard {
					require.NotNil(t, zone[text], text)
				}
			}

			if k >= wildcard {
				require.False(t, owners[q.name], "kind %d", k)
			}
			if len(q.answer)+len(q.referral) == 0 {
				require.Equal(t, dns.RcodeNameError, q.rcode, "kind %d", k)
			}
		}
	}
}

func TestMixedSharesAddUpTo100(t *testing.T) {
	sum := 0
	for _, s := range mixed {
		sum += s.percent
	}
	assert.Equal(t, 100, sum)
}

func TestCheckResponse(t *testing.T) {
	z := bigZone{apex: "bench.test.", hosts: 1000}
	r := rand.New(rand.NewPCG(7, 8))
	host := z.query(r, positive)
	cut := z.query(r, referral)
	gone := z.query(r, nxdomain)

	rr := func(text string) dns.RR {
		rr, err := dns.NewRR(text)
		require.NoError(t, err)
		return rr
	}

	all := func(texts []string) (out []dns.RR) {
		for _, text := range texts {
			out = append(out, rr(text))
		}
		return out
	}

	soa := rr("bench.test. 300 SOA ns1.bench.test. h.bench.test. 1 2 3 4 5")
	tests := []struct {
		rule  string
		q     query
		m     dns.Msg
		do    bool
		right bool
	}{
		{rule: "correct answer", q: host, m: dns.Msg{Answer: all(host.answer)}, right: true},
		{rule: "no answer", q: host, m: dns.Msg{}},
		{rule: "wrong data", q: host, m: dns.Msg{Answer: all([]string{host.name + " A 192.0.2.99"})}},
		{rule: "extra record", q: host, m: dns.Msg{Answer: append(all(host.answer), rr(host.name+" A 192.0.2.99"))}},
		{rule: "missing signature", q: host, m: dns.Msg{Answer: all(host.answer)}, do: true},
		{rule: "correct referral", q: cut, m: dns.Msg{Ns: all(cut.referral)}, right: true},
		{rule: "incomplete referral", q: cut, m: dns.Msg{Ns: all(cut.referral[:1])}},
		{rule: "correct denial", q: gone, m: dns.Msg{MsgHdr: dns.MsgHdr{Rcode: dns.RcodeNameError}, Ns: []dns.RR{soa}}, right: true},
		{rule: "a denial without SOA", q: gone, m: dns.Msg{MsgHdr: dns.MsgHdr{Rcode: dns.RcodeNameError}}},
		{rule: "NODATA for NXDOMAIN", q: gone, m: dns.Msg{Ns: []dns.RR{soa}}},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			tt.m.Response = true
			tt.m.Authoritative = tt.q.referral == nil

			err := tt.q.checkResponse(&tt.m, tt.do)

			if tt.right {
				assert.NoError(t, err)
			} else {
				assert.Error(t, err)
			}
		})
	}
}

const dnsperfOutput = `DNS Performance Testing Tool
Statistics:

  Queries sent:         300
  Queries completed:    298 (99.33%)
  Queries lost:         2 (0.67%)

  Response codes:       NOERROR 250 (83.89%), SERVFAIL 3 (1.01%), NXDOMAIN 45 (15.10%)
  Average packet size:  request 40, response 90
  Run time (s):         1.000000
  Queries per second:   298.000000

  Average Latency (s):  0.000250 (min 0.000015, max 0.004054)
  Latency StdDev (s):   0.000100
`

func TestParseDnsperf(t *testing.T) {
	l, err := parseDnsperf(dnsperfOutput)

	require.NoError(t, err)
	assert.Equal(t, 300, l.sent)
	assert.Equal(t, 298, l.completed)
	assert.Equal(t, 2, l.lost)
	assert.EqualValues(t, 298, l.perSecond)
	assert.Equal(t, 250*time.Microsecond, l.latency)
	assert.Equal(t, 250, l.rcodes["NOERROR"])
	assert.Equal(t, 45, l.rcodes["NXDOMAIN"])
	assert.Equal(t, 3, l.rcodes["SERVFAIL"])
}

func TestOutputOfDnsperfWithoutStatisticsIsRefused(t *testing.T) {
	_, err := parseDnsperf("Error: unable to open file\n")

	assert.Error(t, err)
}

func TestPercentile(t *testing.T) {
	var d []time.Duration
	for i := range 1000 {
		d = append(d, time.Duration(1000-i)*time.Microsecond)
	}
	for _, tt := range []struct{ p, want float64 }{{0.5, 501}, {0.99, 991}, {0.999, 1000}, {1, 1000}} {
		assert.Equal(t, tt.want, percentile(d, tt.p), "percentile %v", tt.p)
	}
	assert.Zero(t, percentile(nil, 0.5), "empty input has a non-zero result")
	assert.Zero(t, median[float64](nil), "empty input has a non-zero result")
}

func TestCPUTimeAndMemoryOfOwnProcess(t *testing.T) {
	pids := processTree(os.Getpid())
	before, err := cpuTime(pids[:1])
	if err != nil {
		t.Skip(err) // not Linux
	}
	x := 0
	after := before
	// The kernel updates the counter only periodically.
	for begin := time.Now(); after <= before && time.Since(begin) < eidertest.Patience; {
		for range 1_000_000 {
			x++
		}
		after, err = cpuTime(pids[:1])
		require.NoError(t, err)
	}
	assert.Greater(t, after, before, "CPU time went from %v to %v after %d rounds of work", before, after, x)
	all, anonymous := memory(pids[:1])
	require.Positive(t, all)
	assert.LessOrEqual(t, anonymous, all)
}
