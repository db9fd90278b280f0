package api

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// replacementList collects the changes of RRsets that a replacement needs.
type replacementList struct {
	*replacement
	view            store.Reader
	now             time.Time
	owner           record.OwnerID // whose records are included
	overridesOwners bool
	keepsOwners     bool // each record is replaced in the name of its owner

	rrsets []client.Replacement
}

// getReplacements lists the steps of a replacement, without changing anything.
func getReplacements(c *endpoint.Call) error {
	q := c.R.URL.Query()
	r, err := newReplacement(q.Get("old"), q.Get("new"))
	if err != nil {
		return err
	}
	search := &rrsetSearch{match: r.matches, isFiltered: true, details: true}
	if search.limit, err = rowLimit(c); err != nil {
		return err
	}

	options, err := c.ChangeOptions()
	if err != nil {
		return err
	}
	list := replacementList{
		replacement: r, now: c.Admin.AgreedTime(), overridesOwners: options.Overrides()&record.OverrideOwners != 0,
		keepsOwners: endpoint.IsSet(c.R, "keep_owners"), rrsets: []client.Replacement{},
	}
	if list.owner, err = c.Caller.ResolveOwner(options.Owner); err != nil {
		return endpoint.Invalidf("%v", err)
	}

	if list.view, err = openCurrentView(c); err != nil {
		return err
	}
	defer list.view.Close()

	if text := q.Get("zone"); text != "" {
		if search.zone, err = zonefile.ParseName(text); err != nil {
			return endpoint.InvalidField("zone", "%v", err)
		}
		if _, ok := record.ZoneAt(list.view, search.zone); !ok {
			return endpoint.ZoneNotFound(search.zone)
		}
	}

	var invalid error
	next, err := search.searchZones(c, list.view, func(z record.Zone, row endpoint.RRset) {
		invalid = cmp.Or(invalid, list.add(z, &row))
	})
	if err := cmp.Or(err, invalid); err != nil {
		return err
	}

	page := client.ReplacementPage{RRsets: list.rrsets, Next: next}
	if next == "" {
		page.Disabled = list.countDisabled(search.zone)
	}
	return c.WriteJSON(http.StatusOK, page)
}

// countDisabled returns the number of disabled records that match, in one zone or, for "", in all.
func (l *replacementList) countDisabled(only record.Name) (count int) {
	for z := range l.view.Zones() {
		if only != "" && !z.Apex.Equal(only) {
			continue
		}
		for set := range l.view.Annotations(z.Apex, "") {
			for _, data := range set.Annotation.Disabled {
				if _, matches := l.replaceData(set.Type, data); matches {
					count++
				}
			}
		}
	}
	return count
}

// replacedRecord is the data of a record before and after a replacement.
type replacedRecord struct {
	old, new  []byte
	ownership record.Ownership // of old
}

// add adds the change of an RRset that the search has found, and the reason for records that stay.
func (l *replacementList) add(z record.Zone, row *endpoint.RRset) error {
	name, t, err := parseOwnerAndType(row.Name, row.Type)
	if err != nil {
		return err
	}
	set := operator.ReadRRset(l.view, z, name, t)
	classes := record.NewClassifier(l.view, z.Apex)

	var replaced []replacedRecord
	var skipped string
	for _, data := range set.Data {
		ownership := set.Ownerships.Of(t, data)
		ownership.RData = data
		text, ok := l.replaceData(t, data)
		if !ok || classes.ClassOf(name, t, ownership) == record.ClassGenerated {
			continue
		}
		if reason := l.obstacle(z, &set, row, ownership); reason != "" {
			skipped = reason
			continue
		}

		next, err := parseReplaced(z.Apex, &set, data, text)
		if err != nil {
			return endpoint.Invalidf("%s %s: the new data %q is invalid: %v", row.Name, row.Type, phrase.Truncate(text), err)
		}
		if !bytes.Equal(next, data) {
			replaced = append(replaced, replacedRecord{data, next, ownership})
		}
	}

	entry := client.Replacement{Zone: z.Apex.String(), Name: row.Name, Type: row.Type}
	switch {
	case len(replaced) == 0:
	case l.keepsOwners && !endpoint.IsLimited(l.view, z.Apex): // a limited caller is the owner
		l.addForEachOwner(entry, set, replaced)
	default:
		l.addForCaller(entry, &set, replaced)
	}
	if skipped != "" {
		entry.Skipped = skipped
		l.rrsets = append(l.rrsets, entry)
	}
	return nil
}

// addForCaller adds the change of an RRset as one entry. Records of other owners lose these.
func (l *replacementList) addForCaller(entry client.Replacement, set *operator.StoredRRset, replaced []replacedRecord) {
	for _, r := range replaced {
		owner := r.ownership.Owner
		if owner == l.owner {
			entry.Owner = owner
		}
		if l.overridesOwners && r.ownership.Excludes(l.owner) && !slices.Contains(entry.LostOwners, owner) {
			entry.LostOwners = append(entry.LostOwners, owner)
		}
	}

	entry.Version = set.Version()
	l.rrsets = append(l.rrsets, l.withSteps(entry, set, replaced))
}

// addForEachOwner adds one entry for each owner of the records, in the order of their names, since a
// change has only one writer.
func (l *replacementList) addForEachOwner(entry client.Replacement, set operator.StoredRRset, replaced []replacedRecord) {
	byOwner := map[record.OwnerID][]replacedRecord{}
	for _, r := range replaced {
		byOwner[r.ownership.Owner] = append(byOwner[r.ownership.Owner], r)
	}

	entry.Version = set.Version()
	for _, owner := range slices.Sorted(maps.Keys(byOwner)) {
		entry.Owner = owner
		l.rrsets = append(l.rrsets, l.withSteps(entry, &set, byOwner[owner]))

		// The next version is unknown, since it depends on the time at which leases start.
		olds, news := oldAndNewData(byOwner[owner])
		set.Data = append(withoutData(set.Data, slices.Concat(olds, news)), news...)
		slices.SortFunc(set.Data, func(a, b []byte) int { return record.CompareRData(set.Type, a, b) })
		entry.Version = ""
		entry.Records = set.Format().Records
	}
}

// oldAndNewData returns the data before and after a replacement, by which two records may become equal.
func oldAndNewData(replaced []replacedRecord) (olds, news [][]byte) {
	for _, r := range replaced {
		olds = append(olds, r.old)
		news = append(news, r.new)
	}
	slices.SortFunc(news, bytes.Compare)
	return olds, slices.CompactFunc(news, bytes.Equal)
}

// replaceData returns the text of a record after the replacement, without its view, and whether it matches.
func (l *replacementList) replaceData(t record.Type, data []byte) (string, bool) {
	if v, ok := record.SplitInView(data); ok && t == record.TypeView {
		if v.Type == record.Nothing {
			return "", false
		}
		t = v.Type
		data = v.RData
	}

	// Users may type an internationalized name in either form.
	if text, ok := l.apply(zonefile.ReadableRData(t, data)); ok {
		return text, true
	}
	return l.apply(zonefile.FormatRData(t, data))
}

// parseReplaced returns the new data of a record, as a form of the web interface would parse its text.
func parseReplaced(apex record.Name, set *operator.StoredRRset, old []byte, text string) ([]byte, error) {
	fields := zonefile.Fields{Name: set.Name.String(), Type: zonefile.TypeString(set.Type), Data: text}
	v, isInView := record.SplitInView(old)
	isInView = isInView && set.Type == record.TypeView
	if isInView {
		fields.Type = zonefile.TypeString(v.Type)
	}

	parser := zonefile.TypedParser{Zone: apex.Lower()}
	rr := parser.ParseFields(fields)
	if !rr.HasData {
		return nil, errors.New(parser.Errors[len(parser.Errors)-1].Text)
	}
	if !isInView {
		return rr.Data, nil
	}

	v.RData = rr.Data
	return v.AppendBinary(nil), nil
}

// obstacle returns the reason why a record stays as it is, or "".
func (l *replacementList) obstacle(z record.Zone, set *operator.StoredRRset, row *endpoint.RRset, ownership record.Ownership) string {
	isLimited := endpoint.IsLimited(l.view, z.Apex) // the view then has no records of others
	switch {
	case l.view.ZoneSetting(z.Apex, record.ZoneSecondary) != nil:
		return "secondary zone"
	case diagnose.IsSignedElsewhere(endpoint.Unrestricted(l.view), z):
		return "signed by another server"
	case set.Type == record.TypeSOA:
		return "SOA record; `eider zone mname` changes its name server, and `eider zone edit` its other fields"
	case row.ReadOnly:
		return "no access rule allows the change"
	case isLimited && ownership.Expires != 0:
		return "leased record"
	case isLimited || l.overridesOwners || !ownership.Excludes(l.owner):
	case ownership.Owner == record.OwnerNodes:
		return "address of a node, which the cluster maintains"
	case !l.keepsOwners:
		return fmt.Sprintf("owned by %s; use --keep-owners", ownership.Owner)
	}
	return ""
}

// withSteps returns the entry of an RRset with its difference and the steps of a transaction. These keep
// its TTL, comments and leases.
func (l *replacementList) withSteps(entry client.Replacement, set *operator.StoredRRset, replaced []replacedRecord) client.Replacement {
	// A record may become equal to one that the RRset has already.
	olds, news := oldAndNewData(replaced)
	removed := withoutData(olds, news)
	added := withoutData(news, set.Data)

	step := func(do string, records [][]byte) client.Step {
		s := client.Step{Do: do, Zone: entry.Zone, Name: entry.Name, Type: entry.Type}
		for _, data := range records {
			s.Records = append(s.Records, zonefile.FormatRData(set.Type, data))
		}
		return s
	}

	// Removing the last record would also remove the TTL and the comments.
	if len(replaced) == len(set.Data) {
		entry.Ops = append(entry.Ops, step("replace", news))
	} else {
		for _, s := range []client.Step{step("remove", removed), step("add", added)} {
			if len(s.Records) > 0 {
				entry.Ops = append(entry.Ops, s)
			}
		}
	}

	for _, r := range replaced {
		if lease := l.leaseOf(set, &r); lease != "" {
			leased := step("add", [][]byte{r.new})
			leased.Expires = lease
			entry.Ops = append(entry.Ops, leased)
		}
	}

	entry.Diff = slices.Concat(diffLinesOf("-", set.RRset, removed), diffLinesOf("+", set.RRset, added))
	entry.Warnings = diagnose.StalePTRWarnings(l.view, record.RRset{Name: set.Name, Type: set.Type, Data: removed})
	return entry
}

// leaseOf returns the lease that a step must give the new record, or "" if it needs none.
func (l *replacementList) leaseOf(set *operator.StoredRRset, r *replacedRecord) string {
	isLeased := r.ownership.Expires != 0
	exists := record.HasRData(set.Type, set.Data, r.new)
	switch {
	case isLeased && !exists:
		return fmt.Sprintf("%ds", max(r.ownership.Expires-l.now.Unix(), 1))
	case !isLeased && set.Ownerships.Of(set.Type, r.new).Expires != 0: // otherwise a permanent record would end with the lease of another
		return permanent
	}
	return ""
}

// withoutData returns the records of a list that others lacks.
func withoutData(list, others [][]byte) [][]byte {
	isOther := make(map[string]bool, len(others))
	for _, data := range others {
		isOther[string(data)] = true
	}
	return slices.DeleteFunc(slices.Clone(list), func(data []byte) bool { return isOther[string(data)] })
}

func diffLinesOf(sign string, set record.RRset, data [][]byte) (lines []history.DiffLine) {
	set.Data = data
	set.Sigs = nil
	for r := range history.RecordsOf(set, func(record.Type) bool { return true }) {
		lines = append(lines, history.DiffLine{Sign: sign, Record: r})
	}
	return lines
}
