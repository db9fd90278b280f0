package api

import (
	"context"
	"net/http"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

func getTemplates(c *endpoint.Call, view operator.Reader) error {
	return c.WriteJSON(http.StatusOK, zoneconfig.Templates(view))
}

func saveTemplate(ctx context.Context, c *endpoint.Call, template zoneconfig.Template) (zoneconfig.Template, error) {
	if warnings := template.Warnings(); len(warnings) > 0 {
		c.SetWarning(warnings[0].String())
	}
	return template, c.EditVersioned(ctx, "templates", func(view operator.Reader) (record.Change, error) {
		return zoneconfig.SetTemplate(view, template)
	})
}

func removeTemplate(ctx context.Context, c *endpoint.Call, _ noBody) (noBody, error) {
	return noBody{}, c.EditVersioned(ctx, "templates", func(view operator.Reader) (record.Change, error) {
		return zoneconfig.RemoveTemplate(view, c.R.PathValue("name"))
	})
}
