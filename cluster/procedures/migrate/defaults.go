package migrate

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// planDefaults sets im.defaults if the old server has defaults for new zones, and the cluster has none.
func (im *Importer) planDefaults(ctx context.Context, existingRules []access.Rule) (err error) {
	if im.Plan.DefaultSOA == "" && im.Plan.DefaultNotify == "" {
		return nil
	}
	t := zoneconfig.Template{Name: zoneconfig.DefaultTemplate, Records: im.Plan.DefaultSOA}
	if im.Plan.DefaultNotify != "" {
		t.Settings = map[string]string{"notify": im.Plan.DefaultNotify}
	}

	var list []zoneconfig.Template
	if im.Node != nil {
		if list, err = client.RouteTemplates.Call(ctx, im.Node, nil, client.NoBody{}); err != nil {
			return err
		}
	}
	existing := zoneconfig.DefaultsIn(list)

	at := plan.Location{File: "the cluster"}
	what := "the defaults for new zones (" + strings.Join(describeDefaults(&t), "; ") + ")"
	_, invalid := t.Zone(record.MustName("example.org."), nil, "")
	switch {
	case invalid != nil:
		im.Plan.NotImported(at, "`eider template set '*' FILE`", "%s are invalid: %v", what, invalid)
	case existing.Name == "":
		im.defaults = &t
		notifies := im.Plan.DefaultNotify != "" && im.Plan.DefaultNotify != "off"
		if notifies && !slices.ContainsFunc(slices.Concat(existingRules, im.rules), allowsTransfersOfNewZones) {
			im.Plan.Difference(at, "`eider acl add --zone '*' --prefix PREFIX --allow transfer`",
				"new zones will notify %s, but no access rule allows their transfer", im.Plan.DefaultNotify)
		}
	case existing.Records != t.Records || !maps.Equal(existing.Settings, t.Settings):
		im.Plan.Difference(at, "`eider template remove '*'`, and repeat the import", "the existing template * applies in place of %s", what)
	}
	return nil
}

func allowsTransfersOfNewZones(r access.Rule) bool {
	return r.Zone == access.EveryZone && r.Allow&access.Transfer != 0
}

// describeDefaults returns the SOA record and the setting of a template, if it has them.
func describeDefaults(t *zoneconfig.Template) (parts []string) {
	if t.Records != "" {
		parts = append(parts, strings.TrimSpace(t.Records))
	}
	if notify := t.Settings["notify"]; notify != "" {
		parts = append(parts, "notify="+notify)
	}
	return parts
}

func (im *Importer) showDefaults(w io.Writer) {
	if im.defaults != nil {
		showList(w, "Defaults for new zones (the template *)", describeDefaults(im.defaults))
	}
}

func (im *Importer) addDefaults(ctx context.Context) error {
	if im.defaults == nil {
		return nil
	}

	err := im.retry(ctx, func(ctx context.Context) error {
		_, err := client.RouteSetTemplate.Call(ctx, im.Node, nil, *im.defaults)
		return err
	})
	if err != nil {
		return fmt.Errorf("template *: %w", err)
	}
	return nil
}
