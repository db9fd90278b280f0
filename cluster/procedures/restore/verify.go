package restore

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/alerts"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// HasEncryptedKeys reports whether the backup has TSIG keys, a keytab, alert targets or DNSSEC keys.
func (r *Restorer) HasEncryptedKeys() bool {
	isSigned := func(zone *savedZone) bool { return r.setting(zone, record.ZoneDNSSEC) != nil }
	hasCredentials := access.KeyCount(r.view) > 0 || gss.HasKeytab(r.view) || alerts.HasTargets(r.view)
	return hasCredentials || slices.ContainsFunc(r.zones, isSigned) || slices.ContainsFunc(r.zones, r.hasImportedKeys)
}

// Verify is like Run for an empty, temporary node. It reports no progress, and counts each key that
// the node cannot decrypt as a failure. secretFile names the secret of the node in messages.
func (r *Restorer) Verify(ctx context.Context, node *client.Client, secretFile string) (report Report, err error) {
	r.node = node
	r.isTest = true
	if err := r.inspectCluster(ctx); err != nil {
		return report, err
	}
	if err := r.runSteps(ctx); err != nil {
		return report, err
	}

	keys, err := r.node.Keys(ctx)
	if err != nil {
		return report, err
	}
	for _, key := range keys {
		if !key.Usable && !r.opts.WithoutKeys {
			r.failures++
			r.out.Noticef("backup verify: %s does not decrypt the TSIG key %s", secretFile, key.Name)
		}
	}

	unusable, err := r.findUnusableKeytabs(ctx)
	if err != nil {
		return report, err
	}
	if len(unusable) > 0 && !r.opts.WithoutKeys {
		r.failures++
		r.out.Noticef("backup verify: %s does not decrypt the keytab of %s", secretFile, unusable[0].Principal)
	}

	r.verifySealed(secretFile, tokens.EachSealed, "the second factor of a user")
	r.verifySealed(secretFile, alerts.EachSealed, "the URL of an alert target")
	for _, zone := range r.zones {
		if zone.hasUnreadableImport && !r.opts.WithoutKeys {
			r.failures++
			r.out.Noticef("backup verify: %s does not decrypt the imported DNSSEC keys of %s", secretFile, zone.Apex)
		}
	}

	after, err := r.finalState(ctx)
	if err != nil {
		return report, err
	}
	return r.report(after), nil
}

// verifySealed counts a failure if a secret file is given that does not decrypt all values of a kind.
func (r *Restorer) verifySealed(secretFile string, each func(settinglist.Reader, func(settinglist.Sealed) bool) bool, what string) {
	secret := access.NewSecret(secretFile)
	opens := func(s settinglist.Sealed) bool {
		_, err := secret.Open(s.AdditionalData, s.Ciphertext)
		return err == nil
	}
	if secretFile != "" && !r.opts.WithoutKeys && !each(r.view, opens) {
		r.failures++
		r.out.Noticef("backup verify: %s does not decrypt %s", secretFile, what)
	}
}
