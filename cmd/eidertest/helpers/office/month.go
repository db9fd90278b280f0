package office

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// The nodes start as many days in the past as the month has, and their clocks jump by half an hour whenever
// the work of that half hour is done. So the month ends at the real time, and commands and browsers can then be
// used as they are. Between two days, they work too, but a relative time such as --since 2d is off.

// The zones of a Month, besides ReverseZone.
const (
	BusyZone   = "office.test." // DHCP and people write to it
	PublicZone = "public.test." // it is signed, and gets certificates every night
	QuietZone  = "quiet.test."  // a person changes it once a week
)

const (
	step        = 30 * time.Minute // clients renew after half of their lease
	stepsPerDay = int(24 * time.Hour / step)

	certificateStep = 6 // 03:00
	morningStep     = 15
	workingSteps    = 18

	changesByUsers = 4 // each day
)

// FullSize is the Options.Clients that gives about 5,000 changes of DHCP each day.
const FullSize = 68

// Options select the form of a Month.
type Options struct {
	Seed    uint64
	Days    int // at least 3; a node misses the day after the first third
	Clients int // of DHCP. A quarter is always on, and the others are laptops
}

// Change is a change by a person.
type Change struct {
	Time   time.Time // virtual
	Zone   string
	Name   string
	Number uint64 // for `eider undo`; 0 if an election has hidden the result
}

// Month is a cluster of three nodes with daily backups and a secondary, in virtual time.
type Month struct {
	Cluster   *eidertest.Cluster
	Secondary *eidertest.Cluster // one node, which transfers all zones
	DHCP      *DHCP
	BackupDir string
	ByPeople  []Change // oldest first
	Day       int      // the number of days that have passed

	options Options
	random  *rand.Rand
	clock   *virtualClock
	acme    updater
}

// StartMonth starts the nodes in dir with the binary bin, and sets up the zones. The caller must call Stop,
// unless there is an error. It requires clockpatch.IsSupported.
func StartMonth(bin, dir string, o Options) (*Month, error) {
	m := &Month{options: o, random: rand.New(rand.NewPCG(o.Seed, 0)), BackupDir: filepath.Join(dir, "backups")}
	if err := m.configure(bin, dir); err != nil {
		return nil, err
	}

	if err := m.setUp(); err != nil {
		m.Stop()
		return nil, err
	}
	return m, nil
}

func (m *Month) configure(bin, dir string) (err error) {
	secondaryDir := filepath.Join(dir, "secondary")
	if err := os.MkdirAll(secondaryDir, 0o755); err != nil {
		return err
	}

	unused, err := eidertest.FreePorts(1)
	if err != nil {
		return err
	}
	resolvers := []string{fmt.Sprint("127.0.0.1:", unused[0])} // otherwise the nodes would query those of the host

	config := map[string]any{"resolvers": resolvers, "secret_file": "secret.key", "backup": map[string]any{"dir": m.BackupDir}}
	if m.Cluster, err = eidertest.New(bin, dir, 3, config); err != nil {
		return err
	}
	if m.Secondary, err = eidertest.New(bin, secondaryDir, 1, map[string]any{"resolvers": resolvers}); err != nil {
		return err
	}

	nodes := slices.Concat(m.Cluster.Nodes, m.Secondary.Nodes)
	m.clock, err = newVirtualClock(bin, filepath.Join(dir, "eider-shifted"), nodes, -time.Duration(m.options.Days*stepsPerDay)*step)
	return err
}

func (m *Month) setUp() (err error) {
	if err := run(m.Cluster, "key init-secret"); err != nil {
		return err
	}
	if err := m.clock.start(m.clock.nodes...); err != nil {
		return err
	}

	commands := []string{"cluster wait --all --timeout 2m"}
	for _, zone := range []string{BusyZone, PublicZone, QuietZone} {
		commands = append(commands, "zone create "+zone+" --ns ns1."+zone+"=192.0.2.1 --ns ns2."+zone+"=192.0.2.2")
	}
	commands = append(commands,
		"zone set "+PublicZone+" parent=off dnssec=on",
		"key add acme --secret "+updateSecret,
		"acl add --zone "+PublicZone+" --key acme --allow update --type TXT")
	if err := run(m.Cluster, commands...); err != nil {
		return err
	}

	m.acme = updater{nodes: m.Cluster.Nodes, key: "acme.", zone: PublicZone, now: m.clock.now}
	if m.DHCP, err = startDHCP(m.Cluster, BusyZone, m.alwaysOn(), m.clock.now); err != nil {
		return err
	}
	return m.connectSecondary()
}

var allZones = []string{BusyZone, PublicZone, QuietZone, ReverseZone}

func (m *Month) connectSecondary() error {
	var primaries []string
	for _, node := range m.Cluster.Nodes {
		primaries = append(primaries, node.Query)
	}

	if err := run(m.Secondary, "cluster wait --all --timeout 2m"); err != nil {
		return err
	}
	for _, zone := range allZones {
		err := run(m.Cluster,
			"acl add --zone "+zone+" --prefix 127.0.0.1 --allow transfer",
			"zone set "+zone+" notify="+m.Secondary.Nodes[0].Query,
			"cluster wait --all")
		if err != nil {
			return err
		}
		if err := run(m.Secondary, "zone create "+zone+" primaries="+strings.Join(primaries, ",")); err != nil {
			return err
		}
	}
	return nil
}

// Stop kills all nodes.
func (m *Month) Stop() {
	m.Cluster.StopAll()
	m.Secondary.StopAll()
}

// Now returns the virtual time.
func (m *Month) Now() time.Time { return m.clock.now() }

// Absent returns the node that misses a day, and the value of Day at the start of that day.
func (m *Month) Absent() (node *eidertest.Node, day int) {
	return m.Cluster.Nodes[2], m.options.Days / 3
}

func (m *Month) alwaysOn() int { return m.options.Clients / 4 }

// Run lets the remaining days pass.
func (m *Month) Run() error {
	for m.Day < m.options.Days {
		if err := m.RunDay(); err != nil {
			return err
		}
	}
	return nil
}

// RunDay lets one day pass. It then verifies the leases, and waits for the secondary and for the backups.
func (m *Month) RunDay() error {
	if err := m.runDay(); err != nil {
		return fmt.Errorf("day %d with the seed %d: %w", m.Day+1, m.options.Seed, err)
	}

	m.Day++
	return nil
}

func (m *Month) runDay() error {
	absent, day := m.Absent()
	if m.Day == day {
		if _, err := absent.Stop(); err != nil {
			return err
		}
	}

	for _, work := range m.planDay() {
		for _, do := range work {
			if err := do(); err != nil {
				return err
			}
		}
		if err := m.clock.advance(step); err != nil {
			return err
		}
	}

	if m.Day == day {
		if err := m.clock.start(absent); err != nil {
			return err
		}
	}
	return errors.Join(m.DHCP.Verify(), m.waitForSecondary(), m.waitForBackups())
}

// planDay returns the work of each step of a day.
func (m *Month) planDay() (plan [stepsPerDay][]func() error) {
	for client := range m.options.Clients {
		first, end := 0, stepsPerDay
		if client >= m.alwaysOn() {
			first = morningStep + m.random.IntN(4)
			end = first + workingSteps - 4 + m.random.IntN(6)
			plan[end] = append(plan[end], m.planDeparture(client))
		}
		for i := first; i < end; i++ {
			plan[i] = append(plan[i], func() error { return m.DHCP.Renew(client) })
		}
	}

	plan[certificateStep] = append(plan[certificateStep], m.renewCertificates)

	zones := slices.Repeat([]string{BusyZone}, changesByUsers)
	zones[0] = PublicZone
	if m.Day%7 == 0 {
		zones = append(zones, QuietZone)
	}
	for n, zone := range zones {
		i := morningStep + m.random.IntN(workingSteps)
		plan[i] = append(plan[i], func() error { return m.addHost(fmt.Sprintf("host%d-%d.%s", m.Day+1, n, zone), zone) })
	}

	for _, work := range plan {
		m.random.Shuffle(len(work), func(i, j int) { work[i], work[j] = work[j], work[i] })
	}
	return plan
}

// planDeparture returns how a laptop leaves. Kea misses some departures, and those leases end in Eider.
func (m *Month) planDeparture(client int) func() error {
	if m.random.IntN(5) > 0 {
		return func() error { return m.DHCP.release(client) }
	}
	return func() error {
		m.DHCP.forget(client)
		return nil
	}
}

// renewCertificates adds and removes the challenges of an ACME client.
func (m *Month) renewCertificates() error {
	for _, host := range []string{"www", "mail", "vpn"} {
		header := dns.RR_Header{Name: "_acme-challenge." + host + "." + PublicZone, Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: 60}
		challenge := &dns.TXT{Hdr: header, Txt: []string{fmt.Sprintf("%043x", m.random.Uint64())}}

		addition := m.acme.newMessage()
		addition.Insert([]dns.RR{challenge})
		removal := m.acme.newMessage()
		removal.RemoveRRset([]dns.RR{challenge})

		for _, message := range []*dns.Msg{addition, removal} {
			if _, err := m.acme.send(message); err != nil {
				return err
			}
		}
	}
	return nil
}

var changeNumber = regexp.MustCompile(` change=(\d+)`)

// addHost adds an address as a person would, at the admin socket.
func (m *Month) addHost(name, zone string) error {
	line := fmt.Sprintf("ADD: %s A 192.0.2.%d", name, 10+m.random.IntN(200))
	var response string
	err := eidertest.Until("a response to "+line, func() bool {
		response, _ = m.Cluster.Nodes[0].Line(line) // without a response, the line is repeated
		return response != "" && !strings.HasPrefix(response, "UNAVAILABLE")
	})
	if err != nil {
		return err
	}
	if !strings.HasPrefix(response, "OK") && !strings.HasPrefix(response, "UNCHANGED") {
		return fmt.Errorf("%s: %s", line, response)
	}

	change := Change{Time: m.Now(), Zone: zone, Name: name}
	if match := changeNumber.FindStringSubmatch(response); match != nil {
		change.Number, _ = strconv.ParseUint(match[1], 10, 64) // it has only digits
	}
	m.ByPeople = append(m.ByPeople, change)
	return nil
}

// waitForSecondary waits until the secondary has the SOA record of the cluster for each zone.
func (m *Month) waitForSecondary() error {
	for _, zone := range allZones {
		err := eidertest.Until("the secondary has "+zone, func() bool {
			soa := m.Secondary.Nodes[0].Data(zone, dns.TypeSOA)
			return len(soa) == 1 && slices.Equal(soa, m.Cluster.Nodes[0].Data(zone, dns.TypeSOA))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// LastBackup returns the path and the time of the latest scheduled backup of a node. The path is empty if there is none.
func (m *Month) LastBackup(node *eidertest.Node) (path string, at time.Time) {
	paths, _ := filepath.Glob(filepath.Join(m.BackupDir, "*-"+node.ID+"-*.backup")) // the pattern is valid
	if len(paths) == 0 {
		return "", at
	}

	path = slices.Max(paths)
	at, _ = time.Parse("20060102T150405Z.backup", path[strings.LastIndex(path, "-")+1:]) // the zero time counts as old
	return path, at
}

// waitForBackups waits until each node has a backup of the last 24 hours.
func (m *Month) waitForBackups() error {
	for _, node := range m.Cluster.Nodes {
		err := eidertest.Until("a current backup of node "+node.ID, func() bool {
			_, at := m.LastBackup(node)
			return m.Now().Sub(at) < 24*time.Hour
		})
		if err != nil {
			return err
		}
	}
	return nil
}
