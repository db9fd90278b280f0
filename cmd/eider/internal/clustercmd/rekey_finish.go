package clustercmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cmd/eider/internal/accesscmd"
	"github.com/eider-dns/eider/cmd/eider/internal/alerts"
	"github.com/eider-dns/eider/cmd/eider/internal/backupcmd"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/historycmd"
	"github.com/eider-dns/eider/cmd/eider/internal/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/newfile"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// finish is the second step of a rekey; see rekey.go. After a theft, it reports what the thief still has,
// even if replacing the secrets has failed.
func (r *rekey) finish() error {
	since, err := historycmd.TimeFlag(r.c, "since")
	switch {
	case err != nil:
		return err
	case r.self.Rekey == nil:
		return errors.New("no rekey has started; first run `eider cluster rekey`")
	case r.self.Rekey.MustStartOver():
		return fmt.Errorf("no CA was created after the theft of %s; start over with `eider cluster rekey`",
			strings.Join(r.self.Rekey.NewlyStolen, ", "))
	}

	state := *r.self.Rekey
	hasFiles := r.hasFilesOf(&state)
	wasFinished := state.Finished
	// The state alone does not show that the rekey is finished: the secret must also have been used.
	switch isConfirmed := !slices.Contains(r.self.NewSecrets, cmp.Or(r.bundle.NextSecret, state.Secret)); {
	case state.Finished && isConfirmed:
		r.say("the rekey of %s is already finished", state.Started.Format(time.RFC3339))
		err = r.recordRetirement()
	case !hasFiles:
		return fmt.Errorf("this host lacks the files of the rekey that node %s has started; run the command on its host, "+
			"or start over here with `eider cluster rekey`", state.Host)
	default:
		if err := r.endTrust(&state); err != nil {
			return err
		}
		err = r.replaceSecrets(&state)
	}

	if len(state.Stolen) > 0 || r.c.IsSet("since") {
		var replacedSince time.Time
		if wasFinished {
			replacedSince = state.Started
		}
		err = errors.Join(r.request(func(ctx context.Context) error { return r.report(ctx, since, replacedSince) }), err)
	}

	switch {
	case err != nil:
		return err
	case r.c.Bool(option.DryRun):
		return r.endDryRun()
	}
	return output.Outcome(r.c, output.Answer{Status: "OK"}, "OK")
}

// hasQuorum reports whether this node and the others that match are a majority of the voters
// that remain after a removal.
func (r *rekey) hasQuorum(matches func(*monitor.NodeStatus) bool, removed ...string) bool {
	voters := 0
	votes := 0
	for _, m := range r.members {
		i := slices.IndexFunc(r.status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == m.ID })
		if !m.Voter || slices.Contains(removed, m.ID) {
			continue
		}
		voters++
		if m.ID == r.self.ID || (i >= 0 && matches(&r.status.Nodes[i])) {
			votes++
		}
	}
	return 2*votes > voters
}

func responds(n *monitor.NodeStatus) bool { return n.Role != monitor.RoleUnreachable }

// checkFirstHost returns an error if the end of the trust would lock out the running node that has
// started the rekey. That node keeps its old certificate until the second step runs on its host.
func (r *rekey) checkFirstHost(state *client.Rekey) error {
	isWaiting := func(n monitor.NodeStatus) bool {
		return n.ID == state.Host && responds(&n) && n.CertificateCA != state.CA
	}
	if state.Host == r.self.ID || !slices.ContainsFunc(r.status.Nodes, isWaiting) {
		return nil
	}

	return fmt.Errorf("nothing was changed: node %s has started the rekey, and still has its old certificate, so this would lock it out; "+
		"run the command on its host; if that is impossible, stop that node, and repeat the command here", state.Host)
}

// endTrust gives the node of this host its new certificate, and ends the trust in the old CAs once a
// quorum has new certificates. It updates the state, and commits it.
func (r *rekey) endTrust(state *client.Rekey) error {
	hasNewQuorum := func() bool {
		return r.hasQuorum(func(n *monitor.NodeStatus) bool { return n.CertificateCA == state.CA })
	}
	noQuorum := func() error {
		return fmt.Errorf("the old CA is still trusted, since too few voters respond with a new certificate; "+
			"run the printed commands on %s, and repeat this one; `eider cluster rekey` prints new commands",
			strings.Join(r.lacking(state), ", "))
	}

	// If no quorum responds, those with new files may be waiting for the new certificate of this node.
	mayContinue := r.await(statusTimeout, func() bool {
		return r.checkFirstHost(state) != nil || hasNewQuorum() || !r.hasQuorum(responds)
	})
	if err := r.checkFirstHost(state); err != nil {
		return err
	}
	if !mayContinue {
		return noQuorum()
	}

	if r.self.CertificateCA != state.CA {
		err := r.do("issue a new certificate for node "+r.self.ID, func(context.Context) error {
			if err := r.files.RenewOwn(); err != nil {
				return err
			}
			return r.loadFiles(func() bool { return r.self.CertificateCA == state.CA })
		})
		if err != nil {
			return err
		}
	}
	if !r.c.Bool(option.DryRun) && !r.await(filesTimeout, hasNewQuorum) {
		return noQuorum()
	}
	if err := r.checkFirstHost(state); err != nil { // it may have returned in the meantime
		return err
	}

	state.TrustEnded = true
	state.Finished = false
	return r.do("end the trust in the old CA", func(ctx context.Context) error { return r.node.SetRekey(ctx, *state) })
}

// replaceSecrets performs the remaining steps. Only the secret of the cluster waits for all members.
func (r *rekey) replaceSecrets(state *client.Rekey) error {
	secretErr := r.switchSecret(state)
	err := r.do("rotate the secrets of DNS Cookies twice", func(ctx context.Context) (err error) {
		if _, err = r.node.RotateCookies(ctx); err == nil {
			_, err = r.node.RotateCookies(ctx)
		}
		return err
	})
	if err == nil {
		err = r.backUp()
	}
	if err := errors.Join(err, secretErr); err != nil {
		return err
	}

	state.Finished = true
	return r.do("finish the rekey", func(ctx context.Context) error {
		if err := r.node.SetRekey(ctx, *state); err != nil {
			return err
		}
		return nodefiles.WriteBundle(r.files.CAFile, pki.Bundle{CAs: r.bundle.CAs})
	})
}

// absent returns the members that lack the files of a rekey, or have not applied the end of the trust.
func (r *rekey) absent(state *client.Rekey) []string {
	ids := r.lacking(state)
	for i := range r.status.Nodes {
		if n := &r.status.Nodes[i]; n.Rekey.TrustsOldCAs() && !r.c.Bool(option.DryRun) && !slices.Contains(ids, n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// switchSecret makes the new secret the current one, and retires the old one. It returns an error instead
// if members are absent, or if the user does not confirm that a copy exists.
func (r *rekey) switchSecret(state *client.Rekey) error {
	file := r.secretFile + "." + state.Secret
	r.say("keep a copy of %s off-site: all later backups need it, and earlier ones the old secret", file)
	if !r.await(statusTimeout, func() bool { return r.absent(state) == nil }) {
		ids := r.absent(state)
		return fmt.Errorf("the secret waits for members that do not respond with the new files: %s\n"+
			"they may still trust the old CA, and the old secret can forge web sessions, so keep a stolen host away from all nodes\n"+
			"run `%s`, and its commands on those hosts, or remove lost nodes with `eider cluster remove`; then repeat this command",
			strings.Join(ids, ", "), suggest.Command("eider cluster invite %v", ids))
	}

	mustAsk := r.self.SecretID != state.Secret && !r.c.Bool(option.DryRun) && output.MayAsk(r.c)
	if mustAsk && output.PromptChoice(r.c.Context, r.c, "Does that copy exist? [y/n]", "yn") != 'y' {
		return fmt.Errorf("the secret was not switched; copy %s off-site, and repeat this command", file)
	}

	for _, id := range slices.DeleteFunc(slices.Clone(r.self.NewSecrets), func(id string) bool { return id == state.Secret }) {
		output.Warning(r.c, "the secret %s was never used, and may be stolen, too; move its files away on all hosts", id)
	}
	return r.do("switch to the secret "+state.Secret+", and retire the old one", func(ctx context.Context) error {
		if err := accesscmd.ReplaceSecret(ctx, r.c, r.node, state.Secret); err != nil {
			return err
		}
		return r.recordRetirement()
	})
}

// recordRetirement writes the retired secrets to a file of this host, which outlasts the data of the
// cluster. `eider setup --new-cluster` thus never returns to one of them.
func (r *rekey) recordRetirement() error {
	if r.c.Bool(option.DryRun) {
		return nil
	}

	var found access.SecretInventory
	err := r.request(func(ctx context.Context) (err error) {
		found, err = r.node.Secrets(ctx)
		return err
	})
	current := found.IDs(access.SecretCurrent)
	retired := found.IDs(access.SecretRetired)
	if err != nil || len(current) != 1 || len(retired) == 0 {
		return err
	}

	path := access.SecretRecordPath(r.secretFile)
	if err := nodefiles.CheckWritable(r.dir, path); err != nil {
		return err
	}
	if err := access.WriteSecretRecord(r.secretFile, access.SecretChoice{Current: current[0], Retired: retired}); err != nil {
		return err
	}
	return nodefiles.Protect(path)
}

// backUp saves a backup in the backup directory or, if none exists, next to the CA key.
func (r *rekey) backUp() error {
	dir := filepath.Dir(r.files.CAKey)
	if configured := r.files.Config.Backup.Dir; configured != "" && cmdline.FileExists(nodefiles.Resolve(r.dir, configured)) {
		dir = nodefiles.Resolve(r.dir, configured)
	}

	// The service can write there, and must be unable to prepare a link with that name.
	path := filepath.Join(dir, fmt.Sprintf("rekey-%s-%.10s.backup", time.Now().UTC().Format("20060102T150405Z"), rand.Text()))
	return r.do("back up to "+path, func(context.Context) error {
		defer newfile.ChownLike(path, dir)
		return backupcmd.Save(r.c.Context, r.node, path) // as `eider backup`, without a timeout
	})
}

// report lists what a thief may have changed, and the keys that remain known to the thief. Unless
// replacedSince is zero, it omits the tokens that got their secrets after that time.
func (r *rekey) report(ctx context.Context, since, replacedSince time.Time) error {
	r.say("\nreview these changes of members, credentials, rules and settings since %s:", since.UTC().Format(time.RFC3339))
	others := 0
	_, err := r.node.Changes(ctx, history.Filter{All: true, Since: since}, func(e history.ChangeEntry) error {
		if e.Event == nil {
			others++
		} else {
			output.Advice(r.c, func(c *cli.Context) { output.Line(c, "  %s", historycmd.FormatEvent(&e)) }) // data, not advice
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("list the changes: %w", err)
	}
	r.say("changes of records (%d): %s", others, suggest.Command("eider changes --since=%v", r.c.String("since")))

	keys, keysErr := r.keyReplacements(ctx)
	credentials, credentialsErr := r.credentialReplacements(ctx, replacedSince)
	if err := errors.Join(keysErr, credentialsErr); err != nil {
		return fmt.Errorf("list the keys that the thief has: %w", err)
	}

	if len(keys) == 0 {
		r.say("\nno zone key, TSIG key, keytab, second factor or alert target is left to replace")
	} else {
		r.say("\nthe thief still has the keys that these commands replace; for details, see reference/secret.md#after-a-theft")
	}
	for _, line := range keys {
		r.say("  %s", line)
	}

	if len(credentials) > 0 {
		r.say("\nunless you have already done so, also replace these credentials:")
	}
	for _, line := range credentials {
		r.say("  %s", line)
	}
	return nil
}

// keyReplacements returns the commands that replace the encrypted values which the thief has.
func (r *rekey) keyReplacements(ctx context.Context) (lines []string, _ error) {
	if r.self.ClusterLevel < record.StolenKeysLevel {
		return r.allKeyReplacements(ctx)
	}

	stolen, err := client.RouteStolenKeys.Call(ctx, r.node, nil, client.NoBody{})
	if err != nil {
		return nil, err
	}

	// Before the switch, the record is that of an earlier theft.
	if err := r.refresh(); err != nil {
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
		if z := &zones[i]; len(z.Keys) > 0 {
			lines = append(lines, suggest.Command("eider dnssec roll %v", z.Zone))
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

	var targets []client.AlertTarget
	var targetsErr error
	if r.self.ClusterLevel >= record.AlertsLevel {
		targets, targetsErr = client.RouteAlertTargets.Call(ctx, r.node, nil, client.NoBody{})
	}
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
