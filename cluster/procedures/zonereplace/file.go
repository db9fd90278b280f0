package zonereplace

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Text is the text that is to replace the content of a zone.
type Text struct {
	Apex record.Name
	Path string
	Data []byte

	IsDump bool // its marks count even if it has lost the first line of a dump
}

// File is a parsed Text.
type File struct {
	Content     *draft.Content
	Warnings    []string // those that were reported, without their positions
	traits      zoneload.Traits
	InheritsTTL bool // a record states no TTL
}

// Read parses a text, and reports its warnings. For acceptsWrongDigest, see zoneload.Reader.
func (r *Replacer) Read(text Text, acceptsWrongDigest func() bool) (*File, error) {
	src := zoneload.TextSource(text.Path, text.Apex, bytes.NewReader(text.Data))
	src.Form = zonefile.Auto
	src.IncludeAny = true

	file := &File{Content: draft.New(text.Apex, draft.Bounds{})}
	reader := zoneload.Reader{
		Lenient:            r.Lenient,
		Marked:             r.Marks.Adopt || text.IsDump,
		SkipsInvalidMarks:  r.Marks.Ignore,
		NeedsSOA:           true,
		AcceptsWrongDigest: acceptsWrongDigest,
		Check:              true,
		ForDifference:      true,
		Warn: func(w zonefile.Warning) {
			r.Warnf("%s", w)
			file.Warnings = append(file.Warnings, w.What)
		},
	}

	traits, err := reader.ReadZone(src, func(rr zonefile.RR) error {
		file.InheritsTTL = file.InheritsTTL || !rr.HasTTL

		if rr.IsAutomatic() {
			file.Content.MarkAutomatic(rr.Name, rr.Data)
		}
		if err := file.Content.Add(rr.Name, rr.Type, rr.TTL, rr.Data); err != nil {
			return fmt.Errorf("%s:%d: %w", rr.File, rr.Line, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	file.traits = traits
	file.traits.IsTransfer = traits.IsTransfer || r.FromTransfer
	if r.FromTransfer && traits.MayBeCut {
		r.Warnf("%s has no final SOA record; if its transfer was incomplete, the missing records are removed", text.Path)
	}

	WarnTooMany(r.Warnf, file.Content, file.Warnings)
	return file, file.Content.Check()
}

// planMarks decides what the marks of a file do to its zone, and removes the records whose leases have ended.
func (r *Replacer) planMarks(ctx context.Context, node *client.Client, current *draft.Content, file *File) (*zoneload.MarkPlan, error) {
	if !file.traits.HasMarks() {
		return &zoneload.MarkPlan{}, nil
	}
	target, err := zoneload.FetchTarget(ctx, node, file.Content.Apex(), &file.traits)
	if err != nil {
		return nil, err
	}

	// A lease may have ended since current was read, for example in an editor. Its line must not add the record again.
	type rrsetKey struct {
		name record.Name
		t    record.Type
	}
	known := map[rrsetKey][][]byte{}
	for set := range draft.Written(current.RRsets()) {
		known[rrsetKey{set.Name.Lower(), set.Type}] = slices.Clone(set.Data)
	}
	stored := target.Records
	target.Records = func(name record.Name, t record.Type) []record.Ownership {
		records := slices.Clone(stored(name, t))
		for _, data := range known[rrsetKey{name.Lower(), t}] {
			records = append(records, record.Ownership{RData: data}) // the stored record comes first, if there is one
		}
		return records
	}

	plan := file.traits.PlanMarks(target, r.Marks)
	file.Content.Remove(&plan.Ended)
	for _, text := range plan.Warnings {
		r.Warnf("%s", text)
	}
	return plan, nil
}

// WarnTooMany warns of RRsets with more records than BIND accepts, unless the warning is in printed.
func WarnTooMany(warnf zoneload.Warnf, content *draft.Content, printed []string) {
	for set := range content.RRsets() {
		if len(set.Data) <= zonefile.MaxRecordsPerType {
			continue
		}
		if text := zonefile.TooManyRecords(set.Name, set.Type); !slices.Contains(printed, text) {
			warnf("%s", text)
		}
	}
}
