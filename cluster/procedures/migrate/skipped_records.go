package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// skippedRecord is a record that is not imported.
type skippedRecord struct {
	at     plan.Location
	record string // its owner and type
	reason string
}

// skipInvalid removes the records that make the state machine refuse a zone. If that does not help,
// item.err is the reason. It does not change a file that the old server itself rejects.
func (im *Importer) skipInvalid(ctx context.Context, r *dryRun, item *task) {
	if z := item.zone; z.File != "" && z.Text != nil && !item.fromText {
		if _, err := z.Text(ctx); err != nil && !errors.Is(err, exec.ErrNotFound) {
			return
		}
	}

	records, out, err := readRecords(ctx, item, im.Lenient)
	if err != nil {
		return // item.err is set already
	}

	at := func(file string, line int) plan.Location {
		if item.fromText { // generated text has no line numbers that the operator could look up
			return item.zone.At
		}
		return plan.Location{File: file, Line: line}
	}
	refused, err := im.findRefused(ctx, r, item.zone, records)
	if err != nil {
		item.err = err
		return
	}
	for i := range out {
		out[i].at = at(out[i].at.File, out[i].at.Line)
	}

	var text []byte
	signed := false
	altered := len(out) > 0 || slices.ContainsFunc(refused, func(why string) bool { return why != "" })
	for i := range records {
		rr := &records[i]
		signed = signed || rr.Type == record.TypeRRSIG
		if altered && rr.Type == record.TypeZONEMD && rr.Name.Equal(item.zone.Apex) {
			refused[i] = "the digest is invalid without the skipped records; `eider zone set ZONE zonemd=sha384` generates a new one"
		}
		if refused[i] != "" {
			out = append(out, skippedRecord{at(rr.File, rr.Line), rr.Name.String() + " " + zonefile.TypeString(rr.Type), refused[i]})
			continue
		}
		text = append(zonefile.AppendRR(text, *rr), '\n')
	}

	switch {
	case len(out) == 0: // the zone is refused as a whole
		return
	case signed && item.zone.Keys == nil:
		item.err = fmt.Errorf("%s: %s: %s; without this record, the signatures in the file would be invalid",
			out[0].at, out[0].record, out[0].reason)
		return
	}

	content := Content{filtered: bytes.NewReader(text), skipped: out}
	content.err = content.summarize(item.zone, item.zone.Source(), content.filtered, im.Lenient)
	if content.err != nil {
		return
	}
	item.Content = content

	cluster, err := r.preview()
	if err == nil {
		err = im.load(ctx, cluster, []*task{item}, func(_ *task, l zoneload.Loaded) {
			item.Records = l.Records
			item.err = l.Err
		})
	}
	if err != nil {
		item.err = err
	}
}

// readRecords returns the valid records of a zone, and those with syntax errors.
func readRecords(ctx context.Context, task *task, lenient bool) (records []zonefile.RR, out []skippedRecord, err error) {
	z := task.zone
	path := z.File
	content := io.ReaderAt(nil)
	if task.fromText || path == "" {
		b, err := z.Text(ctx)
		if err != nil {
			return nil, nil, err
		}
		path = z.Source()
		content = bytes.NewReader(b)
	}
	o := readOptions(z, content, lenient)
	o.Unread = func(u zonefile.Unread) error {
		out = append(out, skippedRecord{plan.Location{File: u.File, Line: u.Line}, u.Describe(), u.What})
		return nil
	}
	_, err = zonefile.ReadFile(path, o, func(rr zonefile.RR) error {
		if !z.Unsigned || (!record.MadeBySigning(rr.Type, rr.Name.Equal(z.Apex)) && rr.Type != record.TypeBINDSigning) {
			records = append(records, rr)
		}
		return nil
	})
	return records, out, err
}

// findRefused adds the records of a zone one by one. For each record it returns the reason why the
// state machine refuses it, or an empty string if the record is valid.
func (im *Importer) findRefused(ctx context.Context, r *dryRun, z *plan.Zone, records []zonefile.RR) ([]string, error) {
	var apex []byte
	var order [3][]int // delegations, then POOL and ALIAS, then the records that may conflict with these
	for i := range records {
		rr := &records[i]
		atApex := rr.Name.Equal(z.Apex)
		switch {
		case rr.Type == record.TypeSOA, rr.Type == record.TypeNS && atApex:
			apex = append(zonefile.AppendRR(apex, *rr), '\n')
		case rr.Type == record.TypeRRSIG, rr.Type == record.TypeBINDSigning, record.MadeBySigning(rr.Type, atApex):
		case rr.Type == record.TypeNS:
			order[0] = append(order[0], i)
		case rr.Type.IsAddressSource():
			order[1] = append(order[1], i)
		default:
			order[2] = append(order[2], i)
		}
	}

	cluster, err := r.preview()
	if err != nil {
		return nil, err
	}
	zone := &task{
		zone:    &plan.Zone{At: z.At, Apex: z.Apex, Text: func(context.Context) ([]byte, error) { return apex, nil }},
		Content: Content{fromText: true},
	}
	if bad := im.load(ctx, cluster, []*task{zone}, func(_ *task, l zoneload.Loaded) { err = l.Err }); bad != nil || err != nil {
		return nil, errors.Join(bad, err)
	}

	reasons := make([]string, len(records))
	var add func(part []int) error
	add = func(part []int) error {
		c := newChange()
		c.Independent = true
		for _, i := range part {
			rr := &records[i]
			c.Ops = append(c.Ops, record.AddOp("", rr.Name, rr.Type, rr.TTL, rr.Data))
		}

		results, err := cluster.Propose(ctx, []record.Change{c})
		if err != nil {
			return err
		}
		if half := len(part) / 2; half > 0 && results[0].Status == record.Refused { // all were refused, perhaps because of one
			return errors.Join(add(part[:half]), add(part[half:]))
		}

		for n, i := range part {
			if res := results[0].ForOp(n, &c.Ops[n]); res.Status == record.Refused {
				reasons[i] = res.Reason
			}
		}
		return nil
	}

	for _, part := range order {
		for len(part) > 0 {
			n := 0
			for size := 0; n < len(part) && n < record.MaxIndependentOps && size < maxAnnotationsSize; n++ {
				size += 2*record.MaxName + len(records[part[n]].Data)
			}
			if err := add(part[:n]); err != nil {
				return nil, err
			}
			part = part[n:]
		}
	}
	return reasons, nil
}

// reportSkipped adds a remark for each skipped record of a zone.
func (im *Importer) reportSkipped(task *task) {
	if task.err != nil {
		return
	}
	for _, out := range task.skipped {
		im.Plan.NotImported(out.at, "", "record %s: %s", out.record, out.reason)
	}
}
