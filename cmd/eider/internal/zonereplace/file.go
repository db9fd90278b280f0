package zonereplace

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/store/draft"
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
	Warnings    []string // those that were reported, without their positions
	lastRecord  int      // line of the last record outside of included files
	InheritsTTL bool     // a record states no TTL
}

// Read parses a text, and reports its warnings. For acceptsWrongDigest, see zoneload.Reader.
func (r *Replacer) Read(z Text, acceptsWrongDigest func() bool) (*File, error) {
	src := zoneload.TextSource(z.Path, z.Apex, bytes.NewReader(z.Data))
	src.Form = zonefile.Auto
	src.IncludeAny = true

	file := &File{Content: draft.New(z.Apex, draft.Bounds{})}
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
		if rr.File == z.Path {
			file.lastRecord = max(file.lastRecord, rr.Line)
		}
		file.InheritsTTL = file.InheritsTTL || !rr.HasTTL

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
		switch isCertain, err := checkTransferEnd(z.Data, file.lastRecord); {
		case err != nil:
			return nil, fmt.Errorf("%s: %w", z.Path, err)
		case !isCertain:
			r.Warnf("%s has no final SOA record; if its transfer was incomplete, the missing records are removed", z.Path)
		}
	}

	WarnTooMany(r.Warnf, file.Content, file.Warnings)
	return file, file.Content.Check()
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
