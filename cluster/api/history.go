package api

import (
	"net/http"
	"strconv"

	"github.com/eider-dns/eider/cluster/admin/timeline"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// changesPage is a page of the change history, newest first.
type changesPage struct {
	Changes []history.ChangeEntry `json:"changes"`
	Next    uint64                `json:"next,omitempty"` // value of `before` for the next page; 0 on the last page

	history.ShortHistory // for the period that ends with this page
}

var changesParameters = []endpoint.Parameter{
	{"before", "only changes before this log index: the `next` of the previous page"},
	{"limit", "approximate number of changes, 200 by default, at most 10000"},
	{"since", "only changes since this time, for example 2026-12-20T03:00:00Z"},
	{"until", "only changes before this time"},
	{"name", "only changes of this owner name, for example www.example.org; includes loading and deleting its zone"},
	{"type", "only changes of this record type, for example MX"},
	{"by", "only changes whose author or owner contains this text"},
	{"no_routine", "1: omit routine changes: all DNS UPDATEs, ends of leases and automatic PTR records"},
	{"diff", "1: include all removed and added records"},
	{"brief", "1: include them only for changes of up to four records"},
	{"all", "1: include the changes of settings, access and members that the role may see, as entries with `event`"},
}

// maxBriefRecords is the number of records up to which the parameter brief includes those of a change.
const maxBriefRecords = 4

// uintParam returns a numeric query parameter, or 0 if it is missing.
func uintParam(c *endpoint.Call, name string, bits int) (uint64, error) {
	text := c.R.URL.Query().Get(name)
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(text, 10, bits)
	if err != nil {
		return 0, endpoint.Invalidf("%s: invalid number %.40q; expected 0 to %d", name, text, uint64(1)<<bits-1)
	}
	return n, nil
}

func getChanges(c *endpoint.Call) error { return listChanges(c, "") }

func getHistory(c *endpoint.Call) error {
	apex, err := endpoint.ParseZoneID(c.R.PathValue("zone"))
	if err != nil {
		return err
	}
	return listChanges(c, apex)
}

// listChanges responds with the last changes of a zone, or of all zones.
func listChanges(c *endpoint.Call, apex record.Name) error {
	limit, err := rowLimit(c)
	if err != nil {
		return err
	}

	f, err := client.ParseChangesFilter(c.R.URL.Query())
	if err != nil {
		return endpoint.Invalidf("%v", err)
	}
	if f.Before, err = uintParam(c, "before", 63); err != nil {
		return err
	}

	if apex != "" {
		f.Zone = apex
	}
	isBrief := !f.Diff && endpoint.IsSet(c.R, "brief")
	f.Diff = f.Diff || isBrief

	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()

	all, err := timeline.List(view, f, c.Caller.Role)
	if err != nil {
		return endpoint.NotFoundf("%v", err)
	}

	out := changesPage{Changes: []history.ChangeEntry{}}
	lines := 0
	last := uint64(0) // index of the last change on the page
	for e := range all {
		isFull := len(out.Changes) >= limit || lines > maxPageScan
		if isFull && e.Index != last { // do not split the changes of a log entry
			out.Next = last
			f.Since = out.Changes[len(out.Changes)-1].Time
			break
		}
		last = e.Index

		e.Automatic = timeline.IsAutomatic(&e)
		if isBrief && e.Added+e.Removed+len(e.Attributes) > maxBriefRecords {
			e.Changes = nil
			e.Attributes = nil
		}
		endpoint.HideOthersAttributes(view, &e)
		endpoint.HideClosedNames(view, &e, false)
		lines += len(e.Changes) + len(e.Attributes)
		out.Changes = append(out.Changes, e)
	}

	out.ShortHistory = f.ShortHistory(endpoint.Unrestricted(view), func(zone record.Name, index uint64) bool {
		return isHistoryVisible(view, zone) && !endpoint.IsOfFormerZone(view, zone, index)
	})
	return c.WriteJSON(http.StatusOK, out)
}

func isHistoryVisible(view store.Reader, apex record.Name) bool {
	return endpoint.IsZoneVisible(view, apex) && !endpoint.IsNarrow(view, apex)
}

func getDiff(c *endpoint.Call) error {
	from, err := uintParam(c, "from", 32)
	if err != nil {
		return err
	}
	to, err := uintParam(c, "to", 32)
	if err != nil {
		return err
	}

	view, z, err := c.OpenZone()
	if err != nil {
		return err
	}
	defer view.Close()
	if err := c.CheckUnlimited(view, z.Apex, "compare serials"); err != nil {
		return err
	}

	q := c.R.URL.Query()
	if q.Get("from") == "" {
		return endpoint.Invalidf("from: missing serial; the current serial is %d", z.Serial)
	}
	if q.Get("to") == "" {
		to = uint64(z.Serial)
	}
	if err := endpoint.CheckOwnSerials(view, z.Apex, uint32(from), uint32(to)); err != nil {
		return err
	}

	diff, err := history.Between(endpoint.Unrestricted(view), z, uint32(from), uint32(to))
	if err != nil {
		return endpoint.Invalidf("%v", err)
	}

	endpoint.HideClosedNames(view, &diff, true)
	endpoint.VisibilityOf(view).Entry(&diff)
	return c.WriteJSON(http.StatusOK, diff)
}

func getDeleted(c *endpoint.Call, view store.Reader) error {
	out := endpoint.JSONArray{Call: c}
	for z := range history.DeletedZones(view) {
		if !out.Add(z) {
			return nil
		}
	}
	return out.Finish("")
}

func postUndelete(c *endpoint.Call) error {
	serial, err := uintParam(c, "serial", 32)
	if err != nil {
		return err
	}
	apex, err := endpoint.ParseZoneID(c.R.PathValue("zone"))
	if err != nil {
		return err
	}
	undelete := record.UndeleteZoneOp(apex, uint32(serial))
	return submitAndRespond(c, apex, record.Change{Ops: []record.Op{undelete}})
}
