package signer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/parent"
	"github.com/eider-dns/eider/nameserver/scheduling"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
)

// ParentHelp describes the text of the setting ZoneParent.
const ParentHelp = "name servers to query for the DS in the parent zone, so that key rollovers proceed automatically: " +
	"ADDR[@PORT],...; auto: look them up with the system's resolver; off: none, see `eider dnssec ds-seen`. " +
	"If unset or auto, the DS is added automatically to a parent zone on this cluster"

// maxParentServers limits the number of addresses in the setting.
const maxParentServers = 16

// ParseParent parses the text of the setting ZoneParent, which is stored unchanged. It returns no
// addresses if the name servers of the parent zone have to be looked up.
func ParseParent(text string) (servers []netip.AddrPort, err error) {
	if text == "auto" {
		return nil, nil
	}
	for word := range strings.SplitSeq(text, ",") {
		host, port, hasPort := strings.Cut(strings.TrimSpace(word), "@")
		addr, err := netip.ParseAddr(host)
		number := uint64(53)
		if err == nil && hasPort {
			number, err = strconv.ParseUint(port, 10, 16)
		}
		if err != nil || number == 0 || addr.IsUnspecified() || addr.IsMulticast() {
			return nil,
				fmt.Errorf("invalid address %.60q: expected ADDR[@PORT], for example 192.0.2.53,2001:db8::53, or auto, or off", word)
		}
		servers = append(servers, netip.AddrPortFrom(addr.Unmap(), uint16(number)))
	}
	if len(servers) > maxParentServers {
		return nil, fmt.Errorf("too many addresses: %d; the limit is %d", len(servers), maxParentServers)
	}
	return servers, nil
}

// DSTTL is the longest time for which resolvers cache a DS RRset of nearly all parent zones.
const DSTTL = 24 * time.Hour

const (
	// queryTimeout is the timeout for polling one zone.
	queryTimeout = 20 * time.Second
	// maxParallelPolls limits the zones that are polled at the same time.
	maxParallelPolls = 8
	// maxPollInterval is the longest interval between two polls while a change is expected, and
	// idlePollInterval the interval otherwise.
	maxPollInterval  = time.Hour
	idlePollInterval = day
)

// poll is the schedule for querying the parent zone or the other signers of one zone.
type poll struct {
	basis    pollBasis
	interval time.Duration
	next     time.Time
}

// pollBasis is the state for which a poll was scheduled. If it changes, the schedule starts again.
type pollBasis struct {
	requestedAt  int64  // rollover.State.AskedAt
	verification string // value of record.ZoneDelegation
	hasWrongDS   bool
}

// pollTarget is the subject of a poll.
type pollTarget struct {
	apex         record.Name
	otherSigners bool // the other signers of the zone instead of its parent zone
}

// zonePolls are the schedules of one zone.
type zonePolls struct {
	parent, otherSigners poll
}

// advanceIfDue reports whether to poll now, and then schedules the next poll: at increasing intervals
// while a change is expected, otherwise after idleInterval.
func (q *poll) advanceIfDue(cfg *signingConfig, waiting bool, idleInterval time.Duration, now time.Time) bool {
	basis := pollBasis{cfg.state.Roll.AskedAt, string(cfg.setting(record.ZoneDelegation)), cfg.hasWrongDS()}
	if q.next.IsZero() || q.basis != basis {
		*q = poll{basis: basis, interval: cfg.policy.propagation() / 60}
	}

	switch {
	case now.Before(q.next):
		return false
	case waiting, basis.hasWrongDS:
		q.next = now.Add(max(q.interval, pollInterval))
		q.interval = min(2*q.interval, maxPollInterval)
	default:
		q.next = now.Add(idleInterval)
	}
	return true
}

// needsParentPoll reports whether the DS RRset of a zone is to be queried over the network.
func needsParentPoll(view *store.View, apex record.Name) bool {
	setting := view.ZoneSetting(apex, record.ZoneParent)
	if setting == nil || string(setting) == parentOff {
		return false
	}

	// In a parent zone on this cluster, syncParentDS maintains the DS RRset directly.
	_, isLocal := localDelegation(view, apex)
	return !isLocal
}

// advance returns the polls of a zone that are due now, and the time of its next one.
func (p *zonePolls) advance(view *store.View, apex record.Name, now time.Time) (due []pollTarget, next time.Time) {
	next = now.Add(idlePollInterval)
	pollsParent := needsParentPoll(view, apex)
	hasOthers := bytes.Contains(view.ZoneSetting(apex, record.ZoneDNSSEC), []byte(`"others"`))
	if !pollsParent && !hasOthers {
		return nil, next
	}
	cfg, err := readSigningConfig(view, apex)
	if err != nil || !cfg.state.publishesKeys() {
		return nil, next
	}

	if pollsParent {
		if p.parent.advanceIfDue(&cfg, cfg.awaitsParent(), idlePollInterval, now) {
			due = append(due, pollTarget{apex: apex})
		}
		next = p.parent.next
	}

	if hasOthers {
		// The cluster has to publish a new key of theirs before they sign with it.
		if p.otherSigners.advanceIfDue(&cfg, cfg.hasUnknownKeys(), maxPollInterval, now) {
			due = append(due, pollTarget{apex: apex, otherSigners: true})
		}
		if p.otherSigners.next.Before(next) {
			next = p.otherSigners.next
		}
	}
	return due, next
}

// pollServers queries the parent zones of signed zones for their DS RRset, and other signers for
// their DNSKEY RRset, for one term.
func (s *delegationKeeper) pollServers(term context.Context) {
	zones := newAgenda[zonePolls](&s.options)
	job := s.options.Jobs.Add("querying parent zones")
	defer job.End()
	for now := range scheduling.Ticks(term, pollInterval) {
		job.Step()
		view := s.options.View()
		zones.update(view)
		var due []pollTarget
		for _, z := range zones.takeDue(now) {
			targets, next := z.state.advance(view, z.apex, now)
			zones.schedule(z, next)
			due = append(due, targets...)
		}
		view.Close()
		if len(due) == 0 {
			continue
		}

		var running sync.WaitGroup
		slots := make(chan struct{}, maxParallelPolls)
		for _, target := range due {
			slots <- struct{}{}
			job.Step()
			running.Go(func() {
				defer func() { <-slots }()
				if target.otherSigners {
					if err := s.pollOtherSigners(term, target.apex); err != nil && term.Err() == nil {
						s.options.Log.Info("failed to query the DNSKEY records of other signers",
							slog.String("zone", target.apex.String()), slog.Any("err", err))
					}
				} else if err := s.pollParent(term, target.apex); err != nil && term.Err() == nil {
					s.options.Log.Info("failed to query the DS in the parent zone",
						slog.String("zone", target.apex.String()), slog.Any("err", err))
				}
			})
		}
		running.Wait()
	}
}

// awaitsParent reports whether the zone waits for a change in its parent zone.
func (cfg *signingConfig) awaitsParent() bool {
	roll := &cfg.state.Roll
	return roll.Want == 0 || len(roll.Asked) > 0 || roll.DS[len(roll.DS)-1].Keys != roll.Ask
}

// hasWrongDS reports whether the last poll has found DS records of which none matches a published key.
func (cfg *signingConfig) hasWrongDS() bool {
	p := cfg.state.Parent
	return p != nil && cfg.compareDS(p.Keys, p.Strange) == parent.DSWrong
}

// pollParent queries the parent zone of one zone and records changes.
func (s *delegationKeeper) pollParent(term context.Context, apex record.Name) error {
	view := s.options.View()
	text := string(view.ZoneSetting(apex, record.ZoneParent))
	view.Close()
	servers, err := ParseParent(text)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(term, queryTimeout)
	defer cancel()
	at := s.clock.now()
	var client parent.Asker
	if s.options.Resolvers != nil {
		client.Resolvers = s.options.Resolvers()
	}
	answer, err := client.DS(ctx, apex, servers)
	if err != nil {
		return err
	}
	var marking record.Change // of a DS RRset that is not new; it needs no new serial
	err = s.editState(ctx, apex, func(cfg *signingConfig) ([]record.Op, error) {
		seen := ObservedDS{TTL: answer.TTL, At: at.Unix(), Queried: true}
		seen.Keys, seen.Strange = cfg.keysOfDS(answer.DS)
		before := cfg.state.Roll.DS[len(cfg.state.Roll.DS)-1]
		p := cfg.state.Parent
		sameKeys := p != nil && p.Keys == seen.Keys && p.Strange == seen.Strange
		if sameKeys && seen.TTL <= before.TTL && !cfg.awaitsParent() {
			if !p.Queried {
				s.clock.recordParentDS(cfg, seen)
				marking = cfg.stateChange(cfg.state)
			}
			return nil, errUnchanged
		}
		if before.Keys != 0 && before.Keys != seen.Keys && before.TTL == 0 {
			seen.TTL = max(seen.TTL, uint32(DSTTL/time.Second)) // the TTL of the previous DS RRset is unknown
		}
		s.clock.recordParentDS(cfg, seen)
		if sameKeys || (p == nil && seen.isEmpty() && !cfg.state.Roll.HasDS()) {
			marking = cfg.stateChange(cfg.state)
			return nil, errUnchanged
		}
		return nil, nil
	})
	if err != nil || marking.Ops == nil {
		return err
	}
	if err := s.propose(ctx, marking); !errors.Is(err, errConcurrentChange) {
		return err
	}
	return s.pollParent(ctx, apex)
}

// keysOfDS returns the keys that match DS records, and whether there are records that match none.
// Records that resolvers ignore do not count.
func (cfg *signingConfig) keysOfDS(ds [][]byte) (keys rollover.Set, hasUnknown bool) {
	public := publicKeys(&cfg.state, cfg.setting)
	for _, d := range dnssec.UsableDS(ds) {
		found := false
		for _, k := range cfg.state.Roll.Keys {
			if k.KSK && public[k.ID] != nil && string(dnssec.DS(cfg.zone.Apex, public[k.ID], d[3])) == string(d) {
				keys = keys | 1<<k.ID
				found = true
			}
		}
		hasUnknown = hasUnknown || !found
	}
	return keys, hasUnknown
}
