package knot

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// journalProgram prints Knot's journal.
const journalProgram = "kjournalprint"

// useJournal makes the content of a zone include the changes that are only in the journal, because
// `zonefile-sync` is not 0. journalOnly ignores the zone file. It returns false if the zone is
// skipped.
func (r *reader) useJournal(z *plan.Zone, sync string, journalOnly bool) bool {
	dir := r.databasePath("journal-db", "journal")
	if _, err := plan.LookPath(journalProgram); err != nil {
		if journalOnly {
			r.plan.SkipZone(z.At, z.Apex.String(), plan.HintTransfer,
				"the zone is only in the journal (`zonefile-load: none`); reading it requires %s, which is not installed", journalProgram)
			return false
		}
		r.plan.NotImported(z.At, "run `knotc zone-flush`, then import again",
			"recent changes may be missing from zone files (`zonefile-sync: %s`); reading the journal requires %s, which is not installed",
			sync, journalProgram)
		return true
	}

	if r.journaled == nil {
		r.journaled, r.journalErr = journaledZones(dir)
	}
	if err := r.journalErr; err != nil { // the file may be older than the zone on the secondaries
		z.File = ""
		z.Text = func(context.Context) ([]byte, error) { return nil, err }
		return true
	}
	if !r.journaled[z.Apex.Lower()] && !journalOnly {
		return true
	}

	j := journal{apex: z.Apex, file: z.File, ttl: z.FileTTL, dir: dir, include: z.Include}
	if journalOnly {
		j.file = ""
	} else {
		z.Alternatives = append(z.Alternatives, plan.Version{File: z.File}) // the journal may be from an earlier configuration
	}
	z.File = ""
	z.Text = j.text
	return true
}

// journaledZones returns the zones that have a journal. One call for all avoids a process per zone.
func journaledZones(dir string) (map[record.Name]bool, error) {
	zones := make(map[record.Name]bool)
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		return zones, nil // Knot has not written one yet
	}
	out, err := plan.Command(context.Background(), journalProgram, "-D", dir, "-x", "-z").CombinedOutput()
	if err != nil {
		return zones, fmt.Errorf("cannot read the journal in %s: %w: %s", dir, err, strings.TrimSpace(string(out)))
	}
	for line := range strings.Lines(string(out)) {
		if apex, err := record.ParseName(strings.TrimSpace(line)); err == nil {
			zones[apex.Lower()] = true
		}
	}
	return zones, nil
}

// journal reconstructs a zone from its file and the later changes.
type journal struct {
	apex      record.Name
	file, dir string // file is empty if the zone is only in the journal
	ttl       uint32
	include   func(name string) string // see plan.Zone

	serial      uint32         // of the SOA record that was added last
	records     []string       // in zone file format; empty if removed
	index       map[string]int // position in records, by recordKey
	hasFullZone bool           // the journal contains the whole zone
}

// text returns the reconstructed zone in zone file format. It works on a copy of j, so each call
// starts again from the file.
func (j journal) text(ctx context.Context) ([]byte, error) {
	j.index = map[string]int{}
	j.records = nil
	fileErr := j.read()

	out, err := plan.Command(ctx, journalProgram, "-D", j.dir, "-x", j.apex.String()).Output()
	if err == nil {
		err = j.apply(out)
	} else if len(j.records) > 0 {
		err = nil // the zone has no journal
	}

	// The file may be missing, and does not matter if the journal has the whole zone.
	if fileErr != nil && !j.hasFullZone && !errors.Is(fileErr, os.ErrNotExist) {
		return nil, fileErr
	}
	if err != nil && fileErr != nil && !j.hasFullZone { // the file is missing, and the journal cannot replace it
		return nil, fileErr
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the journal in %s: %w; run `knotc zone-flush %s`, then import again", j.dir, err, j.apex)
	}
	return []byte(strings.Join(slices.DeleteFunc(j.records, func(s string) bool { return s == "" }), "\n") + "\n"), nil
}

// read adds the records of the zone file, if there is one.
func (j *journal) read() error {
	if j.file == "" {
		return nil
	}
	_, err := zonefile.ReadFile(j.file,
		zonefile.Options{Form: zonefile.RFC1035, Origin: j.apex, Before: zonefile.Before{TTL: j.ttl}, Include: j.include}, j.add)
	return err
}

// recordKey identifies a record, regardless of its TTL.
func recordKey(rr zonefile.RR) string {
	return string(rr.Name.Lower()) + string(rune(rr.Type)) + string(record.Canonical(rr.Type, rr.Data))
}

// add adds a record, or replaces the same record with another TTL. An SOA record also sets j.serial.
func (j *journal) add(rr zonefile.RR) error {
	if rr.Type == record.TypeSOA {
		numbers, _ := record.ParseSOA(rr.Data)
		j.serial = numbers.Serial
	}

	k := recordKey(rr)
	if i, ok := j.index[k]; ok {
		j.records[i] = ""
	}
	j.index[k] = len(j.records)
	j.records = append(j.records, zonefile.FormatRR(rr))
	return nil
}

// apply applies the output of journalProgram: the whole zone if present, otherwise the changes
// since the serial of the file. A file that is newer than all changes was edited and is used as it
// is.
func (j *journal) apply(printed []byte) error {
	lines := bufio.NewScanner(bytes.NewReader(printed))
	lines.Buffer(nil, zonefile.MaxLine+1024)

	// Lines that start with ";; " are headings. A changeset has the heading "Changes between zone
	// versions: FROM -> TO", followed by the sections "Removed" and "Added".
	skip := true      // the current changeset does not start at j.serial
	removing := false // the current section is "Removed"
	last := j.serial  // final serial of the journal
	for lines.Scan() {
		line := lines.Text()
		if comment, ok := strings.CutPrefix(line, ";; "); ok {
			switch {
			case strings.HasPrefix(comment, "Zone-in-journal"):
				j.index = map[string]int{}
				j.records = nil
				j.serial = 0
				j.hasFullZone = true
				skip = false
				removing = false
			case strings.HasPrefix(comment, "Changes between zone versions: "):
				words := strings.Fields(strings.TrimPrefix(comment, "Changes between zone versions: "))
				if len(words) < 3 {
					return fmt.Errorf("invalid changeset header %q", comment)
				}
				from, err := strconv.ParseUint(words[0], 10, 32)
				if err != nil {
					return fmt.Errorf("invalid changeset header %q", comment)
				}
				to, err := strconv.ParseUint(strings.TrimSuffix(words[2], ","), 10, 32)
				if err != nil {
					return fmt.Errorf("invalid changeset header %q", comment)
				}

				skip = uint32(from) != j.serial
				last = uint32(to)
			case comment == "Removed", comment == "Added":
				removing = comment == "Removed"
			}
			continue
		}

		if skip || strings.TrimSpace(line) == "" {
			continue
		}
		rr, err := zonefile.ParseRR(line, zonefile.LineOptions{})
		if err != nil {
			return fmt.Errorf("%q: %w", plan.Truncate(line), err)
		}

		if removing {
			if i, ok := j.index[recordKey(rr)]; ok {
				j.records[i] = ""
				delete(j.index, recordKey(rr))
			}
			continue
		}
		if err := j.add(rr); err != nil {
			return err
		}
	}
	if lines.Err() != nil {
		return lines.Err()
	}

	isNewerThanJournal := !j.hasFullZone && int32(j.serial-last) >= 0 // RFC 1982
	if len(j.records) == 0 || (last != j.serial && !isNewerThanJournal) {
		return fmt.Errorf("no changeset starts at serial %d of the zone file", j.serial)
	}
	return nil
}
