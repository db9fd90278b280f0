package signer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/usertext"
)

// Resolvers trust a signed zone because its parent zone has a DS record for one of its keys. A key
// rollover must therefore wait for the parent zone, which usually belongs to someone else. This file
// lets the leader find out when that zone has changed. To replace the key K1 by K2:
//
//  1. The zone requests a DS for K2, by publishing CDS and CDNSKEY records (RFC 7344).
//  2. The leader polls the parent zone at growing intervals (poll.advanceIfDue).
//  3. When the DS for K2 appears, it stores that in the replicated signing state (pollParent).
//  4. Package rollover retires K1 once the old DS RRset has expired from caches.
//
// If other providers sign the zone, too (RFC 8901), their DNSKEY records are polled in the same way.
// The schedule is not replicated, so a new leader starts by polling everything.

// ParentHelp describes the text of the setting ZoneParent.
const ParentHelp = "name servers to query for the DS in the parent zone, so that key rollovers proceed automatically: " +
	"ADDR[@PORT],...; auto: look them up with the node's resolvers; off: none, see `eider dnssec ds-seen`. " +
	"If unset or auto, the DS is added automatically to a parent zone on this cluster"

// maxParentServers limits the number of addresses in the setting.
const maxParentServers = 16

// ParseParent parses the text of the setting ZoneParent. It returns no addresses if the name
// servers of the parent zone have to be looked up.
func ParseParent(text string) (servers []netip.AddrPort, err error) {
	if text == "auto" {
		return nil, nil
	}

	for word := range strings.SplitSeq(text, ",") {
		server, err := usertext.ParseServer(strings.TrimSpace(word), 53)
		if err != nil {
			return nil,
				fmt.Errorf("invalid address %.60q: expected ADDR[@PORT], for example 192.0.2.53,2001:db8::53, or auto, or off", word)
		}
		servers = append(servers, server)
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
	// maxPollInterval is the longest interval between two polls while a change is expected or
	// after a failure, and idlePollInterval the interval otherwise.
	maxPollInterval  = time.Hour
	idlePollInterval = day
	// firstPollDivisor scales the first interval to the propagation time of the zone. The default of
	// an hour gives 1, 2, 4, ... minutes.
	firstPollDivisor = 60
	// maxPollError limits the characters of FailedPoll.Error.
	maxPollError = 200
)

// poll is the schedule for querying the parent zone or the other signers of one zone.
type poll struct {
	basis    pollBasis
	interval time.Duration // the next one while a change is expected
	next     time.Time
}

// pollBasis is the state for which a poll was scheduled. If it changes, the schedule starts again.
type pollBasis struct {
	servers      string // the setting with the addresses to query
	requestedAt  int64  // rollover.State.AskedAt
	verification string // result of the last verification of the delegation (record.ZoneDelegation)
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
// while a change is expected, otherwise after idleInterval. servers is the setting with the addresses.
func (p *poll) advanceIfDue(cfg *signingConfig, servers string, waiting bool, idleInterval time.Duration, now time.Time) bool {
	basis := pollBasis{
		servers:      servers,
		requestedAt:  cfg.state.Roll.AskedAt,
		verification: string(cfg.setting(record.ZoneDelegation)),
		hasWrongDS:   cfg.hasWrongDS(),
	}
	if p.next.IsZero() || p.basis != basis {
		*p = poll{basis: basis, interval: cfg.policy.propagation() / firstPollDivisor}
	}

	switch {
	case now.Before(p.next):
		return false
	case waiting, basis.hasWrongDS:
		p.next = now.Add(max(p.interval, tickInterval))
		p.interval = min(2*p.interval, maxPollInterval)
	default:
		p.next = now.Add(idleInterval)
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

// advance returns the polls of a zone that are due now, and schedules the following ones. next is
// the time to call it again.
func (p *zonePolls) advance(view *store.View, apex record.Name, now time.Time) (due []pollTarget, next time.Time) {
	next = now.Add(idlePollInterval)
	pollsParent := needsParentPoll(view, apex)
	hasOthers := bytes.Contains(view.ZoneSetting(apex, record.ZoneDNSSEC), []byte(`"others"`)) // Policy.Others in JSON
	if !pollsParent && !hasOthers {
		return nil, next
	}
	cfg, err := readSigningConfig(view, apex)
	if err != nil || !cfg.state.publishesKeys() {
		return nil, next
	}

	if pollsParent {
		servers := string(cfg.setting(record.ZoneParent))
		if p.parent.advanceIfDue(&cfg, servers, cfg.awaitsParent(), idlePollInterval, now) {
			due = append(due, pollTarget{apex: apex})
		}
		next = p.parent.next
	}

	if hasOthers {
		// The cluster has to publish a new key of theirs before they sign with it.
		if p.otherSigners.advanceIfDue(&cfg, cfg.policy.Others, cfg.awaitsOtherSigners(), maxPollInterval, now) {
			due = append(due, pollTarget{apex: apex, otherSigners: true})
		}
		if p.otherSigners.next.Before(next) {
			next = p.otherSigners.next
		}
	}
	return due, next
}

// pollServers queries the parent zones of signed zones for their DS RRset, and other signers for
// their DNSKEY RRset, until ctx is cancelled at the end of this node's leadership.
func (k *delegationKeeper) pollServers(ctx context.Context) {
	zones := newAgenda[zonePolls](&k.options)
	job := k.options.Jobs.Add("querying parent zones") // works on the leader
	defer job.End()

	for now := range scheduling.Ticks(ctx, tickInterval) {
		job.Step()
		due := k.takeDueTargets(zones, now)
		if len(due) == 0 {
			continue
		}

		var running sync.WaitGroup
		slots := make(chan struct{}, maxParallelPolls)
		hasFailed := make([]bool, len(due))
		for i, target := range due {
			slots <- struct{}{}
			job.Step() // a round with many slow servers must not count as a stalled job
			running.Go(func() {
				defer func() { <-slots }()
				hasFailed[i] = !k.pollAndLog(ctx, target)
			})
		}
		running.Wait()

		// Other signers are polled at least once per maxPollInterval anyway.
		for i, target := range due {
			if hasFailed[i] && !target.otherSigners {
				retryParentPoll(zones, target.apex, now.Add(maxPollInterval))
			}
		}
	}
}

// retryParentPoll moves the next poll of a parent zone to a time, unless it is earlier already.
func retryParentPoll(zones *agenda[zonePolls], apex record.Name, at time.Time) {
	apex = apex.Lower()
	if p := &zones.zones[apex].state.parent; p.next.After(at) {
		p.next = at
		zones.makeDue(apex) // the next round schedules the visit for the new time
	}
}

// takeDueTargets returns the targets to poll now, and schedules their next polls.
func (k *delegationKeeper) takeDueTargets(zones *agenda[zonePolls], now time.Time) (due []pollTarget) {
	view := k.options.View()
	defer view.Close()

	zones.update(view)
	for _, z := range zones.takeDue(now) {
		targets, next := z.state.advance(view, z.apex, now)
		zones.schedule(z, next)
		due = append(due, targets...)
	}
	return due
}

// pollAndLog polls one target. It logs a failure, and reports whether the poll has succeeded.
func (k *delegationKeeper) pollAndLog(ctx context.Context, target pollTarget) (ok bool) {
	var err error
	if target.otherSigners {
		err = k.pollOtherSigners(ctx, target.apex)
	} else {
		err = k.pollParent(ctx, target.apex)
	}

	// The loss of leadership cancels all polls, which says nothing about the servers.
	if err == nil || ctx.Err() != nil {
		return err == nil
	}

	zone := slog.String("zone", target.apex.String())
	if target.otherSigners {
		k.options.Log.Info("failed to query the DNSKEY records of other signers", zone, slog.Any("err", err))
	} else {
		k.options.Log.Info("failed to query the DS in the parent zone", zone, slog.Any("err", err))
	}
	return false
}

// awaitsParent reports whether the zone waits for a change in its parent zone.
func (cfg *signingConfig) awaitsParent() bool {
	roll := &cfg.state.Roll
	becomesUnsigned := roll.Want == 0
	hasEarlierRequests := len(roll.Asked) > 0 && cfg.state.isRequestFinal()
	return becomesUnsigned || hasEarlierRequests || cfg.state.latestDS().Keys != roll.Ask
}

// latestDS returns the last DS RRset of the parent zone that the key rollover has processed.
func (s *State) latestDS() rollover.Version { return s.Roll.DS[len(s.Roll.DS)-1] }

// hasWrongDS reports whether the last poll has found DS records of which none matches a published key.
func (cfg *signingConfig) hasWrongDS() bool {
	d := cfg.state.Parent
	return d != nil && cfg.compareDS(d.Keys, d.HasUnknownKeys) == parent.DSWrong
}

// pollParent queries the DS RRset of a zone, and stores what is new about it in the signing state.
func (k *delegationKeeper) pollParent(ctx context.Context, apex record.Name) error {
	view := k.options.View()
	setting := string(view.ZoneSetting(apex, record.ZoneParent))
	view.Close()
	servers, err := ParseParent(setting)
	if err != nil {
		return err
	}

	term := ctx
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()

	queriedAt := k.clock.now()
	var client parent.Asker
	if k.options.Resolvers != nil {
		client.Resolvers = k.options.Resolvers()
	}
	answer, err := client.DS(ctx, apex, servers)
	if err != nil {
		failure := FailedPoll{Servers: setting, Error: fmt.Sprintf("%.*s", maxPollError, err)}
		return errors.Join(err, k.storeFailedPoll(term, apex, failure))
	}

	// editState increments the serial. A confirmation needs no new one, so it is proposed separately.
	var confirmation record.Change
	err = k.editState(ctx, apex, func(cfg *signingConfig) ([]record.Op, error) {
		seen := ObservedDS{TTL: answer.TTL, At: queriedAt.Unix(), Queried: true}
		seen.Keys, seen.HasUnknownKeys = cfg.keysOfDS(answer.DS)

		hadFailed := cfg.state.FailedPoll != FailedPoll{}
		cfg.state.FailedPoll = FailedPoll{}

		outcome := k.mergeDS(cfg, seen)
		if outcome == dsChanged {
			return nil, nil
		}
		if outcome == dsConfirmed || hadFailed {
			confirmation = cfg.stateChange(cfg.state)
		}
		return nil, errUnchanged
	})
	if err != nil || confirmation.Ops == nil {
		return err
	}

	if err := k.propose(ctx, confirmation); !errors.Is(err, errConcurrentChange) {
		return err
	}
	return k.pollParent(ctx, apex) // within the same deadline
}

// storeFailedPoll stores the first failure with some servers while the zone waits for its parent.
func (k *delegationKeeper) storeFailedPoll(ctx context.Context, apex record.Name, failure FailedPoll) error {
	view := k.options.View()
	defer view.Close()

	cfg, err := readSigningConfig(view, apex)
	if err != nil {
		return err
	}
	if !cfg.awaitsParent() || cfg.state.FailedPoll.Servers == failure.Servers {
		return nil
	}

	cfg.state.FailedPoll = failure
	return k.storeState(ctx, &cfg)
}

// dsOutcome is the effect of an observed DS RRset on the signing state.
type dsOutcome int

const (
	dsKnown     dsOutcome = iota // there is nothing to store
	dsConfirmed                  // the RRset is not new, but the observation must be stored
	dsChanged                    // the RRset is new
)

// mergeDS writes seen to cfg.state, the caller's copy of the signing state, unless it adds nothing
// to the previous observation.
func (k *delegationKeeper) mergeDS(cfg *signingConfig, seen ObservedDS) dsOutcome {
	previous := cfg.state.Parent // the last observation, or nil
	latest := cfg.state.latestDS()
	sameKeys := previous != nil && previous.Keys == seen.Keys && previous.HasUnknownKeys == seen.HasUnknownKeys

	if sameKeys && seen.TTL <= latest.TTL && !cfg.awaitsParent() {
		if previous.Queried {
			return dsKnown
		}

		// The previous observation was not a query: `eider dnssec ds-seen`, for example, supplies
		// only key tags. Store that the complete records have now been compared.
		k.clock.recordParentDS(cfg, seen)
		return dsConfirmed
	}

	stillWithoutDS := previous == nil && seen.isEmpty() && !cfg.state.Roll.HasDS()
	k.clock.recordParentDS(cfg, seen)
	if sameKeys || stillWithoutDS {
		return dsConfirmed
	}
	return dsChanged
}

// keysOfDS returns the keys that match DS records, and whether there are records that match none.
// Records that resolvers ignore do not count.
func (cfg *signingConfig) keysOfDS(ds [][]byte) (keys rollover.Set, hasUnknown bool) {
	public := publicKeys(&cfg.state, cfg.setting)
	for _, rdata := range dnssec.UsableDS(ds) {
		found := false
		for _, k := range cfg.state.Roll.Keys {
			if k.KSK && public[k.ID] != nil && record.IsDSOf(cfg.zone.Apex, rdata, public[k.ID]) {
				keys |= 1 << k.ID
				found = true
			}
		}
		hasUnknown = hasUnknown || !found
	}
	return keys, hasUnknown
}
