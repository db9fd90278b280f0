package plan

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/nameserver/transfer/notify"
)

// Notify returns the setting notify of the zone.
func (z *Zone) Notify() (setting notify.Setting) {
	if at := slices.IndexFunc(z.Settings, isNotify); at >= 0 {
		setting, _ = notify.Parse(strings.TrimPrefix(z.Settings[at], "notify=")) // the dry run reports an invalid one
	}
	return setting
}

// NotifyTarget returns the target for a name server that the old server notifies in the view.
func (v *ClientView) NotifyTarget(addr netip.Addr) notify.Target {
	target := notify.Target{Addr: netip.AddrPortFrom(addr, dnsPort)}
	if v.KeyOfServer != nil {
		target.Key = v.KeyOfServer(addr)
	}
	return target
}

// AddNotifyTargets adds targets to the setting notify of a zone. With isOnly, its name servers get no NOTIFY.
func (p *Plan) AddNotifyTargets(z *Zone, added []notify.Target, isOnly bool) {
	targets, wasOnly := parseNotify(z.Settings)
	for _, target := range added {
		targets = append(targets, target.String())
	}
	if len(added) > 0 || isOnly {
		z.Settings = p.withNotify(z.At, z.Settings, targets, isOnly || wasOnly)
	}
}

// mergeNotify returns settings with the NOTIFY targets of other added. If either notifies the name
// servers, so does the result.
func (p *Plan) mergeNotify(at Location, settings, other []string) []string {
	targets, isOnly := parseNotify(settings)
	otherTargets, isOtherOnly := parseNotify(other)
	return p.withNotify(at, settings, append(targets, otherTargets...), isOnly && isOtherOnly)
}

// withNotify returns a copy of settings with these NOTIFY targets, which may have duplicates.
func (p *Plan) withNotify(at Location, settings, targets []string, isOnly bool) []string {
	var distinct []string
	for _, target := range targets {
		if !slices.Contains(distinct, target) {
			distinct = append(distinct, target)
		}
	}

	settings = withoutNotify(settings)
	switch text := p.JoinTargets(at, distinct); {
	case isOnly && text == "":
		return append(settings, "notify=off")
	case isOnly:
		return append(settings, "notify=only:"+text)
	case text != "":
		return append(settings, "notify="+text)
	}
	return settings
}

// parseNotify returns the targets in the setting notify, and whether the name servers get no NOTIFY.
func parseNotify(settings []string) (targets []string, isOnly bool) {
	at := slices.IndexFunc(settings, isNotify)
	if at < 0 || settings[at] == "notify=off" {
		return nil, at >= 0
	}

	list, isOnly := strings.CutPrefix(strings.TrimPrefix(settings[at], "notify="), "only:")
	return strings.Split(list, ","), isOnly
}

func isNotify(setting string) bool { return strings.HasPrefix(setting, "notify=") }

func withoutNotify(settings []string) []string {
	return slices.DeleteFunc(slices.Clone(settings), isNotify)
}
