package zonecmd

import (
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// warnLikelyMistakes prints warnings about likely mistakes in the records that a change adds. next is
// the content of the zone after the change.
func warnLikelyMistakes(c *cli.Context, d *draft.Diff, next *draft.Content) {
	if len(d.Added) == 0 {
		return
	}
	names, apex := map[record.Name]bool{}, next.Apex() // lower-case names that have records; true: the name is delegated
	for set := range next.RRsets() {
		name := set.Owner.Lower()
		names[name] = names[name] || set.Type == record.TypeNS && !name.Equal(apex)
	}
	exists := func(name record.Name) bool {
		name = name.Lower()
		if _, ok := names[name]; ok {
			return true
		}
		for n := name; n != apex.Lower() && n != record.Root; n = n.Parent() {
			if _, wildcard := names["\x01*"+n]; names[n] || wildcard && n != name {
				return true
			}
		}
		return false
	}
	for i := range d.Added {
		set := &d.Added[i]
		for _, data := range set.Data {
			if what := zonefile.LikelyMistake(apex, set.Owner, set.Type, data, exists); what != "" {
				output.Warning(c, "%s", what)
			}
		}
	}
}
