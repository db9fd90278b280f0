package timeline

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// change is an event with its stored values.
type change struct {
	*history.Event
	stored *store.Event
}

// sentences describe the events of a kind. Without an entry, or if it returns "", sentence uses the noun.
var sentences = map[string]func(change) string{
	"rule": ruleSentence, "user": userSentence, "token": tokenSentence, "setting": zoneSettingSentence,
	"dnssec": signingSentence, "members": membersSentence, "revocation": revocationSentence, "config": configSentence,
	"invitation": invitationSentence, "secret": secretSentence,
}

// nouns replace the names of kinds.
var nouns = map[string]string{
	"rule": "access rule", "key": "TSIG key", "keytab": "keytab entry", "geoip": "GeoIP database", "members": "list of nodes",
	"alert": "alert target",
}

var roleNames = map[callers.Role]string{
	callers.Admin: "administrator", callers.Read: "read-only", callers.Rules: "limited by access rules", callers.Metrics: "metrics only",
}

// sentence returns the value of history.Event.Text.
func sentence(c change) string {
	if describe := sentences[c.Kind]; describe != nil {
		if text := describe(c); text != "" {
			return text
		}
	}
	object := strings.TrimSpace("the " + cmp.Or(nouns[c.Kind], c.Kind) + " " + strings.TrimSuffix(c.Name, "."))
	if c.stored.NewSecret {
		return "replaced the secret of " + object
	}
	return c.Action + " " + object
}

// decode returns the values before and after a change. A value that is missing or unreadable is zero.
func decode[T any](c change) (was, is T) {
	_ = json.Unmarshal([]byte(c.stored.Before), &was)
	_ = json.Unmarshal([]byte(c.stored.After), &is)
	return was, is
}

// joinWords returns a list such as "a, b and c".
func joinWords(words []string) string {
	const maxWords = 5
	if len(words) > maxWords+1 {
		words = append(words[:maxWords:maxWords], fmt.Sprintf("%d more", len(words)-maxWords))
	}
	if last := len(words) - 1; last > 0 {
		return strings.Join(words[:last], ", ") + " and " + words[last]
	}
	return strings.Join(words, "")
}

// account contains the recorded fields of a user or token.
type account struct {
	Name                   string
	Role                   callers.Role
	Invite, Secret, Factor bool
}

func (a account) roleName() string { return cmp.Or(roleNames[a.Role], string(a.Role)) }

func userSentence(c change) string {
	switch was, is := decode[account](c); {
	case is.Name == "":
	case was.Name != is.Name && is.Invite:
		return fmt.Sprintf("invited %s (%s)", is.Name, is.roleName())
	case was.Name != is.Name:
		return fmt.Sprintf("added the user %s (%s)", is.Name, is.roleName())
	case was.Role != is.Role:
		return fmt.Sprintf("changed the role of %s from %s to %s", is.Name, was.roleName(), is.roleName())
	case is.Invite && (!was.Invite || c.stored.NewSecret):
		return "reset the password of " + is.Name
	case is.Secret && (!was.Secret || c.stored.NewSecret):
		return "set the password of " + is.Name
	case is.Factor && !was.Factor:
		return "set up a second factor for " + is.Name
	case was.Factor && !is.Factor:
		return "removed the second factor of " + is.Name
	}
	return ""
}

func tokenSentence(c change) string {
	switch was, is := decode[account](c); {
	case is.Name == "":
	case was.Name != is.Name:
		return fmt.Sprintf("added the token %s (%s)", is.Name, is.roleName())
	case c.stored.NewSecret:
		return "rotated the token " + is.Name
	}
	return ""
}

func revocationSentence(c change) string {
	switch _, is := decode[struct{ Operator, Serial, Revocation string }](c); {
	case is.Revocation != "":
		return "revoked the certificate of " + is.Revocation
	case is.Serial != "":
		return "revoked the certificate " + is.Serial
	case is.Operator != "":
		return "revoked the certificates of " + is.Operator
	}
	return ""
}

func zoneSettingSentence(c change) string {
	zone := c.stored.Zone.WithoutDot()
	if c.stored.Setting != record.ZoneDNSSEC {
		return settingSentence(c, c.Name+" of "+zone)
	}
	switch was, is := decode[signer.Policy](c); {
	case is.Off || c.stored.After == "":
		return "disabled DNSSEC for " + zone
	case was.Off || c.stored.Before == "":
		return "enabled DNSSEC for " + zone
	}
	return "changed the signing options of " + zone
}

func settingSentence(c change, name string) string {
	if c.stored.After == "" {
		return "reset the setting " + name
	}
	return fmt.Sprintf("changed the setting %s to %s", name, c.After)
}

func configSentence(c change) string {
	if c.stored.After != "" && c.After == "" { // the value is empty or secret
		return "changed the setting " + c.Name + " of the cluster"
	}
	return settingSentence(c, c.Name+" of the cluster")
}

func signingSentence(c change) string {
	zone := c.stored.Zone.WithoutDot()
	was, is := decode[signer.State](c)
	isConfirmed := is.Parent != nil && (was.Parent == nil || *was.Parent != *is.Parent)
	switch {
	case is.Imported:
		return "imported DNSSEC keys for " + zone
	case was.Roll.Want != 0 && is.Roll.Want&^was.Roll.Want != 0:
		return "started a key rollover of " + zone
	case isConfirmed && is.Parent.Keys == 0:
		return "confirmed that the parent of " + zone + " has no DS record"
	case isConfirmed:
		return "confirmed the DS record of " + zone
	}
	return "changed the DNSSEC keys of " + zone
}

func invitationSentence(c change) string {
	_, state, _ := consensus.DescribeInvitation([]byte(c.stored.Before), []byte(c.stored.After))
	switch state {
	case invitation.Open:
		return "invited node " + c.Name
	case invitation.Canceled:
		return "canceled the invitation of node " + c.Name
	}
	return fmt.Sprintf("marked the invitation of node %s as %s", c.Name, state)
}

func secretSentence(c change) string {
	was, is := decode[struct {
		Current string
		Retired []string
		Adopted bool
	}](c)
	switch {
	case is.Adopted && !was.Adopted:
		return "adopted the secret " + is.Current + " in place of a lost one"
	case is.Current != was.Current && is.Current != "":
		return "switched the cluster to the secret " + is.Current
	case !slices.Equal(was.Retired, is.Retired):
		return "retired the previous secret of the cluster"
	}
	return ""
}

// members contains the recorded fields of the table of members.
type members struct {
	Nodes     map[string]struct{ Vote, Replaces string }
	Cleanup   time.Duration
	Recovered struct{ Index uint64 }
}

func membersSentence(c change) string {
	was, is := decode[members](c)
	var parts, added []string
	if is.Recovered.Index > was.Recovered.Index {
		parts = append(parts, "recovered the cluster")
	}
	for _, id := range slices.Sorted(maps.Keys(is.Nodes)) {
		before, existed := was.Nodes[id]
		switch node := is.Nodes[id]; {
		case !existed && node.Replaces != "":
			parts = append(parts, fmt.Sprintf("added node %s in place of node %s", id, node.Replaces))
		case !existed:
			added = append(added, "node "+id)
		case node.Vote == "no" && before.Vote != "no":
			parts = append(parts, "made node "+id+" a non-voter")
		case node.Vote != "no" && before.Vote == "no":
			parts = append(parts, "made node "+id+" a voter")
		}
	}
	if len(added) > 0 {
		parts = append(parts, "added "+joinWords(added))
	}
	for _, id := range slices.Sorted(maps.Keys(was.Nodes)) {
		if _, stays := is.Nodes[id]; !stays {
			parts = append(parts, "removed node "+id)
		}
	}
	if was.Cleanup != is.Cleanup {
		parts = append(parts, "changed the automatic removal of failed nodes")
	}
	return joinWords(parts)
}

// IsAutomatic reports whether an entry is routine work of the cluster. It only serves for display.
func IsAutomatic(e *history.ChangeEntry) bool {
	changesRecords := !e.Start && !e.Deleted && e.Event == nil
	return changesRecords && history.IsAutomaticAuthor(e.By)
}
