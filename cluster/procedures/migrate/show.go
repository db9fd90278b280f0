package migrate

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// maxShown is the maximum length of a list in Show. WriteJSON has no limit.
const maxShown = 20

// InvalidZones returns the number of zones that cannot be imported.
func (im *Importer) InvalidZones() (n int) {
	for i := range im.tasks {
		if im.tasks[i].err != nil {
			n++
		}
	}
	return n
}

// Show writes the plan as human-readable text.
func (im *Importer) Show(w io.Writer) {
	im.showZones(w)
	im.showOldServer(w)
	im.showKeys(w)
	im.showKeytab(w)
	im.showRules(w)
	im.showViews(w)
	im.showDefaults(w)
	im.showRemarks(w)

	if im.blocker != nil {
		fmt.Fprintf(w, "\nThe import cannot run yet: %v\n", im.blocker)
	}
}

func (im *Importer) showZones(w io.Writer) {
	var created, existing, signed, invalid, following, staying []string
	records := 0
	for i := range im.tasks {
		task := &im.tasks[i]
		if task.follows {
			following = append(following, task.zone.Apex.String())
		} else if task.staysBecause != "" {
			staying = append(staying, fmt.Sprintf("%s: %s", task.zone.Apex, task.staysBecause))
		}

		switch {
		case task.completesSigning:
			signed = append(signed, fmt.Sprintf("%s with %s%s",
				task.zone.Apex, phrase.Count(len(task.keys), "existing key"), task.describeKeptKeys()))
		case task.exists && task.follows: // it is listed as following
		case task.exists:
			existing = append(existing, fmt.Sprintf("%s serial %d", task.zone.Apex, task.serial))
		case task.err != nil:
			invalid = append(invalid, fmt.Sprintf("%s: %s", task.zone.Apex, task.err))
		default:
			records += task.Records
			created = append(created, task.describe(im.Without))
		}
	}

	fmt.Fprintf(w, "From %s: %s, %s.\n", im.Plan.Server, phrase.Count(len(created), "zone"), phrase.Count(records, "record"))
	showList(w, "Zones to create", created)
	showList(w, "Existing zones (unchanged)", existing)
	showList(w, "Existing zones to sign", signed)
	showList(w, "Zones that cannot be imported", invalid)
	showList(w, "Zones that will follow "+im.Follow.String(), following)
	showList(w, "Zones that --follow skips", staying)
}

func (im *Importer) showKeys(w io.Writer) {
	var keys, same, conflicting []string
	for _, k := range im.keys {
		text := k.key.Name.String()
		switch {
		case k.conflicts:
			conflicting = append(conflicting, text+"; run `eider key remove` first, or rename one of the keys")
		case k.exists:
			same = append(same, text)
		default:
			keys = append(keys, text+" "+k.key.Algorithm)
		}
	}

	showList(w, "TSIG keys to add", keys)
	showList(w, "Existing TSIG keys (unchanged)", same)
	showList(w, "Existing TSIG keys with a different secret (unchanged; their access rules are skipped)", conflicting)
}

func (im *Importer) showRules(w io.Writer) {
	var rules []string
	for i := range im.rules {
		r := im.rules[i]
		others := len(r.Zones) - maxShownZones
		if others > 0 {
			r = r.WithZones(r.Zones[:maxShownZones]...)
		}

		text := audit.RuleText(&r)
		if others > 0 {
			text += " (and " + phrase.Count(others, "other zone") + ")"
		}
		if deniesQueries(im.rules[i]) {
			text += "  # denies all queries"
		}
		if except := plan.ExceptAddresses(im.rules[i].Prefixes); except != "" {
			text += "  # all except " + except
		}
		rules = append(rules, text)
	}

	showList(w, "Access rules to add (--zone '*' means all zones, including future ones)", rules)
	if im.existingRules > 0 {
		fmt.Fprintf(w, "Existing access rules (unchanged): %d\n", im.existingRules)
	}
}

func (im *Importer) showViews(w io.Writer) {
	var views, old []string
	for i := range im.views {
		if v := &im.views[i]; v.exists {
			old = append(old, v.Name)
		} else {
			views = append(views, v.String())
		}
	}

	showList(w, "Views to create, with their clients", views)
	showList(w, "Existing views (unchanged)", old)
}

// showOldServer writes what the old server contradicts or has not confirmed, and what prevents a promotion.
func (im *Importer) showOldServer(w io.Writer) {
	var differing, unpromotable, reasons []string
	unconfirmed := make(map[string][]string) // zones by reason

	for i := range im.tasks {
		task := &im.tasks[i]
		zone := task.zone.Apex.String()

		for _, difference := range task.differences {
			differing = append(differing, zone+": "+difference)
		}
		if task.zone.Unpromotable != "" && task.err == nil {
			unpromotable = append(unpromotable, zone+": "+task.zone.Unpromotable)
		}

		reason := task.unconfirmedBecause()
		if reason == "" {
			continue
		}
		if unconfirmed[reason] == nil {
			reasons = append(reasons, reason)
		}
		unconfirmed[reason] = append(unconfirmed[reason], zone)
	}

	showList(w, "Differences between the files and "+cmp.Or(im.OldServer, "the old server"), differing)
	showList(w, "Zones that `zone promote` will refuse", unpromotable)
	if len(unpromotable) > 0 {
		fmt.Fprint(w, "      instead: to promote such a zone without a comparison, `eider zone set ZONE primaries=`\n")
	}

	if len(reasons) > 0 {
		fmt.Fprint(w, "\nUnconfirmed by the old server, so only the files determine serials and keys:\n")
	}
	for _, reason := range reasons {
		zones := unconfirmed[reason]
		text := strings.Join(zones[:min(len(zones), maxShownZones)], ", ")
		if others := len(zones) - maxShownZones; others > 0 {
			text += " and " + phrase.Count(others, "other zone")
		}
		fmt.Fprintf(w, "   %s\n", sanitize(text+": "+reason))
	}
}

// unconfirmedBecause returns the reason why the old server has not confirmed the files that are imported.
func (t *task) unconfirmedBecause() string {
	isImported := t.err == nil && (!t.exists || t.completesSigning)
	if !isImported {
		return ""
	}
	return t.unconfirmed
}

// maxShownZones is the maximum number of zones in one line of the plan. WriteJSON lists all.
const maxShownZones = 3

// deniesQueries reports whether r is plan.DenyQueries.
func deniesQueries(r access.Rule) bool {
	return r.Allow == access.Query && r.Key == "" && slices.Equal(r.Prefixes, plan.DenyQueries().Prefixes)
}

// describe formats a new zone and its denied operations. without are the operations whose rules are
// not imported.
func (t *task) describe(without access.Operation) string {
	suffix := ""
	if n := len(t.keys); n > 0 {
		suffix = fmt.Sprintf(", signed with %s", phrase.Count(n, "existing key")) + t.describeKeptKeys()
	}

	closed := t.zone.Closed
	if slices.ContainsFunc(t.zone.Rules, deniesQueries) {
		closed |= access.Query
	}
	closed &^= without & access.Query
	if closed != 0 { // queries are allowed by default
		suffix += "; denied to all clients: " + strings.Join(closed.Names(), ", ")
	}

	if t.zone.Secondary() {
		return fmt.Sprintf("%s secondary %s", t.zone.Apex, strings.Join(t.zone.Settings, " ")) + suffix
	}

	text := fmt.Sprintf("%s serial %d, %s from %s", t.zone.Apex, t.Serial, phrase.Count(t.Records, "record"), t.zone.Source())
	if t.merged != nil {
		text += t.merged.summary()
	}
	if len(t.zone.Settings) > 0 {
		text += ", " + strings.Join(t.zone.Settings, " ")
	}
	if n := len(t.zone.Annotations); n > 0 {
		text += fmt.Sprintf(", %s with comments or disabled records", phrase.Count(n, "RRset"))
	}
	switch {
	case t.zone.Unsigned:
		text += ", without signatures"
	case t.Signed && t.keys == nil:
		text += ", presigned, first signature expires on " + t.Until.UTC().Format(time.DateOnly) + " UTC"
	}
	return text + suffix
}

func showList(w io.Writer, title string, lines []string) {
	if len(lines) == 0 {
		return
	}
	fmt.Fprintf(w, "\n%s: %d\n", title, len(lines))
	for _, l := range lines[:min(len(lines), maxShown)] {
		fmt.Fprintf(w, "   %s\n", sanitize(l))
	}
	if more := len(lines) - maxShown; more > 0 {
		fmt.Fprintf(w, "%s; --json lists all\n", phrase.AndMore("   ", more))
	}
}

// remarkGroup stands for remarks that differ only in their location and their zone.
type remarkGroup struct {
	plan.Remark // the first of them
	places      map[plan.Location]bool
	zones       map[string]bool
}

// groupRemarks returns the groups in the order of their first remarks.
func groupRemarks(remarks []plan.Remark) []*remarkGroup {
	var groups []*remarkGroup
	index := make(map[plan.Remark]*remarkGroup)
	for _, r := range remarks {
		key := r
		key.At = plan.Location{}
		key.Concerns = ""
		if index[key] == nil {
			index[key] = &remarkGroup{Remark: r, places: map[plan.Location]bool{}, zones: map[string]bool{}}
			groups = append(groups, index[key])
		}
		index[key].places[r.At] = true
		index[key].zones[r.Concerns] = true
	}

	for _, g := range groups {
		g.Remark = withZoneNames(g.Remark, slices.Sorted(maps.Keys(g.zones)))
	}
	return groups
}

// withZoneNames returns a remark whose texts name its operations, and the zones that it concerns.
func withZoneNames(r plan.Remark, zones []string) plan.Remark {
	if r.Concerns == "" {
		return r
	}

	list := phrase.ListFirst(zones, maxShown, " ")
	if len(zones) > maxShown {
		list += "; --json lists all"
	} else {
		r.Instead = strings.ReplaceAll(r.Instead, "ZONES", suggest.Word(strings.Join(zones, ",")))
	}
	r.What += fmt.Sprintf(" (%s: %s)", r.Operations, list)
	return r
}

// showRemarks writes the remarks and groups those that differ only in their location and their zone.
func (im *Importer) showRemarks(w io.Writer) {
	groups := groupRemarks(im.Plan.Remarks)
	for _, lost := range [2]bool{true, false} {
		title := "Differences in behavior"
		if lost {
			title = "NOT imported"
		}

		var order []string // distinct values of Instead
		lines := make(map[string][]string)
		n := 0
		for _, g := range groups {
			if g.Lost != lost {
				continue
			}
			n++
			text := fmt.Sprintf("%s: %s", g.At, g.What)
			if more := len(g.places) - 1; more > 0 {
				text = fmt.Sprintf("%s and %s: %s", g.At, phrase.Count(more, "more place"), g.What)
			}
			if lines[g.Instead] == nil {
				order = append(order, g.Instead)
			}
			lines[g.Instead] = append(lines[g.Instead], text)
		}

		if n > 0 {
			fmt.Fprintf(w, "\n%s: %d\n", title, n)
		}
		for _, instead := range order {
			for _, l := range lines[instead] { // never truncated
				fmt.Fprintf(w, "   %s\n", sanitize(l))
			}
			if instead != "" {
				fmt.Fprintf(w, "      instead: %s\n", sanitize(instead))
			}
		}
	}
}

// sanitize replaces control characters, so that a configuration cannot control the terminal.
func sanitize(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || (r >= 0x7f && r < 0xa0) {
			return '?'
		}
		return r
	}, s)
}

// zoneJSON is a zone in the output of WriteJSON.
type zoneJSON struct {
	Zone     string        `json:"zone"`
	At       plan.Location `json:"at"`
	State    string        `json:"state"` // make, here, bad
	Serial   uint32        `json:"serial"`
	Records  int           `json:"records,omitempty"`
	Settings []string      `json:"settings,omitempty"`
	Signed   bool          `json:"signed,omitempty"`
	Reason   string        `json:"reason,omitempty"`
	Follows  bool          `json:"follows,omitempty"`
	Stays    string        `json:"not_following,omitempty"` // the reason

	Differences  []string `json:"differences,omitempty"`    // between the files and the old server
	Unconfirmed  string   `json:"unconfirmed,omitempty"`    // the reason why the old server has not confirmed the files
	Unpromotable string   `json:"not_promotable,omitempty"` // the reason
	SignsNow     bool     `json:"to_sign,omitempty"`        // the existing zone gets its keys
}

// WriteJSON writes the plan as one JSON object per line: zones, keys, keytab entries, views, rules
// and remarks.
func (im *Importer) WriteJSON(w io.Writer) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)

	for i := range im.tasks {
		if err := enc.Encode(im.tasks[i].toJSON()); err != nil {
			return err
		}
	}

	for _, k := range im.keys {
		err := enc.Encode(map[string]any{
			"key":          k.key.Name.String(),
			"algorithm":    k.key.Algorithm,
			"at":           k.key.At,
			"here":         k.exists,
			"other_secret": k.conflicts,
		})
		if err != nil {
			return err
		}
	}

	for _, k := range im.keytab {
		err := enc.Encode(map[string]any{
			"keytab":           k.Principal,
			"kvno":             k.Version,
			"encryption_types": k.Types,
			"at":               im.Plan.Keytab.At,
			"here":             k.exists,
		})
		if err != nil {
			return err
		}
	}

	if im.blocker != nil {
		if err := enc.Encode(map[string]any{"lacks": im.blocker.Error()}); err != nil {
			return err
		}
	}

	for i := range im.views {
		v := &im.views[i]
		entry := map[string]any{"view": v.Name, "prefixes": v.Prefixes, "here": v.exists}
		if len(v.Keys) > 0 {
			entry["keys"] = v.Keys
		}
		err := enc.Encode(entry)
		if err != nil {
			return err
		}
	}

	if im.defaults != nil {
		if err := enc.Encode(map[string]any{"template": im.defaults}); err != nil {
			return err
		}
	}

	for i := range im.rules {
		if err := enc.Encode(map[string]any{"rule": &im.rules[i]}); err != nil {
			return err
		}
	}

	for _, r := range im.Plan.Remarks {
		if err := enc.Encode(map[string]any{"remark": withZoneNames(r, []string{r.Concerns})}); err != nil {
			return err
		}
	}
	return nil
}

func (t *task) toJSON() zoneJSON {
	j := zoneJSON{
		Zone:     t.zone.Apex.String(),
		At:       t.zone.At,
		State:    "make",
		Serial:   t.Serial,
		Records:  t.Records,
		Settings: t.zone.Settings,
		Signed:   (t.Signed || t.dropsSignatures) && !t.zone.Unsigned,
		Follows:  t.follows,
		Stays:    t.staysBecause,

		Differences:  t.differences,
		Unconfirmed:  t.unconfirmedBecause(),
		Unpromotable: t.zone.Unpromotable,
		SignsNow:     t.completesSigning,
	}

	if t.exists {
		j.State = "here"
		j.Serial = t.serial
	} else if t.err != nil {
		j.State = "bad"
		j.Reason = t.err.Error()
	}
	return j
}
