// Package zoneimport handles the route that creates or changes a zone from an uploaded zone file.
//
// [Importer.Post] receives the file and parses it once (file.go). It can put other name servers in
// place of those in the file (servers.go). Each attempt then builds a change against the current
// zone, which replaces its records or adds to them (merge.go). A copy of a private zone also gets
// access rules (clone.go).
//
// The tests send HTTP requests, and are therefore in package api.
package zoneimport

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"os"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

const (
	// MaxSize is the maximum size of an imported zone file in bytes.
	MaxSize = 64 << 20
	// MaxInMemory is the size in bytes above which an imported file is copied to a temporary file.
	MaxInMemory = 8 << 20
)

// Parameters are the query parameters of the route.
var Parameters = append([]endpoint.Parameter{
	{
		"mode",
		"replace (default): replace all records of the zone; merge: add the records of the file to the zone; " +
			"create: fail if the zone exists",
	},
	{"clone_of", "with mode=create: the zone that the records come from; if it is private, the new zone gets its rules for queries"},
	{"lenient", "1: accept invalid record data, addresses next to a pool or an ALIAS, and texts that a semicolon cuts off, with a warning"},
	{"cloudflare", "1: convert an export of Cloudflare: the automatic TTL 1 becomes 300, and a CNAME at the apex an ALIAS record"},
	{"auto_ptr", "1: also set reverse=auto, so that the cluster maintains the PTR records of this reverse zone"},
	{"keep_ns", "1: keep the name servers of the zone and their addresses, in place of those in the file"},
	{"ns", "name servers in place of those in the file: NAME[=ADDRESS,...], separated by spaces"},
}, endpoint.ChangeParameters...)

// Result is the response to an import or to its dry run.
type Result struct {
	endpoint.ChangeResult
	Whole    bool            `json:"whole,omitempty"` // the zone was replaced instead of changed; secondaries need a full transfer
	Warnings []importWarning `json:"warnings"`
}

// addReportWarnings appends the warnings about the change to r.Warnings, those about the file. In JSON,
// that field hides the one of the embedded report.
func (r *Result) addReportWarnings() {
	inFile := r.Warnings
	for _, w := range r.Report.Warnings {
		if !slices.ContainsFunc(inFile, func(known importWarning) bool { return known.Text == w.Text }) {
			r.Warnings = append(r.Warnings, importWarning{Warning: w})
		}
	}
}

// importWarning is a problem in a zone file that does not prevent its import.
type importWarning struct {
	Line   int `json:"line"` // starts at 1; 0 for the entire file
	Column int `json:"column"`

	dryrun.Warning
}

func fileWarning(line, column int, text string) importWarning {
	return importWarning{line, column, dryrun.Warning{Code: "zone_file", Text: text}}
}

// withCode returns the warning with the code that the parser has given it, if any.
func (w importWarning) withCode(code string) importWarning {
	w.Code = cmp.Or(code, w.Code)
	return w
}

// importAuthor describes an import in the history.
const importAuthor = "import"

// Importer imports one file at a time, to limit memory use. It is safe for concurrent use.
type Importer struct {
	slot      chan struct{} // holds a value while an import is in progress
	checkName func(c *endpoint.Call, apex record.Name) error
}

// New returns an Importer. checkName returns an error if no file may be imported as that zone.
func New(checkName func(c *endpoint.Call, apex record.Name) error) *Importer {
	return &Importer{slot: make(chan struct{}, 1), checkName: checkName}
}

// Post creates or changes a zone from the zone file in the body. It parses the file once; each
// attempt then builds the change against the current zone.
func (im *Importer) Post(c *endpoint.Call) error {
	q := c.R.URL.Query()
	mode := q.Get("mode")
	if !slices.Contains([]string{"", "replace", "merge", "create"}, mode) {
		return endpoint.Invalidf("mode: invalid value %.40q; valid values: replace, merge, create", mode)
	}

	apex, err := endpoint.ParseZoneID(c.R.PathValue("zone"))
	if err != nil {
		return err
	}
	if err := im.checkName(c, apex); err != nil {
		return err
	}

	options, err := c.ChangeOptions()
	if err != nil {
		return err
	}
	c.Caller.Reason, err = c.Reason(record.Change{By: importAuthor, Ops: options.Ops()})
	if err != nil {
		return err
	}

	release, err := im.AcquireSlot(c.R.Context())
	if err != nil {
		return err
	}
	defer release()

	file := importFile{apex: apex, merge: mode == "merge", create: mode == "create", lenient: parameters.IsTrue(q.Get("lenient"))}
	file.cloudflare = endpoint.IsSet(c.R, "cloudflare")
	defer file.close()
	if file.original, err = parseOriginal(q); err != nil {
		return err
	}
	if file.own, err = readOwnServers(c, apex); err != nil {
		return err
	}
	if err := importBody(c, &file); err != nil {
		return err
	}
	if err := file.checkConversion(); err != nil {
		return err
	}

	if options.Expires != 0 && !file.merge {
		file.addWarning(zonefile.Warning{What: "expires applies only to new records; to renew leases, use mode=merge"})
	}

	serial, hasSerial, err := endpoint.ParseIfMatch(c.R.Header.Get("If-Match"))
	if err != nil {
		return err
	}
	submit := func() error { return applyImport(c, &file, serial, hasSerial) }
	if endpoint.IsPreview(c.R) { // it is built and evaluated on one view
		return submit()
	}
	return c.Retry(hasSerial, submit)
}

// AcquireSlot waits until no other import is in progress. Other large uploads take the same slot.
// The caller must call release at the end.
func (im *Importer) AcquireSlot(ctx context.Context) (release func(), err error) {
	select {
	case im.slot <- struct{}{}:
		return func() { <-im.slot }, nil
	case <-time.After(endpoint.WriteLeaderWait):
		return nil, endpoint.Errorf(http.StatusTooManyRequests, "this node is importing another file; try again later")
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// applyImport applies a zone file to the current zone. If hasSerial is set, the zone must have this
// serial.
func applyImport(c *endpoint.Call, file *importFile, serial uint32, hasSerial bool) error {
	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()

	options, _ := c.ChangeOptions() // Post has reported the error
	if options.Owner, err = c.Caller.ResolveOwner(options.Owner); err != nil {
		return endpoint.Invalidf("%v", err)
	}
	change, err := file.change(view, options)
	if err != nil {
		return err
	}
	file.marks.AddTo(change)

	if endpoint.IsSet(c.R, "auto_ptr") {
		ops, err := zoneconfig.SettingOps(file.apex, map[string]string{"reverse": record.ReverseAuto})
		if err != nil {
			return endpoint.InvalidInput(err)
		}
		change.More = append(change.More, ops...)
	}

	if file.original != "" {
		restriction, err := restrictClone(c, view, file.original, file.apex)
		if err != nil {
			return err
		}
		change.Pre = append(change.Pre, restriction.Pre...)
		change.More = append(change.More, restriction.Ops...)
	}

	if hasSerial {
		change.Pre = append(change.Pre, record.Precondition{Kind: record.PreSerialIs, Name: file.apex, Serial: serial})
	}
	change.By = importAuthor
	if key := c.R.Header.Get("Idempotency-Key"); key != "" {
		change.ID = c.RequestID(key)
	}
	return commitImport(c, view, change, file)
}

// commitImport commits an import or, for a dry run, responds with its differences.
func commitImport(c *endpoint.Call, view store.Reader, change *draft.Draft, file *importFile) error {
	ctx, cancel := context.WithTimeout(operator.WithZoneFile(c.R.Context()), endpoint.WholeZoneTimeout)
	defer cancel()
	marks := file.marks
	response := Result{Warnings: slices.Clip(append(file.serverWarnings(c, view), file.warnings...))}

	// attempt commits the import to a preview: for a dry run, and to find the overrides of a refused one.
	attempt := func(p *admin.Preview, o operator.ChangeOptions) (res record.Result, err error) {
		res, response.Whole, err = change.Commit(ctx, o.WrapProposer(p))
		if err == nil && res.Status != record.Refused {
			err = marks.Finish(ctx, p)
		}
		if err != nil {
			err = endpoint.ChangeError(err)
		}
		return res, err
	}

	if endpoint.IsPreview(c.R) {
		var err error
		if response.ChangeResult, err = c.DryRun(view, change.Pre, attempt); err != nil {
			return err
		}
		response.addReportWarnings()
		return c.WriteJSON(http.StatusOK, response)
	}

	options, err := c.ChangeOptions()
	if err != nil {
		return err
	}
	res, whole, err := change.Commit(ctx, options.WrapProposer(c.Admin.As(c.Caller)))
	if err := c.CheckResult(change.Pre, res, err); err != nil {
		c.ListOverrides(err, attempt, options)
		return err
	}
	if err := marks.Finish(ctx, c.Admin.As(c.Caller)); err != nil {
		return endpoint.ChangeError(err)
	}

	response.ChangeResult = c.NewChangeResult(res, c.Admin.ChangesOf(res))
	response.Whole = whole
	response.Report.Warnings = c.Warnings()
	response.addReportWarnings()
	return c.WriteJSON(http.StatusOK, response)
}

// importBody receives the zone file, and parses it into file. The reader needs several passes, so a
// large body is copied to a temporary file.
func importBody(c *endpoint.Call, file *importFile) error {
	const expected, alternative = "a zone file", "load the zone with `eider zone load`"
	body := c.NewBodyStream()
	text, err := io.ReadAll(io.LimitReader(body, MaxInMemory+1))
	if err != nil || len(text) == 0 {
		return c.BodyError(err, expected, alternative)
	}
	if len(text) <= MaxInMemory {
		return file.read(c, bytes.NewReader(text))
	}

	temporary, err := os.CreateTemp("", "eider-import-")
	if err != nil {
		return err
	}
	if err := os.Remove(temporary.Name()); err != nil { // Windows cannot remove an open file
		defer os.Remove(temporary.Name())
	}
	defer temporary.Close()

	_, err = io.Copy(temporary, io.MultiReader(bytes.NewReader(text), body))
	if body.Err != nil {
		return c.BodyError(body.Err, expected, alternative)
	}
	if err != nil {
		return err
	}
	return file.read(c, temporary)
}
