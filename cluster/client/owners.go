package client

import (
	"context"
	"net/url"

	"github.com/eider-dns/eider/store/record"
)

// OwnerCount is the number of records that an owner has in a zone.
type OwnerCount struct {
	Zone    string         `json:"zone"`
	Owner   record.OwnerID `json:"owner"` // empty: leased records without an owner
	Records int            `json:"records"`
	Leased  int            `json:"leased"` // records with a lease
}

// OwnerChange gives existing records another owner. It needs Zone, Name or From.
type OwnerChange struct {
	Zone  string `json:"zone,omitempty"`  // only records of this zone
	Name  string `json:"name,omitempty"`  // only records of this name
	Below bool   `json:"below,omitempty"` // include the names below Name
	Type  string `json:"type,omitempty"`  // only records of this type
	From  string `json:"from,omitempty"`  // only records of this owner
	To    string `json:"to"`              // new owner; empty: none

	Start OwnerPosition `json:"start,omitzero"` // Next of the previous result; earlier records are not read again
}

// OwnerPosition is a name in a zone at which an OwnerChange continues.
type OwnerPosition struct {
	Zone string `json:"zone"`
	Name string `json:"name"`
}

// OwnerChangeResult is the result of an OwnerChange.
type OwnerChangeResult struct {
	Status  string `json:"status"` // OK, UNCHANGED
	Index   uint64 `json:"index"`
	Records int    `json:"records"`        // number of records whose owner has changed
	More    bool   `json:"more,omitempty"` // not all records fit into one change; repeat the request

	Next OwnerPosition `json:"next,omitzero"` // with More: the Start of the next request, which may be empty

	Change uint64 `json:"change,omitempty"` // number for `eider undo`
}

// Owners lists the owners of a zone, or of all zones if apex is empty.
func (c *Client) Owners(ctx context.Context, apex record.Name) ([]OwnerCount, error) {
	q := url.Values{}
	if apex != "" {
		q.Set("zone", nameText(apex))
	}
	return RouteOwners.Call(ctx, c, q, NoBody{})
}

// ChangeOwner gives records another owner. force also changes records that have one.
func (c *Client) ChangeOwner(ctx context.Context, change OwnerChange, force bool) (OwnerChangeResult, error) {
	q := url.Values{}
	if force {
		q.Set("force", "1")
	}
	return RouteChangeOwner.Call(ctx, c, q, change)
}
