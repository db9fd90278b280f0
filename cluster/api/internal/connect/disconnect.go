package connect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Disconnect removes the access rules, the NOTIFY targets and the credential of a client, or nothing.
func Disconnect(ctx context.Context, s *admin.Server, in client.DisconnectRequest) (out client.Disconnection, err error) {
	if in.Credential == "" {
		return out, invalid("credential", "the name of a key, token or user is missing")
	}
	if !slices.Contains([]string{"", kindKey, kindToken, kindUser}, in.Kind) {
		return out, invalid("kind", "unknown kind %.40q; valid kinds: %s, %s, %s", in.Kind, kindKey, kindToken, kindUser)
	}

	// The loss of its transfers is the purpose, also where a NOTIFY target without a key stays behind.
	ctx = operator.WithConsent(ctx, operator.Secondary)
	res, err := admin.InOneChange(ctx, s, func(ctx context.Context, sandbox *admin.Server) (err error) {
		out, err = removeClient(ctx, sandbox, in)
		return err
	})
	out.Index = res.Index
	return out, err
}

// removeClient makes the changes of Disconnect, one by one; s is a sandbox.
func removeClient(ctx context.Context, s *admin.Server, in client.DisconnectRequest) (out client.Disconnection, err error) {
	view, err := s.LocalView()
	if err != nil {
		return out, err
	}
	defer view.Close()

	name := in.Credential
	key, _ := record.ParseName(name) // empty if only a token or user can have the name
	key = key.Lower()
	out.Rules = []int{}

	forget, err := notify.ForgetConnection(view, key)
	if err != nil {
		return out, err
	}
	hasKey := key != "" && access.HasKey(view, key)
	isStored := len(forget.Ops) > 0 // a secondary may have lost its key
	if out.Kind, err = findCredential(s, in, hasKey || isStored); err != nil {
		return out, err
	}

	if out.Kind == kindKey && isStored {
		if err := commit(ctx, s, forget); err != nil {
			return out, err
		}
	}

	for _, r := range access.RulesIn(view) {
		if map[string]bool{kindKey: r.Key == key, kindToken: r.Token == name, kindUser: r.User == name}[out.Kind] {
			out.Rules = append(out.Rules, r.ID)
		}
	}

	switch out.Kind {
	case kindToken:
		_, err = s.RemoveToken(ctx, name)
	case kindUser:
		_, err = s.RemoveUser(ctx, name)
	default:
		if out.Targets, err = removeTargets(ctx, s, view, key); err == nil && (hasKey || len(out.Rules) > 0) {
			err = s.RemoveKeyWithRules(ctx, key)
		}
	}
	return out, err
}

// findCredential returns the kind of the credential of a request. isKey says whether a key or a stored
// secondary has its name. It returns an error unless exactly one credential matches, and has the role rules.
func findCredential(s *admin.Server, in client.DisconnectRequest, isKey bool) (kind string, err error) {
	allTokens, tokenErr := s.Tokens()
	users, userErr := s.Users()
	if err := cmp.Or(tokenErr, userErr); err != nil {
		return "", err
	}

	roles := map[string]callers.Role{}
	if isKey {
		roles[kindKey] = callers.Rules
	}
	if i := slices.IndexFunc(allTokens, func(t tokens.Token) bool { return t.Name == in.Credential }); i >= 0 {
		roles[kindToken] = allTokens[i].Role
	}
	if i := slices.IndexFunc(users, func(u tokens.User) bool { return u.Name == in.Credential }); i >= 0 {
		roles[kindUser] = users[i].Role
	}

	kinds := slices.DeleteFunc([]string{kindKey, kindToken, kindUser}, func(kind string) bool {
		return roles[kind] == "" || (in.Kind != "" && kind != in.Kind)
	})
	switch {
	case len(kinds) == 0:
		return "", &access.NotFoundError{What: fmt.Sprintf("%s %.80q; `eider acl list` shows the clients",
			cmp.Or(in.Kind, "key, token or user"), in.Credential)}
	case len(kinds) > 1:
		return "", invalid("kind", "a %s have the name %q; choose one with --kind", strings.Join(kinds, " and a "), in.Credential)
	case roles[kinds[0]] != callers.Rules:
		remove := suggest.Command("eider token remove %v", in.Credential)
		if kinds[0] == kindUser {
			remove = suggest.Command("eider user remove %v", in.Credential)
		}
		return "", invalid("credential", "the %s %q has the role %s, so it is not a connected client; to remove it, run `%s`",
			kinds[0], in.Credential, roles[kinds[0]], remove)
	}
	return kinds[0], nil
}

// DetachKeys makes the changes of Disconnect that precede the removal of keys and their rules. s is a sandbox,
// and the names are in lower case.
func DetachKeys(ctx context.Context, s *admin.Server, keys []record.Name) error {
	view, err := s.LocalView()
	if err != nil {
		return err
	}
	defer view.Close()

	forget, err := notify.ForgetConnection(view, keys...)
	if err == nil && len(forget.Ops) > 0 {
		err = commit(ctx, s, forget)
	}
	if err != nil {
		return err
	}

	_, err = removeTargets(ctx, s, view, keys...)
	return err
}

// removeTargets removes the NOTIFY targets with some keys, and returns the number of their zones.
func removeTargets(ctx context.Context, s *admin.Server, view store.Reader, keys ...record.Name) (zones int, err error) {
	var c record.Change
	for zone := range view.Zones() {
		setting, _ := notify.Decode(view.ZoneSetting(zone.Apex, record.ZoneNotify)) // an invalid one has no targets
		hasKey := func(t notify.Target) bool { return slices.Contains(keys, t.Key) }
		if !slices.ContainsFunc(setting.Targets, hasKey) {
			continue
		}

		before := slices.Clone(setting.Targets)
		setting.Targets = slices.DeleteFunc(setting.Targets, hasKey)

		// With only:, the zone does not inherit the target of a secondary that still gets it through a catalog.
		for _, to := range notify.Inherited(view, zone.Apex) {
			hasAddress := func(t notify.Target) bool { return t.Addr == to.Addr }
			isLost := slices.ContainsFunc(before, hasAddress) && !slices.ContainsFunc(setting.Targets, hasAddress)
			if setting.Only && isLost && !hasKey(to) {
				setting.Targets = append(setting.Targets, to)
			}
		}

		if len(setting.Targets) == 0 && setting.Only { // the name servers still get no NOTIFY
			setting = notify.Setting{Off: true}
		}

		var value []byte // nil removes the setting
		if len(setting.Targets) > 0 || setting.Off {
			if value, err = setting.Encode(); err != nil {
				return 0, err
			}
		}
		replaceSetting(&c, view, zone.Apex, record.ZoneNotify, value)
	}

	if len(c.Ops) == 0 {
		return 0, nil
	}
	return len(c.Ops), commit(ctx, s, c)
}
