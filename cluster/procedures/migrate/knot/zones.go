package knot

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
)

// zoneItem is a zone and its template.
type zoneItem struct{ own, template *item }

func (z zoneItem) all(key string) []string {
	if z.own.has(key) {
		return z.own.all(key)
	}
	return z.template.all(key)
}

func (z zoneItem) last(key string) string {
	if v := z.all(key); len(v) > 0 {
		return v[len(v)-1]
	}
	return ""
}

// defaultTTL is the default of `default-ttl`, in seconds.
const defaultTTL = 3600

// isOn reports whether a boolean option is enabled.
func isOn(text string) bool {
	switch strings.ToLower(text) {
	case "", "off", "false", "no":
		return false
	}
	return true
}

// addZone adds a zone to the plan.
func (r *reader) addZone(it *item) error {
	apex, err := record.ParseName(it.id)
	if err != nil {
		r.plan.SkipZone(it.at, it.id, "", "%v", err)
		return nil
	}
	template := cmp.Or(it.last("template"), "default")
	in := zoneItem{own: it, template: r.named["template"][template]}
	if in.template == nil && it.last("template") != "" {
		return fmt.Errorf("%s: unknown template %q", it.at, plan.Truncate(template))
	}
	z := plan.Zone{At: it.at, Apex: apex, FileTTL: cmp.Or(parseSeconds(in.last("default-ttl")), defaultTTL)}
	role := in.last("catalog-role")
	switch role {
	case "generate":
		r.plan.SkipProducer(it.at, apex)
		return nil
	case "member":
		r.plan.NotImported(it.at, "`eider zone set ZONE member=CATALOG`", "membership in catalogs that Knot DNS generates")
	}
	if masters := in.all("master"); len(masters) > 0 {
		if !r.plan.SetPrimaries(&z, r.formatPrimaries(it.at, masters)) || (role == "interpret" && !r.setConsumer(&z, in)) {
			return nil
		}
	} else if !r.setContent(&z, in) {
		return nil
	}
	r.setSigning(&z, in)
	z.Closed |= r.closed | r.checkZoneOptions(in.template) | r.checkZoneOptions(it)
	r.applyModules(&z, in)
	r.addSettings(&z, in)
	z.Rules = append(z.Rules, r.accessRules(apex, in)...)
	r.plan.ReportDefaultNotify(&z)
	if role == "interpret" && !z.Secondary() {
		z.Closed |= access.Query // Knot does not answer queries for catalog zones
		if err := r.addMembers(&z, in); err != nil {
			return err
		}
	}
	return r.plan.Add(z)
}

// parseSeconds parses a duration such as 2h. It returns 0 if text is invalid.
func parseSeconds(text string) uint32 {
	unit := uint64(1)
	for suffix, n := range map[string]uint64{"s": 1, "m": 60, "h": 3600, "d": 86400, "w": 7 * 86400, "M": 30 * 86400, "y": 365 * 86400} {
		if number, ok := strings.CutSuffix(text, suffix); ok {
			text = number
			unit = n
			break
		}
	}
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil || n*unit > record.MaxTTL {
		return 0
	}
	return uint32(n * unit)
}

// setContent sets the source of a primary zone's records. It returns false if the zone is skipped.
func (r *reader) setContent(z *plan.Zone, in zoneItem) bool {
	if in.last("zone-db-input") != "" {
		r.plan.SkipZone(z.At, z.Apex.String(), plan.HintTransfer, "the zone is stored in a database (`zone-db-input`)")
		return false
	}

	for key, what := range map[string]string{
		"include-from":     "records included from other zones",
		"reverse-generate": "PTR records generated from other zones",
	} {
		if in.last(key) != "" {
			r.plan.NotImported(z.At, hintRecords, "zone %s: %s (`%s`) are imported from the zone file and are no longer updated",
				z.Apex, what, key)
		}
	}

	z.File = r.Files.Path(r.Files.Path("", cmp.Or(in.last("storage"), defaultStorage)),
		expandFileName(cmp.Or(in.last("file"), "%s.zone"), z.Apex))
	z.Include = func(name string) string {
		if filepath.IsAbs(name) {
			return r.Files.Path("", name)
		}
		return name // relative to the file that includes it
	}

	if sync := in.last("zonefile-sync"); strings.Trim(sync, "0smhd") != "" || in.last("zonefile-load") == "none" {
		if !r.useJournal(z, sync, in.last("zonefile-load") == "none") {
			return false
		}
	} else { // Knot DNS may be unable to write the file
		changes := journal{apex: z.Apex, file: z.File, ttl: z.FileTTL, dir: r.databasePath("journal-db", "journal"), include: z.Include}
		z.Alternatives = append(z.Alternatives, plan.Version{Text: changes.text})
	}

	if skip := in.all("zonefile-skip"); len(skip) > 0 && z.File != "" {
		r.plan.NotImported(z.At, "`eider record remove`",
			"zone %s: Eider serves the records in the zone file that Knot DNS skips (`zonefile-skip: %s`)",
			z.Apex, strings.Join(skip, ", "))
	}
	return true
}

// expandFileName expands %s, %c[] and %l[] in the name of a zone file.
func expandFileName(pattern string, apex record.Name) string {
	// Knot converts the zone name to lower case and replaces the "/" of RFC 2317 zones by "_".
	name := strings.ReplaceAll(strings.TrimSuffix(apex.Lower().String(), "."), "/", "_")

	var b strings.Builder
	for {
		before, after, found := strings.Cut(pattern, "%")
		b.WriteString(before)
		if !found || after == "" {
			return b.String()
		}

		kind := after[0]
		rest := after[1:]
		switch kind {
		case 's':
			b.WriteString(name)
		case '%':
			b.WriteByte('%')
		case 'c', 'l':
			text, tail, _ := strings.Cut(strings.TrimPrefix(rest, "["), "]")
			rest = tail
			b.WriteString(selectFromName(name, kind, text))
		}
		pattern = rest
	}
}

// selectFromName returns the part of a zone name for which %c[indexes] or %l[indexes] stands: one
// or a range of characters, or one label, counted from the right. It returns "" for invalid indexes.
func selectFromName(name string, kind byte, indexes string) string {
	from, to, isRange := strings.Cut(indexes, "-")
	first, err := strconv.Atoi(from)
	last := first
	if isRange && err == nil {
		last, err = strconv.Atoi(to)
	}
	if err != nil || first < 0 {
		return ""
	}

	if kind == 'l' {
		labels := strings.Split(name, ".")
		if first >= len(labels) {
			return ""
		}
		return labels[len(labels)-1-first]
	}

	complete := name + "."
	if first >= len(complete) || last < first {
		return ""
	}
	last = min(last, len(complete)-1) // before the addition, which could overflow
	return complete[first : last+1]
}

// addSettings converts the NOTIFY targets, the serial policy and ZONEMD generation.
func (r *reader) addSettings(z *plan.Zone, in zoneItem) {
	var targets []string
	remotes, _ := r.remotes(z.At, in.all("notify"))
	for _, m := range remotes {
		if text := m.text(); !slices.Contains(targets, text) {
			if _, err := notify.Parse(text); err != nil {
				r.plan.NotImported(z.At, "", "%v", err)
				continue
			}
			targets = append(targets, text)
		}
	}
	if len(targets) > 0 {
		z.Settings = append(z.Settings, "notify=only:"+r.plan.JoinTargets(z.At, targets))
	}
	if policy := in.last("serial-policy"); policy == "unixtime" || policy == "dateserial" {
		z.Settings = append(z.Settings, "serial="+policy)
	}
	if algorithm, ok := strings.CutPrefix(in.last("zonemd-generate"), "zonemd-"); ok && !z.Secondary() {
		z.Settings = append(z.Settings, "zonemd="+algorithm)
	}
}

// remote is one address of a remote server.
type remote struct {
	at          plan.Location
	id          string
	addr        string // ADDR[@PORT]
	key         record.Name
	tls         bool
	name        string // TLS host name or pin
	certificate bool   // authenticated by certificate, or has unknown options
}

func (r remote) text() string { return r.addr + plan.KeySuffix(r.key) }

// expandGroups replaces the IDs of remote groups by their members.
func (r *reader) expandGroups(ids []string) (out []string) {
	for _, id := range ids {
		if group := r.named["remotes"][id]; group != nil {
			out = append(out, group.all("remote")...)
		} else {
			out = append(out, id)
		}
	}
	return out
}

// remotes resolves the IDs of remotes and groups, and reports whether the result is complete.
func (r *reader) remotes(at plan.Location, ids []string) (out []remote, complete bool) {
	complete = true
	for _, id := range r.expandGroups(ids) {
		list, all := r.remote(at, id)
		out = append(out, list...)
		complete = complete && all
	}
	return out, complete
}

// remoteKeys are the options of a remote that are supported or irrelevant to its identity.
var remoteKeys = strings.Fields("address via key quic tls cert-key cert-hostname cert-validate " +
	"block-notify-after-transfer no-edns automatic-acl comment")

func (r *reader) remote(at plan.Location, id string) (out []remote, complete bool) {
	it := r.named["remote"][id]
	if it == nil {
		r.notImportedOnce(at, "", "unknown remote %q", id)
		return nil, false
	}

	m := remote{at: it.at, id: id, tls: isOn(it.last("tls")) || isOn(it.last("quic")), name: it.last("cert-hostname")}
	m.certificate = m.name != "" || it.last("cert-key") != "" || isOn(it.last("cert-validate"))
	for _, l := range it.lines {
		m.certificate = m.certificate || (!slices.Contains(remoteKeys, l.key) && !slices.Contains(r.Ignore, l.key))
	}
	if pin := it.last("cert-key"); pin != "" {
		m.name = "pin-sha256=" + pin
	}

	if key := it.last("key"); key != "" {
		name, ok := r.plan.UseKey(key)
		if !ok {
			r.notImportedOnce(it.at, plan.HintServerKey, "remote %q is skipped: its key %q is not imported", id, key)
			return nil, false
		}
		m.key = name
	}

	complete = true
	for _, addr := range it.all("address") {
		if strings.HasPrefix(addr, "/") {
			r.notImportedOnce(it.at, "an IP address and port", "remote %q is a Unix socket: %s", id, addr)
			complete = false
			continue
		}
		m.addr = strings.TrimSuffix(addr, "@53")
		out = append(out, m)
	}
	return out, complete
}

// formatPrimaries formats remotes for the primaries setting.
func (r *reader) formatPrimaries(at plan.Location, ids []string) (texts []string) {
	remotes, _ := r.remotes(at, ids)
	for _, m := range remotes {
		text := m.text()
		if m.tls {
			text = "tls://" + strings.Replace(text, "@853", "", 1)
			if m.name != "" {
				text += "#" + m.name
			}
		}
		if _, err := secondary.ParsePrimary(text); err != nil {
			r.plan.NotImported(at, "", "%v", err)
		} else {
			texts = append(texts, text)
		}
	}
	return texts
}
