// Package transfer sends zones by AXFR (RFC 5936) and IXFR (RFC 1995).
//
// It verifies the signature, finds the zone, checks access and limits, and creates the messages of
// the response. A transfer reads the complete zone from a single View, even if it takes long and
// the zone changes in the meantime. This costs the memory of the data that was replaced since. All
// nodes have the same journal and therefore send the same increments.
//
// It must not depend on sockets or the consensus of the cluster.
package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// DefaultMax is the default number of simultaneous transfers.
	DefaultMax = 16
	// DefaultRate is the default total rate of all transfers in bytes per second, half of a gigabit
	// connection.
	DefaultRate = 64 << 20
	// slotsPerClientDivisor limits one client to this fraction of the slots. A client is identified
	// by its TSIG key, or by its address if it has none.
	slotsPerClientDivisor = 2
	// slotWait is the maximum time that a query waits for a free slot. After SERVFAIL, secondaries
	// query another node or try again later. The number of waiting queries per client is limited to
	// its number of slots, because each of them occupies a connection.
	slotWait = 2 * time.Second
	// maxDuration is the maximum duration of a transfer. Longer ones would keep the memory of a
	// View for too long.
	maxDuration = time.Hour
	// defaultUDP is the default maximum size of UDP responses in bytes (RFC 9715).
	defaultUDP = 1232
)

// Options are the options of a Server. View and Access are required.
type Options struct {
	View   func() store.Reader // nil if the node has no data yet
	Access *access.Cache
	// CatchUp returns when this node has all changes that were committed at the time of the call,
	// or after a timeout. It is called before a signed transfer, because the owner of the key may
	// just have changed the zone on another node. Nil: don't wait.
	CatchUp func()
	Max     int // simultaneous transfers; default DefaultMax
	Rate    int // bytes per second in total; default DefaultRate, negative: unlimited
	MaxUDP  int // maximum size of UDP responses in bytes; default 1232
	Now     func() time.Time
	Log     *slog.Logger
	// PlainThreads disables scheduler tuning: transfers do not yield the CPU between messages.
	PlainThreads bool
	// Down reports whether a zone must not be transferred, for example since it has expired. Nil: never.
	Down func(zone uint32) bool
	// Admit reports whether an authorized client gets a zone now. It may block for seconds. Nil: always.
	Admit func(access.Client, record.Zone) bool
	// SecondsUntilExpiry returns the number of seconds until a secondary zone expires. If it is nil or returns
	// false, the value in the SOA applies (RFC 7314).
	SecondsUntilExpiry func(zone uint32) (seconds uint32, ok bool)
	// OnRequest is called with the address of each authorized query. It must not block, and may be nil.
	OnRequest func(from netip.Addr)
	// OnTransfer is like OnRequest, for a client that has got a zone and is not limited to its own records.
	// It is called after the last message.
	OnTransfer func(zone record.Zone, to netip.Addr)
	// FindContext is as in server.Options. Contexts only sign refusals: after an unsigned one, the
	// client would miss a sequence number, and reject the next response.
	FindContext func(name record.Name) (tsig.Context, error)
}

// Server responds to transfer queries. Its methods are safe for concurrent use.
type Server struct {
	options     Options
	ctx         context.Context
	cancel      context.CancelFunc
	active      atomic.Int64 // running transfers
	pacer       pacer
	pool        sync.Pool // *packer
	counters    counters
	formerRules formerRules
	refusalLog  access.LogLimiter // log lines about refused queries

	mu      sync.Mutex
	slots   chan struct{}      // one per simultaneous transfer
	clients map[string]*client // by key name or address
}

// client has the slots of one key, or of one address without a key.
type client struct {
	slots    chan struct{}
	requests int // queries that have a slot or wait for one; guarded by Server.mu
}

// New returns a Server.
func New(o Options) *Server {
	if o.Max <= 0 {
		o.Max = DefaultMax
	}
	if o.Rate == 0 {
		o.Rate = DefaultRate
	}
	if o.MaxUDP <= 0 {
		o.MaxUDP = defaultUDP
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Server{options: o, slots: make(chan struct{}, o.Max), clients: make(map[string]*client)}
	s.pacer.rate.Store(int64(o.Rate))
	s.pool.New = func() any { return newPacker() }
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// SetLimits changes Options.Max and Options.Rate. It is safe for concurrent use. Running transfers
// continue and don't count toward the new maximum.
func (s *Server) SetLimits(limit, rate int) {
	if limit <= 0 {
		limit = DefaultMax
	}
	if rate == 0 {
		rate = DefaultRate
	}
	s.pacer.rate.Store(int64(rate))
	s.mu.Lock()
	defer s.mu.Unlock()
	if limit != cap(s.slots) {
		s.slots = make(chan struct{}, limit)
	}
}

// Close cancels all running transfers.
func (s *Server) Close() { s.cancel() }

// errAborted closes the connection of a query whose response is missing or incomplete.
var errAborted = errors.New("transfer ended")

// Handle responds to a query with one or more messages. After an error, the connection must be
// closed: that is how a started transfer fails (RFC 5936 section 2.2). Handle returns when the
// response is complete. send must not retain message, whose memory is reused.
func (s *Server) Handle(msg []byte, from netip.AddrPort, t access.Transport, send func(message []byte) error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			s.counters.failed.Add(1)
			s.options.Log.Error("transfer handler panicked", slog.Any("err", p))
			err = errAborted
		}
	}()

	if len(msg) < headerSize || s.ctx.Err() != nil {
		return errAborted
	}

	a := &session{server: s, transport: t, send: send}
	wellFormed := a.req.parse(msg)

	view := s.options.View()
	if view == nil {
		return a.sendError(servFail)
	}
	defer func() {
		if view != nil {
			view.Close()
		}
	}()

	code, ok := a.authorize(view, from, wellFormed)

	// This node may still lack a new zone or rule.
	isRefused := ok && code != noError
	hasValidSignature := a.sig != nil && a.sig.Good()
	if isRefused && hasValidSignature && s.options.CatchUp != nil {
		view.Close()
		s.options.CatchUp()
		view = s.options.View()
		if view == nil {
			return errAborted
		}
		code, ok = a.authorize(view, from, wellFormed)
	}

	switch {
	case !ok:
		return errAborted
	case code != noError:
		s.counters.refused.Add(1)
		return a.sendError(code)
	}

	if s.options.OnRequest != nil {
		s.options.OnRequest(from.Addr())
	}

	if s.options.CatchUp != nil && (a.sig != nil || !view.Resident()) {
		view.Close()
		s.options.CatchUp()
		view = s.options.View()
		if view == nil {
			return errAborted
		}
	}

	zone, ok := view.FindZone(a.req.apex)
	// A transfer from the file would block the reuse of its old pages.
	isAvailable := ok && view.Resident()
	if !isAvailable || (s.options.Down != nil && s.options.Down(zone.ID)) {
		s.counters.failed.Add(1)
		return a.sendError(servFail)
	}

	// The state that provides the records decides. It may be newer than the authorized one.
	if name := s.options.Access.At(view).MissingClientView(a.client, view, zone.Apex); name != "" {
		a.logRefusal(from, a.client.Key, fmt.Sprintf("its access rule names the view %s, which does not exist", name))
		s.counters.refused.Add(1)
		return a.sendError(refused)
	}

	if s.options.Admit != nil && !s.options.Admit(a.client, zone) {
		a.logRefusal(from, a.client.Key, "the catalog is held back")
		s.counters.refused.Add(1)
		return a.sendError(servFail)
	}

	err = a.respond(view, zone)
	if err == nil && s.options.OnTransfer != nil && a.ownerID == "" {
		s.options.OnTransfer(zone, from.Addr())
	}
	return err
}

// authorize checks whether the client may transfer the zone, and logs refusals by signature or rule.
// It sets s.sig and s.client, and on success s.ownerID. ok is false for a query without a response.
func (s *session) authorize(view store.Reader, from netip.AddrPort, wellFormed bool) (code rcode, ok bool) {
	rules := s.server.options.Access.At(view)
	requester, sig, err := rules.VerifyQuery(s.req.msg, from.Addr(), s.server.options.FindContext, s.server.options.Now())
	requester.TLS = s.transport.Encrypted()
	s.sig = sig
	s.client = requester

	_, zoneExists := view.FindZone(s.req.apex)
	switch {
	case err != nil && !errors.Is(err, tsig.ErrFormat): // another node can respond
		if s.server.refusalLog.Allow(s.server.options.Now()) {
			s.server.options.Log.Error("failed to respond to a transfer query", slog.Any("err", err))
		}
		return 0, false
	case err != nil:
		return formErr, true
	case sig != nil && !sig.Good():
		s.logRefusal(from, sig.KeyName(), sig.Error.String())
		return notAuth, true
	case sig != nil && sig.Key == nil:
		s.logRefusal(from, sig.KeyName(), "Kerberos cannot sign transfers; use a TSIG key, or no signature")
		return refused, true
	case !wellFormed && !zoneExists && s.req.questionLen > 0: // report the unknown zone first
		return notAuth, true
	case !wellFormed:
		return formErr, true
	case s.req.class != classIN:
		return refused, true
	case !zoneExists && sig != nil: // only clients with a key can find out which zones exist
		return notAuth, true
	case !rules.AllowsTransfer(requester, view, s.req.apex):
		s.logRefusal(from, requester.Key, "no access rule allows it")
		return refused, true
	case !zoneExists:
		return notAuth, true
	}

	s.ownerID = rules.Writer(requester, s.req.apex).ID
	return noError, true
}

// logRefusal logs which client was refused, and why.
func (s *session) logRefusal(from netip.AddrPort, key record.Name, why string) {
	if s.server.refusalLog.Allow(s.server.options.Now()) {
		s.server.options.Log.Info("transfer refused", slog.String("zone", s.req.apex.String()),
			slog.String("from", from.Addr().String()), slog.String("key", keyText(key)), slog.String("why", why))
	}
}

func keyText(key record.Name) string {
	if key == "" {
		return ""
	}
	return key.String()
}

// respond sends the records that the client lacks (RFC 1995 sections 2 and 4).
func (s *session) respond(view store.Reader, zone record.Zone) error {
	apexKey := zone.Apex.Key()
	soa := view.Get(zone.ID, apexKey, record.TypeSOA)
	if soa == nil || soa.Count() == 0 {
		s.server.counters.failed.Add(1)
		return s.sendError(servFail)
	}

	it := soa.Data()
	it.Next()
	s.zone = zone.ID
	s.soa = resourceRecord{owner: []byte(soa.Name(zone.Apex)), t: record.TypeSOA, ttl: soa.TTL(), rdata: it.RData()}

	rules := s.server.options.Access.At(view)
	// view may be newer than the one that was authorized. A limit in either of them applies.
	s.ownerID = cmp.Or(s.ownerID, rules.Writer(s.client, zone.Apex).ID)

	var diffs iter.Seq[store.Diff]
	if s.req.t == record.TypeIXFR && s.ownerID == "" {
		if !record.SerialLess(s.req.serial, zone.Serial) {
			return s.sendSOA() // the client has the current or a later serial
		}
		diffs, _ = view.Journal(zone.Apex, s.req.serial)
	}

	s.viewName = rules.ClientViewFor(s.client, zone.Apex)
	if s.viewName != "" {
		diffs = nil // the journal contains the changes for default clients
	}
	if diffs != nil && (precedesRelease(view, zone.Apex, s.req.serial) || precedesDeletion(view, zone.Apex, s.req.serial)) {
		diffs = nil
	}
	if diffs != nil && s.server.formerRules.mayHaveServed(view, rules, zone.Apex, s.req.serial) {
		diffs = nil
	}

	if s.transport == access.UDP {
		return s.sendUDP(view, diffs)
	}

	release, ok := s.server.acquireSlot(s.client)
	if !ok {
		s.server.counters.busy.Add(1)
		return s.sendError(servFail)
	}
	defer release()

	s.started = s.server.options.Now()
	s.packer = s.server.pool.Get().(*packer)
	defer s.server.pool.Put(s.packer)

	counter := &s.server.counters.axfr
	var err error
	if b, ok := s.buildIXFR(view, diffs); ok {
		counter = &s.server.counters.ixfr
		err = s.sendIXFR(&b, diffs)
	} else if s.ownerID != "" {
		err = s.sendOwnRecords(view, zone)
	} else {
		diffs = nil
		err = s.sendAXFR(view, zone.ID, apexKey, soa)
	}
	if err == nil {
		err = s.sendMessage()
	}

	if err != nil {
		s.server.counters.failed.Add(1)
		s.server.options.Log.Info("transfer aborted",
			slog.String("zone", zone.Apex.String()), slog.Int("records", s.records), slog.Any("err", err))
		return err
	}

	counter.Add(1)
	s.server.options.Log.Debug("transfer sent",
		slog.String("zone", zone.Apex.String()), slog.Uint64("serial", uint64(zone.Serial)), slog.Bool("whole", diffs == nil),
		slog.Int("records", s.records), slog.Int("octets", s.bytesSent), slog.Duration("took", s.server.options.Now().Sub(s.started)))
	return nil
}

// precedesRelease reports whether a serial of a catalog is from before its release by an operator. The
// copy with that serial may be from another cluster, so the journal does not apply to it.
func precedesRelease(view store.Reader, apex record.Name, serial uint32) bool {
	value := view.ZoneSetting(apex, record.ZoneConfirmed)
	if value == nil || string(view.ZoneSetting(apex, record.ZoneCatalog)) != record.CatalogProducer {
		return false
	}
	released, err := strconv.ParseUint(string(value), 10, 32)
	return err == nil && record.SerialLess(serial, uint32(released))
}

// precedesDeletion reports whether a zone was deleted after it had a serial. The differences would then
// list the records of a former zone of that name, which may have belonged to someone else.
func precedesDeletion(view store.Reader, apex record.Name, serial uint32) bool {
	// The journal may have dropped the deletion, and then does not mark the change after it.
	for _, version := range view.RetainedOf(apex) {
		if version.Deleted && version.Serial == serial {
			return true
		}
	}

	for entry := range view.Recent(apex) {
		if !record.SerialLess(serial, entry.To) {
			return false
		}
		if entry.Again {
			return true
		}
	}
	return false
}

// buildIXFR creates the content of an IXFR; false: the whole zone must be sent.
func (s *session) buildIXFR(view store.Reader, diffs iter.Seq[store.Diff]) (b ixfrBody, ok bool) {
	if diffs == nil {
		return b, false
	}
	if b, ok = condense(s.soa.owner, diffs, maxCondenseBytes); !ok {
		b = measureDiffs(s.soa.owner, diffs)
	}
	return b, b.isBetterThanAXFR(view, s.zone) && !s.mayRevealClosedData(view)
}

// acquireSlot waits for a free slot of the client and of the Server, up to slotWait. If ok is true,
// the caller must call release once.
func (s *Server) acquireSlot(requester access.Client) (release func(), ok bool) {
	name := string(requester.Key)
	if name == "" {
		name = "from " + requester.From.String()
	}

	s.mu.Lock()
	all := s.slots
	limit := max(1, cap(all)/slotsPerClientDivisor)
	c := s.clients[name]
	if c == nil {
		c = &client{slots: make(chan struct{}, limit)}
		s.clients[name] = c
	}
	if c.requests == 2*limit { // limit queries with a slot, and as many that wait
		s.mu.Unlock()
		return nil, false
	}
	c.requests++
	s.mu.Unlock()

	done := func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		c.requests--
		if c.requests == 0 {
			delete(s.clients, name)
		}
	}

	ctx, cancel := context.WithTimeout(s.ctx, slotWait)
	defer cancel()
	if !acquire(ctx, c.slots) {
		done()
		return nil, false
	}
	if !acquire(ctx, all) {
		<-c.slots
		done()
		return nil, false
	}

	s.active.Add(1)
	return func() {
		s.active.Add(-1)
		<-all
		<-c.slots
		done()
	}, true
}

// acquire waits for a free slot until ctx ends.
func acquire(ctx context.Context, slots chan struct{}) bool {
	select {
	case slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// counters are the counters of Stats.
type counters struct {
	axfr, ixfr, soaOnly, refused, busy, failed, bytesSent, records atomic.Uint64
}

// Stats contains statistics since the start of the Server.
type Stats struct {
	Open    int    // currently running
	AXFR    uint64 // whole zones
	IXFR    uint64 // incremental transfers
	Current uint64 // responses with only the SOA
	Refused uint64 // denied, or invalid signature or format
	Busy    uint64 // no free slot
	Failed  uint64 // aborted, or no data
	Octets  uint64
	Records uint64
}

// Stats returns the statistics.
func (s *Server) Stats() Stats {
	c := &s.counters
	return Stats{
		Open: int(s.active.Load()), AXFR: c.axfr.Load(), IXFR: c.ixfr.Load(), Current: c.soaOnly.Load(), Refused: c.refused.Load(),
		Busy: c.busy.Load(), Failed: c.failed.Load(), Octets: c.bytesSent.Load(), Records: c.records.Load(),
	}
}

// pacer limits the rate of all transfers: each message delays the next one.
type pacer struct {
	rate atomic.Int64 // bytes per second; negative: unlimited
	mu   sync.Mutex
	next time.Time // when the bytes sent so far have been paid for, at the rate
}

// pacerSlack is the minimum pause. Shorter ones are added up, so that not every message needs a
// timer.
const pacerSlack = 5 * time.Millisecond

// wait waits as long as necessary after sending n bytes.
func (p *pacer) wait(ctx context.Context, n int) error {
	rate := time.Duration(p.rate.Load())
	if rate < 0 {
		return ctx.Err()
	}

	p.mu.Lock()
	now := time.Now()
	if p.next.Before(now) {
		p.next = now
	}
	p.next = p.next.Add(time.Duration(n) * time.Second / rate)
	ahead := p.next.Sub(now)
	p.mu.Unlock()

	if ahead < pacerSlack {
		return ctx.Err()
	}
	if !sleep.For(ctx, ahead) {
		return ctx.Err()
	}
	return nil
}

// session is the state of one outgoing transfer.
type session struct {
	server    *Server
	req       request
	transport access.Transport
	send      func(message []byte) error
	client    access.Client
	sig       *tsig.Request // nil without a signature

	zone      uint32
	viewName  string         // the DNS view (split horizon) whose records are sent; empty: default records
	ownerID   record.OwnerID // only its records are sent; empty: all records
	soa       resourceRecord
	packer    *packer      // borrowed from Server.pool; see response.go
	signer    *tsig.Signer // for responses with several messages
	hasSent   bool         // the first message was sent
	writing   bool         // packer has a message that was started and not sent yet
	maxSize   int          // maximum size of the message without its trailer
	started   time.Time
	records   int
	bytesSent int
}

// resourceRecord is a record of class IN. owner and rdata are in wire format, without compression.
type resourceRecord struct {
	owner []byte
	t     record.Type
	ttl   uint32
	rdata []byte
}

var (
	errTooLong = errors.New("a record is too long for a signed message")
	errTooSlow = fmt.Errorf("the transfer exceeded %v", maxDuration)
)
