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
	if err != nil {
		t.Fatal(err)
	}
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

func TestRun(t *testing.T) {
	t.Parallel()
	var first sync.Map
	var serial, asked atomic.Uint32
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
	for _, tt := range []struct {
		rule     string
		old, new func(tcp bool, q *dns.Msg) *dns.Msg
		want     map[Cause]uint64
		check    func(s Summary) bool
	}{
		{"alike", good, good, nil, func(s Summary) bool { return s.Questions == 100 && s.Differences == 0 }},
		{
			"different answers for all names with a 7", good, func(_ bool, q *dns.Msg) *dns.Msg {
				if strings.Contains(q.Question[0].Name, "7") {
					return address(q, 2)
				}
				return address(q, 1)
			},
			map[Cause]uint64{Answer: 19},
			func(s Summary) bool { return s.Differences == 19 && len(s.Groups[0].Examples) == MaxExamples },
		},
		{"a lost packet is not a difference", good, func(tcp bool, q *dns.Msg) *dns.Msg {
			if _, again := first.LoadOrStore(q.Question[0].Name, true); !again && !tcp && q.Question[0].Name != "." {
				return nil
			}
			return address(q, 1)
		}, nil, func(s Summary) bool { return s.New.Repeated > 0 && s.New.Silent == 0 }},
		{"a server that limits its responses is queried over TCP", good, func(tcp bool, q *dns.Msg) *dns.Msg {
			if !tcp && q.Question[0].Name != "." && len(q.Question[0].Name)%2 == 0 {
				return nil
			}
			return address(q, 1)
		}, nil, func(s Summary) bool { return s.New.TCP > 0 && s.New.Silent == 0 }},
		{"truncated replies are compared over TCP", good, func(tcp bool, q *dns.Msg) *dns.Msg {
			r := new(dns.Msg).SetReply(q)
			if !tcp {
				r.Truncated = true
				return r
			}
			return address(q, 1)
		}, nil, func(s Summary) bool { return s.New.TCP >= 100 && s.Old.TCP == s.New.TCP }},
		{"only one replies", good, func(_ bool, q *dns.Msg) *dns.Msg {
			if q.Question[0].Name == "n5.example." {
				return nil
			}
			return address(q, 1)
		}, map[Cause]uint64{NoReply: 1}, func(s Summary) bool { return s.New.Silent > 0 }},
		{"a zone that changes meanwhile is checked again", good, func(_ bool, q *dns.Msg) *dns.Msg {
			switch {
			case q.Question[0].Qtype == dns.TypeSOA:
				return soaOf(q, serial.Load())
			case q.Question[0].Name == "n5.example." && asked.Add(1) < 3:
				return address(q, 2)
			}
			return address(q, 1)
		}, nil, func(s Summary) bool { return s.Moved == 1 }},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			serial.Store(2)
			old := tt.old
			if strings.Contains(tt.rule, "meanwhile") {
				old = func(tcp bool, q *dns.Msg) *dns.Msg {
					if q.Question[0].Qtype == dns.TypeSOA {
						return soaOf(q, 1)
					}
					return good(tcp, q)
				}
			}
			o := Options{Old: nameserver(t, old), New: nameserver(t, tt.new), Timeout: longTimeout, Settle: longTimeout}
			if strings.Contains(tt.rule, "lost") || strings.Contains(tt.rule, "limits") || strings.Contains(tt.rule, "only one") {
				o.Timeout = 500 * time.Millisecond // so that retries do not take long
			}
			s, err := New(o).Run(t.Context(), names(100))
			if err != nil {
				t.Fatal(err)
			}
			for _, g := range s.Groups {
				if g.Counts && tt.want[g.Cause] != g.Count {
					t.Errorf("%d for %q: %v", g.Count, g.Cause, g.Examples[0].Lines())
				}
			}
			if !tt.check(s) {
				t.Errorf("got %+v", s)
			}
		})
	}
}

func TestRunEnds(t *testing.T) {
	t.Parallel()
	here := nameserver(t, good)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
	_, err = New(Options{Old: here, New: l.Addr().String(), Timeout: 100 * time.Millisecond}).Run(t.Context(), names(1))
	if err == nil || !strings.Contains(err.Error(), "NEW") {
		t.Errorf("an unavailable server: %v", err)
	}

	var n atomic.Int64
	dies := nameserver(t, func(_ bool, q *dns.Msg) *dns.Msg {
		if n.Add(1) > 1000 {
			return nil
		}
		return address(q, 1)
	})
	s, err := New(Options{Old: dies, New: here, Timeout: 100 * time.Millisecond}).Run(t.Context(), names(100_000))
	if err == nil || !strings.Contains(err.Error(), "OLD") || s.Questions == 0 {
		t.Errorf("a server that stops replying: %v after %d questions", err, s.Questions)
	}

	broken := errors.New("broken")
	if _, err := New(Options{Old: here, New: here, Timeout: longTimeout}).Run(t.Context(),
		func(context.Context, func(Question) error) error { return broken }); !errors.Is(err, broken) {
		t.Errorf("a source with an error: %v", err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	s, err = New(Options{
		Old: here, New: nameserver(t, good), Timeout: longTimeout,
	}).Run(ctx, func(ctx context.Context, put func(Question) error) error {
		err := names(500)(ctx, put)
		cancel()
		<-ctx.Done()
		return err
	})
	if err != nil || s.Differences > 0 {
		t.Errorf("canceled by the caller: %v, %+v", err, s)
	}
}

// A question is a duplicate regardless of case, but not with other flags.
func TestQuestionCache(t *testing.T) {
	known := newQuestionCache()
	q := DNSSECQuestion(record.MustName("www.example."), dns.TypeA)
	upper := q
	plain := q
	upper.Name = record.MustName("WWW.example.")
	plain.DO = false
	for _, tt := range []struct {
		q    Question
		want bool
	}{{q, false}, {q, true}, {upper, true}, {plain, false}, {DNSSECQuestion(q.Name, dns.TypeMX), false}} {
		if got := known.contains(&tt.q); got != tt.want {
			t.Errorf("%s: %v, want %v", tt.q, got, tt.want)
		}
	}
}

// The rate limit applies to all callers together.
func TestRateLimiter(t *testing.T) {
	p := rateLimiter{rate: 1000}
	begin := time.Now()
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			for range 10 {
				if err := p.wait(t.Context(), 5); err != nil {
					t.Error(err)
				}
			}
		})
	}
	all.Wait()
	if took := time.Since(begin); took < 190*time.Millisecond { // the last five questions may be sent after 195 ms
		t.Errorf("200 questions were sent in %v", took)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := (&rateLimiter{}).wait(ctx, 1); err == nil {
		t.Error("no error after cancellation")
	}
}
