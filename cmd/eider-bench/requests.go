package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/miekg/dns"
)

var (
	syncedZones = withoutZones("synced", 4000)
	pools       = withoutZones("pools", 5000)
	aliases     = withoutZones("aliases", 10_000)
	delegations = withoutZones("delegations", 800)
)

// requestTasks are requests whose cost depends on a number of items. TestCostsGrowLinearly counts their
// allocations, which do not show a loop that allocates nothing.
var requestTasks = slices.Concat(
	withDryRun("zones/sync", syncedZones, (*site).loadAndEditZones, "zone sync zones"),
	withDryRun("zones/replace", syncedZones, (*site).startPeriod, "record replace --timeout 10m 192.0.2.3 192.0.2.4"),
	withDryRun("zones/undo", syncedZones, nil, "undo --timeout 10m --since $SINCE"),
	withDryRun("zones/restore", syncedZones, nil, "restore saved"),
	withDryRun("delegations/undo", delegations, (*site).addDelegations, "undo --timeout 10m --since $SINCE"),
	[]task{
		{
			name: "pools/list", data: pools, setUp: loadItems("p%d POOL 192.0.2.10 192.0.2.11\n"), verify: printsEach("192.0.2.10"),
			ways: ways{"eider": "GET /eider/v1/zones/many.test/pools?brief=1"},
		},
		{
			name: "aliases/status", data: aliases, setUp: loadItems("a%[1]d ALIAS t%[1]d\nt%[1]d A 192.0.2.7\n"),
			ways: ways{"eider": "eider api /v1/status"},
		},
		{
			name: "aliases/unrelated change in 250 ms", data: aliases,
			await: func(*site) error { time.Sleep(250 * time.Millisecond); return nil },
			ways:  ways{"eider": "eider record add $NEW.file.test A 192.0.2.1"}, verify: serves("$NEW.file.test.", dns.TypeA),
		},
	},
)

func requestsBench(s *session) error {
	return s.forPart(summaryPart{workloads: s.workloads, halfRounds: true}).compareTasks(requestTasks, s.eiderNames())
}

// withDryRun returns the tasks of a command's dry run and of the command.
func withDryRun(name string, data *siteData, setUp func(*site) error, command string) []task {
	rest := func(s *site) error {
		_, err := timeUntilIdleFor(idleWindow, s.pids)
		return err
	}
	with := func(option string) ways { return ways{"eider": "eider " + command + " " + option} }
	return []task{
		{name: name + " --dry-run", data: data, setUp: setUp, prepare: rest, isOnce: true, ways: with("--dry-run")},
		{name: name, data: data, prepare: rest, isOnce: true, ways: with("--yes")},
	}
}

// loadAndEditZones loads the directory "zones", saves a backup, and changes an address in each file.
func (s *site) loadAndEditZones() error {
	if err := s.writeZones("192.0.2.2"); err != nil {
		return err
	}
	if err := s.runAll("eider zone load zones", "eider backup saved"); err != nil {
		return err
	}
	return s.writeZones("192.0.2.3")
}

// writeZones writes the directory "zones", in which each zone has a host with this address.
func (s *site) writeZones(address string) error {
	dir := filepath.Join(s.dir, "zones")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	text := []byte(zoneStart(1) + "www A " + address + "\n")
	for i := range s.size {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("z%d.test.zone", i)), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// loadItems returns a function that loads the zone many.test, and waits for its generated addresses.
// format yields the lines of an item from its number.
func loadItems(format string) func(*site) error {
	return func(s *site) error {
		text := []byte(zoneStart(1))
		for i := range s.size {
			text = fmt.Appendf(text, format, i)
		}
		if err := os.WriteFile(filepath.Join(s.dir, "many.test.zone"), text, 0o644); err != nil {
			return err
		}

		if err := s.runAll("eider zone load many.test.zone"); err != nil {
			return err
		}
		return waitUnchanged(s.cluster.Nodes[0], 6*time.Second)
	}
}

// startPeriod sets $SINCE to a time between the earlier and the later changes.
func (s *site) startPeriod() error {
	s.since = time.Now().Truncate(time.Second).Add(time.Second)
	time.Sleep(time.Until(s.since))
	return nil
}

func (s *site) addDelegations() error {
	admin, err := dialAdmin(s.cluster.Nodes[0])
	if err != nil {
		return err
	}
	defer admin.conn.Close()

	err = s.startPeriod()
	for i := 0; err == nil && i < s.size; i++ { // one at a time, since pipelined lines may share a change
		err = admin.change(fmt.Sprintf("ADD: c%d.file.test NS ns.example.", i))
	}
	return err
}
