package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// siteData describes the zones of a server: s0.test, s1.test and so on, and fileZone.
type siteData struct {
	name  string
	size  int // number of records or zones on which the cost depends; 0 if it is fixed
	shape func(size int) siteShape
}

// siteShape is the number of zones, the hosts of each, and the hosts of fileZone.
type siteShape struct{ zones, hosts, fileHosts int }

const (
	// fileZone is the zone whose file is edited. Each server has its own copy.
	fileZone = "file.test"
	// hostPrefix occurs once in each record of a host, in any format.
	hostPrefix = "host-"
	// smallZoneHosts and zoneStart make 55 records.
	smallZoneHosts = 52
)

var (
	fewZones    = &siteData{"few", 0, func(int) siteShape { return siteShape{maxTurns + 1, smallZoneHosts, smallZoneHosts} }}
	largeZone   = &siteData{"large", 50_000, func(size int) siteShape { return siteShape{fileHosts: size} }}
	hostedZones = &siteData{"hosted", 5_000, func(size int) siteShape { return siteShape{zones: size, hosts: 5} }}

	importedZones = withoutZones("imported", 1_000)
)

// withoutZones returns the data of a task that adds its own zones.
func withoutZones(name string, size int) *siteData {
	return &siteData{name, size, func(int) siteShape { return siteShape{} }}
}

// site is a single server with its zones, as an operator works with it.
type site struct {
	server string
	dir    string // has the files of the server; the working directory of commands
	data   string // directory of the zone files other than that of fileZone
	size   int
	shape  siteShape

	port     int
	pids     []int
	api, key string             // host:port and key of the HTTP API
	cluster  *eidertest.Cluster // only for Eider

	turn   int       // of the current task, from 1
	serial int       // increases with each turn of any task
	since  time.Time // see startPeriod
}

// writeHosts writes a zone file with one record for each host, and an address for the name extra.
func writeHosts(path string, hosts, serial int, extra string) error {
	return writeFile(path, func(w *bufio.Writer) {
		fmt.Fprint(w, zoneStart(serial))
		for i := range hosts {
			data := []string{"A " + hostA(i), "AAAA " + hostAAAA(i), "A " + hostA(i), "CNAME ns1", fmt.Sprintf(`TXT "rack %d"`, i)}
			fmt.Fprintf(w, "%s%s %s\n", hostPrefix, scramble(uint32(i)), data[i%len(data)])
		}
		if extra != "" {
			fmt.Fprintf(w, "%s A 192.0.2.77\n", extra)
		}
	})
}

// editFile gives the file of fileZone a new serial, and a record with the new name of this turn.
func (s *site) editFile() error {
	return writeHosts(filepath.Join(s.dir, fileZone+".zone"), s.shape.fileHosts, s.serial, s.expand("$NEW"))
}

// startSite starts a server with zones of a size.
func (r *round) startSite(server string, data *siteData, size int) (*site, error) {
	name := fmt.Sprintf("%s%d", data.name, size)
	s := &site{server: server, size: size, shape: data.shape(size), serial: 1}
	s.dir = filepath.Join(r.dir, name+server)
	s.data = filepath.Join(r.dir, name)

	zones := make([]otherservers.Zone, s.shape.zones)
	for i := range zones {
		zones[i] = otherservers.Zone{Apex: fmt.Sprintf("s%d.test", i), File: filepath.Join(s.data, fmt.Sprintf("s%d.test.zone", i))}
	}
	err := generateOnce(s.data, func(dir string) (err error) {
		for _, z := range zones {
			err = errors.Join(err, writeHosts(filepath.Join(dir, z.Apex+".zone"), s.shape.hosts, 1, ""))
		}
		return err
	})
	if err := errors.Join(err, os.Mkdir(s.dir, 0o755), s.editFile()); err != nil {
		return nil, err
	}

	if isEider(server) {
		return s, s.startEider(r)
	}
	return s, s.startPeer(r, append(zones, otherservers.Zone{Apex: fileZone, File: filepath.Join(s.dir, fileZone+".zone")}))
}

func (s *site) startEider(r *round) (err error) {
	s.cluster, err = r.withBinary(s.server).newCluster(1, filepath.Base(s.dir), map[string]any{"secret_file": "secret.key"})
	if err != nil {
		return err
	}
	r.atEnd(s.cluster.StopAll)
	if err := errors.Join(runEider(s.cluster, "key", "init-secret"), s.cluster.StartAll(), waitAll(s.cluster)); err != nil {
		return err
	}

	node := s.cluster.Nodes[0]
	s.port = portOf(node.Query)
	s.pids = []int{node.Pid()}
	s.api = node.HTTP

	commands := []string{
		"eider zone load -q file.test.zone",
		"eider acl add --zone file.test --prefix 127.0.0.0/8 --allow transfer",
	}
	if s.shape.zones > 0 {
		commands = append(commands, "eider zone load -q $DATA", "eider acl add --zone s0.test --prefix 127.0.0.0/8 --allow update")
	}
	if err := s.runAll(commands...); err != nil {
		return err
	}

	output, _, err := s.run("eider token add bench")
	s.key, _, _ = strings.Cut(string(output), "\n")
	return err
}

// startPeer starts another server with its default settings, remote control, and access for loopback.
func (s *site) startPeer(r *round, zones []otherservers.Zone) (err error) {
	setup := otherservers.Setup{Dir: s.dir, AllCores: true, Zones: zones}
	switch s.server {
	case "knot":
		setup.Config = "acl:\n  - id: loopback\n    address: 127.0.0.0/8\n    action: [transfer, update]\n" +
			"template:\n  - id: default\n    acl: loopback\n    zonefile-sync: -1\n"
	case "nsd":
		setup.Config = fmt.Sprintf("remote-control:\n  control-enable: yes\n  control-interface: %s/nsd.sock\n", s.dir)
		zones[len(zones)-1].More = "  provide-xfr: 127.0.0.0/8 NOKEY\n"
	case "bind":
		if err := configureBIND(&setup); err != nil {
			return err
		}
	}

	var server *otherservers.Server
	if s.server == "powerdns" {
		server, err = s.startPowerDNS(zones)
	} else {
		server, err = otherservers.Named(s.server).Start(setup)
	}
	if server != nil {
		r.atEnd(server.Stop)
	}
	if err != nil {
		return err
	}

	s.port = portOf(server.Addr)
	s.pids = processTree(server.Pid())
	return nil
}

// keyFormat yields a key of BIND from its name.
const keyFormat = `key %q { algorithm hmac-sha256; secret "b25seSBmb3IgYSBiZW5jaG1hcmsgb24gbG9vcGJhY2s="; };` + "\n"

// configureBIND allows rndc, new zones, and updates of s0.test.
func configureBIND(setup *otherservers.Setup) error {
	key := fmt.Sprintf(keyFormat, "control")
	ports, err := eidertest.FreePorts(1)
	if err != nil {
		return err
	}
	setup.Options = "  notify no;\n  allow-new-zones yes;\n"
	setup.Config = key + fmt.Sprintf("controls { inet 127.0.0.1 port %d allow { 127.0.0.1; } keys { control; }; };\n", ports[0])
	if first := &setup.Zones[0]; first.Apex != fileZone { // BIND does not reload a dynamic zone
		first.More = `allow-update { 127.0.0.0/8; }; journal "s0.journal"; `
	}

	client := key + fmt.Sprintf("options { default-key control; default-server 127.0.0.1; default-port %d; };\n", ports[0])
	return os.WriteFile(filepath.Join(setup.Dir, "rndc.conf"), []byte(client), 0o600)
}

// startPowerDNS starts PowerDNS with SQLite. It inserts the zones in one transaction, since a command
// for each would take minutes.
func (s *site) startPowerDNS(zones []otherservers.Zone) (*otherservers.Server, error) {
	setup := otherservers.Setup{Dir: s.dir, Options: "gsqlite3-dnssec=yes\ndnsupdate=yes\nsecurity-poll-suffix=\n"}
	server, url, err := otherservers.StartAPI(setup, "gsqlite3")
	if err != nil {
		return nil, err
	}
	s.api = strings.TrimPrefix(url, "http://")
	s.key = otherservers.APIKey

	list := filepath.Join(s.dir, "zones.conf")
	err = writeFile(list, func(w *bufio.Writer) {
		for _, z := range zones {
			fmt.Fprintf(w, "zone %q { type master; file %q; };\n", z.Apex, z.File)
		}
	})
	if err != nil {
		return server, err
	}
	statements, err := exec.Command("zone2sql", "--gsqlite", "--named-conf="+list).Output()
	if err != nil {
		return server, fmt.Errorf("zone2sql: %w", err)
	}

	insert := exec.Command("sqlite3", "-bail", "-cmd", ".timeout 10000", filepath.Join(s.dir, "pdns.sqlite3"))
	insert.Stdin = bytes.NewReader(fmt.Appendf(nil, "BEGIN;\n%s\nCOMMIT;\n", statements))
	_, _, err = runCommand(insert)
	return server, err
}

// writeNamedConf writes the configuration of a BIND whose zones each have a key for updates.
func (s *site) writeNamedConf() error {
	var config []byte
	for i := range s.size {
		file := filepath.Join(s.dir, fmt.Sprintf("i%d.zone", i))
		if err := writeHosts(file, 5, 1, ""); err != nil {
			return err
		}
		config = fmt.Appendf(config, keyFormat, fmt.Sprint("k", i))
		config = fmt.Appendf(config, "zone \"i%d.test\" { type primary; file %q; allow-update { key k%[1]d; }; };\n", i, file)
	}
	return os.WriteFile(filepath.Join(s.dir, "named.conf"), config, 0o600)
}

// fillHistory adds 45,000 records to fileZone, and removes them again. The peers get no history, which
// favors them.
func (s *site) fillHistory() error {
	const records = 45_000
	if s.cluster == nil {
		return nil
	}

	for _, verb := range []string{"ADD", "REMOVE"} {
		line := func(i int) string { return fmt.Sprintf("%s: h%d.file.test A 192.0.2.1", verb, i) }
		if err := changeAll(s.cluster.Nodes[0], records, line); err != nil {
			return err
		}
	}
	return s.awaitCheckpoint()
}

// awaitCheckpoint waits until a node has written a load to its store. The peers put nothing off.
func (s *site) awaitCheckpoint() error {
	if s.cluster == nil {
		return nil
	}
	return waitCheckpoint(s.cluster.Nodes[0])
}
