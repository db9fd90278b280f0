package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/clockpatch"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/office"
)

const (
	officeDays    = 30
	minOfficeDays = 3
)

// officeBench lets a month pass in an office, and measures what each node then needs.
func officeBench(s *session) error {
	if !clockpatch.IsSupported {
		s.note("office", "skipped: virtual time needs Linux on amd64")
		return nil
	}

	dir := filepath.Join(s.dir, "office")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	begin := time.Now()
	options := office.Options{Seed: 1, Days: max(minOfficeDays, s.scaled(officeDays)), Clients: office.FullSize}
	m, err := office.StartMonth(s.eider, dir, options)
	if err != nil {
		return err
	}
	defer m.Stop()

	for m.Day < options.Days {
		if err := m.RunDay(); err != nil {
			return err
		}
		if m.Day == 1 {
			if err := s.noteOfficeSizes(m, "first day"); err != nil {
				return err
			}
		}
	}

	s.note("workload", "%d days in %v: %d changes by DHCP, %d by people",
		m.Day, time.Since(begin).Round(time.Second), m.DHCP.Changes(), len(m.ByPeople))
	if err := s.noteOfficeSizes(m, "last day"); err != nil {
		return err
	}

	for _, zone := range []string{office.BusyZone, office.PublicZone, office.QuietZone} {
		if err := s.noteOfficeHistory(m, zone); err != nil {
			return err
		}
	}

	for _, node := range m.Cluster.Nodes {
		if err := s.noteOfficeStart(m, node); err != nil {
			return err
		}
	}
	return nil
}

// noteOfficeSizes reports the memory and the disk space of each node.
func (s *session) noteOfficeSizes(m *office.Month, moment string) error {
	for _, node := range m.Cluster.Nodes {
		disk, err := sizeOfFiles(node.DataDir)
		if err != nil {
			return err
		}

		path, _ := m.LastBackup(node)
		backup, err := sizeOfFiles(path)
		if err != nil {
			return err
		}

		_, anonymous := memory([]int{node.Pid()})
		s.note(moment+", node "+node.ID, "memory %.0f MB without mapped files, peak %.0f MB with them; disk %.0f MB; backup %.2f MB",
			anonymous, peakResidentMB(node.Pid()), disk, backup)
	}
	return nil
}

// noteOfficeHistory reports how far back the changes by users in a zone are listed, and can be undone.
func (s *session) noteOfficeHistory(m *office.Month, zone string) error {
	list, err := m.Cluster.Run("changes", "--zone", zone, "--no-routine", "--diff", "--limit", "0", "-c", m.Cluster.Config)
	if err != nil {
		return fmt.Errorf("%w: %s", err, list)
	}

	var all, listed, undoable int
	var listedDays, undoableDays float64
	for _, change := range m.ByPeople {
		if change.Zone != zone {
			continue
		}

		all++
		days := m.Now().Sub(change.Time).Hours() / 24
		if strings.Contains(list, "+ "+change.Name) {
			listed++
			listedDays = max(listedDays, days)
		}
		if _, err := m.Cluster.Run("undo", fmt.Sprint(change.Number), "--dry-run", "-c", m.Cluster.Config); err == nil {
			undoable++
			undoableDays = max(undoableDays, days)
		}
	}

	s.note("history of "+zone, "of %d changes by people, %d are listed with their records (%.1f days), and %d can be undone (%.1f days)",
		all, listed, listedDays, undoable, undoableDays)
	return nil
}

// sizeOfFiles returns the size of a file or of the files in a directory, in MB.
func sizeOfFiles(path string) (mb float64, err error) {
	err = filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // a node has just replaced it
			return nil
		}
		if err == nil && info.Mode().IsRegular() {
			mb += float64(info.Size()) / (1 << 20)
		}
		return err
	})
	return mb, err
}

// noteOfficeStart restarts a node, and reports when it answers and when it accepts changes.
func (s *session) noteOfficeStart(m *office.Month, node *eidertest.Node) error {
	if _, err := node.Stop(); err != nil {
		return err
	}

	begin := time.Now()
	if err := node.Start(); err != nil {
		return err
	}
	if err := eidertest.Until("an answer", func() bool { return len(node.Data("ns1."+office.BusyZone, dns.TypeA)) > 0 }); err != nil {
		return err
	}
	answered := time.Since(begin)

	err := eidertest.Until("a change", func() bool {
		response, _ := node.Line("ADD: restart" + node.ID + "." + office.BusyZone + " A 192.0.2.9") // the socket may not exist yet
		return strings.HasPrefix(response, "OK") || strings.HasPrefix(response, "UNCHANGED")
	})
	if err != nil {
		return err
	}

	s.note("start of node "+node.ID, "first answer %v, first change %v",
		answered.Round(time.Millisecond), time.Since(begin).Round(time.Millisecond))
	return waitAll(m.Cluster)
}
