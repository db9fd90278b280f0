package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// external-dns, dnscontrol, octoDNS and Kea share a zone with an administrator who damages their
// records and repairs the damage. A repair restores the exact state if nothing else has happened.
// Only DHCP hosts do not return with a rollback. Whether or not the programs ran in between, each can then
// change and remove all its records.
func TestProgramsSurviveMistakes(t *testing.T) {
	SkipIfSigned(t, "it compares all records of the zone")
	t.Parallel()
	z := startAdministeredZone(t)
	z.requireNextVersion("the first run")
	z.firstSerial = z.lastChange().To
	for _, m := range zoneMistakes {
		before := z.list()
		if slices.Contains(mistakesThatLoseHosts, m.name) {
			before = slices.DeleteFunc(before, z.isOfDHCP)
		}
		repair := m.make(z)
		repair()
		z.requireRecords(m.name, before, z.list())
		z.requireNextVersion(m.name)

		for newVersions, between := range []string{"a run", "changes"} {
			repair = m.make(z)
			z.version += newVersions
			z.runPrograms(z.wanted) // they may fail
			repair()
			z.requireNextVersion(m.name + ", with " + between + " before the repair")
		}
	}
	z.requireConverged("the removal of all records", func(*zoneProgram) []listedRecord { return nil })
	assert.NotContains(t, Run(t, z.cluster, "cluster", "status"), "cannot change", "conflicts remain")
}

// mistakesThatLoseHosts remove the DHCP hosts, and are repaired by a rollback.
var mistakesThatLoseHosts = []string{"replace, forced rollback", "delete, create, forced rollback"}

// zoneMistakes are the mistakes of the administrator. make returns the repair.
var zoneMistakes = []struct {
	name string
	make func(z *administeredZone) (repair func())
}{
	{"overwrite, undo", func(z *administeredZone) func() { return z.undoer(z.overwrite("", z.programs)) }},
	{"overwrite, forced rollback", func(z *administeredZone) func() {
		return z.rollback(z.overwrite("", z.programsWithoutDHCP()), "--force")
	}},
	{"overwrite, confirm --undo", func(z *administeredZone) func() {
		z.overwrite("confirm=1h", z.programs)
		return func() { z.tryUndo("confirm", "--undo", z.pendingID()) }
	}},
	{"replace, undo", func(z *administeredZone) func() { return z.undoer(z.replace()) }},
	{"replace, forced rollback", func(z *administeredZone) func() { return z.rollback(z.replace(), "--force") }},
	{"replace, not confirmed", func(z *administeredZone) func() {
		z.replace("--confirm", "2s")
		return func() {
			testenv.Until(z.t, "the change is undone", func() bool { return z.pendingID() == "" })
		}
	}},
	{"replace with an old copy, undo", func(z *administeredZone) func() { return z.undoer(z.replaceWithOldCopy()) }},
	{"take over, undo", func(z *administeredZone) func() {
		z.run("owner", "set", "git", "--zone", "zone.test", "--force")
		return z.undoer(z.lastChange())
	}},
	{"disable, forced rollback", func(z *administeredZone) func() { return z.rollback(z.disable(z.programsWithoutDHCP()), "--force") }},
	{"disable, undo", func(z *administeredZone) func() { return z.undoer(z.disable(z.programs)) }},
	{"delete, undelete", func(z *administeredZone) func() {
		z.run("zone", "delete", "zone.test")
		return func() { z.run("zone", "undelete", "zone.test") }
	}},
	{"delete, create, forced rollback", func(z *administeredZone) func() {
		serial := z.lastChange().To
		z.run("zone", "delete", "zone.test")
		z.run("zone", "create", "zone.test", "--ns", "ns.elsewhere.test")
		z.grantAgain()
		return z.rollback(history.ChangeEntry{From: serial}, "--force", "--force=replace")
	}},
	{"forced rollback, undo", func(z *administeredZone) func() {
		z.rollback(history.ChangeEntry{From: z.firstSerial}, "--force", "--force=replace")()
		return z.undoer(z.lastChange())
	}},
	{"delete, confirm --undo", func(z *administeredZone) func() {
		z.run("zone", "delete", "zone.test", "--confirm", "1h")
		return func() { z.run("confirm", "--undo", z.pendingID()) }
	}},
	{"unowned records, rollback", func(z *administeredZone) func() {
		return z.rollback(z.commit("", "REMOVE www.zone.test. A", "REMOVE zone.test. A 192.0.2.9", "ADD zone.test. 300 TXT wrong"))
	}},
}

const administeredZoneFile = ZoneText + "@ MX 10 www\n@ TXT \"v=spf1 mx -all\"\n@ A 192.0.2.9\n"

const observerGrant = "acl add --zone zone.test --key observer --allow transfer"

// administeredZone is the state of TestProgramsSurviveMistakes.
type administeredZone struct {
	t        *testing.T
	cluster  *eidertest.Cluster
	admin    *browser
	programs []*zoneProgram
	unowned  []listedRecord
	version  int // of the records that the programs want

	firstSerial uint32 // after the first run of the programs
}

func startAdministeredZone(t *testing.T) *administeredZone {
	c := signInCluster(t)
	z := &administeredZone{t: t, cluster: c, admin: signInByLink(t, c, c.Nodes[0])}
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(administeredZoneFile), 0o644))
	z.run("zone", "replace", "zone.test", ZoneFile(c))
	z.run("key", "add", "observer", "--secret", UpdateSecret)
	RunLines(t, c, observerGrant)
	z.unowned = z.list()
	z.programs = startZonePrograms(t, c)
	return z
}

func (z *administeredZone) run(args ...string) string {
	z.t.Helper()
	return Run(z.t, z.cluster, append(args, "-n", "0")...)
}

// grantAgain adds the access rules to a new zone, which does not inherit those of the deleted one.
func (z *administeredZone) grantAgain() {
	RunLines(z.t, z.cluster, observerGrant)
	for _, p := range z.programs {
		RunLines(z.t, z.cluster, p.grants...)
	}
}

// tryUndo runs an undo, which fails if it leaves alone what the programs have changed since.
func (z *administeredZone) tryUndo(args ...string) {
	if out, err := z.cluster.Run(append(args, SocketOption(z.cluster.Nodes[0]))...); err != nil {
		z.t.Logf("eider %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func (z *administeredZone) wanted(p *zoneProgram) []listedRecord { return p.records(z.version) }

func (z *administeredZone) programsWithoutDHCP() []*zoneProgram {
	return slices.DeleteFunc(slices.Clone(z.programs), func(p *zoneProgram) bool { return p.isDHCP })
}

func (z *administeredZone) isOfDHCP(r listedRecord) bool {
	return slices.ContainsFunc(z.programs, func(p *zoneProgram) bool { return p.isDHCP && p.owner == r.Owner })
}

// list returns all records except the SOA, with their attributes.
func (z *administeredZone) list() (records []listedRecord) {
	RequireSameStores(z.t, z.cluster)
	for line := range strings.Lines(z.run("record", "list", "--zone", "zone.test", "--json")) {
		var r listedRecord
		require.NoError(z.t, json.Unmarshal([]byte(line), &r))
		if r.Type != "SOA" {
			records = append(records, r)
		}
	}
	return records
}

func (z *administeredZone) lastChange() (change history.ChangeEntry) {
	require.NoError(z.t, json.Unmarshal([]byte(z.run("changes", "--limit", "1", "--json")), &change))
	return change
}

// pendingID returns the ID of the unconfirmed change, or "".
func (z *administeredZone) pendingID() string {
	var pending []struct{ ID string }
	require.NoError(z.t, json.Unmarshal([]byte(z.run("confirm", "--list", "--json")), &pending))
	if len(pending) == 0 {
		return ""
	}
	return pending[0].ID
}

func (z *administeredZone) commit(options string, lines ...string) history.ChangeEntry {
	responses, err := z.cluster.Nodes[0].Lines(slices.Concat([]string{"BEGIN " + options}, lines, []string{"COMMIT"})...)
	require.NoError(z.t, err)
	require.Regexp(z.t, "^OK", responses[len(responses)-1])
	return z.lastChange()
}

// overwrite replaces the addresses of some programs, and removes their CNAME records.
func (z *administeredZone) overwrite(options string, programs []*zoneProgram) history.ChangeEntry {
	lines := []string{"REMOVE zone.test. A", "REMOVE zone.test. TXT", "ADD zone.test. 300 A 192.0.2.66"}
	for _, p := range programs {
		for _, r := range z.wanted(p) {
			if r.label() == "" {
				continue
			}
			lines = append(lines, "REMOVE "+r.Name+" "+r.Type)
			if r.Type == "A" {
				lines = append(lines, "ADD "+r.Name+" 60 A 192.0.2.66")
			}
		}
	}
	return z.commit("force "+options, lines...)
}

// replace loads a file without the records of the programs.
func (z *administeredZone) replace(options ...string) history.ChangeEntry {
	z.run(append([]string{"zone", "replace", "zone.test", ZoneFile(z.cluster), "--force"}, options...)...)
	return z.lastChange()
}

// replaceWithOldCopy loads a file with the previous records of the programs, without their owners.
func (z *administeredZone) replaceWithOldCopy() history.ChangeEntry {
	text := administeredZoneFile
	for _, p := range z.programs {
		for _, r := range p.records(z.version - 1) {
			text += fmt.Sprintf("%s %s %s\n", r.Name, r.Type, r.RData)
		}
	}
	file := filepath.Join(z.cluster.Dir, "old.zone")
	require.NoError(z.t, os.WriteFile(file, []byte(text), 0o644))
	z.run("zone", "replace", "zone.test", file, "--force")
	return z.lastChange()
}

// disable disables the records of some programs below the apex, like the web interface.
func (z *administeredZone) disable(programs []*zoneProgram) history.ChangeEntry {
	var sets []string
	for _, r := range z.list() {
		isOfProgram := slices.ContainsFunc(programs, func(p *zoneProgram) bool { return p.owner == r.Owner })
		if isOfProgram && r.label() != "" && !r.isMarker() {
			sets = append(sets,
				fmt.Sprintf(`{"name":%q,"type":%q,"ttl":%d,"changetype":"REPLACE","records":[{"content":%q,"disabled":true}]}`,
					r.Name, r.Type, r.TTL, r.RData))
		}
	}
	status, text := z.admin.do(z.cluster.Nodes[0], "PATCH", OwnersZonePath+"?force=1", `{"rrsets":[`+strings.Join(sets, ",")+`]}`)
	require.Equal(z.t, http.StatusNoContent, status, "PATCH: %d %s", status, text)
	return z.lastChange()
}

func (z *administeredZone) undoer(change history.ChangeEntry) func() {
	return func() { z.tryUndo("undo", fmt.Sprint(change.Change), "--force") }
}

func (z *administeredZone) rollback(change history.ChangeEntry, options ...string) func() {
	return func() {
		z.run(append([]string{"zone", "rollback", "zone.test", fmt.Sprint(change.From)}, options...)...)
	}
}

func (r listedRecord) isMarker() bool {
	return r.Type == "DHCID" || strings.Contains(r.RData, "heritage=external-dns")
}

// runPrograms runs all programs at the same time, at different nodes.
func (z *administeredZone) runPrograms(want func(*zoneProgram) []listedRecord) []error {
	RequireSameStores(z.t, z.cluster)
	errs := make([]error, len(z.programs))
	var running sync.WaitGroup
	for i, p := range z.programs {
		running.Go(func() { errs[i] = p.apply(z.cluster.Nodes[(i+z.version)%len(z.cluster.Nodes)], want(p)) })
	}
	running.Wait()
	return errs
}

func (z *administeredZone) requireNextVersion(after string) {
	z.t.Helper()
	z.version++
	z.requireConverged(after, z.wanted)
}

// requireConverged runs the programs. The zone must then have the unowned records and exactly those
// that the programs want, and all nodes must serve them.
func (z *administeredZone) requireConverged(after string, wanted func(*zoneProgram) []listedRecord) {
	z.t.Helper()
	for i, err := range z.runPrograms(wanted) {
		if err != nil {
			z.t.Logf("%s: %s: %v", after, z.programs[i].owner, err)
		}
	}

	got := z.list()
	want := slices.Clone(z.unowned)
	z.requireServed(after, got)

	for _, p := range z.programs {
		want = append(want, wanted(p)...)
		markers := 0
		for i := range got {
			r := &got[i]
			if r.Owner != p.owner {
				continue
			}
			assert.Equal(z.t, p.isDHCP, r.Expires != "", "%s: wrong lease: %+v", after, *r)
			if p.isDHCP {
				r.TTL = 300
				r.Expires = "" // Kea and the cluster choose them
			}

			if r.isMarker() && p.hasMarkers && markers < len(wanted(p)) {
				want = append(want, *r)
				markers++
			}
		}

		if p.hasMarkers {
			assert.GreaterOrEqual(z.t, markers, len(wanted(p)), "%s: markers of %s", after, p.owner)
		}
	}

	z.requireRecords(after, want, got)
}

// requireServed compares the responses of all nodes with a list of records.
func (z *administeredZone) requireServed(after string, records []listedRecord) {
	z.t.Helper()
	for _, node := range z.cluster.Nodes {
		for _, r := range records {
			data := node.Data(r.Name, dns.StringToType[r.Type])
			if r.Type != "DHCID" {
				assert.Contains(z.t, data, r.RData, "%s: node %s answers %q instead of %+v", after, node.ID, data, r)
			}
		}
		served, err := transferWithKey(node, "zone.test.", "observer")
		assert.NoError(z.t, err, "%s: node %s", after, node.ID)
		assert.Len(z.t, served, len(records)-1, "%s: node %s", after, node.ID) // without NS
	}
}

func (z *administeredZone) requireRecords(after string, want, got []listedRecord) {
	z.t.Helper()
	without := func(list, others []listedRecord) (text string) {
		for _, r := range list {
			if !slices.Contains(others, r) {
				text += fmt.Sprintf("\n\t%v", r)
			}
		}
		return text
	}

	assert.Empty(z.t, without(want, got), "%s: missing records", after)
	assert.Empty(z.t, without(got, want), "%s: unexpected records", after)
}
