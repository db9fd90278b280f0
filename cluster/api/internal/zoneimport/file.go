package zoneimport

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/sorted"
)

// importFile is a zone file that is being imported. After read, change may be called once for each
// attempt. The caller must call close at the end.
type importFile struct {
	apex    record.Name
	merge   bool // add the records to an existing zone
	create  bool // fail if the zone exists
	lenient bool // accept invalid record data with a warning

	original record.Name // the zone that the new one is a clone of; empty: none

	cloudflare   bool // convert an export of Cloudflare
	hasApexCNAME bool

	own     *ownServers // name servers in place of those in the file; nil: none
	servers [][]byte    // data of the imported NS records at the apex

	serverAddrs map[record.Name][]netip.Addr // of these servers, if the file has them after the NS records

	records  sorted.Records
	count    int // number of records
	size     int // of their names and data, in bytes
	hasSOA   bool
	traits   zoneload.Traits
	marks    *zoneload.MarkPlan // of the current attempt
	warnings []importWarning

	// A dump marks the PTR records that the cluster has generated as "automatic".
	automatic      draft.RecordSet // the automatic ones among f.records
	firstAutomatic int             // line of the first automatic record in the file; 0: none
	skipsAutomatic bool            // the cluster maintains the PTR records of the zone
}

// read parses the file into f.records.
func (f *importFile) read(c *endpoint.Call, content io.ReaderAt) error {
	src := zoneload.UploadSource("", f.apex, content)
	reader := &zoneload.Reader{
		Lenient:            f.lenient,
		Part:               f.merge,
		WholeTexts:         !f.lenient,
		Cloudflare:         f.cloudflare,
		AcceptsWrongDigest: func() bool { return generatesDigest(c, f.apex) },
		Warn:               f.addWarning,
		Check:              true,
	}

	err := f.readRecords(reader, src, f.add)
	if err == nil && len(f.servers) == 0 && !f.merge {
		err = &zonefile.Error{What: fmt.Sprintf("zone %s has no NS record at its apex", f.apex)}
	}
	if err != nil {
		return importError(err, reader, src)
	}
	return f.records.Sort()
}

// generatesDigest reports whether the cluster replaces the ZONEMD record of a file by its own.
func generatesDigest(c *endpoint.Call, apex record.Name) bool {
	view, err := c.OpenView()
	if err != nil {
		return false
	}
	defer view.Close()
	return draft.GeneratedIn(view, apex).Digest
}

// importError returns the response to an error of reading a file. It lists all invalid records.
func importError(err error, reader *zoneload.Reader, src zoneload.Source) error {
	if errors.Is(err, errImportStorage) {
		return err
	}

	var problems endpoint.Problems
	if _, ok := errors.AsType[*zonefile.Error](err); ok {
		for _, finding := range reader.Errors(src) {
			problems.Add(endpoint.Problem{Line: finding.Line, Column: finding.Column}, errors.New(finding.What))
		}
	}
	return cmp.Or(problems.Err(), endpoint.Invalidf("%v", err))
}

// errImportStorage is wrapped by errors that are caused by the node, not by the file.
var errImportStorage = errors.New("cannot store the records of the file")

// add checks a record, and stores it in f.records.
func (f *importFile) add(rr zonefile.RR) error {
	if err := draft.CheckRecord(f.apex, rr.Name, rr.Type, rr.Data); err != nil {
		return &zonefile.Error{Line: rr.Line, Column: rr.Column, What: err.Error(), Err: err}
	}
	if rr.Type == record.TypeSOA {
		if f.hasSOA {
			return &zonefile.Error{Line: rr.Line, Column: rr.Column, What: "the file has two SOA records"}
		}
		f.hasSOA = true
	}

	if rr.IsAutomatic() {
		f.automatic.Add(rr.Name, rr.Type, rr.Data)
		f.firstAutomatic = cmp.Or(f.firstAutomatic, rr.Line)
	}

	f.count++
	f.size += len(rr.Name) + len(rr.Data)
	if f.count > draft.MaxRecords || f.size > draft.MaxOctets {
		return fmt.Errorf("the zone has more than %d records or %d bytes of names and data", draft.MaxRecords, draft.MaxOctets)
	}

	if err := f.records.Add(rr); err != nil {
		return fmt.Errorf("%w: %w", errImportStorage, err)
	}
	return nil
}

// addWarning adds a warning, unless it is known or there are already zonefile.MaxFindings.
func (f *importFile) addWarning(w zonefile.Warning) {
	warning := fileWarning(w.Line, w.Column, w.What).withCode(w.Code)
	if len(f.warnings) < zonefile.MaxFindings && !slices.Contains(f.warnings, warning) { // a repeated attempt finds it again
		f.warnings = append(f.warnings, warning)
	}
}

// checkConversion refuses an export of Cloudflare that has a CNAME at the apex. The state machine would
// refuse it, too, but this error names the parameter that converts it.
func (f *importFile) checkConversion() error {
	at := slices.IndexFunc(f.warnings, func(w importWarning) bool { return w.Code == zonefile.CodeCloudflare })
	if at < 0 || !f.hasApexCNAME || f.lenient {
		return nil
	}
	return endpoint.InvalidField("cloudflare", "%s", f.warnings[at].Text)
}

// close removes the temporary file.
func (f *importFile) close() {
	_ = f.records.Close() // the content is no longer needed
}

// change returns the change that applies the file to the current zone. It may add warnings.
func (f *importFile) change(view store.Reader, options operator.ChangeOptions) (*draft.Draft, error) {
	if _, exists := record.ZoneAt(view, f.apex); exists && f.create { // the draft of a new zone requires that it is still absent
		return nil, endpoint.Existsf("zone %s already exists", f.apex)
	}

	var flags uint8
	if f.lenient {
		flags = record.OpLenient
	}

	if f.firstAutomatic != 0 && !f.skipsAutomatic && draft.GeneratedIn(view, f.apex).Reverse {
		f.skipsAutomatic = true
		f.warnings = append(f.warnings, fileWarning(f.firstAutomatic, 1, zonefile.AutomaticSkipped))
	}

	f.marks = f.traits.PlanMarks(zoneload.TargetIn(view, f.apex), zoneload.MarkOptions{Change: options})
	for _, text := range f.marks.Warnings {
		f.addWarning(zonefile.Warning{What: text})
	}

	if !f.merge {
		source, err := f.sourceFor(view)
		if err != nil {
			return nil, err
		}
		return draftOnSource(view, f.apex, source, flags)
	}

	z, ok := record.ZoneAt(view, f.apex)
	if !ok {
		return nil, endpoint.NotFoundf("zone %s does not exist; use mode=replace to create it", f.apex)
	}
	merge := importMerge{file: f, view: view, zone: z, classes: draft.ClassesIn(view, z.Apex)}
	return merge.change(flags, options)
}

// sourceFor returns the records that replace those of the zone in a view. A transfer keeps the POOL, ALIAS
// and view records.
func (f *importFile) sourceFor(view store.Reader) (draft.Source, error) {
	zone, exists := record.ZoneAt(view, f.apex)
	if !exists || !f.traits.IsTransfer || !hasLocalRecords(view, zone) {
		return f.source, nil
	}

	current := draft.New(f.apex, draft.Bounds{})
	transfer := draft.New(f.apex, draft.Bounds{})
	addTo := func(c *draft.Content) func(draft.Record) error {
		return func(r draft.Record) error { return c.Add(r.Name, r.Type, r.TTL, r.Data) }
	}
	if err := cmp.Or(draft.EachRecord(view.RRsets(zone.ID, zone.Apex), addTo(current)), f.source(addTo(transfer))); err != nil {
		return nil, err
	}

	completed, err := zoneload.CompleteTransfer(current, transfer, draft.GeneratedIn(view, f.apex), func(format string, a ...any) {
		f.addWarning(zonefile.Warning{What: fmt.Sprintf(format, a...)})
	})
	if err != nil {
		return nil, endpoint.Invalidf("%v", err)
	}
	return func(fn func(draft.Record) error) error { return draft.EachRecord(completed.RRsets(), fn) }, nil
}

func hasLocalRecords(view store.Reader, zone record.Zone) bool {
	for set := range view.RRsets(zone.ID, zone.Apex) {
		if zoneload.IsLocalType(set.Type) {
			return true
		}
	}
	return false
}

// source calls fn with each record of the file, in canonical order.
func (f *importFile) source(fn func(draft.Record) error) error {
	return f.eachRecord(func(rr zonefile.RR) error { return fn(draftRecord(&rr)) })
}

// eachRecord calls fn with the sorted records. It omits those of a dump whose leases have ended and, with
// skipsAutomatic, its automatic PTR records, which would become manual records.
func (f *importFile) eachRecord(fn func(zonefile.RR) error) error {
	return f.records.Each(func(rr zonefile.RR) error {
		isAutomatic := f.skipsAutomatic && f.automatic.Has(rr.Name, rr.Type, rr.Data)
		if isAutomatic || f.marks.Ended.Has(rr.Name, rr.Type, rr.Data) {
			return nil
		}
		return fn(rr)
	})
}

func draftRecord(rr *zonefile.RR) draft.Record {
	return draft.Record{Name: rr.Name, Type: rr.Type, TTL: rr.TTL, Data: rr.Data}
}

// draftOnSource is draft.OnSource for a view that stays open until the draft is committed.
func draftOnSource(view draft.View, apex record.Name, next draft.Source, flags uint8) (*draft.Draft, error) {
	d, err := draft.OnSource(view, apex, next, flags)
	if zone, exists := record.ZoneAt(view, apex); exists {
		addStoredRecords(d, view, zone)
	}
	return d, err
}

// addStoredRecords lets a draft look up the records that its zone has in a view.
func addStoredRecords(d *draft.Draft, view draft.View, zone record.Zone) {
	var last record.RRset // the records of an RRset are consecutive
	stored := func(r draft.Record) *record.RRset {
		if last.Type != r.Type || !last.Name.Equal(r.Name) {
			last = draft.RRsetIn(view, zone.ID, r.Name, r.Type)
		}
		return &last
	}
	d.IsStored = func(r draft.Record) bool { return record.HasRData(r.Type, stored(r).Data, r.Data) }
	d.StoredName = func(r draft.Record) record.Name { return stored(r).Name }
}
