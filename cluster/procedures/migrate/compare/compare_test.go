package compare

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/record"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// longTimeout is a timeout that is sufficient on a busy host.
const longTimeout = 20 * time.Second

// nameserver starts a server that sends the results of reply, or nothing for nil.
func nameserver(t *testing.T, reply func(tcp bool, q *dns.Msg) *dns.Msg) (addr string) {
	t.Helper()
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	addr = tcp.Addr().String()
	udp, err := net.ListenPacket("udp", addr)
	if err != nil {
		_ = tcp.Close()
		return nameserver(t, reply) // another process uses the UDP port
	}

	for _, s := range []*dns.Server{{PacketConn: udp}, {Listener: tcp, MaxTCPQueries: -1}} {
		s.Handler = dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
			if r := reply(s.Listener != nil, q); r != nil {
				_ = w.WriteMsg(r)
			}
		})
		resolvertest.Start(t, s)
	}

	return addr
}

// address returns an answer with an A record whose last byte is given.
func address(q *dns.Msg, last byte) *dns.Msg {
	r := new(dns.Msg).SetReply(q)
	r.Authoritative = true
	r.Answer = []dns.RR{&dns.A{
		Hdr: dns.RR_Header{Name: q.Question[0].Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 60},
		A:   net.IPv4(192, 0, 2, last),
	}}
	return r
}

func names(n int) Source {
	return func(_ context.Context, put func(Question) error) error {
		for i := range n {
			if err := put(Question{Name: record.MustName(fmt.Sprintf("n%d.example.", i)), Type: dns.TypeA}); err != nil {
				return err
			}
		}
		return nil
	}
}

func good(_ bool, q *dns.Msg) *dns.Msg { return address(q, 1) }

// retryTimeout is for tests that lose packets, so that their retries do not take long.
const retryTimeout = 500 * time.Millisecond

// compareHundredNames compares two servers that send the results of these functions.
func compareHundredNames(t *testing.T, timeout time.Duration, old, new func(tcp bool, q *dns.Msg) *dns.Msg) Summary {
	t.Helper()
	options := Options{Old: nameserver(t, old), New: nameserver(t, new), Timeout: timeout, Settle: longTimeout}

	summary, err := New(options).Run(t.Context(), names(100))
	require.NoError(t, err)
	return summary
}

func TestEqualServersHaveNoDifferences(t *testing.T) {
	t.Parallel()

	summary := compareHundredNames(t, longTimeout, good, good)

	assert.EqualValues(t, 100, summary.Questions)
	assert.Zero(t, summary.Differences)
}

func TestDifferencesAreGroupedWithSomeExamples(t *testing.T) {
	t.Parallel()
	differsAtSevens := func(_ bool, q *dns.Msg) *dns.Msg {
		if strings.Contains(q.Question[0].Name, "7") {
			return address(q, 2)
		}
		return address(q, 1)
	}

	summary := compareHundredNames(t, longTimeout, good, differsAtSevens)

	require.EqualValues(t, 19, summary.Differences)
	assert.Equal(t, Answer, summary.Groups[0].Cause)
	assert.EqualValues(t, 19, summary.Groups[0].Count)
	assert.Len(t, summary.Groups[0].Examples, MaxExamples)
}

func TestLostPacketIsNoDifference(t *testing.T) {
	t.Parallel()
	var first sync.Map
	losesFirstAttempts := func(tcp bool, q *dns.Msg) *dns.Msg {
		if _, again := first.LoadOrStore(q.Question[0].Name, true); !again && !tcp && q.Question[0].Name != "." {
			return nil
		}
		return address(q, 1)
	}

	summary := compareHundredNames(t, retryTimeout, good, losesFirstAttempts)

	assert.Zero(t, summary.Differences)
	assert.Positive(t, summary.New.Repeated)
	assert.Zero(t, summary.New.Silent)
}

func TestServerThatLimitsItsResponsesIsQueriedOverTCP(t *testing.T) {
	t.Parallel()
	limited := func(tcp bool, q *dns.Msg) *dns.Msg {
		if !tcp && q.Question[0].Name != "." && len(q.Question[0].Name)%2 == 0 {
			return nil
		}
		return address(q, 1)
	}

	summary := compareHundredNames(t, retryTimeout, good, limited)

	assert.Zero(t, summary.Differences)
	assert.Positive(t, summary.New.TCP)
	assert.Zero(t, summary.New.Silent)
}

func TestTruncatedRepliesAreComparedOverTCP(t *testing.T) {
	t.Parallel()
	truncates := func(tcp bool, q *dns.Msg) *dns.Msg {
		r := new(dns.Msg).SetReply(q)
		if !tcp {
			r.Truncated = true
			return r
		}
		return address(q, 1)
	}

	summary := compareHundredNames(t, longTimeout, good, truncates)

	assert.Zero(t, summary.Differences)
	assert.GreaterOrEqual(t, summary.New.TCP, uint64(100))
	assert.Equal(t, summary.New.TCP, summary.Old.TCP)
}

func TestMissingReplyIsADifference(t *testing.T) {
	t.Parallel()
	ignoresOneName := func(_ bool, q *dns.Msg) *dns.Msg {
		if q.Question[0].Name == "n5.example." {
			return nil
		}
		return address(q, 1)
	}

	summary := compareHundredNames(t, retryTimeout, good, ignoresOneName)

	require.EqualValues(t, 1, summary.Differences)
	assert.Equal(t, NoReply, summary.Groups[0].Cause)
	assert.Positive(t, summary.New.Silent)
}

func TestZoneWithAnotherSerialIsCheckedAgain(t *testing.T) {
	t.Parallel()
	soaOf := func(q *dns.Msg, serial uint32) *dns.Msg {
		r := new(dns.Msg).SetReply(q)
		r.Ns = []dns.RR{&dns.SOA{
			Hdr:    dns.RR_Header{Name: "example.", Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: 60},
			Ns:     ".",
			Mbox:   ".",
			Serial: serial,
		}}
		return r
	}

	old := func(tcp bool, q *dns.Msg) *dns.Msg {
		if q.Question[0].Qtype == dns.TypeSOA {
			return soaOf(q, 1)
		}
		return good(tcp, q)
	}

	var asked atomic.Uint32
	differsTwice := func(_ bool, q *dns.Msg) *dns.Msg {
		switch {
		case q.Question[0].Qtype == dns.TypeSOA:
			return soaOf(q, 2)
		case q.Question[0].Name == "n5.example." && asked.Add(1) < 3:
			return address(q, 2)
		}
		return address(q, 1)
	}

	summary := compareHundredNames(t, longTimeout, old, differsTwice)

	assert.Zero(t, summary.Differences)
	assert.EqualValues(t, 1, summary.Moved)
}

func TestUnavailableServerIsNamed(t *testing.T) {
	t.Parallel()
	old := nameserver(t, good)
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, closed.Close())

	_, err = New(Options{Old: old, New: closed.Addr().String(), Timeout: 100 * time.Millisecond}).Run(t.Context(), names(1))

	assert.ErrorContains(t, err, "NEW")
}

func TestServerThatStopsReplyingEndsTheRun(t *testing.T) {
	t.Parallel()
	var n atomic.Int64
	dies := nameserver(t, func(_ bool, q *dns.Msg) *dns.Msg {
		if n.Add(1) > 1000 {
			return nil
		}
		return address(q, 1)
	})
	options := Options{Old: dies, New: nameserver(t, good), Timeout: 100 * time.Millisecond}

	summary, err := New(options).Run(t.Context(), names(100_000))

	assert.ErrorContains(t, err, "OLD")
	assert.NotZero(t, summary.Questions)
}

func TestErrorOfTheSourceEndsTheRun(t *testing.T) {
	t.Parallel()
	server := nameserver(t, good)
	broken := errors.New("broken")
	source := func(context.Context, func(Question) error) error { return broken }

	_, err := New(Options{Old: server, New: server, Timeout: longTimeout}).Run(t.Context(), source)

	assert.ErrorIs(t, err, broken)
}

func TestCancellationIsNeitherAnErrorNorADifference(t *testing.T) {
	t.Parallel()
	options := Options{Old: nameserver(t, good), New: nameserver(t, good), Timeout: longTimeout}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	source := func(ctx context.Context, put func(Question) error) error {
		err := names(500)(ctx, put)
		cancel()
		<-ctx.Done()
		return err
	}

	summary, err := New(options).Run(ctx, source)

	require.NoError(t, err)
	assert.Zero(t, summary.Differences)
}

// A question is a duplicate regardless of case, but not with other flags.
func TestQuestionCache(t *testing.T) {
	known := newQuestionCache()
	q := DNSSECQuestion(record.MustName("www.example."), dns.TypeA)
	upper := q
	plain := q
	upper.Name = record.MustName("WWW.example.")
	plain.DO = false
	otherType := DNSSECQuestion(q.Name, dns.TypeMX)

	assert.False(t, known.contains(&q), "the first time")
	assert.True(t, known.contains(&q), "the second time")
	assert.True(t, known.contains(&upper), "in another case")
	assert.False(t, known.contains(&plain), "without DO")
	assert.False(t, known.contains(&otherType), "with another type")
}

// The rate limit applies to all callers together.
func TestRateLimiter(t *testing.T) {
	limiter := rateLimiter{rate: 1000}
	begin := time.Now()
	var all sync.WaitGroup

	for range 4 {
		all.Go(func() {
			for range 10 {
				assert.NoError(t, limiter.wait(t.Context(), 5))
			}
		})
	}

	all.Wait()

	assert.GreaterOrEqual(t, time.Since(begin), 190*time.Millisecond, "the last five questions may be sent after 195 ms")
}

func TestRateLimiterReportsACancellation(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	assert.ErrorIs(t, new(rateLimiter).wait(ctx, 1), context.Canceled)
}
