package client

import (
	"github.com/eider-dns/eider/cluster/effects"
	"github.com/eider-dns/eider/cluster/history"
)

// Transaction is a list of steps that are applied completely or not at all.
type Transaction struct {
	Ops []Step `json:"ops"`
}

// Step is one operation of a Transaction. Unused members are omitted, since older nodes reject
// those that they do not know.
type Step struct {
	Do      string   `json:"do"`               // for example add, replace, remove or comment
	Zone    string   `json:"zone,omitzero"`    // of the RRset; empty: the closest one
	Expires string   `json:"expires,omitzero"` // add, replace: lease of these records, such as 8h, or never
	Name    string   `json:"name"`
	Type    string   `json:"type,omitzero"`
	TTL     *uint32  `json:"ttl,omitzero"` // seconds
	Records []string `json:"records,omitzero"`
	Force   bool     `json:"force,omitzero"` // delete-zone: even if the parent zone may have a DS record for it

	Servers  []string          `json:"servers,omitzero"`  // create-zone: name servers; empty: from the template, or ns1 below the apex
	Template string            `json:"template,omitzero"` // create-zone: name of the template
	Comments []string          `json:"comments,omitzero"` // comment: all comments of the RRset; empty: removes them
	Settings map[string]string `json:"settings,omitzero"` // set-zone, create-zone: as in `eider zone set`; an empty value removes a setting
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
	effects.Report    // of a dry run; other results only have warnings

	Secondaries *SecondaryStatus `json:"secondaries,omitempty"` // with wait=secondaries

	Change uint64 `json:"change,omitempty"` // number for `eider undo`
}

// ZoneSerial is the current serial of a zone.
type ZoneSerial struct {
	Zone   string `json:"zone"`
	Serial uint32 `json:"serial"`
}
