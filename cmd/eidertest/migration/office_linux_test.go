package migration_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A generated configuration runs in BIND, and is imported into a node. Both servers get the same queries,
// transfers, updates and NOTIFY messages, from each network and with each key. Two rules must hold:
//
//  1. Each difference has a remark that names its zone and operation, and whose code explains it.
//  2. No client gets a record that BIND has kept from it, and no client can make an update that BIND refuses.

// EIDER_TEST_OFFICES sets the number of seeds. To repeat a seed, set it to 1, and EIDER_TEST_SEED to the seed.
func TestLongImportGeneratedOffices(t *testing.T) {
	eidertest.Long(t)
	SkipIfSigned(t, "BIND signs none of these zones")
	RequireServers(t, otherservers.BIND)
	if !RunInNamespaces(t) {
		return
	}

	// Loopback addresses would not do, since the import opens some zones to them.
	for _, command := range []string{"link set lo up", "route add local 10.0.0.0/8 dev lo", "route add local 100.64.0.0/10 dev lo"} {
		out, err := RunProgram(t, nil, "", "ip", strings.Fields(command)...)
		require.NoError(t, err, out)
	}

	count, err := strconv.ParseUint(cmp.Or(os.Getenv("EIDER_TEST_OFFICES"), "50"), 10, 64)
	require.NoError(t, err)

	slots := make(chan int, 4)
	for slot := range cap(slots) {
		slots <- slot
	}

	for i := range count {
		seed := testenv.Seed(1) + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			slot := <-slots
			t.Cleanup(func() { slots <- slot })

			m := migrateOffice(t, newOffice(seed, slot))
			m.compareReads()
			m.compareIncomingNotify()
			m.compareUpdates()
			m.compareOutgoingNotify()
			m.followAdviceForSecondaries()
			t.Logf("%d requests allowed by both, %d explained differences", m.allowed, m.explained)
		})
	}
}

// importRemark is a remark in the JSON output of an import.
type importRemark struct {
	At                   struct{ File string }
	Code, What, Instead  string
	Concerns, Operations string
}

// difference is a request to which the two servers respond differently.
type difference struct {
	zone, operation string
	client          officeClient
	request         string
	before, after   outcome

	follows  *officeClient // the writer, if the request reads what an update has changed
	isOfFile bool          // the update concerns a name in the zone files
}

func (d difference) isStricter() bool { return d.after.status == denied }

// isUnanswered reports whether BIND has refused the request, or answered it from a parent zone.
func (d difference) isUnanswered() bool {
	return d.before.status == denied || d.before.status == "NXDOMAIN"
}

// explanations says, by the code of a remark, which differences in its zone and operations it explains.
var explanations = map[string]func(difference) bool{
	"zone_local":        difference.isStricter,
	"transfers_closed":  difference.isStricter,
	"updates_closed":    difference.isStricter,
	"version_lost":      func(difference) bool { return true },
	"view_by_key":       func(d difference) bool { return d.client.key != "" && d.isUnanswered() },
	"open_to_loopback":  func(d difference) bool { return d.client.from == "127.0.0.1" },
	"open_to_resolvers": difference.isUnanswered,
	"zone_hidden":       func(d difference) bool { return d.before.status == denied },
	"updates_inherited": func(d difference) bool { return d.follows != nil },
	"updates_unshared":  func(d difference) bool { return d.follows != nil },
	"updates_limited":   func(d difference) bool { return d.isOfFile },
	"notify_senders":    func(d difference) bool { return d.request == "incoming" && d.client.key+d.before.status != "NOERROR" },
	"notify_shared":     func(d difference) bool { return d.request == "additional" || d.request == "missing without a transfer" },
	"notify_unsigned": func(d difference) bool {
		return d.request == "additional" || (d.request != "incoming" && d.client.key != "")
	},
}

// migratedOffice is an office after its import.
type migratedOffice struct {
	*office
	t        *testing.T
	cluster  *eidertest.Cluster
	old      string // the address of BIND
	node     string
	remarks  []importRemark
	notifies *notifyLog

	seen               map[officeClient]map[string]bool // the records that BIND has sent
	reported           map[string]bool                  // the kinds of failures
	allowed, explained int
}

func migrateOffice(t *testing.T, o *office) *migratedOffice {
	m := &migratedOffice{
		office: o, t: t, notifies: &notifyLog{received: map[sentNotify]bool{}},
		seen: map[officeClient]map[string]bool{}, reported: map[string]bool{},
	}
	startOfficePrimary(t, o.primary())
	for view := range officeNetworks {
		m.notifies.listen(t, o.secondary(view))
	}

	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	dir := t.TempDir()
	replacer := strings.NewReplacer("DIR", dir, "PORT", strconv.Itoa(ports[0]), "SECRET", UpdateSecret)
	for name, content := range o.files {
		WriteFile(t, filepath.Join(dir, name), replacer.Replace(content))
	}
	t.Cleanup(m.logFailure)

	conf := filepath.Join(dir, "named.conf")
	m.old = otherservers.BIND.StartForTest(t, otherservers.Setup{Dir: dir, Port: ports[0], Own: conf}).Addr
	m.cluster = startNodeWithSecret(t)
	m.node = m.cluster.Nodes[0].Query
	m.readReport(runImport(t, m.cluster, false, "--yes", "--no-compare", "--json", conf))

	for _, zone := range slices.Concat(o.zones, o.secondaries, o.stock) {
		query := new(dns.Msg).SetQuestion(zone+".", dns.TypeSOA)
		testenv.Until(t, "both servers have loaded "+zone, func() bool {
			return !slices.ContainsFunc(m.clients(), func(c officeClient) bool {
				return c.send(t, m.old, query).status == "SERVFAIL" || c.send(t, m.node, query).status == "SERVFAIL"
			})
		})
	}
	return m
}

// readReport stores the remarks. The zone files are sound, so a warning is about generated records.
func (m *migratedOffice) readReport(report string) {
	for line := range strings.Lines(report) {
		var entry struct{ Remark *importRemark }
		if json.Unmarshal([]byte(line), &entry) != nil {
			m.failOnce("warning", "the import warns: %s", line)
		}
		if entry.Remark == nil {
			continue
		}

		m.remarks = append(m.remarks, *entry.Remark)
		if entry.Remark.Code == "" {
			m.failOnce("code", "a remark has no code: %s", line)
		}
	}
}

func (m *migratedOffice) logFailure() {
	if !m.t.Failed() {
		return
	}

	for _, name := range slices.Sorted(maps.Keys(m.files)) {
		if strings.HasSuffix(name, ".conf") {
			m.t.Logf("%s:\n%s", name, m.files[name])
		}
	}
	for _, remark := range m.remarks {
		m.t.Logf("remark %s: %s", remark.Code, remark.What)
	}
}

// failOnce reports only the first failure of each kind, since most affect many clients.
func (m *migratedOffice) failOnce(kind, format string, args ...any) {
	if !m.reported[kind] {
		m.reported[kind] = true
		m.t.Errorf(format, args...)
	}
}

func (m *migratedOffice) addresses() []string {
	return []string{m.host("office"), m.secondary("office"), m.host("guest"), m.secondary("guest"), m.host("world"), m.secondary("world")}
}

func (m *migratedOffice) clients(further ...string) (clients []officeClient) {
	for _, from := range slices.Concat(m.addresses(), []string{"127.0.0.1"}, further) {
		for _, key := range append([]string{""}, officeKeys...) {
			clients = append(clients, officeClient{from, key})
		}
	}
	return clients
}

// exchange sends a request to both servers, and completes d with the outcomes.
func (m *migratedOffice) exchange(d difference, request *dns.Msg) difference {
	d.before = d.client.send(m.t, m.old, request)
	d.after = d.client.send(m.t, m.node, request)

	if m.seen[d.client] == nil {
		m.seen[d.client] = map[string]bool{}
	}
	for _, record := range d.before.records {
		m.seen[d.client][record] = true
	}

	switch {
	case d.before.equal(d.after) && !d.isStricter():
		m.allowed++
	case d.before.equal(d.after):
	case m.isExplained(d):
		m.explained++
	default:
		m.failOnce(d.zone+d.operation, "silent difference: %s in %s, %s by %v (after an update by %v): BIND %v, Eider %v",
			d.operation, d.zone, d.request, d.client, d.follows, d.before, d.after)
	}
	return d
}

// isExplained reports whether a remark explains a difference. The clients that do not see a zone get
// responses from its parent zone, whose remarks therefore also count for queries.
func (m *migratedOffice) isExplained(d difference) bool {
	return slices.ContainsFunc(m.remarks, func(r importRemark) bool {
		if r.Code == "key_refused" { // concerns all zones and operations
			return d.isStricter() && strings.HasPrefix(r.What, "key "+d.client.key+". ")
		}

		isOfParent := d.operation == "query" && strings.HasSuffix(d.zone+".", "."+r.Concerns)
		namesZone := strings.Contains(r.What, r.Concerns) && (r.Concerns == d.zone+"." || isOfParent)
		explains := explanations[r.Code]
		return namesZone && strings.Contains(r.Operations, d.operation) && explains != nil && explains(d)
	})
}

// checkSecrets fails if the node has revealed a record. Records that the Internet can query are not secret.
// Those that a client gets without its key are secret, since it may sign the queries that it forwards.
func (m *migratedOffice) checkSecrets(reads []difference) {
	for _, d := range reads {
		for _, record := range d.after.records {
			isKnown := m.seen[d.client][record] || m.seen[officeClient{from: m.host("world")}][record]
			isOpened := d.client.from == "127.0.0.1" && slices.ContainsFunc(m.remarks, func(r importRemark) bool {
				return r.Code == "open_to_loopback" && r.Concerns == d.zone+"."
			})
			if !isKnown && !isOpened {
				m.failOnce("leak"+d.zone+d.operation, "leak: %s in %s, %s by %v reveals %s",
					d.operation, d.zone, d.request, d.client, record)
			}
		}
	}
}

func inZone(name, zone string) string { return strings.TrimPrefix(name+"."+zone+".", "@.") }

// compareReads compares queries and transfers.
func (m *migratedOffice) compareReads() {
	var reads []difference
	for _, zone := range slices.Concat(m.zones, m.secondaries, m.stock) {
		names := append([]string{"ns1"}, officeNames...)
		if slices.Contains(m.stock, zone) {
			names = []string{"@"}
		}

		for _, client := range m.clients() {
			reads = append(reads, m.transfer(client, zone))
			for _, name := range names {
				reads = append(reads, m.query(difference{zone: zone, operation: "query", client: client}, name)...)
			}
		}
	}
	m.checkSecrets(reads)
}

func (m *migratedOffice) transfer(client officeClient, zone string) difference {
	d := m.exchange(difference{zone: zone, operation: "transfer", client: client, request: "AXFR"}, new(dns.Msg).SetAxfr(zone+"."))
	if d.before.status == denied && !d.isStricter() {
		m.failOnce("transfer"+zone, "leak: %v transfers %s only from Eider", client, zone)
	}
	return d
}

// query compares the records of a name, which the field request of d need not name.
func (m *migratedOffice) query(d difference, name string) (reads []difference) {
	types := []uint16{dns.TypeA}
	switch {
	case name == "@":
		types = append(types, dns.TypeNS)
	case name == "shop", name == "_acme-challenge", strings.HasPrefix(name, "nas-"):
		types = append(types, dns.TypeTXT)
	}

	for _, qtype := range types {
		d.request = name + " " + dns.TypeToString[qtype]
		reads = append(reads, m.exchange(d, new(dns.Msg).SetQuestion(inZone(name, d.zone), qtype)))
	}
	return reads
}

func (m *migratedOffice) compareIncomingNotify() {
	for _, zone := range m.secondaries {
		for _, client := range m.clients(m.primary()) {
			m.exchange(difference{zone: zone, operation: "notify", client: client, request: "incoming"}, new(dns.Msg).SetNotify(zone+"."))
		}
	}
}

// compareUpdates lets each client register and release a host, as a DHCP server does. Some of the
// clients that succeed then change the names of the zone files.
func (m *migratedOffice) compareUpdates() {
	for _, zone := range m.zones {
		var writers []officeClient
		for i, client := range m.clients() {
			d := difference{zone: zone, operation: "update", client: client}
			if m.update(d, "_acme-challenge", "add TXT token") {
				m.update(d, "_acme-challenge", "delete TXT token")
			}

			host := fmt.Sprint("pc", i)
			if m.update(d, host, "unused", "add A 10.9.9.9", "add DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=") {
				m.update(d, host, "unused", "add A 10.9.9.8")
				m.update(d, host, "delete")
				writers = append(writers, client)
			}
		}
		if len(writers) == 0 {
			continue
		}

		// After a difference, the servers have other records at a name, so each name is used once.
		for _, name := range []string{"www", "mail", "shop", "nas-office", "nas-guest", "nas-world"} {
			d := difference{zone: zone, operation: "update", client: writers[m.r.IntN(len(writers))], isOfFile: true}
			m.update(d, name, strings.Split(m.oneOf("delete", "delete A", "unused,add A 10.9.9.7", "delete A,add A 10.9.9.6"), ",")...)
		}
	}
}

// update sends an update of one name, and compares what each network then sees there. It reports
// whether both servers have accepted it.
func (m *migratedOffice) update(d difference, name string, steps ...string) bool {
	owner := inZone(name, d.zone)
	request := new(dns.Msg).SetUpdate(d.zone + ".")
	for _, step := range steps {
		verb, data, _ := strings.Cut(step, " ")
		whole := []dns.RR{&dns.ANY{Hdr: dns.RR_Header{Name: owner, Rrtype: dns.StringToType[data]}}}
		switch {
		case verb == "unused":
			request.NameNotUsed(whole)
		case verb == "add":
			request.Insert(parseRecords(m.t, owner+" 300 "+data))
		case data == "":
			request.RemoveName(whole)
		case strings.Contains(data, " "):
			request.Remove(parseRecords(m.t, owner+" 0 "+data))
		default:
			request.RemoveRRset(whole)
		}
	}

	// Where the servers answer differently before the update, a later difference says nothing about it.
	d.request = fmt.Sprint(name, steps)
	readers := m.agreeingReaders(d.zone, name)

	d = m.exchange(d, request)
	if d.before.status == denied && !d.isStricter() {
		m.failOnce("update"+d.zone, "leak: only Eider accepts the update %s in %s by %v", d.request, d.zone, d.client)
	}
	if d.before.status != "NOERROR" || d.after.status != "NOERROR" {
		m.undoDifference(d, name)
		return false
	}

	var reads []difference
	for _, reader := range readers {
		reads = append(reads, m.query(difference{zone: d.zone, operation: "update", client: reader, follows: &d.client}, name)...)
	}
	m.checkSecrets(reads)
	return true
}

// agreeingReaders returns the host of each network, unless the servers disagree whether it may query a zone,
// or on the records of a name.
func (m *migratedOffice) agreeingReaders(zone, name string) (readers []officeClient) {
	for _, view := range []string{"office", "guest", "world"} {
		reader := officeClient{from: m.host(view)}
		agreesOn := func(name string) bool {
			query := new(dns.Msg).SetQuestion(inZone(name, zone), dns.TypeA)
			return reader.send(m.t, m.old, query).equal(reader.send(m.t, m.node, query))
		}
		if agreesOn("ns2") && agreesOn(name) {
			readers = append(readers, reader)
		}
	}
	return readers
}

// undoDifference removes a challenge that only BIND has accepted, since other clients use its name, too.
func (m *migratedOffice) undoDifference(d difference, name string) {
	if name == "_acme-challenge" && d.before.status == "NOERROR" {
		request := new(dns.Msg).SetUpdate(d.zone + ".")
		request.Remove(parseRecords(m.t, inZone(name, d.zone)+" 0 TXT token"))
		d.client.send(m.t, m.old, request)
	}
}

// compareOutgoingNotify waits until both servers have notified the same secondaries, which they do for new zones.
func (m *migratedOffice) compareOutgoingNotify() {
	var silent []difference
	err := eidertest.Until("both servers have sent the same NOTIFY messages", func() bool {
		silent = nil
		for _, sent := range m.notifies.unmatched(len(m.views) > 1) {
			if d := m.notifyDifference(sent); !m.isExplained(d) {
				silent = append(silent, d)
			}
		}
		return len(silent) == 0
	})
	if err != nil {
		d := silent[0]
		m.t.Errorf("silent difference: NOTIFY for %s to %v: BIND %v, Eider %v", d.zone, d.client, d.before, d.after)
	}
}

func (m *migratedOffice) notifyDifference(sent sentNotify) difference {
	d := difference{zone: sent.zone, operation: "notify", client: sent.secondary, request: "additional"}
	d.before.status = denied
	d.after.status = "sent"
	if !sent.isByBIND {
		return d
	}

	d.request = "missing"
	d.before, d.after = d.after, d.before

	// A key may get the version of another view, in which the secondary is no name server.
	isOfOtherView := func(record string) bool {
		return strings.HasPrefix(record, "ns2.") && !strings.HasSuffix(record, "\t"+sent.secondary.from)
	}
	mayTransfer := func(key string) bool {
		copied := officeClient{sent.secondary.from, key}.send(m.t, m.node, new(dns.Msg).SetAxfr(sent.zone+"."))
		return copied.status != denied && (key == "" || !slices.ContainsFunc(copied.records, isOfOtherView))
	}
	if !slices.ContainsFunc(append([]string{""}, officeKeys...), mayTransfer) {
		d.request = "missing without a transfer"
	}
	return d
}

// secondaryAdvice matches the arguments of the command that lets a secondary transfer zones.
var secondaryAdvice = regexp.MustCompile("`eider (acl add [^`]*ADDR[^`]*--allow transfer[^`]*)`")

// followAdviceForSecondaries runs the commands that the report advises for a missing allow-transfer. The
// secondary of each view then gets the version of that view, and no zone that BIND has denied it.
func (m *migratedOffice) followAdviceForSecondaries() {
	for _, remark := range m.remarks {
		advice := secondaryAdvice.FindStringSubmatch(remark.Instead)
		view := strings.TrimSuffix(filepath.Base(remark.At.File), ".conf")
		if advice == nil || officeNetworks[view] == "" {
			continue
		}
		if named := regexp.MustCompile(`view "(\w+)"`).FindStringSubmatch(remark.What); named != nil { // in-view has another location
			view = named[1]
		}

		secondary := officeClient{from: m.secondary(view)}
		Run(m.t, m.cluster, strings.Fields(strings.NewReplacer("ADDR", secondary.from, "'", "").Replace(advice[1]))...)

		for _, zone := range slices.Concat(m.zones, m.secondaries) {
			before := secondary.send(m.t, m.old, new(dns.Msg).SetAxfr(zone+"."))
			after := secondary.send(m.t, m.node, new(dns.Msg).SetAxfr(zone+"."))
			isAdvised := remark.Concerns == zone+"."
			if after.status == denied && !isAdvised {
				continue
			}

			// Updates have left ns2 alone, and its address shows the view.
			isOtherName := func(record string) bool { return !strings.HasPrefix(record, "ns2.") }
			assert.Equal(m.t, before.status, after.status, "advice: the transfer of %s after `%s`", zone, advice[1])
			assert.Equal(m.t, slices.DeleteFunc(before.records, isOtherName), slices.DeleteFunc(after.records, isOtherName),
				"advice: the transfer of %s after `%s`", zone, advice[1])
		}
	}
}
