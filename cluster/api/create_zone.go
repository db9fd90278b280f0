package api

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/zonefile"
)

// createZoneOps returns the ops of a create-zone step, as `eider zone create` builds them.
func (b *opBody) createZoneOps(view store.Reader) (ops []record.Op, err error) {
	apexes, err := parseNewApexes(b.Name)
	if err != nil {
		return nil, endpoint.InvalidField("name", "%v", err)
	}
	t, err := zoneconfig.TemplateForNewZone(zoneconfig.Templates(view), b.Template)
	if err != nil {
		return nil, endpoint.Invalidf("%s: %v", b.Name, err)
	}
	for _, apex := range apexes {
		more, err := b.newZoneOps(apex, &t)
		if err != nil {
			return nil, endpoint.InvalidInput(fmt.Errorf("%s: %w", b.Name, err))
		}
		ops = append(ops, more...)
	}
	return ops, nil
}

// parseNewApexes is zoneload.ParseNewApexes, except that it accepts an absolute name of digits, such
// as "10.", which clients of this API may mean. The change then has a warning.
func parseNewApexes(text string) ([]record.Name, error) {
	if strings.HasSuffix(text, ".") && !strings.Contains(text, "/") {
		apex, err := zonefile.ParseName(text)
		return []record.Name{apex}, err
	}
	return zoneload.ParseNewApexes(text)
}

// checkImportedName returns an error if an import would create a zone that is named like a network
// or a URL.
func checkImportedName(c *endpoint.Call, apex record.Name) error {
	if _, err := parseNewApexes(apex.String()); err != nil && !hasZone(c.Admin, apex) {
		return endpoint.Invalidf("zone: %v", err)
	}
	return nil
}

func (b *opBody) newZoneOps(apex record.Name, t *zoneconfig.Template) (ops []record.Op, err error) {
	var servers []record.Name
	var addresses, settings []record.Op
	for _, text := range b.Servers { // one at a time, since this API accepts duplicates
		server, more, err := zoneload.ParseNameServers(apex, []string{text})
		if err != nil {
			return nil, operator.InLabeledField("servers", err)
		}
		servers = append(servers, server...)
		addresses = append(addresses, more...)
	}
	if len(b.Settings) > 0 {
		if settings, err = zoneconfig.SettingOps(apex, b.Settings); err != nil {
			return nil, operator.InField("settings", err)
		}
	}
	ops, err = t.Zone(apex, servers, "", settings...)
	return append(ops, addresses...), err
}

func getTemplates(c *endpoint.Call, view store.Reader) error {
	return c.WriteJSON(http.StatusOK, zoneconfig.Templates(view))
}

// templateBody is the request to create or replace a template.
type templateBody struct {
	zoneconfig.Template
	Expect *zoneconfig.Template `json:"expect,omitempty"` // the template as it was listed, or {} for a new one; 412 if it differs
}

func saveTemplate(ctx context.Context, c *endpoint.Call, in templateBody) (zoneconfig.Template, error) {
	template := in.Template
	if warnings := template.Warnings(); len(warnings) > 0 {
		c.SetWarning(warnings[0].String())
	}
	return template, c.EditVersioned(ctx, "templates", func(view store.Reader) (record.Change, error) {
		current, _ := zoneconfig.TemplateNamed(zoneconfig.Templates(view), template.Name) // the zero value if there is none
		if err := checkExpected("template "+phrase.Truncate(template.Name), in.Expect, current); err != nil {
			return record.Change{}, err
		}
		return zoneconfig.SetTemplate(view, template)
	})
}

func removeTemplate(ctx context.Context, c *endpoint.Call, _ noBody) (noBody, error) {
	return noBody{}, c.EditVersioned(ctx, "templates", func(view store.Reader) (record.Change, error) {
		return zoneconfig.RemoveTemplate(view, c.R.PathValue("name"))
	})
}
