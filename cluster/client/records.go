package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/zones/dryrun"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// ListRecords returns the records that "NAME" or "NAME TYPE" selects, each as "NAME TTL TYPE DATA". If
// there are none, the list is empty. It reflects all acknowledged changes, unless the node has no leader.
//
// Generated records need their TYPE: those of signing, automatic PTR records, and the addresses of a POOL
// or ALIAS. Records of views have the type VIEW. Disabled records are not listed.
func (c *Client) ListRecords(ctx context.Context, selector string) ([]string, error) {
	set, err := parseSelector(selector)
	if err != nil {
		return nil, err
	}
	if len(set.Records) > 0 {
		return nil, fmt.Errorf("cannot list %q: expected NAME or NAME TYPE, without data", selector)
	}
	return c.listSelected(ctx, set)
}

// listSelected reads all pages of the RRsets with the name and type of set. It then adds the records
// that this route omits; see appendStored.
func (c *Client) listSelected(ctx context.Context, set textRRset) ([]string, error) {
	params := url.Values{"name": {set.Name}, "type": {set.Type}}
	var records []string
	isApex := false
	for {
		page, err := RouteRRsets.Call(ctx, c, params, NoBody{})
		if err != nil {
			return nil, asRefusal(err)
		}
		for _, found := range page.RRsets {
			isApex = isApex || found.Type == "SOA"
			for _, data := range found.Records {
				records = append(records, fmt.Sprintf("%s %d %s %s", found.Name, found.TTL, found.Type, data))
			}
		}
		if page.Next == "" {
			break
		}
		params.Set("after", page.Next)
	}

	switch {
	case set.Type != "" && len(records) == 0:
		return c.appendStored(ctx, nil, set.Name, set.Type)
	case set.Type == "" && isApex:
		return c.appendStored(ctx, records, set.Name, "DS")
	}
	return records, nil
}

// appendStored appends an RRset as a Precondition compares it. RouteRRsets omits generated addresses and
// the DS records of an apex, but has made the node catch up.
func (c *Client) appendStored(ctx context.Context, records []string, name, typ string) ([]string, error) {
	_, err := v1Records.call(ctx, c, url.Values{"owner": {name}, "type": {typ}}, func(r history.Record) error {
		records = append(records, fmt.Sprintf("%s %d %s %s", r.Name, r.TTL, r.Type, r.RData))
		return nil
	})
	var response *RequestError
	hasNoZone := errors.As(err, &response) && response.Status == http.StatusNotFound
	if err != nil && !hasNoZone {
		return nil, asRefusal(err)
	}
	return records, nil
}

// AddRecord adds the record "NAME [TTL] TYPE DATA" to an existing zone. Without a TTL, an existing RRset
// keeps its own. If the record exists, the report has the status UNCHANGED. A refusal is a [*RefusedError].
func (c *Client) AddRecord(ctx context.Context, text string, conditions ...Precondition) (ChangeReport, error) {
	set, err := parseRRset([]string{text})
	if err != nil {
		return ChangeReport{}, err
	}
	return c.changeRRset(ctx, "add", set, conditions)
}

// SetRecords creates or replaces an RRset. The records are written as for [Client.AddRecord], and share
// their name, type and TTL. A refusal is a [*RefusedError].
func (c *Client) SetRecords(ctx context.Context, records []string, conditions ...Precondition) (ChangeReport, error) {
	if len(records) == 0 {
		return ChangeReport{}, errors.New("no records to set; use RemoveRecords to remove an RRset")
	}
	set, err := parseRRset(records)
	if err != nil {
		return ChangeReport{}, err
	}
	return c.changeRRset(ctx, "replace", set, conditions)
}

// RemoveRecords removes the RRset "NAME TYPE", or the record "NAME [TTL] TYPE DATA". If it does not exist,
// the report has the status NOT-FOUND. A refusal is a [*RefusedError].
func (c *Client) RemoveRecords(ctx context.Context, selector string, conditions ...Precondition) (ChangeReport, error) {
	set, err := parseSelector(selector)
	switch {
	case err != nil:
		return ChangeReport{}, err
	case set.Type == "":
		return ChangeReport{}, fmt.Errorf("cannot remove %q: expected NAME TYPE or NAME TYPE DATA", selector)
	case len(set.Records) == 0:
		return c.changeRRset(ctx, "delete", set, conditions)
	}
	return c.changeRRset(ctx, "remove", set, conditions)
}

// changeRRset sends a transaction of one step, whose operation is do.
func (c *Client) changeRRset(ctx context.Context, do string, set textRRset, conditions []Precondition) (ChangeReport, error) {
	var body struct {
		Transaction
		Expect []textRRset `json:"expect,omitempty"`
	}
	body.Ops = []Step{{Do: do, Name: set.Name, Type: set.Type, TTL: set.TTL, Records: set.Records}}

	for _, p := range conditions {
		expected, err := p.parse()
		if err != nil {
			return ChangeReport{}, fmt.Errorf("invalid precondition: %w", err)
		}
		body.Expect = append(body.Expect, expected)
	}

	report, err := Call[ChangeReport](ctx, c, RouteTransaction.Method, RouteTransaction.Path, body)
	return report, withOutcome(err)
}

// Precondition is the state that an RRset must have when a change is applied. Otherwise the change is
// refused with [CodePreconditionFailed]. It may concern another RRset than the change. It compares what
// [Client.ListRecords] returns for "NAME TYPE": generated records too, but no disabled ones or those of views.
type Precondition struct {
	selector string
	records  []string
}

// IfAbsent requires that the RRset "NAME TYPE" has no records.
func IfAbsent(selector string) Precondition { return Precondition{selector: selector} }

// IfUnchanged requires that the RRset "NAME TYPE" has exactly these records, in any order. They are
// usually the result of [Client.ListRecords], and may be empty.
func IfUnchanged(selector string, records []string) Precondition {
	return Precondition{selector, slices.Clone(records)}
}

func (p Precondition) parse() (textRRset, error) {
	selected, err := parseSelector(p.selector)
	switch {
	case err != nil:
		return selected, err
	case selected.Type == "" || len(selected.Records) > 0:
		return selected, fmt.Errorf("%q: expected NAME TYPE", p.selector)
	case len(p.records) == 0:
		return selected, nil
	}

	set, err := parseRRset(p.records)
	if err == nil && !set.hasNameAndType(selected.Name, selected.Type) {
		err = fmt.Errorf("%q is not a record of %q", p.records[0], p.selector)
	}
	return set, err
}

// Transaction is a list of steps that are applied completely or not at all.
type Transaction struct {
	Ops []Step `json:"ops"`
}

// Step is one operation of a Transaction. Unused members are omitted, since a node of the previous
// release rejects those that it does not know.
type Step struct {
	Do      string   `json:"do"`               // for example add, replace, remove or comment
	Zone    string   `json:"zone,omitzero"`    // of the RRset; empty: the closest one
	Expires string   `json:"expires,omitzero"` // add, replace: lease of these records, such as 8h, or never
	Name    string   `json:"name"`
	Type    string   `json:"type,omitzero"`
	TTL     *uint32  `json:"ttl,omitzero"` // seconds
	Records []string `json:"records,omitzero"`
	Force   bool     `json:"force,omitzero"` // delete-zone: even if the parent zone may have a DS record for it

	Succeeds *Predecessor `json:"succeeds,omitzero"` // add: the new records get the owner and the lease of this record
	AsNew    bool         `json:"as_new,omitzero"`   // add: records that exist count as new, and lose their owner and lease

	Servers  []string          `json:"servers,omitzero"`  // create-zone: name servers; empty: from the template, or ns1 below the apex
	Template string            `json:"template,omitzero"` // create-zone: name of the template
	Comments []string          `json:"comments,omitzero"` // comment: all comments of the RRset; empty: removes them
	Settings map[string]string `json:"settings,omitzero"` // set-zone, create-zone: as in `eider zone set`; an empty value removes a setting
}

// Predecessor is a record that a Transaction replaces by one with other data, another name or another type.
type Predecessor struct {
	Name   string `json:"name"`
	Type   string `json:"type"`
	Record string `json:"record"`
}

// ChangeReport is the result of a change in the Eider API, or with dry_run the expected result.
type ChangeReport struct {
	Status  string                `json:"status"`            // OK, UNCHANGED, NOT-FOUND
	DryRun  bool                  `json:"dry_run,omitempty"` // the change was not applied
	Index   uint64                `json:"index"`             // log index of the change; with dry_run that of the state it was tested on
	Zones   []ZoneSerial          `json:"zones"`             // changed zones with their new serials
	Diff    []history.ChangeEntry `json:"diff"`              // differences in each zone, if they are in the journal
	Note    string                `json:"note,omitempty"`
	Remark  string                `json:"remark,omitempty"`  // the note without the omissions and without commands
	Serving []string              `json:"serving,omitempty"` // with wait=all: nodes that serve the change
	Behind  []string              `json:"behind,omitempty"`  // nodes that do not serve it yet
	// Steps that address records of other owners were skipped; note describes them.
	Conflict bool `json:"conflict,omitempty"`

	history.Omissions // of an undo or a rollback
	dryrun.Report     // of a dry run; other results only have warnings

	Secondaries *SecondaryStatus `json:"secondaries,omitempty"` // with wait=secondaries

	Change uint64 `json:"change,omitempty"` // number for `eider undo`
}

// ZoneSerial is the current serial of a zone.
type ZoneSerial struct {
	Zone   string `json:"zone"`
	Serial uint32 `json:"serial"`
}

// errView protects the other views of a name: for the Eider API, the records of all views are one RRset.
var errView = errors.New("records of views are not supported here; use SubmitLines and RouteView")

// textRRset is an RRset in the form that the Eider API accepts.
type textRRset struct {
	Name    string   `json:"name"`
	Type    string   `json:"type"` // empty: all types
	TTL     *uint32  `json:"ttl,omitempty"`
	Records []string `json:"records"`
}

func (r *textRRset) hasNameAndType(name, typ string) bool {
	return strings.EqualFold(r.Name, name) && r.Type == typ
}

// parseSelector parses "NAME [[TTL] TYPE [DATA]]". It ignores the TTL.
func parseSelector(text string) (set textRRset, err error) {
	target, err := zonefile.ParseTarget(text)
	if target.Type == record.TypeView {
		err = errView
	}
	if err != nil {
		return set, fmt.Errorf("%q: %w", text, err)
	}

	set.Name = target.Name.String()
	if target.Type != 0 {
		set.Type = zonefile.TypeString(target.Type)
	}
	if target.HasData {
		set.Records = []string{zonefile.FormatRData(target.Type, target.Data)}
	}
	return set, nil
}

// parseRRset parses the records of one RRset.
func parseRRset(records []string) (set textRRset, err error) {
	for i, text := range records {
		rr, err := zonefile.ParseRR(text, zonefile.LineOptions{})
		if rr.Type == record.TypeView {
			err = errView
		}
		if err != nil {
			return set, fmt.Errorf("%q: %w", text, err)
		}

		name := rr.Name.String()
		typ := zonefile.TypeString(rr.Type)
		if i == 0 {
			set.Name = name
			set.Type = typ
		}
		if rr.HasTTL && set.TTL == nil {
			set.TTL = &rr.TTL
		}

		if !set.hasNameAndType(name, typ) || (rr.HasTTL && rr.TTL != *set.TTL) {
			return set, fmt.Errorf("%q: the records of an RRset must have the same name, type and TTL", text)
		}
		set.Records = append(set.Records, zonefile.FormatRData(rr.Type, rr.Data))
	}
	return set, nil
}
