package main

import (
	"context"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zoneconfig"
)

// restoreTemplates restores the templates of the backup and keeps others.
func (r *restorer) restoreTemplates(ctx context.Context) error {
	for _, t := range zoneconfig.Templates(r.view) {
		err := r.retryWithoutLeader(ctx, func() error {
			_, err := client.Call[zoneconfig.Template](ctx, r.node, "POST", templatesRoute, t)
			return err
		})
		if err != nil { // no other step depends on templates
			r.failures++
			printNotice(r.c, "restore: template %s: %v", t.Name, err)
		}
	}
	return nil
}
