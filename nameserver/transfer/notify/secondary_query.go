package notify

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/transfer/internal/sourceaddr"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// This file serves callers that need the state of secondaries now. [Sender.QuerySecondaries] sends
// its own SOA queries from any node. [Sender.WaitForSecondaries] polls the leader instead, whose
// jobs send them.
//
// Some servers refuse an SOA query over UDP although they have the zone. A *fallback query* then
// tries other ways to get the serial ([Sender.exchangeFallback]).

const (
	// statusTries is the number of queries to a secondary, and statusTimeout the timeout for each.
	statusTries   = 2
	statusTimeout = time.Second
	// validReplyWait is how long a valid response may take after an invalid one.
	validReplyWait = 200 * time.Millisecond
	// maxStatusQueries limits the concurrent calls of QuerySecondaries.
	maxStatusQueries = 4
)

// QuerySecondaries queries all secondaries of a zone for their serial. If the leader can be reached, the
// result includes what it knows, such as since when a secondary has been behind.
func (s *Sender) QuerySecondaries(ctx context.Context, apex record.Name) ([]SecondaryStatus, error) {
	select {
	case s.statusSlots <- struct{}{}:
		defer func() { <-s.statusSlots }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	view := s.options.View()
	zone, ok := view.FindZone(apex)
	var targets []Target
	if ok {
		_, soa := soaOf(view, zone)
		targets = s.targets(view, zone, soa)
	}
	isReused := ok && hasReusedSerial(view, zone)
	view.Close()

	known := map[string]SecondaryStatus{}
	list, err := queryLeader[[]SecondaryStatus](ctx, s, leaderQuery{Zone: apex.String()})
	if err != nil {
		s.options.Log.Debug("leader not available for the status of secondaries", slog.Any("err", err))
	}
	for _, status := range list {
		known[status.Secondary] = status
	}

	out := make([]SecondaryStatus, len(targets))
	var running sync.WaitGroup
	for i, t := range targets {
		running.Go(func() { out[i] = s.queryStatus(ctx, zone, t, known[t.String()]) })
	}
	running.Wait()

	differsFromLeader := func(status SecondaryStatus) bool {
		return status.Has != known[status.Secondary].Has && status.Cause != CauseNoResponse.String()
	}
	if err == nil && slices.ContainsFunc(out, differsFromLeader) {
		// This request makes the leader query these secondaries, too.
		_, _ = queryLeader[[]SecondaryStatus](ctx, s, leaderQuery{Want: []wantedZone{{zone.Apex.String(), zone.Serial}}})
	}

	for i := range out {
		if isReused && out[i].Has {
			out[i] = reusedSerialStatus(zone, targets[i])
		}
	}
	return out, ctx.Err()
}

// hasReusedSerial reports whether a zone has the last serial of a version that it has replaced. An
// equal serial at a secondary then proves nothing.
func hasReusedSerial(state record.ZoneSettingReader, zone record.Zone) bool {
	highest, isUsed := record.UsedSerial(state.ZoneSetting(zone.Apex, record.ZoneUsedSerial), zone.Serial)
	return isUsed && highest == zone.Serial
}

// reusedSerialStatus returns the status of a secondary that shows a reused serial
// ([hasReusedSerial]).
func reusedSerialStatus(zone record.Zone, to Target) SecondaryStatus {
	return SecondaryStatus{
		Zone: zone.Apex.String(), Secondary: to.String(), Serial: &zone.Serial, Cause: CauseOldSerial.String(),
		Why: fmt.Sprintf("a replaced version also had serial %d, and the secondary may keep its records; see `eider cluster health`",
			zone.Serial),
	}
}

// Query queries one secondary for its serial of a zone.
func (s *Sender) Query(ctx context.Context, zone record.Zone, to Target) SecondaryStatus {
	return s.queryStatus(ctx, zone, to, SecondaryStatus{})
}

// queryStatus queries a secondary and combines the result with the known status.
func (s *Sender) queryStatus(ctx context.Context, zone record.Zone, to Target, known SecondaryStatus) SecondaryStatus {
	status := s.querySOA(ctx, zone, to)
	p := SecondaryStatus{Zone: zone.Apex.String(), Secondary: to.String(), Has: status.hasSerial && status.serial == zone.Serial}
	if status.hasSerial {
		p.Serial = &status.serial
	}
	if known.Has == p.Has || (known.Has && !status.hasSerial) { // it had the zone, and does not respond now
		p.Since = known.Since
	}
	if p.Has {
		return p
	}

	p.Cause = status.cause.String()
	p.Why = s.describe(to, status, nil)
	if status.cause == CauseNoResponse && known.Serial != nil {
		p.Serial = known.Serial
		p.Why = fmt.Sprintf("%s; it had serial %d", p.Why, *known.Serial)
	}
	if status.cause == CauseOldSerial && known.Why != "" && known.Cause == CauseOldSerial.String() {
		p.Why = known.Why // includes the response to NOTIFYs
	}
	return p
}

// querySOA queries the SOA of a secondary.
func (s *Sender) querySOA(ctx context.Context, zone record.Zone, to Target) (status soaStatus) {
	var key *tsig.Key
	if to.Key != "" {
		key, _ = s.options.Access().Key(to.Key)
		if key == nil {
			return soaStatus{cause: CauseNoKey}
		}
	}
	return s.querySOAWith(ctx, zone, to, key)
}

// QuerySerial is Sender.Query for programs other than nodes. key may be nil. Without a serial, why
// describes the failure, and isSilent reports whether not even an invalid response has arrived.
func QuerySerial(ctx context.Context, zone record.Zone, to Target, key *tsig.Key) (serial *uint32, why string, isSilent bool) {
	status := new(Sender).querySOAWith(ctx, zone, to, key)
	if status.hasSerial {
		return &status.serial, "", false
	}
	return nil, status.text(nil), status.cause == CauseNoResponse && status.badReply == nil
}

func (s *Sender) querySOAWith(ctx context.Context, zone record.Zone, to Target, key *tsig.Key) (status soaStatus) {
	for range statusTries {
		status = s.exchange(ctx, "udp", zone, to, key)
		if status.cause != CauseNoResponse || status.badReply != nil {
			break
		}
	}
	if status.cause == CauseRefused || status.badReply != nil {
		return s.exchangeFallback(ctx, zone, to, key, status)
	}
	return status
}

// exchangeFallback repeats a query that was refused over UDP: first over TCP, since Knot answers
// queries for catalog zones only over TCP, then without a key, since some servers have other rules
// for unsigned queries. The last attempt is a signed request for IXFR: Knot restricts the queries of a
// private zone only by address, which need not be that of a node.
func (s *Sender) exchangeFallback(ctx context.Context, zone record.Zone, to Target, key *tsig.Key, status soaStatus) soaStatus {
	tcp := s.exchange(ctx, "tcp", zone, to, key)
	if tcp.hasSerial {
		return tcp
	}
	if key != nil {
		if plain := s.exchange(ctx, "udp", zone, to, nil); plain.hasSerial {
			return plain
		}
		if transfer := s.exchangeMessage(ctx, "udp", zone, to, key, ixfrQuery(uint16(rand.Uint32()), zone)); transfer.hasSerial {
			return transfer
		}
	}

	// Knot DNS does not sign its refusal of a zone that it lacks. Over TCP, that is hard to spoof.
	if errors.Is(tcp.badReply, tsig.ErrNotSigned) && tcp.rcode == message.Refused {
		return soaStatus{cause: CauseRefused, rcode: tcp.rcode}
	}
	return status
}

// exchange sends an SOA query and waits for the response.
func (s *Sender) exchange(ctx context.Context, network string, zone record.Zone, to Target, key *tsig.Key) soaStatus {
	return s.exchangeMessage(ctx, network, zone, to, key, soaQuery(uint16(rand.Uint32()), zone.Apex))
}

// exchangeMessage is exchange for any message whose response starts with the SOA record.
func (s *Sender) exchangeMessage(ctx context.Context, network string, zone record.Zone, to Target, key *tsig.Key, msg []byte) soaStatus {
	silent := soaStatus{cause: CauseNoResponse}
	end := time.Now().Add(statusTimeout)
	ctx, cancel := context.WithDeadline(ctx, end)
	defer cancel()

	conn, err := sourceaddr.Sources(s.options.Sources).Dial(ctx, network, to.Addr, statusTimeout)
	if err != nil {
		return silent
	}
	defer conn.Close()
	if d, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(d)
	}

	id := binary.BigEndian.Uint16(msg)
	var signed *tsig.ResponseVerifier
	if key != nil {
		msg, signed = tsig.SignRequest(msg, key, time.Now())
	}
	if network == "tcp" {
		msg = append(binary.BigEndian.AppendUint16(nil, uint16(len(msg))), msg...)
	}
	if _, err := conn.Write(msg); err != nil {
		return silent
	}

	buf := make([]byte, 4096)
	for {
		reply, err := readMessage(conn, network, buf)
		if err != nil {
			silent.portClosed = errors.Is(err, syscall.ECONNREFUSED)
			return silent
		}
		a, ok := parseResponse(reply)
		if !ok || a.isNotify || a.id != id {
			continue
		}

		if signed != nil {
			if _, err := signed.Check(reply, time.Now()); err != nil {
				silent.badReply = err // anyone can spoof a UDP response; the valid one may still arrive
				silent.rcode = a.rcode
				if soon := time.Now().Add(validReplyWait); soon.Before(end) {
					_ = conn.SetDeadline(soon)
				}
				continue
			}
		}
		return classify(a, zone.Serial)
	}
}

// readMessage reads the next message. Over TCP it must fit into buf (RFC 1035 section 4.2.2).
func readMessage(conn net.Conn, network string, buf []byte) ([]byte, error) {
	if network == "udp" {
		n, err := conn.Read(buf)
		return buf[:n], err
	}
	if _, err := io.ReadFull(conn, buf[:2]); err != nil {
		return nil, err
	}
	size := int(binary.BigEndian.Uint16(buf))
	if size > len(buf) {
		return nil, io.ErrShortBuffer
	}
	_, err := io.ReadFull(conn, buf[:size])
	return buf[:size], err
}

const (
	// minArrivalPoll and maxArrivalPoll limit the interval at which the leader is queried whether a
	// change has arrived. It starts low, since many secondaries need less than a second.
	minArrivalPoll = 50 * time.Millisecond
	maxArrivalPoll = 500 * time.Millisecond
)

// errZoneDeleted is returned if none of the zones exists any more.
var errZoneDeleted = errors.New("the zone was deleted, so its secondaries are no longer queried; " +
	"unless a catalog zone lists it, remove it there manually")

// WaitForSecondaries waits until all secondaries of these zones have the given serials or later ones, or until
// ctx is done. It returns the secondaries that do not, or an error if their status is unknown. They
// include connected secondaries that are no longer notified, and those whose serial proves nothing.
func (s *Sender) WaitForSecondaries(ctx context.Context, zones []record.ZoneSerial) (lacking []SecondaryStatus, err error) {
	lacking, err = s.awaitTargets(ctx, zones)
	if err != nil || s.options.Access == nil {
		return lacking, err
	}

	view := s.options.View()
	defer view.Close()
	connections := Connections(view, s.options.Access().Rules())
	for _, z := range zones {
		if zone, ok := view.FindZone(z.Zone); ok {
			err = cmp.Or(err, s.checkAllNotified(view, zone))
		}
		lacking = append(lacking, unnotified(view, connections, z.Zone)...)
		lacking = s.appendReusedSerials(lacking, view, z.Zone)
	}
	return lacking, err
}

// HasSecondaries reports whether any of the zones has a target that counts as its secondary.
func (s *Sender) HasSecondaries(zones []record.ZoneSerial) bool {
	view := s.options.View()
	defer view.Close()
	return slices.ContainsFunc(zones, func(z record.ZoneSerial) bool {
		zone, exists := view.FindZone(z.Zone)
		return exists && len(s.Targets(view, zone)) > 0
	})
}

// appendReusedSerials appends the secondaries of a zone with a reused serial, unless lacking has them.
func (s *Sender) appendReusedSerials(lacking []SecondaryStatus, view store.Reader, apex record.Name) []SecondaryStatus {
	zone, ok := view.FindZone(apex)
	if !ok || !hasReusedSerial(view, zone) {
		return lacking
	}

	for _, to := range s.Targets(view, zone) {
		status := reusedSerialStatus(zone, to)
		isListed := func(other SecondaryStatus) bool {
			return other.Secondary == status.Secondary && strings.EqualFold(other.Zone, status.Zone)
		}
		if !slices.ContainsFunc(lacking, isListed) {
			lacking = append(lacking, status)
		}
	}
	return lacking
}

// awaitTargets is WaitForSecondaries for the NOTIFY targets.
func (s *Sender) awaitTargets(ctx context.Context, zones []record.ZoneSerial) (lacking []SecondaryStatus, err error) {
	q := leaderQuery{}
	view := s.options.View()
	for _, z := range zones {
		if _, ok := view.FindZone(z.Zone); ok {
			q.Want = append(q.Want, wantedZone{z.Zone.String(), z.Serial})
		}
	}
	view.Close()
	if len(zones) > 0 && q.Want == nil {
		return nil, errZoneDeleted
	}

	begin := time.Now()
	err = ErrNotLeading
	for pause := minArrivalPoll; ; pause = min(2*pause, maxArrivalPoll) {
		// The leader is queried at least once, even if ctx has ended.
		queryCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), statusTimeout)
		q.Waited = time.Since(begin)
		list, queryErr := queryLeader[[]SecondaryStatus](queryCtx, s, q)
		cancel()
		if queryErr == nil {
			lacking = list
			err = nil
		}

		if err == nil && len(lacking) == 0 {
			return nil, nil
		}
		if !sleep.For(ctx, pause) {
			return lacking, err
		}
	}
}

// maxFallbacks limits the concurrent fallback queries. Others are made after the next regular
// query.
const maxFallbacks = 4

// fallbackResult is the result of a fallback query.
type fallbackResult struct {
	jobKey
	soaStatus
}

// queryFallback repeats a refused query over TCP and without a key, in the background.
func (st *senderState) queryFallback(j *job) {
	view := st.sender.options.View()
	zone, ok := view.FindZone(j.apex)
	view.Close()
	if !ok || st.fallbacks == maxFallbacks {
		return
	}
	var key *tsig.Key
	if j.to.Key != "" {
		key, _ = st.sender.options.Access().Key(j.to.Key)
	}
	st.fallbacks++
	k := j.jobKey
	refused := j.status
	st.background.Go(func() {
		ctx, cancel := context.WithTimeout(st.sender.ctx, queryTimeout)
		defer cancel()
		st.fallbackResults <- fallbackResult{k, st.sender.exchangeFallback(ctx, zone, k.to, key, refused)} // buffered for all of them
	})
}

// handleFallback processes the result of a fallback query.
func (st *senderState) handleFallback(r fallbackResult, now time.Time) {
	st.fallbacks--
	if r.hasSerial {
		st.auditor.progress.markAnswering(r.to.Addr)
	}
	j := st.queue.findJob(r.jobKey)
	if j == nil || !r.hasSerial {
		return
	}

	// The query has its answer now. Its timeout would make the secondary count as silent.
	if j.action == actionTimeout {
		j.badReply = nil
		st.forgetMessage(j)
		st.handleSOA(j, response{hasSOA: true, serial: r.serial}, now)
		return
	}

	zone, _, _, ok := st.currentZone(j)
	if !ok {
		return
	}

	// The zone may have changed during the query.
	j.status = classify(response{hasSOA: true, serial: r.serial}, zone.Serial)
	j.recordProgress(zone.Serial, now)

	if zone.Serial == r.serial {
		st.confirmed.add(j.jobKey, r.serial, now)
		if j.pendingFrom == 0 {
			st.removeJob(j)
		}
	}
}
