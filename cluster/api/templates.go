package api

import (
	"context"
	"net/http"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/store/record"
)

func getTemplates(c *endpoint.Call, view admin.Reader) error {
	return c.WriteJSON(http.StatusOK, admin.Templates(view))
}

func saveTemplate(ctx context.Context, c *endpoint.Call, template admin.Template) (admin.Template, error) {
	if warnings := template.Warnings(); len(warnings) > 0 {
		c.SetWarning(warnings[0].String())
	}
	return template, c.EditVersioned(ctx, "templates", func(view admin.Reader) (record.Change, error) { return admin.SetTemplate(view, template) })
}

func removeTemplate(ctx context.Context, c *endpoint.Call, _ noBody) (noBody, error) {
	return noBody{}, c.EditVersioned(ctx, "templates", func(view admin.Reader) (record.Change, error) {
		return admin.RemoveTemplate(view, c.R.PathValue("name"))
	})
}
