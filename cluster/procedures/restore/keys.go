package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// The keys in a backup are encrypted with secret_file, which the backup does not contain. Resolvers
// that have a DS record would reject a signed zone without its keys. A restore therefore checks
// first whether the cluster can decrypt them.

// checkKeys returns an error if the cluster could not sign a zone that was signed. With
// --without-keys it records these zones in keysUnreadable instead.
func (c *keyChecks) checkKeys(ctx context.Context) error {
	var signed []*savedZone
	for _, zone := range c.zones {
		if c.setting(zone, record.ZoneDNSSEC) != nil && !c.isAlreadySigned(zone) {
			signed = append(signed, zone)
		}
	}
	if len(signed) == 0 && !c.restoresGrants() { // no key is restored
		return nil
	}
	if err := c.checkSecrets(ctx); err != nil || len(signed) == 0 {
		return err
	}
	why, err := c.findUnreadableKeys(ctx, signed)
	if err != nil {
		return err
	}
	if c.opts.WithoutKeys {
		return nil
	}
	if why != "" {
		return fmt.Errorf("nothing was changed: zone %s; without valid signatures, resolvers would reject it. "+
			"If that file is lost, --without-keys restores such zones with their old signatures, which are not renewed; "+
			"those with a POOL, an ALIAS or a view become unsigned", why)
	}
	return c.checkSameSecret(ctx)
}

// findUnreadableImports marks the zones whose imported keys cannot be decrypted. These sign nothing yet, so
// the restore continues without them.
func (c *keyChecks) findUnreadableImports(ctx context.Context) error {
	for _, zone := range c.zones {
		if !c.hasImportedKeys(zone) || c.isAlreadySigned(zone) {
			continue
		}

		why, err := c.testKeys(ctx, zone)
		if err != nil {
			return err
		}
		zone.hasUnreadableImport = why != ""
	}
	return nil
}

// findUnreadableKeys records the zones whose keys cannot be decrypted, and returns the reason for
// the first one. It previews many zones at once.
func (c *keyChecks) findUnreadableKeys(ctx context.Context, zones []*savedZone) (why string, err error) {
	for len(zones) > 0 {
		ops, count := c.batchKeyTestOps(zones)
		batch := zones[:count]
		zones = zones[count:]

		res, err := c.preview(ctx, ops)
		if err != nil {
			return "", err
		}
		if res.Status != record.Refused { // any refusal may come before the keys are tried
			continue
		}

		for _, zone := range batch {
			reason, err := c.testKeys(ctx, zone)
			if err != nil {
				return "", err
			}
			if reason == "" {
				continue
			}

			c.keysUnreadable[zone.Apex.Lower()] = true
			if why == "" {
				why = zone.Apex.String() + " was signed, but cannot be signed here: " + reason
			}
			if !c.opts.WithoutKeys {
				return why, nil
			}
		}
	}
	return why, nil
}

// batchKeyTestOps returns the keyTestOps of the first zones, until they reach maxSettingsData, and
// the number of these zones.
func (c *keyChecks) batchKeyTestOps(zones []*savedZone) (ops []record.Op, count int) {
	size := 0
	for ; count < len(zones) && size < maxSettingsData; count++ {
		zoneOps := c.keyTestOps(zones[count])
		for i := range zoneOps {
			for _, data := range zoneOps[i].Data {
				size += len(data) + len(zoneOps[i].Name)
			}
		}
		ops = append(ops, zoneOps...)
	}
	return ops, count
}

// keyTestOps returns operations that create a zone with only its keys.
func (c *keyChecks) keyTestOps(zone *savedZone) (ops []record.Op) {
	if c.currentZones[zone.Apex.Lower()] != nil {
		ops = append(ops, record.DeleteZoneOp(zone.Apex))
	}
	ops = append(ops, secondary.Create(zone.Apex, nil)[0])
	return append(ops, c.savedKeyOps(zone)...)
}

// testKeys returns the reason if the keys of a zone cannot be decrypted. It ignores other refusals, which
// may depend on the missing content.
func (c *keyChecks) testKeys(ctx context.Context, zone *savedZone) (why string, err error) {
	res, err := c.preview(ctx, c.keyTestOps(zone))
	why = signer.UndecryptableKeyReason(res)
	if err != nil || why != "" || res.Status != record.Refused {
		return why, err
	}

	// A zone with a guard, for example, cannot be deleted. Signing its present content takes longer.
	res, err = c.preview(ctx, c.savedKeyOps(zone))
	return signer.UndecryptableKeyReason(res), err
}

func (c *keyChecks) preview(ctx context.Context, ops []record.Op) (res record.Result, err error) {
	err = c.retryWithoutLeader(ctx, func() (err error) {
		res, err = c.node.Preview(operator.WithWarnings(ctx), record.Change{Ops: ops}) // its warnings are about the empty zone
		return err
	})
	return res, err
}

// checkSameSecret returns an error if the secret of any node differs from that of the connected
// node: each may become the leader, which signs zones.
func (c *keyChecks) checkSameSecret(ctx context.Context) error {
	st, err := c.node.Cluster(ctx)
	if err != nil {
		return err
	}
	mine := ""
	for _, n := range st.Nodes {
		if n.ID == st.Responder {
			mine = n.SecretID
		}
	}
	var others []string
	for _, n := range st.Nodes {
		if n.SecretID != "" && n.SecretID != mine {
			others = append(others, n.ID)
		}
	}
	if mine == "" || len(others) == 0 {
		return nil
	}
	return fmt.Errorf("nothing was changed: node %s has the secret_file of the backup, but node %s does not; "+
		"copy the file there, since any node may become the leader and sign zones",
		st.Responder, strings.Join(others, ", node "))
}

// inspectTSIGKeys records the keys that those of the backup must not replace.
func (c *keyChecks) inspectTSIGKeys(ctx context.Context) error {
	keys, err := c.node.Keys(ctx)
	if err != nil {
		return err
	}
	st, err := c.node.Status(ctx)
	if err != nil {
		return err
	}
	if err := c.inspectSecretOfKeys(ctx, keys, &st); err != nil || c.opts.Exact {
		return err
	}

	// A new cluster may have created keys before it got the secret of the backup. Its nodes can decrypt
	// these only until they restart.
	hasReplacedSecret := st.SecretID != "" && st.SecretID != access.KeysFingerprint(c.currentView)
	for _, key := range keys {
		isWorking := key.Usable && !hasReplacedSecret
		if name, err := record.ParseName(key.Name); err == nil && (isWorking || c.isOwnBackup) {
			c.keptKeys = append(c.keptKeys, name.Lower())
		}
	}
	return nil
}

// inspectSecretOfKeys warns if the node cannot decrypt the TSIG keys of the backup, and records the
// working keys that not even --exact replaces. The others become usable once the secret file is
// installed.
func (c *keyChecks) inspectSecretOfKeys(ctx context.Context, keys []access.KeyInfo, st *client.NodeStatus) error {
	theirs := access.KeysFingerprint(c.view)
	if theirs == "" {
		return nil
	}

	current, err := c.currentState(ctx)
	if err != nil {
		return err
	}
	ours := cmp.Or(st.SecretID, access.KeysFingerprint(current))
	if ours == "" || ours == theirs || slices.Contains(st.SecretFiles, theirs) {
		return c.findForeignKeys(ctx, current)
	}

	remedy := "copy the secret_file of the original cluster to every node"
	isSwitched := access.SecretChoiceOf(current).IsSwitched
	if isSwitched { // see checkSecrets
		remedy = "add the secret of the backup on every host"
	}
	c.out.Noticef("restore: warning: the node cannot decrypt the TSIG keys of the backup, so transfers and updates that use them "+
		"will fail: %s. No restart is needed", remedy)

	for _, key := range keys {
		name, err := record.ParseName(key.Name)
		if err != nil || !key.Usable {
			continue
		}
		c.keepWorkingKey(name)
	}
	if len(c.keptKeys) > 0 && !c.opts.Exact && !isSwitched {
		c.out.Noticef("restore: warning: the TSIG keys of the cluster and of the backup are encrypted with different secret files; " +
			"before you replace the secret_file, save the keys that you still need with `eider key export`")
	}
	return nil
}

// findForeignKeys keeps the working keys that the node refuses to replace: a backup can also
// contain keys from an earlier restore of another cluster, which had a different secret.
func (c *keyChecks) findForeignKeys(ctx context.Context, current *store.View) error {
	replacements := access.KeyReplacements(current, c.view)
	for _, name := range slices.Sorted(maps.Keys(replacements)) {
		err := c.retryWithoutLeader(ctx, func() error {
			_, err := c.node.Preview(ctx, record.Change{Ops: []record.Op{replacements[name]}})
			return err
		})
		var refused *client.RequestError
		if errors.As(err, &refused) && refused.Status == http.StatusConflict {
			c.keepWorkingKey(name)
		} else if err != nil {
			return fmt.Errorf("key %s: %w", name, err)
		}
	}
	return nil
}

// keepWorkingKey prevents that the key of the backup with this name, if any, replaces the current
// one.
func (c *keyChecks) keepWorkingKey(name record.Name) {
	c.keptKeys = append(c.keptKeys, name.Lower())
	mayReplaceKeys := c.opts.Exact || !c.isOwnBackup
	if mayReplaceKeys && access.HasKey(c.view, name) {
		c.out.Noticef("restore: warning: key %s is not restored: the cluster keeps its working key of that name; "+
			"to get the key of the backup, repeat the restore once the nodes have its secret", name)
	}
}

// findUnusableKeytabs returns the keytab entries that the node cannot decrypt, if the backup has any.
func (cs *clusterSteps) findUnusableKeytabs(ctx context.Context) ([]client.KeytabEntry, error) {
	if !gss.HasKeytab(cs.view) {
		return nil, nil
	}
	entries, err := cs.node.Keytabs(ctx)
	return slices.DeleteFunc(entries, func(e client.KeytabEntry) bool { return e.Usable }), err
}

// warnOfUnusableKeytabs warns if restored keytab entries need another secret.
func (cs *clusterSteps) warnOfUnusableKeytabs(ctx context.Context) error {
	unusable, err := cs.findUnusableKeytabs(ctx)
	for _, e := range unusable {
		cs.out.Noticef("restore: warning: the node cannot decrypt the keytab entry %s kvno %d, so tickets for it will fail: "+
			"copy the secret_file of the original cluster to every node, or import that keytab again", e.Principal, e.Version)
	}
	return err
}

// removeExtraKeytabs removes the keytab entries that are not in the backup.
func (cs *clusterSteps) removeExtraKeytabs(ctx context.Context) error {
	current, err := cs.currentState(ctx)
	if err != nil {
		return err
	}
	noSecret := access.NewSecret("")
	saved := gss.Keytabs(cs.view, noSecret)
	for _, e := range gss.Keytabs(current, noSecret) {
		if slices.ContainsFunc(saved, func(s client.KeytabEntry) bool { return s.Principal == e.Principal && s.Version == e.Version }) {
			continue
		}
		if _, err := cs.node.RemoveKeytab(ctx, client.KeytabSelection{Principal: e.Principal, Version: new(int64(e.Version))}); err != nil {
			return err
		}
	}
	return nil
}
