package bind

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// This file converts a zone statement to a [plan.Zone]: the source of its records or its primaries,
// its settings, and its access rules. It also finds the zones that `rndc addzone` has created.

// addZone adds a zone statement to the plan.
func (r *reader) addZone(s *statement, parent *scope) error {
	apex, err := record.ParseName(s.text(1))
	if err != nil {
		r.plan.NotImported(s.at, "", "zone %q: %v", s.text(1), err)
		return nil
	}
	if !isClassIN(s) {
		r.plan.SkipZone(s.at, apex.String(), "", "class %s is unsupported; Eider only supports IN", s.text(2))
		return nil
	}
	block, ok := r.withTemplate(s)
	if !ok {
		r.plan.SkipZone(s.at, apex.String(), "", "unknown template %q", newScope(s.block(), nil).value("template"))
		return nil
	}

	in := newScope(block, parent)
	z := plan.Zone{At: s.at, Apex: apex, Closed: r.closed}
	kind := strings.ToLower(firstArgument(in.statements["type"]))
	if r.ZonesOnly && (kind == "native" || kind == "") { // PowerDNS treats a zone without a type as native
		kind = "primary"
		z.IsNative = true
	}
	switch kind {
	case "primary", "master":
		if plan.LocalZone(apex) {
			r.plan.ZoneRemark(&z, access.Query|access.Transfer, plan.Remark{
				Code: "zone_local", What: "local zones of resolvers are skipped", Instead: hintLoad,
			})
			return nil
		}
		if !r.setContent(&z, in) {
			return nil
		}
	case "secondary", "slave":
		if !r.setPrimaries(&z, in) {
			return nil
		}
		// If a secondary zone only inherits its DNSSEC policy, key files must show that named signs it.
		keys := r.keyDirectory(apex, in)
		isSigned := r.signs(in) && (definesAny(in, "dnssec-policy", "inline-signing", "auto-dnssec") || len(keys.privateFiles()) > 0)
		if isSigned && !r.Unsigned {
			z.Keys = keys.keys
			z.DNSSEC = r.dnssecSetting(in)
			z.Serial = r.signedSerial(apex, in)
		}
	case "hint":
		r.plan.Difference(s.at, "", "hint zones are skipped: only resolvers need them")
		return nil
	default:
		r.plan.SkipZone(s.at, apex.String(), zoneTypeHints[kind], "unsupported zone type %q", kind)
		return nil
	}

	z.Closed |= r.checkOptions(block, "zone")
	r.addSettings(&z, in)
	if !r.ZonesOnly {
		r.addRules(&z, in)
	}
	return r.plan.Add(z)
}

// withTemplate returns the statements of the zone's template, followed by its own, which override
// them.
func (r *reader) withTemplate(s *statement) (block []statement, ok bool) {
	name := newScope(s.block(), nil).value("template")
	if name == "" {
		return s.block(), true
	}
	t := r.templates[name]
	if t == nil {
		return nil, false
	}
	return slices.Concat(t.block(), s.block()), true
}

// addRules adds the access rules of a zone.
func (r *reader) addRules(z *plan.Zone, in *scope) {
	// add appends the rules from build, and names the zone and the operation in its remarks.
	add := func(op access.Operation, build func() []access.Rule) {
		earlier := len(r.plan.Remarks)
		z.Rules = append(z.Rules, build()...)

		remarks := slices.Clone(r.plan.Remarks[earlier:])
		r.plan.Remarks = r.plan.Remarks[:earlier]
		for _, remark := range remarks {
			r.plan.ZoneRemark(z, op, remark)
		}
	}

	if !z.Secondary() {
		add(access.Update, func() []access.Rule { return r.updateRules(z.Apex, in) })
	}

	servers := r.zoneClients(z.Apex, in, queryOptions, transferOptions)
	add(access.Transfer, func() []access.Rule { return r.transferRules(in, servers) })
	add(access.Query, func() []access.Rule { return r.queryRules(in, r.zoneClients(z.Apex, in, queryOptions)) })
	if n := in.find("allow-notify"); n != nil && z.Secondary() {
		add(access.Notify, func() []access.Rule { return r.allow(n, access.Notify, servers) })
	}

	if z.Secondary() && (r.View != "" || len(r.plan.Keys) > 1) {
		r.plan.ZoneRemark(z, access.Notify, plan.Remark{
			Code: "notify_senders", Instead: "`eider acl add --zone ZONES --key KEY --allow notify`, for another key",
			What: "NOTIFY from the address of a primary is accepted in any view, unless it is signed with another key than that primary's",
		})
	}
}

func firstArgument(s *statement) string {
	if s == nil {
		return ""
	}
	return s.text(1)
}

// zoneTypeHints are the closest equivalents of unsupported zone types.
var zoneTypeHints = map[string]string{
	"mirror":      "`eider zone create ZONE primaries=ADDR`: a secondary zone",
	"stub":        "NS records in the parent zone",
	"static-stub": "",
	"forward":     "a separate resolver, such as Unbound",
	"redirect":    "a wildcard record",
	"":            "`type primary` or `type secondary` in the configuration",
}

// setContent sets the source of a primary zone's records. It returns false if the zone is skipped.
func (r *reader) setContent(z *plan.Zone, in *scope) bool {
	file := firstArgument(in.statements["file"])
	if file == "" {
		r.plan.SkipZone(z.At, z.Apex.String(), plan.HintTransfer, "no zone file is configured")
		return false
	}
	// A file name can contain variables, so that the zones of a template get different files.
	file = strings.NewReplacer("$name", strings.TrimSuffix(z.Apex.Lower().String(), "."), "$view",
		cmp.Or(r.View, "_default"), "$type", firstArgument(in.statements["type"])).Replace(file)
	path := r.Files.Path(r.dir, file)
	journal := r.Files.Path(r.dir, file+".jnl") // next to a symbolic link, not to its target
	if j := firstArgument(in.statements["journal"]); j != "" {
		journal = r.Files.Path(r.dir, j)
	}
	format := cmp.Or(in.value("masterfile-format"), "text")
	z.Include = func(name string) string { return r.Files.Path(r.dir, name) } // named's working directory

	jobs := r.compileJobs(z, path, journal, format)
	if r.signs(in) {
		z.Unsigned = r.Unsigned
		if !r.Unsigned {
			z.Keys = r.keyDirectory(z.Apex, in).keys
			z.DNSSEC = r.dnssecSetting(in)
		}

		// With inline signing, named serves the .signed file. That file remains if inline signing is
		// turned off later, so its existence does not show that named uses it.
		signed := r.Files.Path(r.dir, file+".signed")
		isInline := in.value("inline-signing") == "" || isYes(in.value("inline-signing"))
		if exists(signed) && isInline {
			jobs = append(r.compileJobs(z, signed, signed+".jnl", "raw"), jobs...)
		}
	} else if signsUpdates(in) && !r.ZonesOnly && !r.Unsigned {
		z.UpdateKeys = r.updateKeys(z.Apex, in)
	}
	for _, other := range jobs[1:] {
		z.Alternatives = append(z.Alternatives, plan.Version{File: other.plainFile(), Text: other.text})
	}

	c := jobs[0]
	z.File = c.plainFile()
	z.Text = c.text // if File is set, Text is only the fallback
	if z.File != "" {
		return true
	}
	if _, err := plan.LookPath(compileProgram); err != nil {
		r.plan.SkipZone(z.At, z.Apex.String(), "install bind9-utils; or set `masterfile-format text` and run `rndc sync -clean`",
			"reading its file (format %s%s) requires %s, which is not installed",
			c.format, textIf(c.journal != "", " with a journal"), compileProgram)
		return false
	}
	return true
}

// compileJobs returns the ways to read a zone file: with its journal, if it has one, and without.
func (r *reader) compileJobs(z *plan.Zone, path, journal, format string) []compileJob {
	plain := compileJob{apex: z.Apex, path: path, format: format, dir: r.dir}
	if r.Files.Root != "" && format == "text" {
		plain.include = z.Include
	}
	if !exists(journal) || r.ZonesOnly {
		return []compileJob{plain}
	}

	journaled := plain
	journaled.journal = journal
	return []compileJob{journaled, plain}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func textIf(yes bool, text string) string {
	if yes {
		return text
	}
	return ""
}

// compileProgram converts BIND's zone files and journals to text.
const compileProgram = "named-compilezone"

// compileJob holds the arguments for compileProgram.
type compileJob struct {
	apex                       record.Name
	path, format, journal, dir string
	include                    func(name string) string // resolves the paths in $INCLUDE lines; if nil, the program resolves them
}

// plainFile returns the path of the file if it can be read without the program, and otherwise "".
func (c compileJob) plainFile() string {
	if c.format != "text" || c.journal != "" {
		return ""
	}
	return c.path
}

// text returns the zone in zone file format, with the journal applied.
func (c compileJob) text(ctx context.Context) ([]byte, error) {
	if _, err := os.Stat(c.path); err != nil { // callers could not recognize a missing file in the program's output
		return nil, err
	}

	// The program needs a working directory, which a copy of a server's files may lack. A new, empty
	// one also keeps it from finding a file for an $INCLUDE line outside the copy.
	includes := includeRewriter{resolve: c.include, copies: map[string]string{}}
	if c.include != nil || !exists(c.dir) {
		empty, err := os.MkdirTemp("", "eider-import-")
		if err != nil {
			return nil, fmt.Errorf("create a working directory for %s: %w", compileProgram, err)
		}
		defer os.RemoveAll(empty)
		c.dir = empty
		includes.dir = empty
	}
	if c.include != nil {
		var err error
		if c.path, err = includes.rewrite(c.path); err != nil {
			return nil, err
		}
	}

	args := []string{
		"-q", "-i", "none", "-k", "ignore", "-m", "ignore", "-M", "ignore", "-n", "ignore", "-r", "ignore",
		"-S", "ignore", "-W", "ignore", "-f", c.format, "-F", "text", "-s", "full", "-o", "-", "-w", c.dir,
	}
	if c.journal != "" {
		args = append(args, "-J", c.journal)
	}

	cmd := plan.Command(ctx, compileProgram, append(args, c.apex.String(), c.path)...)
	out, err := cmd.Output()
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		// Repeat without -q for the reason. On success, its messages would corrupt the output.
		cmd = plan.Command(ctx, compileProgram, append(args[1:], c.apex.String(), c.path)...)
		cmd.Stdout = nil
		why, _ := cmd.CombinedOutput()
		reason := strings.Join(strings.Fields(includes.withOriginalPaths(string(why))), " ")
		return nil, cmp.Or(c.missingInclude(), fmt.Errorf("%s: %.500s", compileProgram, reason))
	}
	return out, err
}

// missingInclude returns the error for a file that the zone file includes, and that does not exist, or nil.
func (c compileJob) missingInclude() error {
	resolve := func(name string) string { return new(plan.Files).Path(c.dir, name) }
	_, err := zonefile.ReadFile(c.path, zonefile.Options{Form: zonefile.RFC1035, Origin: c.apex, Lenient: true, Include: resolve}, nil)
	if !errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// setPrimaries configures a secondary zone. It returns false if the zone is skipped.
func (r *reader) setPrimaries(z *plan.Zone, in *scope) bool {
	s := in.find("primaries", "masters")
	if s == nil {
		r.plan.SkipZone(z.At, z.Apex.String(), "", "secondary zone without primaries")
		return false
	}
	primaries := r.remotes(s, 0)
	if !r.plan.SetPrimaries(z, r.formatPrimaries(s.at, primaries)) {
		return false
	}
	if !slices.Contains(r.Ignore, "transfer-source") {
		z.TransferSources = transferSources(in) + r.peerSources
		for _, m := range primaries {
			z.TransferSources += m.source
		}
	}

	c, ok := r.catalogZones[z.Apex.Lower()]
	if ok && r.restrictsMembers(z.Apex, in) {
		r.plan.RestrictedMembers(z.At, z.Apex)
		ok = false
	}
	if ok {
		z.Settings = append(z.Settings, "catalog="+record.CatalogConsumer)
		if hasSecondaries(in.parent) {
			r.plan.NotImported(z.At, plan.MemberSettingsInstead, plan.MemberSettings, z.Apex)
		}

		if from := defaultPrimaries(c); from != nil {
			if members := r.formatPrimaries(c.at, r.remotes(from, 0)); len(members) > 0 {
				z.Settings = append(z.Settings, "template="+strings.Join(members, ","))
			}
		}
	}
	return true
}

// restrictsMembers reports whether some addresses may not query the members of a catalog.
func (r *reader) restrictsMembers(catalog record.Name, in *scope) bool {
	_, clients := r.queryClients(in.parent, r.zoneClients(catalog, in, queryOptions))
	return r.closed&access.Query != 0 || !plan.UnsignedClients(clients.list).Equal(plan.AllAddresses)
}

// transferSources returns the source addresses of transfers in a scope, each followed by a space.
func transferSources(in *scope) (text string) {
	for _, name := range []string{"transfer-source", "transfer-source-v6"} {
		if addr, err := netip.ParseAddr(in.value(name)); err == nil {
			text += addr.String() + " "
		}
	}
	return text
}

// hasSecondaries reports whether the zones of a scope may be transferred, or have NOTIFY targets.
func hasSecondaries(in *scope) bool {
	return slices.ContainsFunc([]string{"allow-transfer", "also-notify"}, func(name string) bool {
		s := in.find(name)
		return s != nil && len(s.block()) > 0 && !isOnly(s.block(), "none")
	})
}

// formatPrimaries formats primaries for the primaries setting.
func (r *reader) formatPrimaries(at plan.Location, list []remote) (texts []string) {
	for _, m := range list {
		text := m.String()
		if m.tls != "" {
			in := newScope(r.tls[strings.ToLower(m.tls)], nil)
			host := in.find("remote-hostname")
			switch {
			case in.find("cert-file") != nil:
				r.plan.NotImported(at, "a TSIG key instead of the certificate",
					"transfers from %s use no client certificate, although `tls %s` has one", m.addr, m.tls)
			case host == nil && in.find("ca-file") != nil:
				r.plan.NotImported(at, "`remote-hostname` in `tls`, or `eider zone set ZONE primaries=tls://ADDR#NAME`",
					"primary %s is skipped: `tls %s` verifies its IP address, but Eider can only verify a host name", m.addr, m.tls)
				continue
			}
			text = "tls://" + text
			if host != nil {
				text += "#" + host.text(1)
			}
		}
		if _, err := secondary.ParsePrimary(text); err != nil {
			r.plan.NotImported(at, "", "%v", err)
			continue
		}
		texts = append(texts, text)
	}
	return texts
}

// addSettings converts the NOTIFY targets and the serial policy.
func (r *reader) addSettings(z *plan.Zone, in *scope) {
	targets := r.notifySetting(z, in)
	if targets != "" {
		z.Settings = append(z.Settings, "notify="+targets)
	}

	notifiesNameServers := targets != "off" && !strings.HasPrefix(targets, "only:")
	if notifiesNameServers && len(r.peers) > 0 {
		r.plan.ZoneRemark(z, access.Notify, plan.Remark{
			Code: "notify_unsigned", Instead: "ADDR%KEY in notify= of `eider zone set`",
			What: "NOTIFY messages to name servers are not signed with the keys of `server` statements",
		})
	}

	switch in.value("serial-update-method") {
	case "unixtime":
		z.Settings = append(z.Settings, "serial=unixtime")
	case "date":
		z.Settings = append(z.Settings, "serial=dateserial")
	}
}

// notifySetting returns the value of the setting notify, or "" for the default.
func (r *reader) notifySetting(z *plan.Zone, in *scope) string {
	mode := in.value("notify")
	isPrimaryOnly := mode == "primary-only" || mode == "master-only"
	if isNo(mode) || (isPrimaryOnly && z.Secondary()) {
		return "off"
	}

	targets := ""
	if also := in.find("also-notify"); also != nil {
		targets = r.notifyTargets(also)
	}

	switch {
	case mode != "explicit":
		return targets
	case targets == "":
		return "off"
	}
	return "only:" + targets
}

func (r *reader) notifyTargets(also *statement) string {
	var texts []string
	for _, m := range r.remotes(also, 0) {
		if m.tls != "" {
			r.plan.Difference(also.at, "", "NOTIFY messages to %s are sent without TLS; they only reveal the zone name", m.addr)
		}
		texts = append(texts, m.String())
	}
	return r.plan.JoinTargets(also.at, texts)
}

// transferRules returns the rules for outgoing zone transfers.
func (r *reader) transferRules(in *scope, clients clientFilter) []access.Rule {
	if s := in.find("allow-transfer"); s != nil {
		return r.allow(s, access.Transfer, clients)
	}

	also := in.find("also-notify")
	if also == nil {
		r.reportClosedTransfers("allows none")
		return nil
	}
	r.reportClosedTransfers("only allows those in `also-notify`")

	var list []plan.Match
	for _, m := range r.remotes(also, 0) {
		addr, _, _ := strings.Cut(m.addr, "@")
		if p, ok := plan.ParsePrefix(addr); ok {
			list = append(list, plan.Match{Set: plan.Addresses(p)})
		}
	}
	return r.buildRules(also, plan.MatchBoth(clients.list, list), access.Transfer)
}

// reportClosedTransfers adds the remark for a zone without allow-transfer. outcome describes the
// transfers that Eider allows. If views are merged, [plan.Plan.Merge] completes the suggested command.
func (r *reader) reportClosedTransfers(outcome string) {
	remark := plan.Remark{
		Code:    "transfers_closed",
		What:    "without `allow-transfer`, BIND before 9.20 allows transfers to all clients; Eider " + outcome,
		Instead: "`eider acl add --zone '*' --prefix ADDR --allow transfer` for each secondary",
	}

	if r.View != "" {
		command := "eider acl add --zone ZONES --prefix ADDR --allow transfer"
		for _, key := range plan.DeniedKeys(r.viewClients.list) {
			command += " --except-key " + suggest.Word(key.String())
		}
		remark.What = fmt.Sprintf("in view %q %s", r.View, remark.What)
		remark.Instead = "`" + command + "` for each secondary of that view; " +
			"if a key selects the view, add --key KEY in place of any --except-key"
	}
	r.plan.Remarks = append(r.plan.Remarks, remark)
}

// nzdProgram converts BIND's database of added zones to text.
const nzdProgram = "named-nzd2nzf"

// addedZonesBase returns the path of the file in which named stores the zones from `rndc addzone`,
// without its suffix. The file has the name of the view, or a hash of that name if it has capitals
// or a slash.
func (r *reader) addedZonesBase(dir string) string {
	name := cmp.Or(r.View, "_default")
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(name)))

	for _, hashed := range []string{hash, hash[:16]} {
		base := r.Files.Path(dir, hashed)
		for _, suffix := range []string{".nzd", ".nzf"} {
			if _, err := os.Stat(base + suffix); err == nil {
				return base
			}
		}
	}
	return r.Files.Path(dir, name)
}

// addedZones returns the zones created by `rndc addzone`, from the .nzd database or the .nzf file.
func (r *reader) addedZones(in *scope) (zones []scopedZone, err error) {
	if v := in.value("allow-new-zones"); v != "yes" && v != "true" && v != "1" {
		return nil, nil
	}

	dir := r.dir
	if other := in.find("new-zones-directory"); other != nil {
		dir = r.Files.Path(r.dir, other.text(1))
	}
	base := r.addedZonesBase(dir)

	path := base + ".nzf"
	text, err := r.Files.Read(path)
	if _, statErr := os.Stat(base + ".nzd"); statErr == nil {
		path = base + ".nzd"
		program, lookErr := plan.LookPath(nzdProgram)
		if lookErr != nil {
			r.plan.NotImported(plan.Location{File: path}, "install bind9-utils",
				"zones created by `rndc addzone`: reading their database requires %s, which is not installed", nzdProgram)
			return nil, nil
		}
		text, err = exec.Command(program, path).Output()
	}
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}

	all, err := r.parse(path, text, 0, false)
	for i := range all {
		if all[i].name() == "zone" {
			zones = append(zones, scopedZone{&all[i], in})
		}
	}
	return zones, err
}
