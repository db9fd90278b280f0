package audit

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// formatOps names the operations of a change and their subjects, but no values.
func formatOps(ops []record.Op) string {
	if len(ops) > 1 { // omit the version counters of settings
		ops = slices.DeleteFunc(slices.Clone(ops), func(op record.Op) bool {
			return op.Kind == record.OpSetting && counterName(op.Type) != ""
		})
	}

	var text strings.Builder
	for i, op := range ops {
		if i >= MaxNamedOps && op.Kind != record.OpWriter { // the owner is always named
			if i == MaxNamedOps {
				text.WriteString(phrase.AndMore("; ", len(ops)-i))
			}
			continue
		}

		if i > 0 {
			text.WriteString("; ")
		}
		text.WriteString(op.Kind.String())
		switch op.Kind {
		case record.OpSetting:
			text.WriteString(" " + formatSetting(&op))
		case record.OpZoneSetting:
			fmt.Fprintf(&text, " %s %s", op.Name, zoneconfig.SettingKey(op.Type))
		case record.OpAnnotate, record.OpAttributes:
			fmt.Fprintf(&text, " %s", op.Name)
			if op.Type != 0 {
				fmt.Fprintf(&text, " %s", zonefile.TypeString(op.Type))
			}
		case record.OpAdd, record.OpRemove, record.OpRemoveRRset, record.OpReplaceRRset, record.OpLoadAdd:
			fmt.Fprintf(&text, " %s %s", op.Name, zonefile.TypeString(op.Type))
		case record.OpWriter:
			text.WriteString(formatWriter(op))
		default:
			if op.Name != "" {
				fmt.Fprintf(&text, " %s", op.Name)
			}
		}
	}
	return text.String()
}

// formatWriter describes the owner and the lease of a change.
func formatWriter(op record.Op) (text string) {
	w, _ := (&record.Change{Ops: []record.Op{op}, Level: record.LatestLevel()}).Writer()
	if w.ID != "" {
		text += " owner=" + string(w.ID)
	}
	if w.Lease != 0 {
		text += fmt.Sprintf(" expires=%ds", w.Lease)
	}
	if w.Limited {
		text += " limited"
	}
	if w.Reassign {
		text += " reassign"
	}
	return text
}

// formatSetting names a setting as in the CLI.
func formatSetting(op *record.Op) string {
	var value []byte
	if len(op.Data) == 1 {
		value = op.Data[0]
	}
	if name := cmp.Or(settingNames[op.Type], counterName(op.Type)); name != "" {
		return name
	}
	if kind := settinglist.KindOf(op.Type); kind != nil {
		text := kind.Text(op.Type, value)
		var rule access.Rule
		if kind.First == record.SettingRules && json.Unmarshal(value, &rule) == nil { // package access lacks the names of types
			text += " " + RuleText(&rule)
		}
		return text
	}
	switch t := op.Type; {
	case t >= record.SettingMembers && t < record.SettingMembers+record.MaxMemberParts:
		return "members"
	case record.IsGeoIPSetting(t):
		return "part of the GeoIP database"
	case record.IsPartlyUndoneSetting(t) && value != nil:
		return "remainder of an unconfirmed change"
	case record.IsUnconfirmedSetting(t), record.IsPartlyUndoneSetting(t):
		return "end of an unconfirmed change"
	}
	return fmt.Sprintf("%#x", uint16(op.Type))
}

// counterName returns the name of the lists whose version counter a setting is, or "".
func counterName(id record.Setting) string {
	var names []string
	for kind := range settinglist.Kinds() {
		if kind.Counter.Setting == id {
			names = append(names, kind.Plural)
		}
	}
	return strings.Join(names, " and ")
}

// settingNames are the names of the settings that have a single number and belong to no list.
var settingNames = map[record.Setting]string{
	record.SettingCluster:    "cluster identity",
	record.SettingCookies:    "cookie secrets",
	record.SettingLevel:      "feature level",
	record.SettingSerialJump: "serial jump",
	record.SettingRetention:  "retention of deleted zones",
	record.SettingUpgrade:    "end of the upgrade",
	record.SettingGrace:      "grace period for leases",
	record.SettingMap:        "GeoIP database",
	record.SettingSecret:     "secret of the cluster",

	record.SettingAllZones:  "catalog of all zones",
	record.SettingClockGaps: "steps of the agreed time",
}

// DormantMark precedes the dormant zones in RuleText. For a shell, it starts a comment.
const DormantMark = " # dormant in "

// RuleText formats an access rule as the flags that create it, for lists and logs. Names of the DNS
// appear as in zone files; RuleOptions quotes them for a shell.
func RuleText(r *access.Rule) string {
	text := ruleFlags(r, func(flag, name string) string { return flag + " " + name })
	if len(r.Dormant) > 0 {
		text += DormantMark + zoneList(r.Dormant)
	}
	return text
}

// RuleOptions returns the options of `eider acl add` that create an access rule.
func RuleOptions(r *access.Rule) suggest.Options { return suggest.Options(ruleFlags(r, quotedFlag)) }

func quotedFlag(flag, value string) string { return suggest.Command(flag+"=%v", value) }

// ruleFlags formats an access rule. nameFlag formats the flags whose values are names of the DNS.
func ruleFlags(r *access.Rule, nameFlag func(flag, name string) string) string {
	flags := []string{nameFlag("--zone", zoneList(r.Apexes()))}
	if r.Zone == access.EveryZone {
		flags[0] = quotedFlag("--zone", "*")
	}

	flags = append(flags, clientFlags(r, nameFlag)...)
	flags = append(flags, permissionFlags(r, nameFlag)...)
	return strings.Join(flags, " ")
}

// zoneList returns the value of --zone for a list of zones.
func zoneList(apexes []record.Name) string {
	var zones []string
	for _, zone := range apexes {
		zones = append(zones, strings.ReplaceAll(zone.String(), ",", `\044`))
	}
	return strings.Join(zones, ",")
}

// clientFlags formats the parts of an access rule that select its clients.
func clientFlags(r *access.Rule, nameFlag func(flag, name string) string) (flags []string) {
	if r.Key != "" {
		flags = append(flags, nameFlag("--key", r.Key.String()))
	}
	if r.Token != "" {
		flags = append(flags, quotedFlag("--token", r.Token))
	}
	if r.User != "" {
		flags = append(flags, quotedFlag("--user", r.User))
	}
	if r.Group != "" {
		flags = append(flags, quotedFlag("--group", r.Group))
	}
	if r.Principal != "" {
		flags = append(flags, quotedFlag("--principal", string(r.Principal)))
	}
	if r.Realm != "" {
		flags = append(flags, quotedFlag("--realm", r.Realm))
	}

	for _, p := range r.Prefixes {
		flags = append(flags, "--prefix", p.String())
	}
	for _, key := range r.ExceptKeys {
		flags = append(flags, nameFlag("--except-key", key.String()))
	}
	if r.TLS {
		flags = append(flags, "--tls")
	}
	if r.View != "" {
		flags = append(flags, quotedFlag("--view", r.View))
	}
	return flags
}

// permissionFlags formats the parts of an access rule that determine what its clients may do.
func permissionFlags(r *access.Rule, nameFlag func(flag, name string) string) []string {
	flags := []string{"--allow", strings.Join(r.Allow.Names(), ",")}
	if r.Members {
		flags = append(flags, "--members")
	}
	if r.Hidden {
		flags = append(flags, "--hidden")
	}
	if r.Own {
		flags = append(flags, "--own")
	}
	if r.Shared {
		flags = append(flags, "--shared")
	}
	if r.Narrow {
		flags = append(flags, "--narrow")
	} else if r.CanBeNarrow() {
		flags = append(flags, "--narrow=false")
	}
	if r.ReplacePTR {
		flags = append(flags, "--replace-ptr")
	}
	if r.Expires != 0 {
		flags = append(flags, "--expires", formatLease(r.Expires))
	}

	if r.Match != access.MatchAny {
		flags = append(flags, nameFlag("--name", r.OwnerText()))
	}
	for _, t := range r.Types {
		flags = append(flags, "--type", zonefile.TypeString(t))
	}
	return flags
}

// formatLease returns a duration in the largest unit that divides it.
func formatLease(d time.Duration) string {
	for i, unit := range [...]time.Duration{24 * time.Hour, time.Hour, time.Minute} {
		if d%unit == 0 {
			return fmt.Sprintf("%d%c", d/unit, "dhm"[i])
		}
	}
	return fmt.Sprintf("%ds", d/time.Second)
}
