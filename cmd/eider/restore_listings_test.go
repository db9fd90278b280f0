package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/geoipfile"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss/gsstest"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/testenv"
)

// listing is a command that prints replicated data. Its output may differ after a restore only if
// the restore names a kind in whole, or in the lines with an item that it names of a kind in items.
type listing struct {
	command string
	args    []string // one run for each
	items   []string
	whole   string
}

var listedZones = []string{"plain.test", "signed.test", "child.signed.test", "2.0.192.in-addr.arpa", "catalog.test", "secondary.test"}

// listings has the commands that read from a node, with arguments that follow from their declarations.
var listings = sync.OnceValue(func() []listing {
	all := slices.Clone(specialListings)
	for name, cmd := range allCommands() {
		if !isOrdinaryListing(name, cmd) {
			continue
		}

		derived := listing{command: name}
		for _, zone := range listedZones {
			args, _ := sampleArguments(cmd, zone) // see TestEveryCommandIsComparedAfterARestore
			derived.args = append(derived.args, args)
		}
		derived.args = slices.Compact(derived.args)
		all = append(all, derived)
	}
	return all
})

func isOrdinaryListing(name string, cmd *cli.Command) bool {
	readsFromNode := cmdline.HasFlag(cmd.Flags, "socket") && !cmdline.HasFlag(cmd.Flags, option.Yes)
	isSpecial := slices.ContainsFunc(specialListings, func(l listing) bool { return l.command == name })
	return readsFromNode && !isSpecial && !slices.Contains(notListings, name)
}

// specialListings need other arguments, may differ, or belong to commands that can also make changes.
var specialListings = []listing{
	{command: "zone list", args: []string{"", "--deleted"}, items: []string{"deleted zones"}},
	{command: "zone history", args: []string{"plain.test"}, whole: "history"},
	{command: "changes", whole: "history"},
	{command: "record list", args: []string{"", "--zone plain.test"}},
	{command: "record show", args: []string{"www.plain.test", "pool.plain.test", "lease.plain.test"}},
	{command: "record explain", args: []string{"www.plain.test A"}},
	{command: "owner list", args: []string{"", "plain.test --owner dhcp"}},
	{command: "confirm", args: []string{"--list"}, items: []string{"pending changes"}},
	{command: "dnssec status", args: []string{"signed.test"}},
	{command: "dnssec ds", args: []string{"signed.test"}},
	{command: "view geoip"},
	{command: "key export", args: []string{"ddns"}},
	{command: "acl list", items: []string{"access rules"}},
	{command: "token list", items: []string{"tokens"}},
	{command: "user list", items: []string{"users"}},
	{command: "session list", items: []string{"sessions"}},
	{command: "cluster members", items: []string{"members"}},
	{command: "cluster status", whole: "members"},
	{command: "cluster health", whole: "members"},
}

// notListings read from a node, but their output cannot be compared.
var notListings = []string{
	"alert list",       // another cluster pauses the targets; see TestAlertTargetsAreSecretAndFollowBackups
	"certificate list", // needs TLS; see TestRevokedNodeCertificate
	// They use local files.
	"key list-secrets", "key export-secret", "dnssec export", "config show",
	// They show queries, other servers, or the data of a listing.
	"query", "status", "compare", "tail", "zone propagation", "zone delegation", "dnssec check", "zone diff", "cluster wait",
}

// changingParts matches the parts of all listings that a kind explains.
var changingParts = map[string]*regexp.Regexp{
	"serials":    regexp.MustCompile(`serial[= ]\d+|\sSOA\s+\S+ \S+ \d+|\sZONEMD\s.*|\d+\tprimary`),
	"signatures": regexp.MustCompile(`.*\sRRSIG\s.*|(valid until|waiting +until|publish before) \S+|signatures`),
	"history":    regexp.MustCompile(`index=\d+`),
	// Each leader has its own schedule for transfers. A first change may precede the binding of the disk.
	"members": regexp.MustCompile(` id [0-9a-f]{32}| configuration \d+|next refresh at .*|failed \d+ times?: .*`),
}

func TestEveryCommandIsComparedAfterARestore(t *testing.T) {
	commands := allCommands()
	for name, cmd := range commands {
		if _, ok := sampleArguments(cmd, "plain.test"); !ok {
			assert.False(t, isOrdinaryListing(name, cmd),
				"eider %s: add its arguments to specialListings, or a value for its placeholder to sampleArguments", name)
		}
	}

	for _, name := range notListings {
		assert.NotNil(t, commands[name], "there is no command %q", name)
	}
}

// output runs a command line whose arguments contain no spaces. It must succeed.
func (n testNode) output(line string) string {
	n.t.Helper()
	out, status := n.Run(append(strings.Fields(line), "-c", n.config)...)
	require.Equal(n.t, exit.OK, status, "%s failed: %s", line, out)
	return out
}

// fillCluster adds something for each listing. silent is an address of the test that never responds.
func fillCluster(t *testing.T, n testNode, silent string) {
	dir := t.TempDir()
	geoIP, err := geoipfile.Write(dir, [][3]string{{"198.51.100.0/24", "AT", "EU"}})
	require.NoError(t, err)
	template := filepath.Join(dir, "template")
	require.NoError(t, os.WriteFile(template, []byte("@ NS ns1.plain.test.\n"), 0o600))
	keytab := filepath.Join(dir, "keytab")
	require.NoError(t, os.WriteFile(keytab, gsstest.Keytab(t, gsstest.Service{Principal: "DNS/ns1.plain.test@TEST", Version: 1}), 0o600))

	for _, line := range []string{
		"keytab import " + keytab, "acl add --zone signed.test --realm TEST --allow update --name self --own",
		"key add ddns", "token add ci --role rules", "user add alice --role rules", "cluster cleanup 24h", "certificate revoke bob",
		"view geoip " + geoIP, "view set office 10.0.0.0/8 country=AT", "template set web " + template + " notify=off",
		"zone create catalog.test --ns invalid catalog=producer notify=off",
		"zone create plain.test notify=off zonemd=sha384 journal=count:50 member=catalog.test,blue",
		"zone create signed.test notify=off dnssec=on parent=off", "zone create child.signed.test notify=off dnssec=on",
		"zone create 2.0.192.in-addr.arpa notify=off reverse=auto", "zone create secondary.test notify=off primaries=" + silent,
		"zone create deleted.test notify=off", "zone delete deleted.test",
		"record add www.plain.test A 192.0.2.1", "record add www.plain.test@office A 10.0.0.1", "record comment www.plain.test A moves",
		"record add www.signed.test AAAA 2001:db8::1", "record add --owner dhcp --expires 2h lease.plain.test A 192.0.2.2",
		"record add --expires 2h unowned.plain.test TXT text", "record set pool.plain.test 60 POOL 198.51.100.1 198.51.100.2",
		"record set pool.plain.test@office 60 POOL 198.51.100.1 198.51.100.3",
		"check drain 198.51.100.1 --for 2h", "record add pending.plain.test TXT text --confirm 1h",
		"acl add --zone plain.test --key ddns --allow transfer", "acl add --zone plain.test --key ddns --allow update",
		"acl add --zone plain.test --token ci --allow update", "acl add --zone signed.test --user alice --allow update", "acl remove 2",
	} {
		n.output(line)
	}

	n.mustRun("zone", "set", "plain.test", "guard=@ NS")
	disable, err := record.AnnotateOp(record.MustName("plain.test."), record.MustName("www.plain.test."), record.TypeA, 60, nil,
		[][]byte{{192, 0, 2, 9}})
	require.NoError(t, err)
	n.mustPropose(record.Change{Ops: []record.Op{disable}})

	_, view := n.backUp()
	sessions := settinglist.KindOf(record.SettingSession)
	until := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	edit := sessions.Edit(view)
	edit.Write(sessions.First, fmt.Appendf(nil, `{"id":"0123abcd","until":%q,"session":{"k":"link","n":"operator","u":%[1]q}}`, until))
	edit.SetUsed(sessions, 1)
	change, err := edit.Change()
	require.NoError(t, err)
	n.mustPropose(change)

	testenv.Until(t, "the leader has added its records", func() bool {
		records := n.output("record list")
		return strings.Count(records, "\tPTR\t") >= 3 && strings.Contains(n.output("zone dump signed.test"), "\tNSEC\t")
	})
}

// runListings returns the output of all listings by their command lines.
func runListings(n testNode) map[string]string {
	outputs := map[string]string{}
	for _, l := range listings() {
		for _, line := range l.commandLines() {
			out, _ := n.Run(append(strings.Fields(line), "-c", n.config)...)
			outputs[line] = strings.ReplaceAll(out, " -c "+n.config, "") // of suggested commands
		}
	}
	return outputs
}

func (l *listing) commandLines() (lines []string) {
	for _, args := range l.args {
		lines = append(lines, l.command+" "+args)
	}
	if lines == nil {
		return []string{l.command}
	}
	return lines
}

var notRestoredLine = regexp.MustCompile(`(?m)^eider: not restored: ([^(]+) \((.*)\)(; .*)?$`)

// unexplained returns the output of a listing without the parts that the output of a restore names.
func (l *listing) unexplained(out, restoreOutput string) string {
	lines := strings.SplitAfter(out, "\n")
	var masks []*regexp.Regexp
	for _, m := range notRestoredLine.FindAllStringSubmatch(restoreOutput, -1) {
		kind := m[1]
		names := strings.Split(m[2], ", ")
		if kind == l.whole {
			return ""
		}
		if mask := changingParts[kind]; mask != nil {
			masks = append(masks, mask)
		}
		if slices.Contains(l.items, kind) {
			lines = slices.DeleteFunc(lines, func(line string) bool {
				fields := strings.Fields(line)
				if len(fields) == 0 {
					return false
				}

				isNamedRule := kind == "access rules" && strings.Contains(strings.Join(names, " "), strings.Join(fields[1:], " "))
				return isNamedRule || slices.Contains(names, fields[0])
			})
		}
	}
	out = strings.Join(lines, "")
	for _, mask := range masks {
		out = mask.ReplaceAllString(out, "")
	}
	return strings.Join(strings.Fields(out), " ")
}

// After a total loss and a restore, each listing is the same, or the restore has named the difference.
func TestRestoreNamesEveryDifference(t *testing.T) {
	if eidertest.Signed() {
		t.Skip("decides itself which zones are signed")
	}
	ports, err := eidertest.FreePorts(1) // reserved for UDP and TCP
	require.NoError(t, err)
	silent, err := net.ListenPacket("udp", fmt.Sprintf("127.0.0.1:%d", ports[0]))
	require.NoError(t, err)
	t.Cleanup(func() { silent.Close() })

	secret := filepath.Join(t.TempDir(), "secret.key")
	require.NoError(t, access.Init(secret))
	keys := map[string]any{"secret_file": secret, "resolvers": []string{silent.LocalAddr().String()}}
	source := startTestNodeWith(t, keys)
	fillCluster(t, source, strings.Replace(silent.LocalAddr().String(), ":", "@", 1))

	path, _ := source.backUp()
	before := runListings(source)
	_, status := source.Run("backup", "verify", "--deep", "--secret-file", secret, path)
	assert.Equal(t, exit.OK, status, "backup verify --deep")

	for _, option := range []string{"--with-credentials=false", "--with-credentials"} {
		t.Run(option, func(t *testing.T) {
			target := startTestNodeWith(t, keys)
			preview := target.output("restore --dry-run " + option + " " + path)
			out := target.output("zone list") + target.output("key list")
			require.NotContains(t, out, "test", "the dry run has changed the cluster")
			require.NotContains(t, out, "ddns")

			out = target.output("restore " + option + " " + path)
			assert.Equal(t, notRestoredLine.FindAllString(out, -1), notRestoredLine.FindAllString(preview, -1), "the dry run")

			for _, m := range notRestoredLine.FindAllStringSubmatch(out, -1) {
				assert.NotEmpty(t, m[3], "there is no reason for: %s", m[0])
			}
			for _, text := range []string{"tokens (ci)", "users (alice)", "--token ci --allow update", "--user alice --allow update"} {
				assert.Equal(t, option != "--with-credentials", strings.Contains(out, text), "the output has %q", text)
			}

			var differences []string
			_ = eidertest.Until("the leader has added its records", func() bool { // the differences are the better message
				differences = nil
				after := runListings(target)
				for _, l := range listings() {
					for _, line := range l.commandLines() {
						if l.unexplained(before[line], out) != l.unexplained(after[line], out) {
							differences = append(differences, fmt.Sprintf("eider %s was\n%sand is\n%s", line, before[line], after[line]))
						}
					}
				}

				return differences == nil
			})

			assert.Empty(t, differences, "differences that the restore does not name")
		})
	}
}
