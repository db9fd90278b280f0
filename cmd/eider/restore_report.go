package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/audit"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cmd/eider/internal/statediff"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/slots"
)

// restoreReport is the result of a restore, and the last object of --json.
type restoreReport struct {
	File        string                 `json:"file"`
	Status      string                 `json:"status"`           // OK or ERROR
	Changes     []statediff.Difference `json:"changes,omitzero"` // of a dry run
	NotRestored []omission             `json:"not_restored"`
	UnusedRules []unusedRule           `json:"unused_rules"`
}

// omission is an item of the backup that the cluster lacks after the restore, or has with another
// value.
type omission struct {
	statediff.Difference
	Reason string `json:"reason,omitempty"` // empty if the item should have been restored
}

// unusedRule is an access rule for a key, token or user that does not exist.
type unusedRule struct {
	ID      int    `json:"id"`
	Rule    string `json:"rule"`
	Missing string `json:"missing"` // for example "token certbot"
}

// neverRestored contains the reasons for the kinds of items that no restore brings back.
var neverRestored = map[statediff.Kind]string{
	statediff.Serials:        "the zones get later ones, so that secondaries transfer them",
	statediff.Signatures:     "the cluster renews them, and key rollovers restart their waiting times",
	statediff.Digests:        "they are invalid with a later serial",
	statediff.History:        "it starts again with the restore",
	statediff.DeletedZones:   "to restore one, use --zone NAME",
	statediff.PendingChanges: "their data is restored, and will not be undone",
	statediff.Conflicts:      "they are reported again if they recur",
	statediff.RuleNumbers:    "the rules are the same",
	statediff.Unhealthy:      "the addresses count as healthy until they are probed again",
	statediff.Members:        "the cluster keeps its own",
}

// restoreAndReport runs `eider restore`.
func (r *restorer) restoreAndReport(ctx context.Context) error {
	dry := dryRunOf(r.c)
	if dry != nil {
		dry.listsDifferences = true
	}
	if err := r.confirm(ctx); err != nil {
		return err
	}
	if err := r.inspectCluster(ctx); err != nil {
		return err
	}
	var before statediff.State
	if dry != nil { // keeps the copy that inspectCluster has made
		file, view := r.currentFile, r.currentView
		defer file.Close()
		defer view.Close()
		before, r.currentFile, r.currentView = statediff.StateOf(view), nil, nil
	}
	if err := r.run(ctx); err != nil {
		return err
	}
	after, err := r.finalState(ctx)
	if err != nil {
		err = fmt.Errorf("the restore has ended, but its result cannot be compared with the backup: %w", err)
		if dry != nil || r.failures > 0 {
			return err
		}
		printWarning(r.c, "%v", err)
		return nil
	}
	report := r.report(after)
	if dry != nil {
		report.Changes = slices.DeleteFunc(statediff.Compare(before, after, r.startTime), func(d statediff.Difference) bool {
			return neverRestored[d.Kind] != "" && d.Kind != statediff.Digests
		})
		report.Changes = append([]statediff.Difference{}, report.Changes...) // an empty list is not omitted
	}
	if err := r.printReport(&report); err != nil || r.failures == 0 {
		return err
	}
	return quietError{}
}

// finalState returns the state of the cluster after the restore.
func (r *restorer) finalState(ctx context.Context) (state statediff.State, err error) {
	r.discardCurrent()
	if _, err := r.upToDateNode().Zones(ctx, func(client.ZoneInfo) error { return nil }); err != nil {
		return state, err
	}
	view, err := r.currentState(ctx)
	if err != nil {
		return state, err
	}
	state = statediff.StateOf(view)
	if dryRunOf(r.c) != nil && r.isWhole() { // see restoreCleanup
		state.Members.Cleanup = cmp.Or(state.Members.Cleanup, cluster.MembersIn(r.view.Setting).Cleanup)
	}
	return state, nil
}

// report compares the backup with the state after the restore.
func (r *restorer) report(after statediff.State) restoreReport {
	report := restoreReport{File: r.c.Args().First(), Status: "OK", NotRestored: []omission{}, UnusedRules: []unusedRule{}}
	if r.failures > 0 {
		report.Status = "ERROR"
	}
	var differences []statediff.Difference
	saved := statediff.StateOf(r.view)
	if r.isWhole() {
		differences = statediff.Compare(saved, after, r.clocks.Now().Latest)
		report.UnusedRules = unusedRules(after.View)
	} else {
		var zones []record.Name
		for _, zone := range r.zones {
			if !zone.isCopy() && zone.deletedVersion == nil {
				zones = append(zones, zone.Apex)
			}
		}
		differences = statediff.CompareZones(saved, after, zones)
	}
	for _, d := range differences {
		if d.Change != statediff.Added {
			report.NotRestored = append(report.NotRestored, omission{d, r.reasonFor(d)})
		} else if r.staysSigned(d) {
			d.Change, d.Name = statediff.Changed, "dnssec=off"
			report.NotRestored = append(report.NotRestored, omission{d, "the zone stays signed, since its parent may have a DS record"})
		}
	}
	return report
}

// staysSigned reports whether an added item is the DNSSEC setting of a zone that is unsigned in the
// backup.
func (r *restorer) staysSigned(d statediff.Difference) bool {
	apex, _ := record.ParseName(d.Zone) // was formatted from a name
	key, _, _ := strings.Cut(d.Name, "=")
	return d.Kind == statediff.Settings && key == "dnssec" && r.view.ZoneSetting(apex, record.ZoneDNSSEC) == nil
}

// reasonFor returns the reason why an item was not restored, or "" if it should have been.
func (r *restorer) reasonFor(d statediff.Difference) string {
	if reason := neverRestored[d.Kind]; reason != "" {
		return reason
	}
	if d.Kind == statediff.Overrides || d.Kind == statediff.Cleanup {
		if r.isTest {
			return ""
		}
		return "the cluster keeps its own value"
	}
	if d.Zone != "" {
		return r.reasonInZone(d)
	}
	isWorkingKey := slices.ContainsFunc(r.workingKeys, func(key record.Name) bool { return key.String() == d.Name })
	for kind := range slots.Kinds() {
		switch {
		case kind.Plural != string(d.Kind):
		case kind.First == record.SettingKeys && isWorkingKey:
			return "the cluster keeps its working key of the same name"
		case kind.First == record.SettingRevocation && d.Change == statediff.Changed:
			return "the cluster has a later one"
		case kind.Restore == slots.NotRestored:
			return "they are temporary"
		case (kind.Restore == slots.WithCredentials || kind.First == record.SettingKeytab) && d.Change == statediff.Changed:
			return "the cluster keeps its own of the same name"
		case kind.Restore == slots.WithCredentials && !r.withCredentials:
			return "to restore them, use --" + flagWithCredentials
		}
	}
	return ""
}

// reasonInZone is reasonFor for an item within a zone.
func (r *restorer) reasonInZone(d statediff.Difference) string {
	apex, _ := record.ParseName(d.Zone) // was formatted from a name
	here := r.currentZones[apex.Lower()]
	key, _, _ := strings.Cut(d.Name, "=")
	isSigning := d.Kind == statediff.SigningKeys || d.Kind == statediff.Settings && key == "dnssec"
	switch {
	case isSigning && r.keysUnreadable[apex.Lower()]:
		return "the keys need the secret_file of the backup"
	case d.Kind == statediff.SigningKeys && here != nil && here.isSigned:
		return "the zone was already signed, and keeps its keys"
	case d.Kind == statediff.Records && here != nil && here.keepsContent && r.view.ZoneSetting(apex, record.ZoneSecondary) != nil:
		return "a secondary zone keeps the records of its primary"
	}
	return ""
}

// unusedRules returns the access rules whose key, token or user does not exist.
func unusedRules(view *store.View) []unusedRule {
	keys := slots.KindOf(record.SettingKeys).Entries(view)
	tokenNames, users := slots.KindOf(record.SettingToken).Entries(view), slots.KindOf(record.SettingUser).Entries(view)
	unused := []unusedRule{}
	for _, rule := range access.RulesIn(view) {
		var missing string
		switch {
		case rule.Key != "" && keys[rule.Key.Lower().String()] == "":
			missing = "key " + rule.Key.String()
		case rule.Token != "" && rule.Token != access.AnyToken && tokenNames[rule.Token] == "":
			missing = "token " + rule.Token
		case rule.Person != "" && users[rule.Person] == "" && !strings.HasPrefix(rule.Person, tokens.SSOPrefix):
			missing = "user " + rule.Person
		default:
			continue
		}
		unused = append(unused, unusedRule{rule.ID, audit.RuleText(&rule), missing})
	}
	return unused
}

// printReport prints the changes of a dry run to standard output, and the rest to standard error.
func (r *restorer) printReport(report *restoreReport) error {
	if r.c.Bool("json") {
		return writeJSON(r.c, report)
	}
	signs := map[statediff.Change]string{statediff.Removed: "-", statediff.Added: "+", statediff.Changed: "~"}
	for _, d := range report.Changes {
		if d.Kind == statediff.Records {
			printLine(r.c, "%s %s", signs[d.Change], d.Name)
		} else {
			printLine(r.c, "%s %s: %s", signs[d.Change], describeKind(d), d.Name)
		}
	}
	r.printOmissions(report.NotRestored)
	for _, rule := range report.UnusedRules {
		printNotice(r.c, "%s does not exist, but has access rule %d: %s", rule.Missing, rule.ID, rule.Rule)
	}
	return nil
}

// printOmissions prints one line for the items with the same kind, zone and reason.
func (r *restorer) printOmissions(list []omission) {
	type group struct{ kind, reason string }
	var order []group
	names := map[group][]string{}
	for _, o := range list {
		g := group{describeKind(o.Difference), o.Reason}
		if names[g] == nil {
			order = append(order, g)
		}
		names[g] = append(names[g], o.Name)
	}
	for _, g := range order {
		text := fmt.Sprintf("not restored: %s (%s)", g.kind, listSome(names[g]))
		if g.reason != "" {
			text += "; " + g.reason
		}
		printNotice(r.c, "%s", text)
	}
}

func describeKind(d statediff.Difference) string {
	if d.Zone == "" {
		return string(d.Kind)
	}
	return fmt.Sprintf("%s of %s", d.Kind, d.Zone)
}

// listSome lists the first names, and the number of others.
func listSome(names []string) string {
	const most = 10
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
