package server

import (
	"maps"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/internal/xdp"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/ratelimit"
	"github.com/eider-dns/eider/store/record"
)

// latencySample is the number of queries per latency measurement: reading the clock twice per query
// would cost as much as a lookup. It must be a power of two.
const latencySample = 1024

// latencyBuckets is the number of latency buckets: less than 1, 2, 4, ... microseconds, and the
// last one for everything slower.
const latencyBuckets = 16

// dropReason is the reason why a packet got no answer.
type dropReason uint8

const (
	dropNone     dropReason = iota
	dropShort               // shorter than a header
	dropReply               // QR is set
	dropPort                // source port 0, or a service that answers everything
	dropSource              // invalid source address, or this very socket
	dropRate                // over the rate limit
	dropProxy               // PROXY header missing, malformed or unexpected
	dropDamaged             // wrong length or checksum; the kernel checks this for packets from sockets
	dropNoBuffer            // no free memory for a reply
	dropReasons
)

var dropNames = [dropReasons]string{"", "short", "reply", "port", "source", "rate", "proxy", "damaged", "room"}

// countedTypes are the query types with separate counters; others count as "other".
var countedTypes = [...]record.Type{
	record.TypeA, record.TypeAAAA, record.TypeNS, record.TypeSOA, record.TypeMX, record.TypeTXT,
	record.TypeCNAME, record.TypePTR, record.TypeSRV, record.TypeDS, record.TypeDNSKEY,
	record.TypeHTTPS, record.TypeSVCB, record.TypeNAPTR, record.TypeANY,
}

// countedRcodes are the rcodes with counters. Up to YXDOMAIN, each is at the index of its value.
var countedRcodes = [...]message.Rcode{
	message.NoError, message.FormErr, message.ServFail, message.NXDomain, message.NotImp, message.Refused, message.YXDomain,
	message.BadVers, message.BadCookie, message.NotAuth,
}

// rcodeIndex returns the index of an rcode in countedRcodes.
func rcodeIndex(c message.Rcode) int {
	switch c {
	case message.BadVers:
		return int(message.YXDomain) + 1
	case message.BadCookie:
		return int(message.YXDomain) + 2
	case message.NotAuth:
		return int(message.YXDomain) + 3
	}
	return int(c)
}

// countedTypeIndex maps types below 256 to their index in countedTypes, or to its length for "other".
var countedTypeIndex = func() (index [256]uint8) {
	for i := range index {
		index[i] = uint8(len(countedTypes))
	}
	for i, t := range countedTypes {
		index[t] = uint8(i)
	}
	return index
}()

// counters are the counters of one worker, padded to avoid shared cache lines. Any goroutine may
// read them.
type counters struct {
	_            [64]byte
	received     atomic.Uint64 // queries; see sample
	truncated    atomic.Uint64
	panics       atomic.Uint64
	slipped      atomic.Uint64
	cookies      atomic.Uint64
	dropped      [dropReasons]atomic.Uint64
	replies      [transportCount][len(countedTypes) + 1][len(countedRcodes)]atomic.Uint64 // the last type is "other"
	latency      [latencyBuckets]atomic.Uint64
	floodSources ratelimit.FloodSources
	_            [64]byte
}

// sample counts a query and reports whether its latency should be measured.
func (c *counters) sample() bool { return c.received.Add(1)%latencySample == 1 }

func (c *counters) countDrop(r dropReason) { c.dropped[r].Add(1) }

func (c *counters) countReply(t Transport, q *message.Query, code message.Rcode, truncated bool) {
	typeIndex := uint8(len(countedTypes))
	if q.Question.Type < 256 && q.QuestionSize > 0 {
		typeIndex = countedTypeIndex[q.Question.Type]
	}
	c.replies[t][typeIndex][rcodeIndex(code)].Add(1)
	if truncated {
		c.truncated.Add(1)
	}
}

func (c *counters) observeLatency(d time.Duration) {
	c.latency[min(bits.Len64(uint64(d/time.Microsecond)), latencyBuckets-1)].Add(1)
}

// stats contains the counters of all workers.
type stats struct {
	mu      sync.Mutex
	workers []*counters
}

func (s *stats) addWorker() *counters {
	c := new(counters)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.workers = append(s.workers, c)
	return c
}

// received returns the total number of queries, which does not include UPDATE messages, probes and
// packets that are dropped before they are parsed.
func (s *stats) received() (n uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.workers {
		n += c.received.Load()
	}
	return n
}

// Stats contains the counters of a Server since it was created.
type Stats struct {
	Replies         []ReplyCount // without those that are 0
	Dropped         map[string]uint64
	Truncated       uint64
	Panics          uint64
	Slipped         uint64 // truncated replies sent instead of answers over the rate limit
	Cookies         uint64 // queries with a valid server cookie
	Updates         uint64 // accepted UPDATE messages
	UpdatesDropped  uint64 // UPDATE messages dropped because too many were in progress
	SlowPath        uint64 // signed queries, transfers and NOTIFYs over UDP that the slow path accepted
	SlowPathDropped uint64 // those that it dropped, because too many were in progress
	// KernelDropped counts packets that the kernel dropped because a socket buffer was full;
	// HasKernel is false if the system does not report this.
	KernelDropped uint64
	HasKernel     bool
	HeldOff       int         // number of prefixes whose floods the kernel is filtering
	XDP           []xdp.Stats // interfaces with AF_XDP
	// TapLost counts the queries that a subscriber (Server.Tap) lost because its buffer was full,
	// by subscriber.
	TapLost map[string]uint64
	// Workers counts UDP workers by the scheduler preference of their threads: "nice", "slice",
	// "nice and slice" or "nothing". It is empty if WorkerNice is 0.
	Workers map[string]int
	// Latency[i] counts the sampled queries (one in 1024 per worker) that took less than 2^i
	// microseconds from parsing to reply, and at least half of that. The last one counts all slower
	// queries.
	Latency [latencyBuckets]uint64
	TCP     TCPStats
	TLS     TCPStats // connections over TLS, which TCP does not include
	// HandshakesFailed counts failed TLS handshakes.
	HandshakesFailed uint64
	HasTLS           bool // the server listens for DNS over TLS
	// QUIC counts QUIC connections after their handshake, QUICFailed failed handshakes.
	QUIC       TCPStats
	QUICFailed uint64
	HasQUIC    bool
	// HTTPS counts HTTPS connections, HTTPSFailed failed TLS handshakes.
	HTTPS       TCPStats
	HTTPSFailed uint64
	HasHTTPS    bool
}

// ReplyCount is the number of replies with the same transport, type and rcode.
type ReplyCount struct {
	Transport Transport
	Type      string // mnemonic, or "other"
	Rcode     string // mnemonic
	Count     uint64
}

// Total returns the number of all replies.
func (s *Stats) Total() (n uint64) {
	for i := range s.Replies {
		n += s.Replies[i].Count
	}
	return n
}

// Stats returns the sum of all workers' counters.
func (s *Server) Stats() Stats {
	out := Stats{
		Dropped: make(map[string]uint64),

		TCP:              s.tcp.limiter.stats(),
		TLS:              s.tls.limiter.stats(),
		HandshakesFailed: s.tls.handshaker.failed.Load(),
		HasTLS:           len(s.options.TLSAddrs) > 0,
		QUIC:             s.quic.limiter.stats(),
		QUICFailed:       s.quic.handshakes.failures(),
		HasQUIC:          len(s.options.QUICAddrs) > 0,
		HTTPS:            s.https.limiter.stats(),
		HTTPSFailed:      s.https.handshaker.failed.Load(),
		HasHTTPS:         len(s.options.HTTPSAddrs) > 0,

		Updates:         s.updates.accepted.Load(),
		UpdatesDropped:  s.updates.dropped.Load(),
		SlowPath:        s.slowPath.accepted.Load(),
		SlowPathDropped: s.slowPath.dropped.Load(),

		HeldOff: int(s.floodFilter.active.Load()),
		TapLost: s.responder.taps.Lost(),
	}
	s.udp.addStats(&out)
	s.responder.stats.addTo(&out)
	return out
}

// addStats sets the fields about UDP sockets, AF_XDP and the threads of the workers.
func (s *udpServer) addStats(out *Stats) {
	out.KernelDropped, out.HasKernel = s.kernelDrops()

	s.socketsMu.Lock()
	for _, i := range s.xdp {
		out.XDP = append(out.XDP, i.Stats())
	}
	s.socketsMu.Unlock()

	s.workerPriorities.mu.Lock()
	out.Workers = maps.Clone(s.workerPriorities.count)
	s.workerPriorities.mu.Unlock()
}

// addTo adds the counters of all workers to out.
func (s *stats) addTo(out *Stats) {
	s.mu.Lock()
	workers := s.workers
	s.mu.Unlock()

	var replies replyTotals
	for _, c := range workers {
		out.Truncated += c.truncated.Load()
		out.Panics += c.panics.Load()
		out.Slipped += c.slipped.Load()
		out.Cookies += c.cookies.Load()
		for r := dropNone + 1; r < dropReasons; r++ {
			out.Dropped[dropNames[r]] += c.dropped[r].Load()
		}
		replies.add(c)
		for i := range out.Latency {
			out.Latency[i] += c.latency[i].Load()
		}
	}
	out.Replies = replies.list()
}

// replyTotals is a sum of counters.replies, with the same indexes.
type replyTotals [transportCount][len(countedTypes) + 1][len(countedRcodes)]uint64

func (r *replyTotals) add(c *counters) {
	for t := range r {
		for typeIndex := range r[t] {
			for code := range r[t][typeIndex] {
				r[t][typeIndex][code] += c.replies[t][typeIndex][code].Load()
			}
		}
	}
}

// list returns the counts that are not 0.
func (r *replyTotals) list() (counts []ReplyCount) {
	for t := range r {
		for typeIndex := range r[t] {
			typeName := "other"
			if typeIndex < len(countedTypes) {
				typeName = countedTypes[typeIndex].String()
			}

			for code, n := range r[t][typeIndex] {
				if n > 0 {
					rcodeName := message.RcodeName(uint16(countedRcodes[code]))
					counts = append(counts, ReplyCount{Transport(t), typeName, rcodeName, n})
				}
			}
		}
	}
	return counts
}
