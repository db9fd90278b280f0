package gss

import (
	"bytes"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss/internal/kerberos"
	"github.com/eider-dns/eider/store/record"
)

// The outcomes in addition to the causes of package kerberos.
const (
	accepted         kerberos.Cause = "accepted"
	causeNoRule      kerberos.Cause = "no_rule"
	causeReplay      kerberos.Cause = "replay"
	causeKeyName     kerberos.Cause = "key_name"
	causeLimit       kerberos.Cause = "limit"
	causeSecret      kerberos.Cause = "secret"
	causeUnavailable kerberos.Cause = "unavailable"
)

// outcomeTable lists all outcomes. The status reports those with a remedy.
var outcomeTable = [...]struct {
	cause  kerberos.Cause
	remedy string
}{
	{accepted, ""},
	{kerberos.Clock, "synchronize the clocks of the client, the KDC and the nodes"},
	{kerberos.KeyVersion, "export the current keys of the service and run `eider keytab import`, or let the client get a new ticket"},
	{kerberos.ServiceName, "import a keytab of that service, or correct the name in the SOA and NS records that clients use"},
	{kerberos.EncryptionType, "enable AES for the account of the service, export its keys again and run `eider keytab import`"},
	{kerberos.Realm, "create the DNS service in the realm of the client, and import its keytab"},
	{causeNoRule, "if the client should update records, add a rule with `eider acl add --principal` or `--realm`"},
	{causeLimit, "let clients spread their updates, or send several in one message"},
	{kerberos.TicketExpired, ""},
	{kerberos.InvalidToken, ""},
	{causeReplay, ""},
	{causeKeyName, ""},
	{causeSecret, ""},
	{causeUnavailable, ""},
}

// failureRetention is the time for which the status reports a failure.
const failureRetention = 15 * time.Minute

// RefusedClient is the latest client that was refused for one cause.
type RefusedClient = access.RefusedClient

// failure is a RefusedClient with the settings that refused it.
type failure struct {
	RefusedClient
	settings []byte // result of settingsVersion at that time
}

// outcomes holds the count, the latest client and the log limit of each row of outcomeTable.
type outcomes struct {
	mu     sync.Mutex
	counts [len(outcomeTable)]uint64
	latest [len(outcomeTable)]failure
	logs   [len(outcomeTable)]access.LogLimiter
}

// report counts and logs the outcome of a negotiation. refusal is nil for a success.
func (s *Server) report(from netip.Addr, refusal *kerberos.Refusal) {
	i := 0
	if refusal != nil {
		i = s.recordFailure(from, refusal)
		if s.outcomes.logs[i].Allow(s.options.Now()) {
			s.options.Log.Info("negotiation with Kerberos refused",
				slog.String("from", from.String()), slog.String("cause", string(refusal.Cause)), slog.String("why", refusal.Text))
		}
	}
	s.outcomes.mu.Lock()
	defer s.outcomes.mu.Unlock()
	s.outcomes.counts[i]++
}

// recordFailure stores a failure for the status, and returns its index in outcomeTable.
func (s *Server) recordFailure(from netip.Addr, refusal *kerberos.Refusal) (index int) {
	for outcomeTable[index].cause != refusal.Cause {
		index++
	}
	f := RefusedClient{
		Cause: string(refusal.Cause), From: from.String(), Time: s.options.Now().UTC().Truncate(time.Second),
		Why: refusal.Text, Remedy: outcomeTable[index].remedy,
	}
	settings := s.settingsVersion()
	s.outcomes.mu.Lock()
	defer s.outcomes.mu.Unlock()
	s.outcomes.latest[index] = failure{f, settings}
	return index
}

// ReportClock adds an update with a wrong signing time to the status, and describes it. Kerberos
// libraries correct the time in tokens by that of the KDC, so the negotiation may have succeeded.
func (s *Server) ReportClock(client access.Client, signed time.Time) string {
	refusal := kerberos.ClockRefusal(string(client.Principal), signed.Sub(s.options.Now()))
	s.recordFailure(client.From, refusal)
	return refusal.Text
}

// ReportNoRule adds an update that no access rule allows to the status.
func (s *Server) ReportNoRule(client access.Client, why string) {
	s.recordFailure(client.From, kerberos.Refuse(causeNoRule, "%s: %s", client.Principal, why))
}

// settingsVersion returns a value that changes with the keytab entries and the access rules.
func (s *Server) settingsVersion() []byte {
	view := s.options.View()
	defer view.Close()
	return slices.Concat(view.Setting(record.SettingKeytabs), view.Setting(record.SettingAccess))
}

// Failures returns the recent failures that an operator can fix. It omits those before the last change
// of the keytab or the access rules, which may have fixed them.
func (s *Server) Failures() (list []RefusedClient) {
	settings := s.settingsVersion()
	now := s.options.Now()
	s.outcomes.mu.Lock()
	defer s.outcomes.mu.Unlock()
	for _, f := range s.outcomes.latest {
		if f.Remedy != "" && now.Sub(f.Time) < failureRetention && bytes.Equal(f.settings, settings) {
			list = append(list, f.RefusedClient)
		}
	}
	return list
}

// Stats returns the number of negotiations since the start, by outcome. It is empty without a keytab.
func (s *Server) Stats() map[string]uint64 {
	if !s.Enabled() {
		return nil
	}
	s.outcomes.mu.Lock()
	defer s.outcomes.mu.Unlock()
	counts := map[string]uint64{}
	for i, n := range s.outcomes.counts {
		counts[string(outcomeTable[i].cause)] = n
	}
	return counts
}
