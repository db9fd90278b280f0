package surroundings_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// The invariants must hold within a bound after each step:
//
//  1. The resolver validates the acknowledged records of each delegated zone, and each connected
//     secondary serves them, or health names the zone or the secondary.
//  2. No zone vanishes from a secondary, unless the step has released it, and no closed zone appears there.
//  3. The commands that health advises end the problem.
//  4. No restore destroys the last copy of a record without consent (last_copies_test.go).
//
// The acknowledged records are those of the node that got the commands, or those of the old primary
// for a zone that follows it. The model test checks that the node has the right ones.
//
// For example, a step removes the NOTIFY target of Knot DNS. Nothing differs yet, so the test changes
// a record in each zone. Now Knot DNS is outdated, which is a fault. If health does not name it,
// invariant 1 is violated. If it does, the operator follows the advice, and the fault must end.

const (
	// Polls are frequent after a command, and rare during a long wait.
	fastPoll, slowPoll = 400 * time.Millisecond, 1500 * time.Millisecond
	// adviceDelay is the time for which the operator waits before following advice. It lets a harmful
	// change reach the secondaries first: BIND applies a catalog at most every five seconds.
	adviceDelay = 6 * time.Second
	// flushInterval is the time for which the resolver may keep a failure in its cache.
	flushInterval = 10 * time.Second
	// queryTimeout can be short, since a lost query only causes another poll.
	queryTimeout = 2 * time.Second
)

// fault is a difference between what a server should serve and what it does.
type fault struct {
	apex      string
	address   string     // of the server
	secondary *secondary // nil for the resolver and the node
	isHarm    bool       // it violates invariant 2, whatever health says
	text      string
}

// settle waits until nothing differs and health advises nothing, and follows its advice meanwhile.
func (w *world) settle() {
	started := time.Now()
	lastAction := time.Now()
	lastFlush := time.Now()
	followed := map[string]bool{}
	ticker := time.NewTicker(fastPoll)
	defer ticker.Stop()

	for ; ; <-ticker.C {
		for _, s := range w.connectedSecondaries() {
			w.restartIfCrashed(s)
		}

		w.followCDS()
		faults := w.findFaults()
		isEarly := time.Since(lastAction) < adviceDelay
		if len(faults) > 0 && isEarly {
			continue
		}
		ticker.Reset(slowPoll)

		problems := w.health()
		due := w.selectDue(problems, faults)
		if len(faults) == 0 && len(due) == 0 {
			w.recordWait(started)
			w.forgetReleases()
			return
		}

		resolverFails := slices.ContainsFunc(faults, func(f fault) bool { return f.address == resolverAddress })
		if resolverFails && time.Since(lastFlush) > flushInterval {
			w.flushResolver()
			lastFlush = time.Now()
		}

		isHarmed := slices.ContainsFunc(faults, func(f fault) bool { return f.isHarm })
		next := slices.IndexFunc(due, func(p problem) bool { return !followed[p.identity()] })
		if next >= 0 && !isEarly && !isHarmed {
			w.recordWait(started)
			followed[due[next].identity()] = true
			w.followAdvice(due[next], faults)
			started = time.Now()
			lastAction = time.Now()
			continue
		}

		if time.Since(lastAction) > w.bound {
			w.recordWait(started)
			w.reportViolation(faults, problems, due)
		}
	}
}

// recordWait lets the script wait at least as long as the test has.
func (w *world) recordWait(since time.Time) {
	w.script.add("sleep %d", time.Since(since)/time.Second+1)
}

func (w *world) reportViolation(faults []fault, problems, due []problem) {
	what := "invariant 3: the advice of health does not end the problem"
	var details []string
	for _, f := range faults {
		details = append(details, f.text)
		w.script.add("dig +noall +comments +answer @%s %[2]s SOA www.%[2]s A probe.%[2]s TXT", f.address, f.apex)
		if !slices.ContainsFunc(due, func(p problem) bool { return w.names(p, f) }) {
			what = "invariant 1: records are not served, and health does not say so"
		}
	}
	if slices.ContainsFunc(faults, func(f fault) bool { return f.isHarm }) {
		what = "invariant 2: a secondary has lost or got a zone, and no command said so"
	}

	for _, p := range problems {
		details = append(details, fmt.Sprintf("health: %s %s: %s", p.Severity, p.Code, p.text()))
	}
	w.script.add("eider cluster health")
	w.fail(what, strings.Join(details, "\n"))
}

func (w *world) findFaults() (faults []fault) {
	for _, apex := range allZones {
		var want content
		if w.hasZone(apex) && !w.zones[apex].isClosed {
			want = contentAt(w.nodeAddress(), apex)
			faults = append(faults, w.checkNode(apex, want)...)
			faults = append(faults, w.checkResolver(apex, want)...)
		}

		for _, s := range w.connectedSecondaries() {
			if !slices.Contains(s.ownZones, apex) {
				faults = append(faults, w.checkSecondary(s, apex, want)...)
			}
		}
	}
	return faults
}

// followsOldPrimary reports whether the records of a zone are changed at the old primary.
func (w *world) followsOldPrimary(apex string) bool {
	return w.zones[apex].isSecondary() && slices.Contains(w.old.ownZones, apex)
}

func (w *world) checkNode(apex string, got content) []fault {
	f := fault{apex: apex, address: w.nodeAddress()}
	if !got.isServed {
		f.text = fmt.Sprintf("the node does not serve %s: %v", apex, got)
		return []fault{f}
	}
	if !w.followsOldPrimary(apex) {
		return nil
	}

	// The serials differ if the cluster signs the zone.
	if want := contentAt(oldAddress, apex); got.records != want.records {
		f.text = fmt.Sprintf("the node has %v of %s, but its primary has %v", got, apex, want)
		return []fault{f}
	}
	return nil
}

func (w *world) checkResolver(apex string, want content) []fault {
	if !want.isServed || !slices.Contains(delegatedZones, apex) {
		return nil
	}

	f := fault{apex: apex, address: resolverAddress}
	got := contentAt(resolverAddress, apex)
	if !got.isServed || got.records != want.records {
		f.text = fmt.Sprintf("the resolver has %v of %s, want %v", got, apex, want)
		return []fault{f}
	}
	if len(publishedDS(apex)) > 0 && !got.isValidated {
		f.text = fmt.Sprintf("the resolver does not validate %s, which has a DS record", apex)
		return []fault{f}
	}

	if got.isValidated {
		w.counts.validated++
	}
	return nil
}

// checkSecondary compares a zone at a secondary with the cluster, and updates s.held.
func (w *world) checkSecondary(s *secondary, apex string, want content) []fault {
	z := w.zones[apex]
	got := contentAt(s.address, apex)
	report := func(isHarm bool, format string, args ...any) []fault {
		text := fmt.Sprintf("%s (%s), %s: ", s.name, s.address, apex) + fmt.Sprintf(format, args...)
		return []fault{{apex: apex, address: s.address, secondary: s, isHarm: isHarm, text: text}}
	}

	if got.isAbsent() && s.held[apex] && !s.released[apex] {
		return report(true, "the zone has vanished")
	}
	if isNew := got.isServed && !s.held[apex]; isNew && z.isClosed && s.catalog != "" {
		return report(true, "the zone is closed, and has appeared")
	}

	if got.isServed || got.isAbsent() {
		s.held[apex] = got.isServed
	}

	// Such a zone is about to vanish, or gets no more changes. In contrast, a zone that is released, or
	// was lost with a cluster, may stay: no invariant asks a secondary to delete it.
	hasLeftCatalog := s.catalog != "" && w.hasZone(apex) && !s.follows(z)
	if hasLeftCatalog && s.held[apex] && !s.released[apex] {
		return report(false, "the zone is not in the catalog, but is still served")
	}

	isCurrent := got.isServed && got.serial == want.serial && got.records == want.records
	if want.isServed && w.mustServe(s, apex) && !isCurrent {
		return report(false, "it has %v, want %v", got, want)
	}
	return nil
}

// mustServe reports whether the operator expects the current version of an open zone at a secondary.
func (w *world) mustServe(s *secondary, apex string) bool {
	z := w.zones[apex]
	notify := z.settings["notify"]
	switch {
	case notify == "off", strings.HasPrefix(notify, "only:") && !s.isNamedIn(notify):
		return false
	case s.follows(z):
		return true
	case s.selection != forAllZones:
		return s.selection == apex
	case s.released[apex], z.catalog() == edgeCatalog, z.settings["feed"] == "off":
		return false
	}

	// The manual says that a zone stays out of the catalog while its primary is one of the secondaries.
	return !(z.isSecondary() && w.old.isConnected())
}

// release declares that the secondaries of catalogs may lose a zone. A step does so for what its operator
// intends, and never because of a message.
func (w *world) release(apex string) {
	for _, s := range w.connectedSecondaries() {
		s.release(apex)
	}
}

func (s *secondary) release(apex string) {
	if s.catalog != "" {
		s.released[apex] = true
	}
}

// forgetReleases protects the zones again that are in a catalog, or are gone everywhere.
func (w *world) forgetReleases() {
	for _, s := range w.connectedSecondaries() {
		for apex := range s.released {
			isGone := !w.hasZone(apex) && !s.held[apex]
			if isGone || s.follows(w.zones[apex]) {
				delete(s.released, apex)
			}
		}
	}
}

// content is the part of a zone that the steps change, as one server returns it.
type content struct {
	status      string // RCODE of the first query that has failed, or "no response"
	isServed    bool
	isValidated bool
	serial      uint32
	records     string
}

func (c content) isAbsent() bool { return c.status == dns.RcodeToString[dns.RcodeRefused] }

func (c content) String() string {
	if !c.isServed {
		return c.status
	}
	return fmt.Sprintf("serial %d with %s", c.serial, c.records)
}

func contentAt(address, apex string) content {
	soa := ask(address, apex, dns.TypeSOA)
	if len(soa.records) == 0 {
		return content{status: soa.status}
	}

	host := ask(address, "www."+apex, dns.TypeA)
	probe := ask(address, "probe."+apex, dns.TypeTXT)
	for _, r := range []response{host, probe} {
		if !r.ok {
			return content{status: r.status}
		}
	}
	return content{
		isServed:    true,
		isValidated: soa.isValidated && host.isValidated && probe.isValidated,
		serial:      soa.records[0].(*dns.SOA).Serial,
		records:     describeRecords(host.data, probe.data),
	}
}

func describeRecords(www, probe []string) string { return fmt.Sprintf("www %v, probe %v", www, probe) }

// response is the result of a query.
type response struct {
	status      string
	ok          bool // NOERROR or NXDOMAIN
	isValidated bool
	records     []dns.RR // those of the type of the query
	data        []string // their RDATA, sorted
}

func ask(address, name string, qtype uint16) response {
	query := new(dns.Msg).SetQuestion(dns.Fqdn(name), qtype).SetEdns0(1232, false)
	query.AuthenticatedData = true
	reply, _, err := (&dns.Client{Timeout: queryTimeout}).Exchange(query, net.JoinHostPort(address, "53"))
	if err != nil {
		return response{status: "no response"}
	}

	r := response{
		status:      dns.RcodeToString[reply.Rcode],
		ok:          reply.Rcode == dns.RcodeSuccess || reply.Rcode == dns.RcodeNameError,
		isValidated: reply.AuthenticatedData,
	}
	for _, rr := range reply.Answer {
		if rr.Header().Rrtype == qtype {
			r.records = append(r.records, rr)
			r.data = append(r.data, rdata(rr))
		}
	}
	slices.Sort(r.data)
	return r
}

func rdata(rr dns.RR) string { return strings.TrimPrefix(rr.String(), rr.Header().String()) }

func (w *world) askNode(name string, qtype uint16) response { return ask(w.nodeAddress(), name, qtype) }

func (w *world) nodeAddress() string { return strings.TrimSuffix(w.node.Query, ":53") }
