package zones_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/checkpoint/backup"
	_ "github.com/eider-dns/eider/cluster/auth/tokens"       // declares its lists
	_ "github.com/eider-dns/eider/cluster/config/replicated" // declares its list
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/testenv"
	"github.com/eider-dns/eider/zonefile"
)

// The test in this file makes backups at random moments of a random history, and checks the two tables of
// docs/recovery.md. Each restore is interrupted at random writes, and repeated.

// restoredState is what a backup has, without serials.
type restoredState struct {
	zones map[string]zoneState
	rules map[string][]string          // by zone
	lists map[string]map[string]string // keys, tokens, views and so on
}

type zoneState struct {
	static, dynamic []string // records with their owners; the latter are hosts and leases
	settings        []string
}

// dynamicName matches the names that the history gives to DHCP hosts and to leases.
var dynamicName = regexp.MustCompile(`^(pc|lease)\d\.`)

func readState(t *testing.T, path string) restoredState {
	t.Helper()
	file, err := backup.Open(path, t.TempDir())
	require.NoError(t, err)
	defer file.Close()
	view := file.Store.View()
	defer view.Close()

	state := restoredState{map[string]zoneState{}, map[string][]string{}, map[string]map[string]string{}}
	for zone := range view.Zones() {
		state.zones[zone.Apex.String()] = readZoneState(view, zone)
	}

	for _, rule := range access.RulesIn(view) {
		for _, apex := range rule.Apexes() {
			part := rule.WithZones(apex)
			state.rules[apex.String()] = append(state.rules[apex.String()], audit.RuleText(&part))
			slices.Sort(state.rules[apex.String()])
		}
	}

	for _, first := range []record.Setting{
		record.SettingKeys, record.SettingToken, record.SettingView, record.SettingConnection, record.SettingConfig,
	} {
		kind := settinglist.KindOf(first)
		state.lists[kind.Plural] = kind.Entries(view)
	}
	return state
}

func readZoneState(view *store.View, zone record.Zone) (state zoneState) {
	for set := range view.RRsets(zone.ID, "") {
		for _, data := range set.Data {
			ownership := view.OwnershipsOf(zone.Apex, set.Name, set.Type).Of(set.Type, data)
			if set.Type == record.TypeSOA {
				data = record.WithSerial(data, 0)
			}

			text := zonefile.FormatRR(zonefile.RR{Name: set.Name, Type: set.Type, TTL: set.TTL, Data: data})
			text += fmt.Sprintf(" owner=%s expires=%d", ownership.Owner, ownership.Expires)
			if dynamicName.MatchString(set.Name.String()) {
				state.dynamic = append(state.dynamic, text)
			} else {
				state.static = append(state.static, text)
			}
		}
	}

	for _, setting := range zoneconfig.Settings(view, zone) {
		if setting.Set {
			state.settings = append(state.settings, setting.Key+"="+setting.Value)
		}
	}
	if view.ZoneSetting(zone.Apex, record.ZoneRestoring) != nil {
		state.settings = append(state.settings, "unfinished")
	}
	return state
}

func (s restoredState) isPrivate(zone string) bool {
	return slices.ContainsFunc(s.rules[zone], func(rule string) bool { return strings.Contains(rule, "--allow query") })
}

// randomHistory changes a cluster as a hoster with DHCP and secondaries would.
type randomHistory struct {
	t         *testing.T
	random    *rand.Rand
	cluster   *eidertest.Cluster
	config    map[string]any
	secondary string // the address of a server that refuses everything

	customers map[string]int // of each zone that exists or was deleted last
	exists    map[string]bool
	backups   []historicBackup
	counter   int // for names and customers
}

type historicBackup struct {
	path      string
	customers map[string]int
}

var historyZones = []string{"a.test.", "b.test.", "c.test."}

// startRefusingServer returns the address of a secondary that has no zones, in the format of `eider connect`.
func startRefusingServer(t *testing.T) string {
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	addr := fmt.Sprint("127.0.0.1:", ports[0])
	udp, err := net.ListenPacket("udp", addr)
	require.NoError(t, err)
	tcp, err := net.Listen("tcp", addr)
	require.NoError(t, err)
	t.Cleanup(func() { udp.Close(); tcp.Close() })

	refuse := dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) { w.WriteMsg(new(dns.Msg).SetRcode(query, dns.RcodeRefused)) })
	go dns.ActivateAndServe(nil, udp, refuse)
	go dns.ActivateAndServe(tcp, nil, refuse)
	return strings.Replace(addr, ":", "@", 1)
}

// try runs a command that the cluster may refuse, and reports whether it has succeeded.
func (h *randomHistory) try(format string, a ...any) bool {
	line := fmt.Sprintf(format, a...)
	_, err := h.cluster.Run(append(strings.Fields(line), SocketOption(h.cluster.Nodes[0]))...)
	h.t.Logf("eider %s: %v", line, err)
	return err == nil
}

func (h *randomHistory) must(format string, a ...any) {
	h.t.Helper()
	require.True(h.t, h.try(format, a...), format)
}

func (h *randomHistory) createZone(zone string) {
	h.counter++
	h.customers[zone] = h.counter
	h.exists[zone] = true

	h.must("zone create %s --ns ns.example.net.", zone)
	h.must("token add customer%d --role rules", h.counter)
	h.must("acl add --zone %s --token customer%d --allow update", zone, h.counter)
	h.must("acl add --zone %s --prefix 127.0.0.1 --allow update", zone)
}

// updateHost registers or releases a host, as a DHCP server does. The zone may have lost its rule for that.
func (h *randomHistory) updateHost(zone string, number, address int) {
	name := fmt.Sprintf("pc%d.%s", number, zone)
	update := new(dns.Msg).SetUpdate(zone)
	update.RemoveName([]dns.RR{&dns.ANY{Hdr: dns.RR_Header{Name: name}}})
	if h.random.IntN(3) > 0 {
		for _, data := range []string{fmt.Sprint("A 10.0.0.", address), "DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA="} {
			rr, err := dns.NewRR(name + " 60 " + data)
			require.NoError(h.t, err)
			update.Insert([]dns.RR{rr})
		}
	}

	h.t.Logf("update %v", update.Ns)
	_, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(update, h.cluster.Nodes[0].Query)
	require.NoError(h.t, err)
}

func (h *randomHistory) step() {
	zone := historyZones[h.random.IntN(len(historyZones))]
	number := h.random.IntN(3)
	address := 1 + h.random.IntN(200)
	if !h.exists[zone] {
		switch number {
		case 0:
			h.createZone(zone)
		case 1:
			h.exists[zone] = h.try("zone undelete %s", zone)
		}
		return
	}

	steps := []func(){
		func() { h.try("record set --force www%d.%s A 192.0.2.%d", number, zone, address) },
		func() { h.try("record set --force --owner git www%d.%s A 192.0.2.%d", number, zone, address) },
		func() { h.try("record remove --force www%d.%s", number, zone) },
		func() { h.try("record set www%d.%s@office A 10.1.0.%d", number, zone, address) },

		func() { h.updateHost(zone, number, address) },
		func() { h.updateHost(zone, number, address) },
		func() { h.try("record set --owner dhcp --expires 9h lease%d.%s A 10.0.1.%d", number, zone, address) },
		func() { h.try("record remove --owner dhcp lease%d.%s", number, zone) },

		func() { h.try("zone set %s journal=count:%d", zone, address) },
		func() { h.try("connect knot %s --address %s --credential edge%d", zone, h.secondary, number) },
		func() { h.try("disconnect edge%d", number) },
		func() { h.try("key rotate edge%d", number) },
		func() { h.try("token remove customer%d", h.customers[zone]) },
		func() { h.try("view set office 10.%d.0.0/16", address) },
		func() { h.try("config set limits.rrl=%d", 1000+address) },
		func() { h.try("acl add --zone %s --prefix 10.%d.0.0/16 --allow query", zone, address) },

		func() { h.exists[zone] = !h.try("zone delete --force %s", zone) },
		func() {
			if h.try("zone delete --force %s", zone) {
				h.createZone(zone)
			}
		},
	}
	steps[h.random.IntN(len(steps))]()
}

func (h *randomHistory) backUp(c *eidertest.Cluster) string {
	h.counter++
	path := filepath.Join(h.cluster.Dir, fmt.Sprint("backup", h.counter))
	Run(h.t, c, "backup", path)
	return path
}

// restore interrupts a restore after random numbers of writes, until it has ended. It returns the last output.
func (h *randomHistory) restore(c *eidertest.Cluster, args ...string) string {
	var writesLeft atomic.Int64
	isAllowed := func(r *http.Request) bool { return r.Method == http.MethodGet || writesLeft.Add(-1) >= 0 }
	socket, stop := ProxySocket(h.t, c.Nodes[0], isAllowed)
	defer stop()

	for limit := int64(4); ; limit += 4 {
		writesLeft.Store(h.random.Int64N(limit))
		out, _ := c.Run(append([]string{"restore", "--socket", socket}, args...)...) // a skipped zone fails it
		h.t.Logf("eider restore %v, with %d writes left:\n%s", args, writesLeft.Load(), out)
		if writesLeft.Load() >= 0 {
			return out
		}
	}
}

func (h *randomHistory) checkRollback(b historicBackup) {
	t := h.t
	saved := readState(t, b.path)
	before := readState(t, h.backUp(h.cluster))

	out := h.restore(h.cluster, b.path)

	after := readState(t, h.backUp(h.cluster))
	require.Contains(t, out, "this is a rollback")
	assert.Equal(t, before.lists, after.lists)
	for _, zone := range historyZones {
		was, existed := before.zones[zone]
		want, isSaved := saved.zones[zone]
		is := after.zones[zone]
		isResold := h.customers[zone] != b.customers[zone]
		isSkipped := strings.Contains(out, "skipped zone "+zone)

		if isSaved && existed && isResold {
			assert.True(t, isSkipped, "%s has another customer", zone)
		} else if !saved.isPrivate(zone) {
			assert.False(t, isSkipped, "%s needs no consent", zone)
		}

		switch {
		case !isSaved || isSkipped:
			assert.Equal(t, was, is, zone)
			assert.Equal(t, before.rules[zone], after.rules[zone], zone)
		case existed:
			assert.Equal(t, want.static, is.static, zone)
			assert.Equal(t, was.settings, is.settings, zone)
			assert.Equal(t, before.rules[zone], after.rules[zone], zone)
			assert.Equal(t, was.dynamic, is.dynamic, zone)
		default:
			assert.Equal(t, want.static, is.static, zone)
			assert.Equal(t, want.dynamic, is.dynamic, zone)
			assert.NotContains(t, is.settings, "unfinished", zone)
			assert.Equal(t, saved.isPrivate(zone) || before.isPrivate(zone), after.isPrivate(zone), "%s is private", zone)
			h.adoptReturnedZone(zone, b.customers[zone], after)
		}
	}
}

// adoptReturnedZone continues the history with a zone that a rollback has brought back.
func (h *randomHistory) adoptReturnedZone(zone string, customer int, state restoredState) {
	if h.customers[zone] != customer {
		isOfLaterCustomer := func(rule string) bool { return strings.Contains(rule, "--allow update") }
		assert.False(h.t, slices.ContainsFunc(state.rules[zone], isOfLaterCustomer), "%s has the rules %q", zone, state.rules[zone])
		h.must("acl add --zone %s --prefix 127.0.0.1 --allow update", zone)
	}
	h.customers[zone] = customer
	h.exists[zone] = true
}

func (h *randomHistory) checkRebuild(b historicBackup) {
	c := StartEmptyCluster(h.t, h.config)
	defer c.StopAll()

	out := h.restore(c, "--with-credentials", "--with-settings", b.path)

	require.Contains(h.t, out, "this is a rebuild, since this cluster has never had a zone")
	assert.Equal(h.t, readState(h.t, b.path), readState(h.t, h.backUp(c)))
}

func TestRestoreIsARebuildOrARollback(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it compares all records")
	const rounds, maxSteps = 6, 30

	for n := range uint64(2) {
		seed := testenv.Seed(0) + n
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			config := map[string]any{"secret_file": filepath.Join(t.TempDir(), "secret.key")}
			h := &randomHistory{
				t: t, random: rand.New(rand.NewPCG(seed, 0)), cluster: StartEmptyCluster(t, config), config: config,
				secondary: startRefusingServer(t), customers: map[string]int{}, exists: map[string]bool{},
			}
			RunLines(t, h.cluster, "key init-secret", "view set office 10.0.0.0/16")
			for _, zone := range historyZones {
				h.createZone(zone)
			}

			for round := 0; round < rounds && !t.Failed(); round++ {
				steps := 1 + h.random.IntN(maxSteps)
				backupAt := h.random.IntN(steps)
				for step := range steps {
					if step == backupAt {
						h.backups = append(h.backups, historicBackup{h.backUp(h.cluster), maps.Clone(h.customers)})
					}
					h.step()
				}

				h.checkRollback(h.backups[h.random.IntN(len(h.backups))])
				if round%2 == 1 {
					h.checkRebuild(h.backups[len(h.backups)-1])
				}
			}
		})
	}
}
