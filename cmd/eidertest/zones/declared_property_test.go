package zones_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/office"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A team edits a declaration at random, between changes by people, by DHCP and by restores. After each
// successful sync, --check finds nothing, a new cluster with the same file has the same declared objects, and
// nothing of others has changed. A sync fails exactly if the file has a secret that people have ended, or
// a zone that they have deleted, and then changes nothing.
func TestDeclarationConvergesAndSparesOthers(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the declaration decides which zones are signed")

	for i := range uint64(2) {
		seed := testenv.Seed(179) + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			team := startTeam(t, seed)
			for range 12 {
				for range 3 {
					team.editFile()
				}
				for range 2 {
					team.changeByHand()
				}
				require.NoError(t, team.dhcp.Renew(team.random.IntN(5)))
				team.maybeRestore()
				team.sync()
			}
		})
	}
}

// dhcpZone is always declared, and has the DHCP hosts, the records of views and those of people.
const dhcpZone = "lan.test"

var (
	teamZones = []string{dhcpZone, "a.test", "b.test"}
	teamKeys  = []string{"k1", "k2", "k3"}
	teamViews = []string{"v1", "v2"}

	teamSettings = map[string][]string{
		"journal": {"", "count:50", "age:48h"},
		"serial":  {"", "increment", "unixtime"},
		"notify":  {"", "off", "192.0.2.53", "192.0.2.54%KEY"},
		"dnssec":  {"", "on", "on,nsec3", "off"},
	}
	teamRules = []string{
		"--zone ZONE --key KEY --allow update --type TXT,A",
		"--zone ZONE --key KEY --allow update,transfer --own",
		"--zone b.test,A.test --key KEY --allow transfer",
		"--zone a.test,b.test --prefix 10.0.0.0/8,127.0.0.0/8 --allow query",
		"--zone ZONE --prefix 192.0.2.0/24 --allow transfer",
	}
)

// declaringTeam is the state of one run of the test.
type declaringTeam struct {
	t       *testing.T
	random  *rand.Rand
	cluster *eidertest.Cluster
	dhcp    *office.DHCP
	file    declaration

	counter   int             // makes secrets and names unique
	withdrawn map[string]bool // the secrets that people have rotated or removed
	backups   []string
}

func startTeam(t *testing.T, seed uint64) *declaringTeam {
	team := &declaringTeam{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), cluster: startClusterWithSecret(t), withdrawn: map[string]bool{},
		file: declaration{
			zones: map[string]map[string]string{dhcpZone: {}}, records: map[string]string{dhcpZone: ""},
			secrets: map[string]int{}, views: map[string][]string{},
		},
	}
	team.file.mustSync(t, team.cluster)

	var err error
	team.dhcp, err = office.StartDHCP(team.cluster, dhcpZone+".", 3)
	require.NoError(t, err)
	return team
}

func (dt *declaringTeam) pick(list []string) string { return list[dt.random.IntN(len(list))] }

func (dt *declaringTeam) next() int {
	dt.counter++
	return dt.counter
}

// editFile makes a random edit, and then drops what refers to the objects that have left the file.
func (dt *declaringTeam) editFile() {
	d := &dt.file
	zone := dt.pick(teamZones)
	key := dt.pick(teamKeys)
	view := dt.pick(teamViews)
	fill := strings.NewReplacer("ZONE", zone, "KEY", key).Replace
	if _, ok := d.secrets[key]; !ok {
		d.secrets[key] = dt.next()
	}
	if d.zones[zone] == nil {
		d.zones[zone] = map[string]string{}
	}

	switch dt.random.IntN(10) {
	case 0:
		d.secrets[key] = dt.next()
	case 1:
		delete(d.secrets, key)
		d.rules = slices.DeleteFunc(d.rules, func(rule string) bool { return strings.Contains(rule, key) })
		for _, settings := range d.zones {
			maps.DeleteFunc(settings, func(_, value string) bool { return strings.Contains(value, key) })
		}
	case 2:
		delete(d.views, view)
		if dt.random.IntN(3) > 0 {
			d.views[view] = []string{fmt.Sprintf("10.%d.0.0/16", dt.next())}
		}
	case 3:
		if zone != dhcpZone {
			delete(d.zones, zone)
		}
	case 4, 5:
		setting := dt.pick(slices.Sorted(maps.Keys(teamSettings)))
		if setting != "dnssec" || zone != dhcpZone { // a signed zone could not have the records of views
			d.zones[zone][setting] = fill(dt.pick(teamSettings[setting]))
		}
	default:
		rule := fill(dt.pick(teamRules))
		if at := slices.Index(d.rules, rule); at >= 0 {
			d.rules = slices.Delete(d.rules, at, at+1)
		} else {
			d.rules = append(d.rules, rule)
		}
	}

	d.records[zone] = fmt.Sprintf("www%d A 192.0.2.%d\n", dt.random.IntN(2), dt.random.IntN(3))
	d.records[dhcpZone] = "www A 192.0.2.1\n"
	for _, name := range slices.Sorted(maps.Keys(d.views)) {
		d.records[dhcpZone] += "www@" + name + " A 10.0.0.1\n"
	}
}

// try runs a command that the state of the cluster may rule out, and reports whether it has succeeded.
func (dt *declaringTeam) try(format string, args ...any) bool {
	line := fmt.Sprintf(format, args...)
	out, err := dt.cluster.Run(append(strings.Fields(line), SocketOption(dt.cluster.Nodes[0]))...)
	dt.t.Logf("eider %s: %v\n%s", line, err, out)
	return err == nil
}

func (dt *declaringTeam) changeByHand() {
	const anyHarm = "--force=exposure,secondary"
	zone := dt.pick(teamZones[1:])
	key := dt.pick(teamKeys)
	n := dt.next()

	switch dt.random.IntN(8) {
	case 0:
		dt.try("record add person%d.%s A 192.0.2.9", n, dhcpZone)
	case 1:
		dt.try("key add person%d", n)
		dt.try("acl add --zone %s --key person%d --allow update", dhcpZone, n)
	case 2:
		dt.try("view set person 172.16.%d.0/24", n)
	case 3:
		secret := secretOf(dt.t, dt.cluster, key+".")
		if dt.try("%s %s --yes %s", dt.pick([]string{"key rotate", "disconnect"}), key, anyHarm) {
			dt.withdrawn[secret] = true
		}
	case 4, 5:
		dt.try("acl remove %d --zone %s %s", 2+dt.random.IntN(4), zone, anyHarm) // rule 1 is that of DHCP
	case 6:
		dt.try("zone set %s journal=count:%d", zone, n)
	case 7:
		dt.try("zone delete %s --force --yes", zone)
	}
}

func (dt *declaringTeam) maybeRestore() {
	switch n := dt.random.IntN(4); {
	case n == 0 || len(dt.backups) == 0:
		dt.backups = append(dt.backups, fmt.Sprint("backup", dt.next()))
		Run(dt.t, dt.cluster, "backup", dt.backups[len(dt.backups)-1])
	case n == 1:
		dt.try("restore --yes %s %s", dt.pick(dt.backups), dt.pick([]string{"", "--with-credentials", "--exact"}))
	}
}

// sync applies the file, and resolves the conflicts that people have caused.
func (dt *declaringTeam) sync() {
	t := dt.t
	args := []string{"--force=exposure,secondary"}

	hasConflict := false
	for _, n := range dt.file.secrets {
		hasConflict = hasConflict || dt.withdrawn[secretNumber(n)]
	}
	for _, zone := range declaredZones(t, dt.cluster, &dt.file) {
		if zone.Restorable {
			hasConflict = true
			args = append(args, "--force")
		}
	}

	others := dt.stateOfOthers()
	if hasConflict {
		before := declaredState(t, dt.cluster, &dt.file)
		out, err := dt.file.sync(t, dt.cluster, args[0])
		require.Error(t, err, out)
		require.Contains(t, out, "! conflict")
		require.Equal(t, before, declaredState(t, dt.cluster, &dt.file), "a conflict must change nothing")

		for _, key := range slices.Sorted(maps.Keys(dt.file.secrets)) {
			if dt.withdrawn[secretNumber(dt.file.secrets[key])] {
				dt.file.secrets[key] = dt.next()
			}
		}
	}

	out, err := dt.file.sync(t, dt.cluster, args...)
	t.Logf("eider sync: %v\n%s", err, out)
	require.NoError(t, err)
	Run(t, dt.cluster, "sync", "--check", "eider.json")
	require.Equal(t, others, dt.stateOfOthers())

	fresh := startClusterWithSecret(t)
	dt.file.mustSync(t, fresh, args[0])
	require.Equal(t, declaredState(t, fresh, &dt.file), declaredState(t, dt.cluster, &dt.file))
	fresh.Nodes[0].Kill()
}

// isOfOthers reports whether the declaration can never have had an object. A restore closes zones with 0.0.0.0/32.
func isOfOthers(object client.DeclaredObject) bool {
	isInName := func(text string) bool { return strings.Contains(object.Name, text) }
	return slices.ContainsFunc([]string{"person", "dhcp", "0.0.0.0/32"}, isInName)
}

// stateOfOthers returns the objects and records of people and DHCP.
func (dt *declaringTeam) stateOfOthers() (items []string) {
	for _, object := range declaredObjects(dt.t, dt.cluster) {
		if isOfOthers(object) {
			items = append(items, describeObject(dt.t, dt.cluster, object))
		}
	}

	for line := range strings.Lines(Run(dt.t, dt.cluster, "record", "list", "--zone", dhcpZone)) {
		if strings.HasPrefix(line, "person") || strings.HasPrefix(line, "pc") {
			data, _, _ := strings.Cut(line, ";") // the comment has the remaining time of a lease
			items = append(items, strings.Join(strings.Fields(data), " "))
		}
	}
	return items
}

func describeObject(t *testing.T, c *eidertest.Cluster, object client.DeclaredObject) string {
	text, err := json.Marshal(object)
	require.NoError(t, err)
	if object.Kind == client.KindKey {
		return string(text) + secretOf(t, c, object.Name)
	}
	return string(text)
}

func declaredZones(t *testing.T, c *eidertest.Cluster, d *declaration) []client.DeclaredZone {
	node := client.New(c.Nodes[0].Socket)
	defer node.Close()

	state, err := client.RouteDeclared.Call(t.Context(), node, url.Values{"zone": slices.Sorted(maps.Keys(d.zones))}, client.NoBody{})
	require.NoError(t, err)
	return state.Zones
}

// declaredState describes the objects that are not those of others, and the settings and records that a
// declaration names. An object that has lost its owner thus shows, too.
func declaredState(t *testing.T, c *eidertest.Cluster, d *declaration) string {
	var lines []string
	for _, object := range declaredObjects(t, c) {
		if !isOfOthers(object) {
			lines = append(lines, describeObject(t, c, object))
		}
	}

	for _, zone := range declaredZones(t, c, d) {
		apex := strings.TrimSuffix(zone.Zone, ".")
		lines = append(lines, fmt.Sprint(apex, " exists: ", zone.Exists))
		for _, key := range slices.Sorted(maps.Keys(d.zones[apex])) {
			value := zone.Settings[key]
			if key == "dnssec" && strings.HasPrefix(value, "off") { // the end of signing takes time
				value = ""
			}
			lines = append(lines, key+"="+value)
		}

		if _, hasFile := d.records[apex]; hasFile && zone.Exists {
			lines = append(lines, declaredRecords(t, c, apex)...)
		}
	}
	return strings.Join(lines, "\n")
}

// declaredRecords returns the addresses of a zone whose names begin with www.
func declaredRecords(t *testing.T, c *eidertest.Cluster, apex string) (lines []string) {
	for line := range strings.Lines(Run(t, c, "record", "list", "--zone", apex)) {
		isGenerated := strings.Contains(line, "RRSIG") || strings.Contains(line, "NSEC")
		if strings.HasPrefix(line, "www") && !isGenerated {
			lines = append(lines, strings.Join(strings.Fields(line), " "))
		}
	}
	return lines
}
