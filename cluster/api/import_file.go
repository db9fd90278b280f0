package api

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/sorted"
)

// importFile is a zone file that is being imported. Either read fills content, or readSorted fills records.
// After that, change may be called once for each attempt. The caller must call close at the end.
type importFile struct {
	apex    record.Name
	text    []byte
	merge   bool // add the records to an existing zone
	create  bool // fail if the zone exists
	lenient bool // accept invalid record data with a warning

	cloudflare   bool // convert an export of Cloudflare
	hasApexCNAME bool

	own     *ownServers // name servers in place of those in the file; nil: none
	servers [][]byte    // data of the imported NS records at the apex

	serverAddrs map[record.Name][]netip.Addr // of these servers, if the file has them after the NS records

	content  *draft.Content
	records  *sorted.Records // used instead of content if merge is set or the file is too large
	warnings []importWarning

	// A dump marks the PTR records that the cluster has generated as "automatic".
	automatic      draft.RecordSet // the automatic ones among f.records; f.content marks its own
	firstAutomatic int             // line of the first automatic record in the file; 0: none
	skipsAutomatic bool            // the cluster maintains the PTR records of the zone
}

func (f *importFile) options() zonefile.Options {
	return zonefile.Options{
		Form:       zonefile.RFC1035,
		Origin:     f.apex,
		DefaultTTL: zoneconfig.DefaultTTL,
		Lenient:    f.lenient,
		Part:       f.merge,
		WholeTexts: !f.lenient,
		Cloudflare: f.cloudflare,
	}
}

// read parses f.text into f.content, and reports all errors at once.
func (f *importFile) read() error {
	f.content = draft.New(f.apex, draft.Bounds{})
	f.warnings = []importWarning{}

	o := f.options()
	o.Warn = f.addWarning
	err := f.readRecords(bytes.NewReader(f.text), o, func(rr zonefile.RR) error {
		if rr.IsAutomatic() {
			f.content.MarkAutomatic(rr.Owner, rr.Data)
			f.firstAutomatic = cmp.Or(f.firstAutomatic, rr.Line)
		}
		if err := f.content.Add(rr.Owner, rr.Type, rr.TTL, rr.Data); err != nil {
			return &zonefile.Error{Line: rr.Line, Column: rr.Column, What: err.Error(), Err: err}
		}
		return nil
	})
	if err == nil {
		err = f.content.Check()
	}

	// The errors are reported from a check of the whole file. Its other findings replace the warnings
	// from above.
	var problems endpoint.Problems
	o = f.options()
	o.Content = bytes.NewReader(f.text)
	if report, checkErr := zonefile.Check("", o); checkErr == nil {
		f.warnings = f.warnings[:0]
		for _, finding := range report.Findings {
			if finding.Fatal && err != nil {
				problems.Add(endpoint.Problem{Line: finding.Line, Column: finding.Column}, errors.New(finding.What))
			} else {
				f.warnings = append(f.warnings, fileWarning(finding.Line, finding.Column, finding.What).withCode(finding.Code))
			}
		}
	}

	if err != nil && len(problems) == 0 {
		return endpoint.Invalidf("%v", err)
	}
	return problems.Err()
}

// readSorted reads a file to merge or a large zone file, and sorts its records. Those of a large
// file are stored in a temporary file.
func (f *importFile) readSorted(body io.Reader) error {
	f.records = new(sorted.Records)
	f.warnings = []importWarning{}
	f.text = nil
	o := f.options()
	o.Warn = f.addWarning

	hasSOA := false
	count := 0
	size := 0
	err := f.readRecords(body, o, func(rr zonefile.RR) error {
		if f.merge {
			if err := draft.CheckRecord(f.apex, rr.Owner, rr.Type, rr.Data); err != nil {
				return &zonefile.Error{Line: rr.Line, Column: rr.Column, What: err.Error(), Err: err}
			}
			if rr.Type == record.TypeSOA && hasSOA {
				return &zonefile.Error{Line: rr.Line, Column: rr.Column, What: "the file has two SOA records"}
			}
			hasSOA = hasSOA || rr.Type == record.TypeSOA
		}

		if rr.IsAutomatic() {
			f.automatic.Add(rr.Owner, rr.Type, rr.Data)
			f.firstAutomatic = cmp.Or(f.firstAutomatic, rr.Line)
		}

		count++
		size += len(rr.Owner) + len(rr.Data)
		if count > draft.MaxRecords || size > draft.MaxOctets {
			return endpoint.Invalidf("the zone has more than %d records or %d bytes of names and data", draft.MaxRecords, draft.MaxOctets)
		}
		return f.records.Add(rr)
	})

	var syntaxError *zonefile.Error
	switch {
	case errors.As(err, &syntaxError):
		return endpoint.Invalidf("%v", err)
	case err != nil:
		return err
	case len(f.servers) == 0 && !f.merge:
		return endpoint.Invalidf("zone %s has no NS record at its apex", f.apex)
	}
	return f.records.Sort()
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
	if f.records != nil {
		_ = f.records.Close() // the content is no longer needed
	}
}

// change returns the change that applies the file to the current zone. It may add warnings.
func (f *importFile) change(view operator.Reader) (*draft.Draft, error) {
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

	if f.records != nil {
		return f.changeFromSorted(view, flags)
	}
	if d, ok := draft.On(view, f.content, flags); ok {
		return d, nil
	}
	return &draft.Draft{Whole: f.content, Flags: flags, Pre: []record.Precondition{{Kind: record.PreZoneAbsent, Owner: f.apex}}}, nil
}

// changeFromSorted is change for a file that readSorted has read.
func (f *importFile) changeFromSorted(view operator.Reader, flags uint8) (*draft.Draft, error) {
	if !f.merge {
		return draft.OnSource(view, f.apex, f.source, flags)
	}

	z, ok := record.ZoneAt(view, f.apex)
	if !ok {
		return nil, endpoint.NotFoundf("zone %s does not exist; use mode=replace to create it", f.apex)
	}
	if err := f.warnAboutReplacements(view, z); err != nil {
		return nil, err
	}
	return draft.OnSource(view, f.apex, f.merged(view, z), flags)
}

// source calls fn with each record of the file, in canonical order.
func (f *importFile) source(fn func(draft.Record) error) error {
	return f.eachRecord(func(rr zonefile.RR) error { return fn(draftRecord(&rr)) })
}

// eachRecord calls fn with the sorted records. With skipsAutomatic, it omits the automatic PTR records of
// a dump, which would become manual records.
func (f *importFile) eachRecord(fn func(zonefile.RR) error) error {
	return f.records.Each(func(rr zonefile.RR) error {
		if f.skipsAutomatic && f.automatic.Has(rr.Owner, rr.Type, rr.Data) {
			return nil
		}
		return fn(rr)
	})
}

func draftRecord(rr *zonefile.RR) draft.Record {
	return draft.Record{Owner: rr.Owner, Type: rr.Type, TTL: rr.TTL, Data: rr.Data}
}
