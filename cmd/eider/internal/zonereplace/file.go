package zonereplace

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/phrase"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Text is the text that is to replace the content of a zone.
type Text struct {
	Apex record.Name
	Path string
	Data []byte
}

// File is a parsed Text.
type File struct {
	Content     *draft.Content
	Warnings    []string      // those that were reported, without their positions
	lastRecord  int           // line of the last record outside of included files
	marked      []zonefile.RR // those that a dump marks with an owner or a lease
	InheritsTTL bool          // a record states no TTL
}

// Read parses a text, and reports its warnings. For acceptsWrongDigest, see zoneload.Reader.
func (r *Replacer) Read(text Text, acceptsWrongDigest func() bool) (*File, error) {
	src := zoneload.TextSource(text.Path, text.Apex, bytes.NewReader(text.Data))
	src.Form = zonefile.Auto
	src.IncludeAny = true

	file := &File{Content: draft.New(text.Apex, draft.Bounds{})}
	reader := zoneload.Reader{
		Lenient:            r.Lenient,
		NeedsSOA:           true,
		AcceptsWrongDigest: acceptsWrongDigest,
		Check:              true,
		ForDifference:      true,
		Warn: func(w zonefile.Warning) {
			r.Warnf("%s", w)
			file.Warnings = append(file.Warnings, w.What)
		},
	}

	err := reader.Read(src, func(rr zonefile.RR) error {
		if rr.File == text.Path {
			file.lastRecord = max(file.lastRecord, rr.Line)
		}
		file.InheritsTTL = file.InheritsTTL || !rr.HasTTL

		if rr.Mark != nil && !rr.IsAutomatic() && record.Claimable(rr.Type, rr.Owner.Equal(text.Apex)) {
			rr.Data = bytes.Clone(rr.Data)
			file.marked = append(file.marked, rr)
		}
		if rr.IsAutomatic() {
			file.Content.MarkAutomatic(rr.Owner, rr.Data)
		}
		if err := file.Content.Add(rr.Owner, rr.Type, rr.TTL, rr.Data); err != nil {
			return fmt.Errorf("%s:%d: %w", rr.File, rr.Line, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	if r.FromTransfer {
		switch isCertain, err := checkTransferEnd(text.Data, file.lastRecord); {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", text.Path, err)
		case !isCertain:
			r.Warnf("%s has no final SOA record; if its transfer was incomplete, the missing records are removed", text.Path)
		}
	}

	WarnTooMany(r.Warnf, file.Content, file.Warnings)
	return file, file.Content.Check()
}

// skipEndedLeases removes the records from a file that it marks with an expired lease, and that the zone
// lacks. They would return as permanent records. It only warns of those that the user may have edited, and
// of the other marked records that are new.
func (r *Replacer) skipEndedLeases(file *File, current *draft.Content, generated draft.Generated) {
	if len(file.marked) == 0 {
		return
	}

	existing := map[rrsetKey][][]byte{}
	for set := range current.RRsets() {
		existing[rrsetKey{set.Owner.Lower(), zonefile.TypeString(set.Type)}] = set.Data
	}

	isSealed := file.Content.IsSealed(generated)
	now := time.Now().Unix()
	var ended draft.RecordSet
	var skipped, unmarked []string
	for _, rr := range file.marked {
		key := rrsetKey{rr.Owner.Lower(), zonefile.TypeString(rr.Type)}
		text := fmt.Sprintf("%s %s in line %d", rr.Owner, key.rrtype, rr.Line)
		mayBeEdited := rr.Mark.WholeRRset && len(existing[key]) > 0
		hasExpired := rr.Mark.Expires != 0 && rr.Mark.Expires <= now
		switch {
		case record.HasRData(rr.Type, existing[key], rr.Data):
		case !hasExpired || isSealed || mayBeEdited:
			unmarked = append(unmarked, text)
		default:
			ended.Add(rr.Owner, rr.Type, rr.Data)
			skipped = append(skipped, text)
		}
	}
	file.Content.Remove(&ended)

	const maxListed = 5
	if len(skipped) > 0 {
		r.Warnf("skipped records whose lease in the file has expired, and that the zone lacks: %s; to add one permanently, remove its mark",
			phrase.ListFirst(skipped, maxListed, ", "))
	}
	if len(unmarked) > 0 {
		r.Warnf("these new records do not get the lease or owner with which the file marks them: %s; "+
			"they are permanent, and a DHCP server cannot update them until you remove them",
			phrase.ListFirst(unmarked, maxListed, ", "))
	}
}

// WarnTooMany warns of RRsets with more records than BIND accepts, unless the warning is in printed.
func WarnTooMany(warnf Warnf, content *draft.Content, printed []string) {
	for set := range content.RRsets() {
		if len(set.Data) <= zonefile.MaxRecordsPerType {
			continue
		}
		if text := zonefile.TooManyRecords(set.Owner, set.Type); !slices.Contains(printed, text) {
			warnf("%s", text)
		}
	}
}
