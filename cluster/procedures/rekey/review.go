package rekey

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/alerts"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Review has what a thief may have changed, and what remains known to the thief.
type Review struct {
	Events        []history.ChangeEntry // changes of members, credentials, rules and settings
	RecordChanges int
	HasAllChanges bool

	Keys           []string // the commands that replace stolen keys
	Credentials    []string // the commands that replace passwords and tokens
	HasAllCommands bool
}

// review returns as much of a Review as it can read. Unless replacedSince is zero, it omits the tokens
// that got their secrets after that time.
func (r *rekey) review(ctx context.Context, replacedSince time.Time) (*Review, error) {
	ctx, cancel := r.opts.WithTimeout(ctx)
	defer cancel()

	review := &Review{}
	_, err := r.node.Changes(ctx, history.Filter{All: true, Since: r.opts.Since}, func(e history.ChangeEntry) error {
		if e.Event == nil {
			review.RecordChanges++
		} else {
			review.Events = append(review.Events, e)
		}
		return nil
	})
	if err != nil {
		return review, fmt.Errorf("list the changes: %w", err)
	}
	review.HasAllChanges = true

	var keysErr, credentialsErr error
	review.Keys, keysErr = r.keyReplacements(ctx)
	review.Credentials, credentialsErr = r.credentialReplacements(ctx, replacedSince)
	if err := errors.Join(keysErr, credentialsErr); err != nil {
		return review, fmt.Errorf("list the keys that the thief has: %w", err)
	}
	review.HasAllCommands = true
	return review, nil
}

// keyReplacements returns the commands that replace the encrypted values which the thief has.
func (r *rekey) keyReplacements(ctx context.Context) (lines []string, _ error) {
	stolen, err := client.RouteStolenKeys.Call(ctx, r.node, nil, client.NoBody{})
	if err != nil {
		return nil, err
	}

	// Before the switch, the record is that of an earlier theft.
	if err := r.refresh(ctx); err != nil {
		return nil, err
	}
	if !stolen.IsRecorded || r.self.SecretID != r.self.Rekey.Secret {
		return r.allKeyReplacements(ctx)
	}

	var rollovers []string
	for _, key := range stolen.Keys {
		if key.Zone != "" {
			rollovers = append(rollovers, key.Replacement)
		} else {
			lines = append(lines, key.Replacement)
		}
	}

	rollovers = slices.Compact(rollovers) // one rollover replaces all keys of a zone
	rollovers = combineRollovers(rollovers, "eider zone list --problem keys_stolen | eider dnssec roll -")
	return append(rollovers, slices.Compact(lines)...), nil
}

// combineRollovers replaces the commands for several zones by one that covers them all.
func combineRollovers(commands []string, forAll string) []string {
	if len(commands) <= 1 {
		return commands
	}

	return []string{fmt.Sprintf("%s  # %d zones; a key counts until its rollover has ended", forAll, len(commands))}
}

// allKeyReplacements is keyReplacements for a cluster that has not recorded which keys are stolen.
func (r *rekey) allKeyReplacements(ctx context.Context) (lines []string, _ error) {
	zones, zonesErr := r.node.DNSSEC(ctx, "")
	for i := range zones {
		if s := &zones[i]; len(s.Keys) > 0 {
			lines = append(lines, suggest.Command("eider dnssec roll %v", s.Zone))
		}
	}
	lines = combineRollovers(lines, "eider zone list --signed | eider dnssec roll -")

	keys, keysErr := r.node.Keys(ctx)
	for _, k := range keys {
		lines = append(lines, suggest.Command("eider key rotate %v", k.Name)+"  # then update its clients and secondaries")
	}

	keytabs, keytabsErr := r.node.Keytabs(ctx)
	for _, k := range keytabs {
		lines = append(lines, suggest.Command("eider keytab remove %v --kvno=%v", k.Principal, k.Version)+
			"  # after `eider keytab import FILE` with a new key")
	}

	users, usersErr := r.node.Users(ctx)
	for _, u := range users {
		if u.Factor {
			lines = append(lines, suggest.Command("eider user remove-2fa %v", u.Name))
		}
	}

	targets, targetsErr := client.RouteAlertTargets.Call(ctx, r.node, nil, client.NoBody{})
	for _, t := range targets {
		lines = append(lines, alerts.Replacement(t.ID, t.Host))
	}
	return lines, errors.Join(zonesErr, keysErr, keytabsErr, usersErr, targetsErr)
}

// credentialReplacements returns the commands that replace passwords and tokens, of which the thief has hashes.
func (r *rekey) credentialReplacements(ctx context.Context, replacedSince time.Time) (lines []string, _ error) {
	users, usersErr := r.node.Users(ctx)
	for _, u := range users {
		if u.Password {
			lines = append(lines, suggest.Command("eider user reset %v", u.Name)+"  # the thief has the hash of the password")
		}
	}

	all, tokensErr := r.node.Tokens(ctx)
	for i := range all {
		if t := &all[i]; replacedSince.IsZero() || !isRotatedSince(t, replacedSince) {
			lines = append(lines, suggest.Command("eider token rotate %v --keep 0", t.Name)+"  # if it was stored or used on that host")
		}
	}
	return lines, errors.Join(usersErr, tokensErr)
}

// isRotatedSince reports whether a token has no valid secret from before a time. Its own times are whole seconds.
func isRotatedSince(t *tokens.Token, since time.Time) bool {
	return !t.Rotated.Before(since.Truncate(time.Second)) && !t.PreviousExpires.After(time.Now())
}
