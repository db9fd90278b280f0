package monitor

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// Conflict is a name that a writer with an access rule for its own records could not change.
type Conflict = nodestatus.Conflict

// fillConflicts adds the unresolved conflicts to a status.
func fillConflicts(st *NodeStatus, view store.Reader, now time.Time) {
	st.ConflictCounts = map[record.OwnerID]int{}
	for c := range view.Conflicts(now) {
		st.ConflictCounts[c.Writer]++
		st.Conflicts = append(st.Conflicts, describeConflict(&c))
	}
}

func describeConflict(c *record.Conflict) Conflict {
	out := Conflict{Writer: c.Writer, Zone: c.Zone.String(), Name: c.Name.String(), Last: time.Unix(c.Time, 0).UTC()}
	typeName := zonefile.TypeString(c.Type)
	if c.Type != 0 {
		out.Type = typeName
	}
	var rrtype []string // the other RRsets of the name are no obstacle to a single record
	if c.Detail == record.DetailRecord && c.Type != 0 {
		rrtype = []string{typeName}
	}
	transfer := fmt.Sprintf("run `%s`, which lets it overwrite them",
		suggest.Command("eider owner set --force %v %v %v", c.Writer, cmp.Or(c.OtherName, c.Name), rrtype))
	switch {
	case c.Kind == record.ConflictDenied && c.Type == 0:
		out.Why = "no access rule allows it to remove all records of the name"
		out.Remedy = "only if it should remove them, add a rule for the name with `eider acl add`"
	case c.Kind == record.ConflictDenied && access.IsProtectedName(c.Name, c.Type):
		out.Why = "other hosts take their network settings from this name"
		out.Remedy = fmt.Sprintf("give the program another name; only if it should write this one, add a rule with --name %v "+
			"and --type %s with `eider acl add`", c.Name, typeName)
	case c.Kind == record.ConflictDenied:
		out.Why = fmt.Sprintf("no access rule allows it to write %s records there", typeName)
		out.Remedy = "only if it should write them, add a rule for the name and the type " + typeName + " with `eider acl add`"
	case c.Kind == record.ConflictZoneData:
		out.Why = fmt.Sprintf("the %s records belong to the zone", typeName)
		out.Remedy = "configure the program to leave them out"
	case c.Detail == record.DetailComment:
		out.Why = "it writes comments, and the RRset has records of others"
		out.Remedy = "configure the program to leave out the comments"
	case c.Detail == record.DetailOutdated:
		out.Why = "it has replaced its addresses, but addresses without an owner are still served next to them"
		out.Remedy = "if these are its former addresses, remove them"
	case c.Detail == record.DetailShared: // reassigning would take the records from the other writers
		out.Why = fmt.Sprintf("%v %s has records of others", c.OtherName, zonefile.TypeString(c.OtherType))
		out.Remedy = "only if these are outdated, remove them; the program then adds its own"
	case c.Detail == record.DetailRecord:
		out.Why = "it adds or removes records that exist and are not its own"
		out.Remedy = "configure the program to leave them out; only if they should be its own, " + transfer
	default:
		out.Why = fmt.Sprintf("%v %s has records of others", c.OtherName, zonefile.TypeString(c.OtherType))
		harmless := "give the program another name"
		if c.Detail == record.DetailShareable {
			harmless += ", or share this one with an access rule"
		}
		out.Remedy = harmless + "; only if nothing else needs the records, remove them, or " + transfer
	}
	return out
}

// addConflicts adds each conflict that a node lists.
func (l *problemList) addConflicts(n *NodeStatus) {
	for _, c := range n.Conflicts {
		rrset := strings.TrimSpace(c.Name + " " + c.Type)
		l.add(codeWriterConflict, Problem{
			Zone: c.Zone, Subject: c.Name,
			Cause: fmt.Sprintf("%s cannot change %s (last attempt %s) because %s", c.Writer, rrset, formatTime(c.Last), c.Why),
			Next: fmt.Sprintf("the refusal may be right, and this entry ends %.0f hours after the last attempt; `%s` shows the records; %s",
				record.ConflictRetention.Hours(), suggest.Command("eider record show %v", c.Name), c.Remedy),
		})
	}
}
