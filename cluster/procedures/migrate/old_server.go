package migrate

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// The files of a server that has run for years do not show what it serves: there are retired keys,
// keys that are published ahead of their use, and signed copies from earlier configurations. So the
// import queries the running server. Its responses only choose among what the files have, since it may
// be another server, or answer from another view.

const (
	// oldServerConnections is the number of concurrent connections. PowerDNS accepts 20 by default.
	oldServerConnections = 4
	// oldServerTimeout limits a connection attempt, and a query.
	oldServerTimeout = 3 * time.Second
	// maxUnanswered is the number of zones in a row without a response, after which no more are queried.
	maxUnanswered = 2 * oldServerConnections
	// tsigFudge is the permitted difference between the clocks in seconds (RFC 8945 section 10).
	tsigFudge = 300
)

// servedZone is a zone as the old server serves it.
type servedZone struct {
	serial uint32
	keyUse keyUse
}

func (t *task) addDifference(format string, a ...any) {
	t.differences = append(t.differences, fmt.Sprintf(format, a...))
}

// askOldServer queries the zones whose files the import will read. unsigned is the result of findUnsigned.
func (im *Importer) askOldServer(ctx context.Context, unsigned map[*task]bool) {
	var tasks []*task
	for i := range im.tasks {
		task := &im.tasks[i]
		hasFiles := !task.zone.Secondary() || task.zone.Keys != nil
		mayFollow := im.Follow.Addr.IsValid() && !task.isSecondary
		isRead := !task.exists || mayFollow || unsigned[task]
		if hasFiles && isRead {
			task.unconfirmed = cmp.Or(im.Unasked, "its address is unknown")
			tasks = append(tasks, task)
		}
	}
	if im.OldServer == "" {
		return
	}

	key := im.followKey(ctx)
	var next, unanswered atomic.Int64
	var workers sync.WaitGroup
	for range oldServerConnections {
		workers.Go(func() {
			server := oldServerConn{addr: im.OldServer, key: key}
			defer server.close()

			for i := next.Add(1) - 1; i < int64(len(tasks)); i = next.Add(1) - 1 {
				task := tasks[i]
				task.unconfirmed = im.OldServer + " does not respond over TCP"
				if unanswered.Load() >= maxUnanswered {
					continue
				}

				if err := server.queryZone(ctx, task); err != nil {
					unanswered.Add(1)
				} else {
					unanswered.Store(0)
				}
			}
		})
	}
	workers.Wait()
}

// followKey returns the TSIG key of Follow, which may select a view. It is zero if there is none;
// planFollowing reports a key that does not exist.
func (im *Importer) followKey(ctx context.Context) client.Key {
	name := im.Follow.Key
	if at := slices.IndexFunc(im.Plan.Keys, func(k plan.Key) bool { return k.Name.Equal(name) }); name != "" && at >= 0 {
		return client.Key{Name: name.String(), Algorithm: im.Plan.Keys[at].Algorithm, Secret: im.Plan.Keys[at].Secret}
	}
	if name == "" || im.Node == nil {
		return client.Key{}
	}

	key, err := im.Node.Key(ctx, name)
	if err != nil {
		return client.Key{}
	}
	return key
}

// transfer returns a zone as Follow transfers it to this host.
func (im *Importer) transfer(ctx context.Context, apex record.Name) (*draft.Content, error) {
	source := secondary.Client{Primary: im.Follow}
	if key := im.followKey(ctx); key.Name != "" {
		algorithm, minMAC, algorithmErr := tsig.ParseAlgorithm(key.Algorithm)
		secret, secretErr := tsig.ParseSecret(key.Secret)
		if err := cmp.Or(algorithmErr, secretErr); err != nil {
			return nil, err
		}
		source.Key = &tsig.Key{Name: im.Follow.Key.Lower(), Algorithm: algorithm, MinMAC: minMAC, Secret: secret}
	}
	return source.AXFR(ctx, apex)
}

// oldServerConn sends queries over one TCP connection. A connection for each would exhaust the ports of
// the host in a large import. It is not safe for concurrent use.
type oldServerConn struct {
	addr string
	key  client.Key // zero: queries are unsigned
	conn net.Conn   // nil until the first query, and after an error
}

func (s *oldServerConn) close() {
	if s.conn != nil {
		_ = s.conn.Close() // all responses have been read
		s.conn = nil
	}
}

// queryZone sets served or unconfirmed of a task. It returns an error if the server does not respond.
func (s *oldServerConn) queryZone(ctx context.Context, task *task) error {
	apex := task.zone.Apex
	var served servedZone

	for _, qtype := range []uint16{dns.TypeSOA, dns.TypeDNSKEY} {
		response, err := s.query(ctx, apex, qtype)
		if err != nil {
			return err
		}
		if response.Rcode != dns.RcodeSuccess {
			task.unconfirmed = fmt.Sprintf("%s responds with %s", s.addr, dns.RcodeToString[response.Rcode])
			return nil
		}

		hasSOA := served.addRecords(apex, response.Answer)
		if !response.Authoritative || (qtype == dns.TypeSOA && !hasSOA) {
			task.unconfirmed = s.addr + " is not authoritative"
			return nil
		}

		if len(served.keyUse.zoneSigners) == 0 { // the zone is unsigned
			break
		}
	}

	task.served = &served
	task.unconfirmed = ""
	return nil
}

// addRecords adds the records of an answer that belong to the apex, and reports whether one is an SOA.
func (z *servedZone) addRecords(apex record.Name, answer []dns.RR) (hasSOA bool) {
	for _, rr := range answer {
		owner, err := record.ParseName(rr.Header().Name)
		if err != nil || !owner.Equal(apex) {
			continue
		}

		if soa, ok := rr.(*dns.SOA); ok {
			z.serial = soa.Serial
			hasSOA = true
		}

		wire := make([]byte, dns.Len(rr))
		if end, err := dns.PackRR(rr, wire, 0, nil, false); err == nil {
			z.keyUse.add(record.Type(rr.Header().Rrtype), wire[end-int(rr.Header().Rdlength):end])
		}
	}
	return hasSOA
}

// query is like exchange, and tries a new connection if the server has closed the previous one.
func (s *oldServerConn) query(ctx context.Context, apex record.Name, qtype uint16) (*dns.Msg, error) {
	isReused := s.conn != nil

	response, err := s.exchange(ctx, apex, qtype)
	if err != nil && isReused {
		return s.exchange(ctx, apex, qtype)
	}
	return response, err
}

// exchange queries an RRset at an apex with its signatures.
func (s *oldServerConn) exchange(ctx context.Context, apex record.Name, qtype uint16) (*dns.Msg, error) {
	if s.conn == nil {
		conn, err := (&net.Dialer{Timeout: oldServerTimeout}).DialContext(ctx, "tcp", s.addr)
		if err != nil {
			return nil, err
		}
		s.conn = conn
	}

	query := new(dns.Msg).SetQuestion(apex.String(), qtype)
	query.RecursionDesired = false
	query.SetEdns0(dns.DefaultMsgSize, true)

	exchanger := dns.Client{Net: "tcp", Timeout: oldServerTimeout}
	if s.key.Name != "" {
		name := dns.CanonicalName(s.key.Name)
		exchanger.TsigSecret = map[string]string{name: s.key.Secret}
		query.SetTsig(name, dns.Fqdn(s.key.Algorithm), tsigFudge, time.Now().Unix())
	}

	// A dns.Conn would include the MAC of its previous query in the signature of the next one.
	response, _, err := exchanger.ExchangeWithConnContext(ctx, query, &dns.Conn{Conn: s.conn})
	if err != nil {
		s.close()
	}
	if response != nil && response.Rcode != dns.RcodeSuccess { // the refusal of a key is unsigned
		return response, nil
	}
	return response, err
}
