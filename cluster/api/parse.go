package api

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Limits of a request to parse records. Its input is parsed once for each zone.
const (
	maxParsedZones = 1000
	maxParsedBytes = 4 << 20
)

// parseBody contains records as a user has typed them.
type parseBody struct {
	Zone    string                           `json:"zone"`
	Zones   []string                         `json:"zones"`
	Records endpoint.BoundedList[fieldsBody] `json:"records"`
	Text    string                           `json:"text"` // lines in zone file syntax
	File    *fileBody                        `json:"file"` // instead of all other members

	Replace *replaceBody `json:"replace"` // applied to the data of the records before they are parsed

	isReplaced []bool // for each record, with Replace
}

// replaceBody is an address or a word, and its replacement.
type replaceBody struct {
	Old string `json:"old"`
	New string `json:"new"`
}

// fileBody is a zone file whose zone is unknown.
type fileBody struct {
	Name string `json:"name"`
	Text string `json:"text"` // its beginning, up to the first record
}

// fieldsBody is a record in a form.
type fieldsBody struct {
	Zone  string   `json:"zone"` // instead of the zones of the request
	Name  string   `json:"name"`
	View  string   `json:"view"`
	Type  string   `json:"type"`
	TTL   string   `json:"ttl"`
	Data  string   `json:"data"`
	Parts []string `json:"parts"` // instead of data, as listed by /types
}

// parseResult contains the canonical form of typed records.
type parseResult struct {
	Zones    []parsedZone   `json:"zones"`
	Records  []parsedRecord `json:"records"` // zone by zone; for a form, also invalid ones
	Errors   []inputProblem `json:"errors"`
	Warnings []inputProblem `json:"warnings"`

	zoneOf func(record.Name) (record.Zone, bool) // among the zones that the caller can see; may be nil
	view   store.Reader                          // of the caller; may be nil
}

type parsedZone struct {
	Name     string `json:"name"`
	Readable string `json:"readable"`
}

// parsedRecord has the valid members of a typed record.
type parsedRecord struct {
	Zone         string   `json:"zone"`
	Name         string   `json:"name,omitempty"`
	ReadableName string   `json:"readable_name,omitempty"`
	View         string   `json:"view,omitempty"`
	Type         string   `json:"type,omitempty"`
	TTL          *uint32  `json:"ttl,omitempty"` // in seconds
	Data         string   `json:"data"`
	ReadableData string   `json:"readable_data"`
	Parts        []string `json:"parts,omitempty"`
	Target       string   `json:"target,omitempty"`  // first name in the data
	Meaning      string   `json:"meaning,omitempty"` // of an SPF, DKIM or DMARC record
	Line         int      `json:"line,omitempty"`
	Explicit     bool     `json:"explicit,omitempty"`  // the line has a TTL or a class
	ReadOnly     bool     `json:"read_only,omitempty"` // for role rules: no access rule lets the caller change its RRset
	Replaced     bool     `json:"replaced,omitempty"`  // its data contained replace.old
}

// inputProblem is an error or a warning about typed input.
type inputProblem struct {
	Record *int   `json:"record,omitempty"` // index in the request
	Field  string `json:"field,omitempty"`
	Part   *int   `json:"part,omitempty"` // from 0
	Line   int    `json:"line,omitempty"`
	Column int    `json:"column,omitempty"` // in characters
	Text   string `json:"text"`
}

// postParse converts typed records to their canonical form. It needs no leader.
func postParse(c *endpoint.Call) error {
	var body parseBody
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	if err := c.CatchUp(); err != nil { // the caller may have lost access
		return err
	}
	zones := body.Zones
	switch {
	case body.File != nil:
		zones = body.File.zones()
	case body.Zone != "" || len(zones) == 0:
		zones = append([]string{body.Zone}, zones...)
	}
	switch {
	case body.File != nil && (body.Zone+body.Text != "" || len(body.Zones)+len(body.Records) > 0):
		return endpoint.Invalidf("send a file without zones, records or text")
	case body.Text != "" && len(body.Records) > 0:
		return endpoint.Invalidf("send either records or text")
	case len(zones) > maxParsedZones || len(zones)*body.size() > maxParsedBytes:
		return endpoint.Errorf(http.StatusRequestEntityTooLarge, "too many records or zones; send fewer at a time")
	}
	if err := body.prepareReplacement(len(zones)); err != nil {
		return err
	}
	out := parseResult{Zones: []parsedZone{}, Records: []parsedRecord{}, Errors: []inputProblem{}, Warnings: []inputProblem{}}
	if view, err := c.Admin.LocalView(); err == nil {
		defer view.Close()
		out.view = c.Restrict(view)
		out.zoneOf = out.view.ZoneOf
	}
	for _, zone := range zones {
		out.addZone(zone, &body)
	}
	return c.WriteJSON(http.StatusOK, out)
}

// prepareReplacement applies b.Replace to the data of the records, which are parsed for a number of zones.
func (b *parseBody) prepareReplacement(zones int) error {
	if b.Replace == nil {
		return nil
	}

	hasParts := slices.ContainsFunc(b.Records, func(body fieldsBody) bool { return body.Parts != nil })
	if b.Text != "" || b.File != nil || hasParts {
		return endpoint.InvalidField("replace", "only the member data of records can be replaced")
	}
	r, err := newReplacement(b.Replace.Old, b.Replace.New)
	if err != nil {
		return err
	}

	b.isReplaced = make([]bool, len(b.Records))
	size := b.size()
	for i := range b.Records {
		data := &b.Records[i].Data
		size -= len(*data)
		*data, b.isReplaced[i] = r.apply(*data)
		size += len(*data)
		if zones*size > maxParsedBytes {
			return endpoint.Errorf(http.StatusRequestEntityTooLarge, "the replacement makes the records too long; send fewer at a time")
		}
	}
	return nil
}

// zones returns the zone of the file. The list is empty if it is unknown.
func (f *fileBody) zones() []string {
	apex := zoneload.ZoneOfUpload(f.Name, f.Text)
	if apex == "" {
		return nil
	}
	return []string{apex.String()}
}

// size estimates the size of the input in bytes, including a minimum for each record.
func (b *parseBody) size() int {
	const perRecord = 64
	size := len(b.Text) + perRecord*strings.Count(b.Text, "\n")
	for _, r := range b.Records {
		size += perRecord + len(r.Name) + len(r.Data) + len(strings.Join(r.Parts, " "))
	}
	return size
}

// addZone parses the input for one zone.
func (pr *parseResult) addZone(zone string, body *parseBody) {
	if zone != "" || len(body.Records) == 0 {
		parser, ok := pr.newParser(zone, nil)
		if !ok {
			return
		}
		pr.Zones = append(pr.Zones, parsedZone{parser.Zone.String(), zonefile.ReadableName(parser.Zone)})
		for _, rr := range parser.ParseText(body.Text) {
			pr.Records = append(pr.Records, newParsedRecord(pr.view, parser.Zone, &rr))
		}
		pr.addProblems(&parser, nil)
	}
	for i, r := range body.Records {
		var parsed parsedRecord
		if parser, ok := pr.newParser(cmp.Or(r.Zone, zone), &i); ok {
			r.Name = reverseNameOf(&parser, r.Name)
			rr := parser.ParseFields(zonefile.Fields{Name: r.Name, View: r.View, Type: r.Type, TTL: r.TTL, Data: r.Data, Parts: r.Parts})
			parsed = newParsedRecord(pr.view, parser.Zone, &rr)
			pr.addProblems(&parser, &i)
		}
		parsed.Replaced = body.isReplaced != nil && body.isReplaced[i]
		pr.Records = append(pr.Records, parsed)
	}
}

// newParser returns the parser for a typed zone name, or adds an error.
func (pr *parseResult) newParser(zone string, index *int) (parser zonefile.TypedParser, ok bool) {
	apex, err := parseTypedZone(strings.TrimSpace(zone))
	switch {
	case strings.TrimSpace(zone) == "":
		pr.Errors = append(pr.Errors, inputProblem{Record: index, Field: "zone", Text: "expected the name of a zone"})
	case err != nil:
		pr.Errors = append(pr.Errors, inputProblem{Record: index, Field: "zone", Text: err.Error()})
	default:
		return zonefile.TypedParser{Zone: apex.Lower(), ZoneOf: pr.zoneOf}, true
	}
	return parser, false
}

// reverseNameOf returns the name of an address that was typed as a name in a reverse zone, and any
// other text unchanged. An address of another network adds an error to the parser.
func reverseNameOf(parser *zonefile.TypedParser, typed string) string {
	addr, err := netip.ParseAddr(strings.TrimSpace(typed))
	if err != nil || !parser.Zone.IsReverse() {
		return typed
	}

	// In in-addr.arpa itself and below ip6.arpa, four numbers are an ordinary relative name.
	if addr.Is4() && !parser.Zone.Parent().In(record.MustName("in-addr.arpa.")) {
		return typed
	}

	name, ok := reverse.NameIn(parser.Zone, addr)
	if !ok {
		text := fmt.Sprintf("the address %s does not belong to the zone %s; use the reverse zone of its network", addr, parser.Zone)
		parser.Errors = append(parser.Errors, zonefile.Problem{Field: "name", Text: text})
		return typed
	}
	return name.String()
}

// parseTypedZone parses the name of a zone. A network stands for its reverse zone.
func parseTypedZone(text string) (record.Name, error) {
	name, err := zoneload.ZoneText(text)
	if err != nil {
		return "", err
	}
	return zonefile.ParseName(name)
}

func (pr *parseResult) addProblems(parser *zonefile.TypedParser, index *int) {
	pr.Errors = appendProblems(pr.Errors, parser.Errors, index)
	pr.Warnings = appendProblems(pr.Warnings, parser.Warnings, index)
}

func appendProblems(list []inputProblem, problems []zonefile.Problem, index *int) []inputProblem {
	for _, p := range problems {
		problem := inputProblem{Record: index, Field: p.Field, Line: p.Line, Column: p.Column, Text: p.Text}
		if part := p.Part - 1; part >= 0 {
			problem.Part = &part
		}
		list = append(list, problem)
	}
	return list
}

func newParsedRecord(view store.Reader, zone record.Name, rr *zonefile.Typed) parsedRecord {
	out := parsedRecord{Zone: zone.String(), View: rr.View, Line: rr.Line, Explicit: rr.Explicit}
	if rr.Name != "" {
		out.Name = rr.Name.String()
		out.ReadableName = zonefile.ReadableName(rr.Name)

		storedType := rr.Type
		if rr.View != "" {
			storedType = record.TypeView
		}
		out.ReadOnly = endpoint.IsReadOnly(view, zone, rr.Name, storedType)
	}

	if rr.HasTTL {
		out.TTL = &rr.TTL
	}

	switch {
	case !rr.HasData:
	case rr.Type == record.Nothing:
		out.Type = record.NothingText
	default:
		out.Type = zonefile.TypeString(rr.Type)
		out.Meaning = zonefile.MailMeaning(rr.Name, rr.Type, rr.Data)
		out.Data = zonefile.FormatRData(rr.Type, rr.Data)
		out.ReadableData = zonefile.ReadableRData(rr.Type, rr.Data)
		out.Parts = zonefile.SplitParts(rr.Type, out.ReadableData)
		if targets := zonefile.Targets(rr.Type, rr.Data); len(targets) > 0 {
			out.Target = targets[0].String()
		}
	}
	return out
}
