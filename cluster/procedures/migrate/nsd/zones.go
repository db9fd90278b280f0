package nsd

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"unsafe"

	"go4.org/netipx"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
)

const (
	// maxPatterns is the maximum nesting depth of patterns.
	maxPatterns = 32
	// fileTTL is the default $TTL in seconds.
	fileTTL = 3600
	// maxAttributes is the maximum number of attributes of a zone with its patterns. Patterns that
	// include each other twice grow exponentially.
	maxAttributes = 10000
)

// withPatterns returns the attributes with each include-pattern expanded in place.
func (r *reader) withPatterns(attrs []attribute, depth int) (all []attribute) {
	if depth == 0 {
		r.budget = maxAttributes
	}
	for _, a := range attrs {
		r.budget--
		if r.budget < 0 {
			return nil
		}
		if a.name != "include-pattern" {
			all = append(all, a)
			continue
		}
		p := r.patterns[a.value(0)]
		if p == nil || depth >= maxPatterns {
			r.plan.NotImported(a.at, "", "unknown pattern %q", a.value(0))
			continue
		}
		for _, more := range r.withPatterns(p.attrs, depth+1) {
			if more.name != "name" {
				all = append(all, more)
			}
		}
	}
	return all
}

// attributes are the attributes of a zone, including those of its patterns.
type attributes struct {
	byName  map[string][]attribute
	closed  access.Operation // operations denied to all clients because of these attributes
	tooMany bool
}

// attributes returns the attributes of a zone. Zones that consist of the same patterns only share
// the result.
func (r *reader) attributes(attrs []attribute) *attributes {
	patterns := ""
	onlyPatterns := true
	for _, a := range attrs {
		switch a.name {
		case "name":
		case "include-pattern":
			patterns += a.value(0) + "\n"
		default:
			onlyPatterns = false
		}
	}
	if known := r.byPatterns[patterns]; known != nil && onlyPatterns {
		return known
	}
	all := r.withPatterns(attrs, 0)
	out := &attributes{byName: make(map[string][]attribute), tooMany: r.budget < 0}
	if !out.tooMany {
		for _, a := range all {
			out.byName[a.name] = append(out.byName[a.name], a)
		}
		out.closed = r.checkOptions(all, zoneOptions, "zone")
	}
	if onlyPatterns {
		r.byPatterns[patterns] = out
	}
	return out
}

// addZone adds a zone to the plan.
func (r *reader) addZone(at plan.Location, name string, attrs []attribute) error {
	apex, err := record.ParseName(name)
	if err != nil {
		r.plan.NotImported(at, "", "zone %q: %v", name, err)
		return nil
	}
	all := r.attributes(attrs)
	if all.tooMany {
		r.plan.SkipZone(at, apex.String(), "", "its patterns expand to more than %d attributes", maxAttributes)
		return nil
	}
	z := plan.Zone{At: at, Apex: apex, Closed: r.closed | all.closed}
	byName := all.byName
	role := ""
	if c := byName["catalog"]; len(c) > 0 {
		role = c[len(c)-1].value(0)
	}
	from := byName["request-xfr"]
	switch file := byName["zonefile"]; {
	case role == "producer":
		r.plan.SkipProducer(at, apex)
		return nil
	case len(from) > 0:
		if !r.setPrimaries(&z, from) {
			return nil
		}
		if role == "consumer" {
			r.setConsumer(&z, byName["catalog-member-pattern"])
		}
		z.Rules = append(z.Rules, r.allow(byName["allow-notify"], access.Notify)...)
	case len(file) == 0:
		r.plan.SkipZone(at, apex.String(), "`eider zone load ZONE=FILE`", "no zone file is configured")
		return nil
	default:
		z.FileTTL = fileTTL
		z.File = r.zoneFile(file[len(file)-1].value(0), name, apex)
		z.Include = func(name string) string { return r.Files.Path(r.dir, name) } // NSD's working directory
		if role == "consumer" {
			r.plan.NotImported(at, plan.LocalCatalogInstead, plan.LocalCatalog, apex)
		}
	}
	z.Rules = append(z.Rules, r.allow(byName["provide-xfr"], access.Transfer)...)
	if q := byName["allow-query"]; len(q) > 0 {
		z.Rules = append(z.Rules, r.allow(q, access.Query)...)
	}
	var targets []string
	for _, a := range byName["notify"] {
		if server, ok := r.formatServer(a.at, a.value(0), a.value(1)); ok && !slices.Contains(targets, server) {
			targets = append(targets, server)
		}
	}
	if len(targets) > 0 {
		z.Settings = append(z.Settings, "notify=only:"+r.plan.JoinTargets(at, targets))
	}

	r.plan.ReportDefaultNotify(&z)
	return r.plan.Add(z)
}

// setConsumer makes z a catalog consumer, unless the member pattern restricts queries.
func (r *reader) setConsumer(z *plan.Zone, pattern []attribute) {
	var attrs []attribute
	if len(pattern) > 0 {
		attrs = r.withPatterns([]attribute{{at: pattern[0].at, name: "include-pattern", values: pattern[0].values}}, 0)
	}
	members := plan.Zone{At: z.At, Apex: z.Apex}
	var from []attribute
	for _, a := range attrs {
		switch a.name {
		case "allow-query":
			r.plan.RestrictedMembers(a.at, z.Apex)
			return
		case "request-xfr":
			from = append(from, a)
		}
	}

	if slices.ContainsFunc(attrs, func(a attribute) bool { return a.name == "provide-xfr" || a.name == "notify" }) {
		r.plan.NotImported(z.At, plan.MemberSettingsInstead, plan.MemberSettings, z.Apex)
	}

	z.Settings = append(z.Settings, "catalog="+record.CatalogConsumer)
	if len(from) > 0 && r.setPrimaries(&members, from) {
		z.Settings = append(z.Settings, "template="+strings.TrimPrefix(members.Settings[0], "primaries="))
	}
}

// zoneFile returns the path of a zone's file. For a slash in %s, NSD uses a subdirectory or \047,
// depending on its release.
func (r *reader) zoneFile(pattern, name string, apex record.Name) string {
	path := r.Files.Path(r.dir, expandFileName(pattern, name, apex))
	if !strings.Contains(name, "/") {
		return path
	}
	escaped := r.Files.Path(r.dir, expandFileName(strings.ReplaceAll(pattern, "%s", strings.ReplaceAll(name, "/", `\047`)), name, apex))
	if _, err := os.Stat(escaped); err == nil {
		return escaped
	}
	return path
}

// expandFileName expands the % placeholders in the name of a zone file. %s and its characters are the
// name as the configuration spells it, with its case and any final dot. Labels are in lower case.
func expandFileName(pattern, name string, apex record.Name) string {
	if !strings.Contains(pattern, "%") {
		return pattern
	}
	var labels []string
	for at := apex.Lower(); at.Labels() > 0; at = at.Parent() {
		labels = append(labels, escapeLabel(string(at[1:1+at[0]])))
	}
	slices.Reverse(labels)
	label := func(i int) string {
		if i < len(labels) {
			return labels[i]
		}
		return "."
	}
	char := func(i int) string {
		if i < len(name) {
			return name[i : i+1]
		}
		return "."
	}
	return strings.NewReplacer("%s",
		name, "%1", char(0), "%2", char(1), "%3", char(2), "%z", label(0), "%y", label(1), "%x", label(2)).Replace(pattern)
}

// escapeLabel returns a label in lower case as NSD writes it in the name of a file.
func escapeLabel(label string) string {
	var out []byte
	for _, b := range []byte(label) {
		switch {
		case b >= 'a' && b <= 'z', b >= '0' && b <= '9', b == '-', b == '_', b == '*':
			out = append(out, b)
		case b == '.', b == '\\':
			out = append(out, '\\', b)
		default:
			out = fmt.Appendf(out, `\%03d`, b)
		}
	}
	return string(out)
}

// resolveKey returns the name of a key, or "" for NOKEY, and reports whether it is usable.
func (r *reader) resolveKey(at plan.Location, text string) (record.Name, bool) {
	if text == "NOKEY" || text == "" {
		return "", true
	}
	key, ok := r.plan.UseKey(text)
	if !ok {
		r.plan.NotImported(at, "`eider key add`, then `eider acl add` or `eider zone set`",
			"key %q is not imported, nor are the settings that use it", text)
	}
	return key, ok
}

// formatServer formats ADDR[@PORT] and a key for a zone setting.
func (r *reader) formatServer(at plan.Location, addr, key string) (string, bool) {
	name, ok := r.resolveKey(at, key)
	if !ok {
		return "", false
	}
	text := strings.TrimSuffix(addr, "@53") + plan.KeySuffix(name)
	if _, err := notify.Parse(text); err != nil {
		r.plan.NotImported(at, "", "%v", err)
		return "", false
	}
	return text, true
}

// setPrimaries configures a secondary zone. It returns false if the zone is skipped.
func (r *reader) setPrimaries(z *plan.Zone, from []attribute) bool {
	var texts []string
	for _, a := range from {
		values := a.values
		if len(values) > 0 && (values[0] == "AXFR" || values[0] == "UDP") {
			values = values[1:]
		}
		if len(values) == 0 {
			continue
		}

		text, ok := r.formatServer(a.at, values[0], strings.Join(values[1:min(2, len(values))], ""))
		if !ok {
			continue
		}
		if len(values) > 2 { // the name of a tls-auth section
			host, known := r.tls[values[2]]
			if !known {
				r.plan.NotImported(a.at, "", "unknown tls-auth %q; primary %s is skipped", values[2], values[0])
				continue
			}
			text = "tls://" + text
			if host != "" {
				text += "#" + host
			}
		}

		if p, err := secondary.ParsePrimary(text); err != nil {
			r.plan.NotImported(a.at, "", "%v", err)
		} else {
			texts = append(texts, p.String())
		}
	}
	return r.plan.SetPrimaries(z, texts)
}

// allow converts "ADDRESSES KEY" attributes to rules. BLOCKED entries take precedence, regardless
// of their position.
func (r *reader) allow(lines []attribute, op access.Operation) []access.Rule {
	key := linesKey{unsafe.SliceData(lines), len(lines), op}
	if rules, ok := r.rulesByLines[key]; ok {
		return rules
	}
	rules := r.buildRules(lines, op)
	r.rulesByLines[key] = rules
	return rules
}

// linesKey identifies a list of attributes by its address: zones with the same patterns share it.
type linesKey struct {
	first *attribute
	count int
	op    access.Operation
}

func (r *reader) buildRules(lines []attribute, op access.Operation) []access.Rule {
	var text strings.Builder
	text.WriteString(op.Names()[0])
	for _, a := range lines {
		text.WriteString("\n" + strings.Join(a.values, " "))
	}
	if rules, ok := r.rules[text.String()]; ok {
		return rules
	}
	blocked := []plan.Match{}
	list := []plan.Match{}
	for _, a := range lines {
		set, ok := parseAddresses(a.value(0))
		if a.value(1) == "BLOCKED" {
			if !ok {
				r.plan.NotImported(a.at, plan.HintPrefix, "invalid address %q, so `%s` allows no client",
					a.value(0), a.name)
			}
			blocked = append(blocked, plan.Match{Not: true, Set: set, Unknown: !ok})
			continue
		}
		host, port, hasPort := strings.Cut(a.value(0), "@")
		if span, err := netipx.ParseIPRange(host); err == nil {
			r.plan.ReportRange(a.at, span)
		}
		switch {
		case !ok:
			r.plan.NotImported(a.at, plan.HintPrefix, "invalid address %q", a.value(0))
		case hasPort:
			r.plan.NotImported(a.at, plan.HintPrefix+", without the port",
				"`%s` is limited to source port %s, which access rules cannot express", a.name, port)
		case a.value(2) != "":
			r.plan.NotImported(a.at,
				"`eider acl add --zone ZONE --key KEY --tls --allow transfer`, with a TSIG key instead of the certificate",
				"`%s` requires the certificate of %q, which access rules cannot express", a.name, a.value(2))
		default:
			if key, ok := r.resolveKey(a.at, a.value(1)); ok {
				list = append(list, plan.Match{Set: set, Key: key})
			}
		}
	}
	rules, _, _ := plan.Rules(append(blocked, list...), op) //nolint:errcheck // no element denies a key
	r.rules[text.String()] = rules
	return rules
}

// parseAddresses parses an address, a prefix, ADDR&MASK or ADDR-ADDR, and ignores a port.
func parseAddresses(text string) (*netipx.IPSet, bool) {
	text, _, _ = strings.Cut(text, "@")
	if from, to, ok := strings.Cut(text, "-"); ok {
		r, err := netipx.ParseIPRange(from + "-" + to)
		return plan.Addresses(r.Prefixes()...), err == nil
	}
	if addr, mask, ok := strings.Cut(text, "&"); ok {
		a, err := netip.ParseAddr(addr)
		m, maskErr := netip.ParseAddr(mask)
		if err != nil || maskErr != nil || a.BitLen() != m.BitLen() {
			return nil, false
		}
		bits, total := net.IPMask(m.AsSlice()).Size()
		if total == 0 {
			return nil, false // non-contiguous mask
		}
		p, err := a.Prefix(bits)
		return plan.Addresses(p), err == nil
	}
	p, ok := plan.ParsePrefix(text)
	return plan.Addresses(p), ok
}
