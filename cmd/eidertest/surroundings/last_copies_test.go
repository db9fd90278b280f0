package surroundings_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// zoneAt is a zone at a secondary.
type zoneAt struct {
	apex      string
	secondary *secondary
}

// contentsForSecondaries returns backup.contents.
func (w *world) contentsForSecondaries() map[zoneAt]content {
	contents := map[zoneAt]content{}
	for _, apex := range w.zonesWhere(isOpen) {
		current := contentAt(w.nodeAddress(), apex)
		for _, s := range w.connectedSecondaries() {
			getsZone := s.follows(w.zones[apex]) || s.selection == apex
			if current.isServed && getsZone && !slices.Contains(s.ownZones, apex) {
				contents[zoneAt{apex, s}] = current
			}
		}
	}
	return contents
}

// zonesWithRecords returns the zones of the cluster, except for the placeholders of those that a restore
// has skipped. A placeholder returns SERVFAIL, so secondaries keep their copies.
func (w *world) zonesWithRecords() []string {
	return slices.DeleteFunc(w.listZones("/v1/zones"), func(apex string) bool {
		return ask(w.nodeAddress(), apex, dns.TypeSOA).status == dns.RcodeToString[dns.RcodeServerFailure]
	})
}

// findLastCopies returns the copies that are newer than a backup, of the zones that the cluster has never had.
func (w *world) findLastCopies(b *backup) map[zoneAt]content {
	known := slices.Concat(w.zonesWithRecords(), w.listZones("/v1/zones/deleted"))
	copies := map[zoneAt]content{}
	for at, saved := range b.contents {
		if slices.Contains(known, at.apex) || !at.secondary.isConnected() {
			continue
		}

		// A signer may have raised the serial just before the backup. Only a step changes the records.
		got := contentAt(at.secondary.address, at.apex)
		if got.isServed && int32(got.serial-saved.serial) > 0 && got.records != saved.records {
			copies[at] = got
		}
	}
	return copies
}

// restore restores a whole backup, and checks invariant 4.
func (w *world) restore(b *backup, options string) (output string, ok bool) {
	lastCopies := w.findLastCopies(b)
	output, ok = w.try("eider restore --yes%s %s", options, b.use())
	w.restored = b

	for at, last := range lastCopies {
		if strings.Contains(options, "--overwrite-newer") || w.isSaved(at.apex, last) {
			continue
		}
		if slices.Contains(w.zonesWithRecords(), at.apex) {
			w.fail("invariant 4: a restore has replaced the last copy of a record",
				fmt.Sprintf("%s had %v of %s", at.secondary.name, last, at.apex))
		}
	}
	return output, ok
}

// isSaved reports whether a restore has saved a version of a zone, or a later one.
func (w *world) isSaved(apex string, want content) bool {
	paths, _ := filepath.Glob(w.path("newer-zones-*/" + apex + ".zone")) // the pattern is valid
	return slices.ContainsFunc(paths, func(path string) bool {
		text, _ := os.ReadFile(path) // an unreadable file has no records
		var serial uint32
		data := map[string][]string{}
		parser := dns.NewZoneParser(strings.NewReader(string(text)), "", path)
		for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
			switch rr := rr.(type) {
			case *dns.SOA:
				serial = rr.Serial
			case *dns.A, *dns.TXT:
				data[rr.Header().Name] = append(data[rr.Header().Name], rdata(rr))
			}
		}

		isLater := serial != 0 && int32(serial-want.serial) > 0
		return isLater || describeRecords(data["www."+apex+"."], data["probe."+apex+"."]) == want.records
	})
}

// restoreAfterLoss restores a backup into an empty cluster, and follows the advice about newer copies.
func (w *world) restoreAfterLoss(b *backup) {
	const options = " --with-settings --with-credentials"
	if !w.isRepeating {
		w.must("rm -rf newer-zones-*")
	}

	output, ok := w.restore(b, options)
	if !ok && strings.Contains(output, "--overwrite-newer") { // the secondary has got another key since
		output, ok = w.restore(b, options+" --overwrite-newer")
	}
	if !ok && !w.isRepeating {
		w.fail("a command has failed", output)
	}

	if strings.Contains(w.transcript, "apply.sh") {
		w.must("for script in $(ls -tr newer-zones-*/apply.sh); do sh $script || exit; done")
	}
}
