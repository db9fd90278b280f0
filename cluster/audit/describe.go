package audit

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// formatOps names the operations of a change and their subjects, but no values.
func formatOps(ops []record.Op) string {
	if len(ops) > 1 { // omit the version counters of settings
		ops = slices.DeleteFunc(slices.Clone(ops), func(op record.Op) bool {
			return op.Kind == record.OpSetting && (op.Type == record.SettingAccess || op.Type == record.SettingTokens || op.Type == record.SettingUsers || op.Type == record.SettingTemplates || op.Type == record.SettingViews || op.Type == record.SettingSessions)
		})
	}
	var text strings.Builder
	for i, op := range ops {
		if i >= maxNamedOps && op.Kind != record.OpWriter { // the owner is always named
			if i == maxNamedOps {
				fmt.Fprintf(&text, "; and %d more", len(ops)-i)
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
			fmt.Fprintf(&text, " %s %s", op.Owner, zoneSettingName(op.Type))
		case record.OpNote, record.OpAttributes:
			fmt.Fprintf(&text, " %s", op.Owner)
			if op.Type != 0 {
				fmt.Fprintf(&text, " %s", zonefile.TypeString(op.Type))
			}
		case record.OpAdd, record.OpRemove, record.OpRemoveRRset, record.OpReplaceRRset, record.OpLoadAdd:
			fmt.Fprintf(&text, " %s %s", op.Owner, zonefile.TypeString(op.Type))
		case record.OpWriter:
			text.WriteString(formatWriter(op))
		default:
			if op.Owner != "" {
				fmt.Fprintf(&text, " %s", op.Owner)
			}
		}
	}
	return text.String()
}

// formatWriter describes the owner and the lease of a change.
func formatWriter(op record.Op) (text string) {
	w, _ := (&record.Change{Ops: []record.Op{op}, Level: record.GrantLevel}).Writer()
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

// formatSetting names a setting as in the CLI: a key or token by its name, an access rule by its
// content. Removed settings are named by their number only, which is also in the line about their
// creation.
func formatSetting(op *record.Op) string {
	var value []byte
	if len(op.Data) == 1 {
		value = op.Data[0]
	}
	numbered := func(text string, first record.Setting) string {
		text += " " + strconv.Itoa(int(op.Type-first)+1)
		if value == nil {
			return text + " removed"
		}
		var named struct{ Name string }
		if json.Unmarshal(value, &named) != nil || named.Name == "" { // from another release
			return text
		}
		return text + " " + named.Name
	}
	if name, ok := settingNames[op.Type]; ok {
		return name
	}
	switch t := op.Type; {
	case t >= record.SettingKeys && t < record.SettingKeys+record.MaxAccess:
		return numbered("key", record.SettingKeys)
	case t >= record.SettingRules && t < record.SettingRules+record.MaxAccess:
		var rule access.Rule
		if value == nil || json.Unmarshal(value, &rule) != nil {
			return numbered("rule", record.SettingRules)
		}
		return numbered("rule", record.SettingRules) + " " + RuleText(&rule)
	case t >= record.SettingMembers && t < record.SettingMembers+record.MaxMemberParts:
		return "members"
	case t >= record.SettingTemplate && t < record.SettingTemplate+record.MaxTemplates:
		return numbered("template", record.SettingTemplate)
	case t >= record.SettingView && t < record.SettingView+record.MaxViews:
		return numbered("view", record.SettingView)
	case record.IsGeoIPSetting(t):
		return "part of the GeoIP database"
	case t >= record.SettingToken && t < record.SettingToken+record.MaxTokens:
		return numbered("token", record.SettingToken)
	case record.IsPartlyUndoneSetting(t) && value != nil:
		return "remainder of an unconfirmed change"
	case record.IsTrialSetting(t), record.IsPartlyUndoneSetting(t):
		return "end of an unconfirmed change"
	case t >= record.SettingUser && t < record.SettingUser+record.MaxUsers:
		var user tokens.User
		if json.Unmarshal(value, &user) != nil || user.Role == "" {
			return numbered("person", record.SettingUser)
		}
		return numbered("person", record.SettingUser) + " with role " + string(user.Role)
	case t >= record.SettingSession && t < record.SettingSession+record.MaxSessions:
		return formatSession(value)
	}
	return fmt.Sprintf("%#x", uint16(op.Type))
}

// formatSession describes a session entry. The author of the change is the user who signed in or out.
func formatSession(value []byte) string {
	var s tokens.ListedSession
	if json.Unmarshal(value, &s) != nil {
		return "session"
	}
	if s.NotBefore != 0 {
		return "older sessions ended"
	}
	if s.Ended {
		return "session " + s.ID + " ended"
	}
	return "session " + s.ID + " started"
}

// internalZoneSettings are the names, in the audit log, of zone settings that the cluster
// maintains. The other names are in package zoneconfig.
var internalZoneSettings = map[record.ZoneSetting]string{
	record.ZoneRefresh:       "transfer state",
	record.ZoneConfirmed:     "confirmed removal of members",
	record.ZoneLeap:          "serial jump",
	record.ZoneNotes:         "comments",
	record.ZoneSigning:       "signing state",
	record.ZonePrimarySerial: "serial of the primary",
	record.ZoneClient:        "metadata of API clients",
	record.ZoneRemovals:      "recent removals",
}

// zoneSettingName returns the name of a zone setting: the key of `eider zone set`, or a
// description.
func zoneSettingName(n record.ZoneSetting) string {
	if n >= record.ZoneKey && n < record.ZoneKey+record.MaxZoneKeys {
		return fmt.Sprintf("signing key %d", n-record.ZoneKey+1)
	}
	if name, ok := internalZoneSettings[n]; ok {
		return name
	}
	return zoneconfig.SettingKey(n)
}

// settingNames are the names of the cluster settings that have a single number.
var settingNames = map[record.Setting]string{
	record.SettingCluster:   "cluster identity",
	record.SettingCookies:   "cookie secrets",
	record.SettingAccess:    "keys and access rules",
	record.SettingTokens:    "tokens",
	record.SettingLevel:     "feature level",
	record.SettingLeap:      "serial jump",
	record.SettingKept:      "retention of deleted zones",
	record.SettingUsers:     "users",
	record.SettingUpgrade:   "end of the upgrade",
	record.SettingTemplates: "templates",
	record.SettingViews:     "views",
	record.SettingGrace:     "grace period for leases",
	record.SettingMap:       "GeoIP database",
}

// RuleText formats an access rule as the flags that create it.
func RuleText(r *access.Rule) string {
	flags := []string{"--zone", r.Zone.String()}
	if r.Zone == access.EveryZone {
		flags[1] = "'*'" // quoted for a shell
	}
	if r.Key != "" {
		flags = append(flags, "--key", r.Key.String())
	}
	if r.Token != "" {
		flags = append(flags, "--token", r.Token)
	}
	if r.Person != "" {
		flags = append(flags, "--user", r.Person)
	}
	if r.Group != "" {
		flags = append(flags, "--group", quoteShellWord(r.Group))
	}
	for _, p := range r.Prefixes {
		flags = append(flags, "--prefix", p.String())
	}
	if r.TLS {
		flags = append(flags, "--tls")
	}
	if r.View != "" {
		flags = append(flags, "--view", r.View)
	}
	flags = append(flags, "--allow", strings.Join(r.Allow.Names(), ","))
	if r.Hidden {
		flags = append(flags, "--hidden")
	}
	if r.Own {
		flags = append(flags, "--own")
	}
	if r.Shared {
		flags = append(flags, "--shared")
	}
	if r.Expires != 0 {
		flags = append(flags, "--expires", formatLease(r.Expires))
	}
	if r.Match != access.MatchAny {
		flags = append(flags, "--owner", r.OwnerText())
	}
	for _, t := range r.Types {
		flags = append(flags, "--type", zonefile.TypeString(t))
	}
	return strings.Join(flags, " ")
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

// quoteShellWord quotes a text as one word for a shell, if necessary.
func quoteShellWord(text string) string {
	plain := func(c rune) bool {
		return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.ContainsRune("-_./:@", c)
	}
	if text != "" && !strings.ContainsFunc(text, func(c rune) bool { return !plain(c) }) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
