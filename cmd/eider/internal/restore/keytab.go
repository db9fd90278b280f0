package restore

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/gss"
)

// findUnusableKeytabs returns the keytab entries that the node cannot decrypt, if the backup has any.
func (r *clusterSteps) findUnusableKeytabs(ctx context.Context) ([]client.KeytabEntry, error) {
	if !gss.HasKeytab(r.view) {
		return nil, nil
	}
	entries, err := r.node.Keytabs(ctx)
	return slices.DeleteFunc(entries, func(e client.KeytabEntry) bool { return e.Usable }), err
}

// warnOfUnusableKeytabs warns if restored keytab entries need another secret.
func (r *clusterSteps) warnOfUnusableKeytabs(ctx context.Context) error {
	unusable, err := r.findUnusableKeytabs(ctx)
	for _, e := range unusable {
		r.out.Noticef("restore: warning: the node cannot decrypt the keytab entry %s kvno %d, so tickets for it will fail: "+
			"copy the secret_file of the original cluster to every node, or import that keytab again", e.Principal, e.Version)
	}
	return err
}

// removeExtraKeytabs removes the keytab entries that are not in the backup.
func (r *clusterSteps) removeExtraKeytabs(ctx context.Context) error {
	current, err := r.currentState(ctx)
	if err != nil {
		return err
	}
	noSecret := access.NewSecret("")
	saved := gss.Keytabs(r.view, noSecret)
	for _, e := range gss.Keytabs(current, noSecret) {
		if slices.ContainsFunc(saved, func(s client.KeytabEntry) bool { return s.Principal == e.Principal && s.Version == e.Version }) {
			continue
		}
		if _, err := r.node.RemoveKeytab(ctx, client.KeytabSelection{Principal: e.Principal, Version: new(int64(e.Version))}); err != nil {
			return err
		}
	}
	return nil
}
