package zoneconfig

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/usertext"
)

// journalHelp describes the journal limits.
const journalHelp = "limits of the stored history: count:N, age:DURATION (48h, 30d), bytes:N (64k, 4M), separated by commas"

// Journal contains the limits that apply to the journal of a zone.
type Journal struct {
	set      record.JournalBounds
	defaults record.JournalBounds // for the limits on count and size that are not set
	share    uint32               // size in bytes up to which the defaults drop nothing
}

// JournalOf returns the present limits of a zone.
func JournalOf(view store.Reader, zone record.Zone) Journal {
	j := Journal{defaults: record.JournalBounds{Count: store.MaxZoneDiffs, Bytes: store.MaxZoneJournal}}
	if view.ZoneSetting(zone.Apex, record.ZoneDNSSEC) != nil {
		j.defaults = record.JournalBounds{Count: store.MaxSignedDiffs, Bytes: store.MaxSignedJournal}
	}

	j.set, _ = record.DecodeJournalBounds(view.ZoneSetting(zone.Apex, record.ZoneJournal)) // checked when it was stored
	if stored, ok := view.(*store.View); ok {
		j.share = uint32(stored.JournalShare(zone))
	}
	return j
}

// String describes the limits in a sentence.
func (j Journal) String() string {
	unset := j.defaults
	if j.set.Count > 0 {
		unset.Count = 0
	}
	if j.set.Bytes > 0 {
		unset.Bytes = 0
	}

	var limits []string
	if j.set != (record.JournalBounds{}) {
		limits = append(limits, formatJournal(j.set.Append(nil)))
	}
	if unset != (record.JournalBounds{}) {
		text := formatJournal(unset.Append(nil))
		if shareMiB := (j.share + 1<<19) >> 20; shareMiB > 0 {
			text = fmt.Sprintf("the larger of %s and its share of memory, now %dM", text, shareMiB)
		}
		limits = append(limits, text)
	}
	return "the journal is limited to " + strings.Join(limits, ", and to ")
}

// DefaultsComeFirst reports whether the zone has set limits, but a default may drop changes before them.
func (j Journal) DefaultsComeFirst() bool {
	room := max(j.share, j.defaults.Bytes)
	switch {
	case j.set.Count > 0 && j.set.Bytes > 0:
		return false
	case j.set.Count > 0:
		largeDiff := j.defaults.Bytes / j.defaults.Count // most changes need less
		return j.set.Count*largeDiff > room
	case j.set.Bytes > 0:
		return j.set.Bytes > room
	}
	return j.set.Age > 0
}

func parseJournal(text string) ([]byte, error) {
	var b record.JournalBounds
	for part := range strings.SplitSeq(text, ",") {
		key, value, _ := strings.Cut(part, ":")
		var bound *uint32
		var n uint64
		var err error
		switch key {
		case "count":
			bound = &b.Count
			n, err = strconv.ParseUint(value, 10, 32)
		case "age":
			bound = &b.Age
			n, err = parseAge(value)
		case "bytes":
			bound = &b.Bytes
			n, err = parseBytes(value)
		default:
			return nil, fmt.Errorf("unknown journal limit %q; expected %s", phrase.Truncate(part), journalHelp)
		}
		switch {
		case err != nil || n == 0 || n > 1<<32-1:
			return nil, fmt.Errorf("%s: invalid journal limit %q; for example count:500,age:30d,bytes:4M", key, phrase.Truncate(value))
		case *bound != 0:
			return nil, fmt.Errorf("%s is given twice", key)
		}
		*bound = uint32(n)
	}
	if err := b.Check(); err != nil {
		return nil, err
	}
	return b.Append(nil), nil
}

const day = 24 * time.Hour

func parseAge(text string) (uint64, error) {
	d, err := usertext.ParseDuration(text)
	return uint64(max(d, 0) / time.Second), err
}

func parseBytes(text string) (uint64, error) {
	unit := uint64(1)
	switch {
	case strings.HasSuffix(text, "k"):
		unit = 1 << 10
	case strings.HasSuffix(text, "M"):
		unit = 1 << 20
	}
	n, err := strconv.ParseUint(strings.TrimRight(text, "kM"), 10, 32)
	return n * unit, err
}

func formatJournal(value []byte) string {
	b, err := record.DecodeJournalBounds(value)
	if err != nil {
		return err.Error()
	}
	var parts []string
	if b.Count > 0 {
		parts = append(parts, fmt.Sprintf("count:%d", b.Count))
	}
	if b.Age > 0 {
		age := (time.Duration(b.Age) * time.Second).String()
		if d := time.Duration(b.Age) * time.Second; d%day == 0 {
			age = fmt.Sprintf("%dd", d/day)
		}
		parts = append(parts, "age:"+age)
	}
	if b.Bytes > 0 {
		parts = append(parts, "bytes:"+formatBytes(b.Bytes))
	}
	return strings.Join(parts, ",")
}

func formatBytes(n uint32) string {
	switch {
	case n%(1<<20) == 0:
		return fmt.Sprintf("%dM", n>>20)
	case n%(1<<10) == 0:
		return fmt.Sprintf("%dk", n>>10)
	}
	return strconv.FormatUint(uint64(n), 10)
}
