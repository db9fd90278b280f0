package plan

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
)

// OptionTable maps the names of known statements, options and attributes to their effects.
type OptionTable map[string]OptionEffect

// NewOptionTable returns a table of the supported options, the unrestrictive options by their
// closest equivalent, and others. Names in a string are separated by white space.
func NewOptionTable(supported string, unrestrictive map[string]string, others OptionTable) OptionTable {
	table := OptionTable{}
	for name := range strings.FieldsSeq(supported) {
		table[name] = Supported
	}
	for instead, names := range unrestrictive {
		for name := range strings.FieldsSeq(names) {
			table[name] = Unrestrictive(instead)
		}
	}
	maps.Copy(table, others)
	return table
}

// OptionEffect describes how an option is imported. The zero value is an unsupported option that
// does not restrict access.
type OptionEffect struct {
	instead string // the closest equivalent
	denies  access.Operation
	silent  bool
	lost    bool // the option provides zones, which are not imported
}

// Supported marks an option that the reader converts or that needs no conversion. It causes no
// remark.
var Supported = OptionEffect{silent: true}

// Unrestrictive marks an unsupported option that does not restrict access. instead is its closest
// equivalent.
func Unrestrictive(instead string) OptionEffect { return OptionEffect{instead: instead} }

// Restrictive marks an option that restricts ops in a way that access rules cannot express, so ops
// are denied to all clients. instead explains how to restore access.
func Restrictive(ops access.Operation, instead string) OptionEffect {
	return OptionEffect{instead: instead, denies: ops}
}

// ZoneSource marks an option that provides zones which the reader cannot list. It does not affect
// other zones.
var ZoneSource = OptionEffect{instead: HintTransfer, lost: true}

// UnknownOption is the entry for options that a table does not contain. Without it, an unknown option
// closes zones only if its name suggests access control.
const UnknownOption = ""

// accessWords are the parts of option names that suggest access control.
var accessWords = strings.Fields(`access acl allow allowed auth authorized blackhole blacklist block blocked blocklist
	client clients deny denied denylist disable drop exclude filter forbid from geoip hidden hide match only password
	permit plugin policy private prohibit protect provide refuse reject restrict restricted script secure security trust
	trusted tsig view whitelist`)

// suggestsAccessControl reports whether the name of an option suggests that it restricts access.
func suggestsAccessControl(name string) bool {
	parts := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return r == '-' || r == '_' })
	return slices.ContainsFunc(parts, func(part string) bool { return slices.Contains(accessWords, part) })
}

// AllOperations contains all operations that can be denied.
const AllOperations = access.Update | access.Transfer | access.Notify | access.Query

// CheckOption adds a remark for an option in a section, such as "zone", unless it is Supported. It
// returns the operations to deny in the affected zones. An unknown option denies all operations if
// its name suggests access control.
func (p *Plan) CheckOption(at Location, table OptionTable, name, section string) access.Operation {
	effect, known := table[name]
	switch {
	case effect.silent:
		return 0
	case slices.Contains(p.ignore, name):
		p.Difference(at, "", "`%s` in %s is ignored because of --ignore", Truncate(name), section)
		return 0
	case !known && table[UnknownOption].denies != 0:
		return p.CloseZones(at, table[UnknownOption].denies, table[UnknownOption].instead, "`%s` in %s is unknown", Truncate(name), section)
	case !known && suggestsAccessControl(name):
		return p.CloseZones(at, AllOperations, "`--ignore "+Truncate(name)+"`, if it does not restrict access", "`%s` in %s is unknown",
			Truncate(name), section)
	case !known:
		p.Difference(at, "", "`%s` in %s is unknown and ignored; its name does not suggest access control", Truncate(name), section)
		return 0
	case effect.lost:
		p.NotImported(at, effect.instead, "the zones that `%s` in %s provides are not imported", name, section)
		return 0
	case effect.denies != 0:
		return p.CloseZones(at, effect.denies, effect.instead, "`%s` in %s has no equivalent access rule", name, section)
	}
	p.Difference(at, effect.instead, "`%s` in %s is ignored", name, section)
	return 0
}

// CloseZones adds a remark that explains why ops are denied to all clients. It returns ops, for
// Zone.Closed.
func (p *Plan) CloseZones(at Location, ops access.Operation, instead, why string, a ...any) access.Operation {
	p.NotImported(at, instead, why+"; denied to all clients: %s", append(a, strings.Join(ops.Names(), ", "))...)
	p.Remarks[len(p.Remarks)-1].Code = "zones_closed"
	return ops
}

// DenyQueries returns a rule that denies all queries by allowing only the broadcast address, which
// is never a source. Other operations are denied by default.
func DenyQueries() access.Rule {
	return access.Rule{Prefixes: []netip.Prefix{netip.MustParsePrefix("255.255.255.255/32")}, Allow: access.Query}
}

// denyOperations returns a copy of rules that allows none of ops.
func denyOperations(rules []access.Rule, ops access.Operation) (out []access.Rule) {
	for _, r := range rules {
		r.Allow &^= ops
		if r.Allow != 0 {
			out = append(out, r)
		}
	}
	if ops&access.Query != 0 {
		out = append(out, DenyQueries())
	}
	return out
}

// Truncate shortens a value from a configuration for a message.
func Truncate(s string) string {
	if len(s) > 60 {
		return s[:60] + "..."
	}
	return s
}

// Values of Remark.Instead that apply to several servers.
const (
	HintListen     = "`query_loc` of each node in the configuration"
	HintMetrics    = "`http_loc` in the configuration: /metrics"
	HintDnstap     = "`dnstap` of the node in the configuration; `eider tail` shows live queries"
	HintFiles      = "`data_dir` of each node; Eider writes no other files"
	HintLogs       = "`--log-level` and `--log-format` of `eider node`, `audit_file` in the configuration"
	HintControl    = "the `eider` command, through the admin socket"
	HintSigning    = "`eider zone set ZONE dnssec=...`"
	HintJournal    = "`eider zone set ZONE journal=...`"
	HintChecks     = "`eider zone check FILE`"
	HintTimers     = "the timers in the SOA record"
	HintSource     = "the operating system selects the source address"
	HintForwarding = "send updates to the primary; secondary zones refuse them"
	HintTransfer   = "`eider zone load ZONE --from-primary ADDR` from the running server"
	HintPrefix     = "`eider acl add --zone ZONE --prefix PREFIX --allow OPERATION`"
	HintKey        = "`eider key add KEY --secret SECRET`, then `eider acl add --zone ZONE --key KEY --allow OPERATION`"
	HintServerKey  = "`eider key add KEY --secret SECRET`, then ADDR%KEY in primaries= or notify= of `eider zone set`"
	HintUpdates    = "`eider acl add --zone ZONE --key KEY --name NAMES --type TYPE --allow update`"
)

const dnsPort = 53

// AddListener records a listen address of the old server. An empty host means all addresses, an
// empty port 53. Hosts that are not IP addresses, such as interface names, are ignored.
func (p *Plan) AddListener(host, port string) {
	n, err := strconv.ParseUint(cmp.Or(port, strconv.Itoa(dnsPort)), 10, 16)
	if err != nil || n == 0 {
		return
	}
	addr := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	if host != "" {
		if addr, err = netip.ParseAddr(host); err != nil {
			return
		}
	}
	if addr.IsUnspecified() {
		addr = netip.IPv6Loopback()
		if host == "0.0.0.0" {
			addr = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		}
	}
	if at := netip.AddrPortFrom(addr, uint16(n)); !slices.Contains(p.Listens, at) {
		p.Listens = append(p.Listens, at)
	}
}

// KeySuffix returns the suffix that assigns a TSIG key to a server in a zone setting, or "" if key
// is empty.
func KeySuffix(key record.Name) string {
	if key == "" {
		return ""
	}
	return "%" + strings.TrimSuffix(key.String(), ".")
}

// SetPrimaries makes z a secondary zone. If primaries is empty, it skips the zone and returns false.
func (p *Plan) SetPrimaries(z *Zone, primaries []string) bool {
	if len(primaries) == 0 {
		p.SkipZone(z.At, z.Apex.String(), "`eider zone create ZONE primaries=ADDR`", "no usable primary")
		return false
	}
	if len(primaries) > secondary.MaxPrimaries {
		p.Difference(z.At, "", "%d primaries; only the first %d are imported", len(primaries), secondary.MaxPrimaries)
		primaries = primaries[:secondary.MaxPrimaries]
	}

	z.Settings = append(z.Settings, "primaries="+strings.Join(primaries, ","))
	return true
}

// JoinTargets formats targets for the notify setting. It adds a remark if there are too many.
func (p *Plan) JoinTargets(at Location, targets []string) string {
	if len(targets) > notify.MaxTargets {
		p.NotImported(at, "let a secondary notify the remaining servers", "%d NOTIFY targets; only the first %d are imported",
			len(targets), notify.MaxTargets)
		targets = targets[:notify.MaxTargets]
	}
	return strings.Join(targets, ",")
}

// SkipProducer skips a catalog zone that the old server generates.
func (p *Plan) SkipProducer(at Location, apex record.Name) {
	p.SkipZone(at, apex.String(), "`eider zone create ZONE --ns invalid catalog=producer`, then `eider zone set MEMBER member=ZONE`",
		"catalog generated by %s", p.Server)
}

// RestrictedMembers adds a remark about a catalog that does not become a consumer, because its
// member zones would be open to all clients.
func (p *Plan) RestrictedMembers(at Location, catalog record.Name) {
	p.NotImported(at, "`eider acl add --zone MEMBER --prefix PREFIX --allow query` for each, "+
		"then `eider zone set CATALOG catalog=consumer`",
		"member zones of catalog %s: queries to them are restricted, but Eider would allow all clients", catalog)
}

// ReportDefaultNotify adds a remark for a zone with secondaries, but without NOTIFY targets. It is for
// servers that notify only the listed targets.
func (p *Plan) ReportDefaultNotify(z *Zone) {
	hasTargets := slices.ContainsFunc(z.Settings, func(s string) bool { return strings.HasPrefix(s, "notify=") })
	if !hasTargets && slices.ContainsFunc(z.Rules, func(r access.Rule) bool { return (r.Allow&^z.Closed)&access.Transfer != 0 }) {
		p.Difference(z.At, "`eider zone set ZONE notify=off`",
			"without `notify`, %s sends no NOTIFY; Eider notifies the name servers", p.Server)
	}
}
