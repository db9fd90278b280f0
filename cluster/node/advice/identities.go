package advice

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// warnAddedToken warns of access rules that name a new token, but do not limit its role. The gate of the
// node guards the rules that would apply to a new token or user.
func warnAddedToken(ctx context.Context, s State, name string, role callers.Role) {
	if role != callers.Rules {
		warnRulesOf(ctx, s, access.Client{Token: name},
			"already existed and will not limit the role "+string(role)+"; `eider acl list` shows them")
	}
}

// warnRemovedIdentity warns of the records that a removed key, token or user leaves to a
// later one of that name.
func warnRemovedIdentity(ctx context.Context, who access.Client, owned map[record.OwnerID]int) {
	id := who.OwnerID()
	kind, _, _ := strings.Cut(string(id), ":")
	if records := owned[id]; records > 0 {
		code("owned_records").warnf(ctx, "%s still owns %s, which a new %s of that name could change; `%s` shows them; "+
			"unless you are replacing the %s, release them with `%s`",
			id, phrase.Count(records, "record"), kind, suggest.Command("eider owner list --owner=%v", id), kind,
			suggest.Command("eider owner release --from=%v", id))
	}
}

// warnChangedRole warns if the new role of a user ignores the user's access rules, or lacks them.
func warnChangedRole(ctx context.Context, s State, user string, role callers.Role) {
	who := access.Client{User: user}
	if role != callers.Rules {
		warnRulesOf(ctx, s, who,
			"will have no effect with the role "+string(role)+"; `eider acl list` shows them, `eider acl remove NUMBER` removes one")
	} else if len(rulesOf(s, who)) == 0 {
		code("no_rules").warnf(ctx, "the user %s has no access rules and sees no zones; add one: %s",
			user, suggest.Command("eider acl add --user=%v --zone ZONE --allow update", user))
	}
}

// rulesOf returns the IDs of the access rules that name a token or user.
func rulesOf(s State, who access.Client) (ids []string) {
	for _, r := range s.Rules() {
		if r.Token == who.Token && r.User == who.User {
			ids = append(ids, strconv.Itoa(r.ID))
		}
	}
	return ids
}

func warnRulesOf(ctx context.Context, s State, who access.Client, outcome string) {
	if ids := rulesOf(s, who); len(ids) > 0 {
		code("existing_rules").warnf(ctx,
			"%s for %s %s: %s", phrase.Count(len(ids), "access rule"), who.Token+who.User, outcome, listSome(ids))
	}
}

// identityChange is the slot of a key, token or user before and after a change.
type identityChange struct {
	list    record.Setting // its first slot
	was, is struct {
		Name string // empty: the slot is free
		Role callers.Role
	}
}

func isIdentityOp(op *record.Op) bool {
	if op.Kind != record.OpSetting {
		return false
	}
	list := settinglist.KindOf(op.Type)
	return list != nil && slices.Contains([]record.Setting{record.SettingKeys, record.SettingToken, record.SettingUser}, list.First)
}

func newIdentityChange(before settinglist.Reader, op *record.Op) identityChange {
	c := identityChange{list: settinglist.KindOf(op.Type).First}
	_ = json.Unmarshal(before.Setting(op.Type), &c.was) // fails for a free slot
	_ = json.Unmarshal(slices.Concat(op.Data...), &c.is)
	return c
}

func (c identityChange) isRemoval() bool { return c.was != c.is && c.is.Name == "" }

// countRecordsOfRemoved returns the number of records of each identity that a change removes. It counts them
// together, since a change may remove hundreds of keys.
func countRecordsOfRemoved(s State, changes []identityChange) map[record.OwnerID]int {
	var owners []record.OwnerID
	for _, c := range changes {
		if c.isRemoval() {
			owners = append(owners, c.client(c.was.Name).OwnerID())
		}
	}
	return operator.CountByOwner(s.View, slices.Values(s.View.ZonesOfOwners(owners)))
}

func (c identityChange) warn(ctx context.Context, s State, rules []ruleChange, owned map[record.OwnerID]int) {
	switch {
	case c.was == c.is:
	case c.isRemoval():
		warnRemovedIdentity(ctx, c.client(c.was.Name), owned)
	case c.list == record.SettingToken && c.was.Name != c.is.Name:
		warnAddedToken(ctx, s.without(rules), c.is.Name, c.is.Role)
	case c.list == record.SettingUser && c.was.Name == c.is.Name:
		warnChangedRole(ctx, s, c.is.Name, c.is.Role)
	}
}

func (c identityChange) client(name string) access.Client {
	switch c.list {
	case record.SettingToken:
		return access.Client{Token: name}
	case record.SettingUser:
		return access.Client{User: name}
	default:
		key, _ := record.ParseName(name) // validated when the key was added
		return access.Client{Key: key}
	}
}

// warnLastAdministrator warns if no administrator can sign in after a change of a user. A token counts
// only if the caller may depend on one, which that of the admin socket does not.
func warnLastAdministrator(ctx context.Context, s State, changes []identityChange) {
	i := slices.IndexFunc(changes, func(c identityChange) bool { return c.was.Role == callers.Admin && c.is.Role != callers.Admin })
	if i < 0 {
		return
	}
	after := &tokens.Store{View: func() tokens.Reader { return borrowedView{s.View} }}
	if changes[i].list == record.SettingToken {
		list, _ := after.List() // fails only without a view
		isAdmin := func(t tokens.Token) bool { return t.Role == callers.Admin && !t.Expired(time.Now()) }
		if operator.CallerOf(ctx).Credential == nil || slices.ContainsFunc(list, isAdmin) {
			return
		}
	}
	if len(tokens.NewUserStore(after).Administrators(1)) == 0 {
		code("last_administrator").warnf(ctx,
			"without %s, no administrator can sign in with a password; `eider web` on a node still signs you in", changes[i].was.Name)
	}
}

// borrowedView is a view that its lender closes.
type borrowedView struct{ settinglist.Reader }

func (borrowedView) Close() {}
