package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/procedures/restore/statediff"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/suggest"
)

// checkSecrets compares the secrets that the backup needs with those of the nodes. Later steps decide
// about the keys that the cluster cannot decrypt.
func (c *keyChecks) checkSecrets(ctx context.Context) error {
	needed := BackupSecretIDs(c.File().SecretIDs, c.view)
	if len(needed) == 0 || (c.isTest && c.opts.WithoutKeys) {
		return nil
	}

	st, err := c.node.Cluster(ctx)
	at := slices.IndexFunc(st.Nodes, func(n monitor.NodeStatus) bool { return n.ID == st.Responder })
	if err != nil || at < 0 {
		return err
	}

	own := &st.Nodes[at]
	for _, id := range needed {
		lacks := func(n monitor.NodeStatus) bool { return len(n.SecretFiles) > 0 && !slices.Contains(n.SecretFiles, id) }
		other := slices.IndexFunc(st.Nodes, lacks)
		isMissing := !slices.Contains(own.SecretFiles, id)
		switch {
		case id == own.SecretID, c.opts.WithoutKeys && isMissing:
		case isMissing && c.isTest:
			c.out.Noticef("backup verify: the keys in this backup need the secret %s", id)
		case isMissing:
			c.out.Noticef("restore: the keys in this backup need the secret %s; "+
				"to add it, run `eider key new-secret --from FILE` on every host", id)
		case other >= 0:
			return fmt.Errorf("nothing was changed: node %s lacks the secret %s of the backup; "+
				"run `eider key new-secret --from FILE` on its host", st.Nodes[other].ID, id)
		}
	}

	if saved := access.SecretChoiceOf(c.view); saved.HasReplaced(own.SecretID) && !c.isTest {
		c.out.Noticef("restore: warning: the cluster uses the secret %s, which was replaced before this backup; afterwards, run `%s`",
			own.SecretID, suggest.Command("eider key switch-secret %v", saved.Current))
	}
	if !c.isTest && !slices.Equal(needed, []string{own.SecretID}) {
		c.warnOfReplacedSecret(ctx, needed)
	}
	return nil
}

// warnOfReplacedSecret warns if the backup may predate a theft.
func (c *keyChecks) warnOfReplacedSecret(ctx context.Context, needed []string) {
	found, _ := c.node.Secrets(ctx) // a warning must not stop a restore
	for _, s := range found.Secrets {
		if s.State != access.SecretCurrent && s.State != access.SecretNew && slices.Contains(needed, s.ID) {
			c.out.Noticef("restore: warning: the cluster has replaced the secret %s of this backup; "+
				"if it was stolen, replace the restored keys: see theft.md", s.ID)
		}
	}
}

// isOnlyReencrypted reports whether a TSIG key differs from the backup because the leader has encrypted
// it with the current secret.
func (insp *inspection) isOnlyReencrypted(d statediff.Difference, after statediff.State) bool {
	isChangedKey := d.Change == statediff.Changed && string(d.Kind) == settinglist.KindOf(record.SettingKeys).Plural
	return isChangedKey && insp.restoresKey(d.Name) && access.SecretChoiceOf(after).IsSwitched
}

// restoresKey reports whether the restore writes the saved TSIG key with a name.
func (insp *inspection) restoresKey(name string) bool {
	return insp.restoresGrants() && !slices.ContainsFunc(insp.keptKeys, func(key record.Name) bool { return key.String() == name })
}

// BackupSecretIDs returns the secrets that a backup needs. header is its backup.Header.SecretIDs, which
// releases up to 1.0.0 omit, and which may precede a switch in view.
func BackupSecretIDs(header string, view access.Reader) []string {
	ids := strings.FieldsFunc(cmp.Or(header, access.KeysFingerprint(view)), func(r rune) bool { return r == ',' })
	if choice := access.SecretChoiceOf(view); choice.IsSwitched {
		ids = append(ids, choice.Current)
		if header == "" {
			ids = append(ids, choice.Previous...)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
