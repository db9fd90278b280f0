package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/clustertest/ports"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// adviceNode is a node in the process of the test, for command lines as a shell reads them.
type adviceNode struct {
	*inProcess
	node    *eidertest.Node
	dir     string // working directory of the shell
	primary string // ADDRESS@PORT of a server that never responds
}

func startAdviceNode(t *testing.T) adviceNode {
	if eidertest.Signed() {
		t.Skip("decides itself which zones are signed")
	}
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("bash is not installed")
	}
	dir := t.TempDir()
	c, err := eidertest.New("", t.TempDir(), 1, map[string]any{
		"limits": map[string]any{"tune_threads": false, "workers": 1}, "secret_file": filepath.Join(dir, "secret.key"),
		"timeouts":  map[string]any{"propose": "1m"},
		"resolvers": []string{"127.0.0.1:9"}, // instead of those of the host
	})
	require.NoError(t, err)
	free, err := ports.Free(1)
	require.NoError(t, err)
	address := fmt.Sprintf("127.0.0.1:%d", free[0])
	udp, err := net.ListenPacket("udp", address)
	require.NoError(t, err)
	t.Cleanup(func() { udp.Close() })
	tcp, err := net.Listen("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { tcp.Close() })
	n := adviceNode{&inProcess{t, c.Config, map[string]func(){}}, c.Nodes[0], dir, strings.Replace(address, ":", "@", 1)}
	n.must("eider key init-secret")
	require.NoError(t, n.Start(n.node))
	t.Cleanup(func() { n.Stop(n.node) })
	n.must("eider cluster wait --leader")
	return n
}

// paste runs the command that a shell makes of a line.
func (n adviceNode) paste(line string) (string, int) {
	n.t.Helper()
	shell := exec.Command("bash", "-c", `eider() { printf '%s\0' "$@"; }; `+line)
	shell.Dir = n.dir
	words, err := shell.Output()
	require.NoError(n.t, err, "the shell does not pass %s to eider", line)
	require.NotEmpty(n.t, words, "the shell does not pass %s to eider", line)
	return n.Run(append([]string{"-c", n.config}, strings.Split(strings.TrimSuffix(string(words), "\x00"), "\x00")...)...)
}

func (n adviceNode) must(lines ...string) (out string) {
	n.t.Helper()
	for _, line := range lines {
		var status int
		out, status = n.paste(line)
		require.Equal(n.t, exit.OK, status, "%s failed: %s", line, out)
	}
	return out
}

// suggestion returns the first command in a text that begins with start.
func (n adviceNode) suggestion(text, start string) string {
	n.t.Helper()
	command := regexp.MustCompile(regexp.QuoteMeta(start) + "(?:'[^']*'|[^'\"`;\n])*").FindString(text)
	require.NotEmpty(n.t, command, "no `%s` in: %s", start, text)
	return command
}

func (n adviceNode) file(text string) string {
	path := filepath.Join(n.t.TempDir(), "zone file")
	require.NoError(n.t, os.WriteFile(path, []byte(text), 0o600))
	return suggest.Word(path)
}

// records returns the records of all zones except for SOA records.
func (n adviceNode) records() (lines []string) {
	for line := range strings.Lines(n.must("eider record list")) {
		if fields := strings.Fields(line); len(fields) > 3 && fields[3] != "SOA" {
			lines = append(lines, strings.Join(slices.Delete(fields, 1, 3), " "))
		}
	}
	return lines
}

// difference returns the lines that only one list has, with - and +.
func difference(before, after []string) string {
	var lines []string
	for _, line := range slices.Concat(before, after) {
		if !slices.Contains(after, line) {
			lines = append(lines, "-"+line)
		} else if !slices.Contains(before, line) {
			lines = append(lines, "+"+line)
		}
	}
	return strings.Join(lines, "; ")
}

const zoneStart = "$TTL 60\n@ SOA ns1.other. admin.other. 7 3600 900 604800 300\n@ NS ns1.other.\n@ NS ns2.other.\n"

// In each case, $Z is a zone whose name looks like an option and has shell syntax, and $F a file with
// its initial records. In changes, the name of the zone is Z.
var adviceCases = []struct {
	setup, trigger string // lines are separated by "; "
	advice         string // the start of the suggested command
	fill           string // PLACEHOLDER=value
	changes        string // of records, by the advice
	then           string // must succeed afterwards; "again" repeats the trigger
}{
	{
		"record add www.$Z CNAME a.other.", "record add www.$Z CNAME b.other.", "record set", "TARGET=b.other.",
		"-www.Z CNAME a.other.; +www.Z CNAME b.other.", "",
	},
	{"record add www.$Z POOL '192.0.2.1*9' '192.0.2.2*1'", "record add www.$Z A 192.0.2.3", "record set", "", "", ""},
	{
		"record add www.$Z POOL 192.0.2.1", "record add www.$Z POOL 192.0.2.2", "record set", "",
		"-www.Z A 192.0.2.1; -www.Z POOL 192.0.2.1; +www.Z A 192.0.2.2; +www.Z POOL 192.0.2.2", "",
	},
	{
		`record add '\#a.'$Z CNAME a.other.; record ttl '#a.'$Z CNAME 9`, `record add '\#a.'$Z CNAME b.other.`, "record set",
		"TARGET=b.other.", "-#a.Z CNAME a.other.; +#a.Z CNAME b.other.", "",
	},
	{"", "record add www.$Z@office A 192.0.2.1", "view set", "PREFIX=10.0.0.0/8", "", "again"},
	{"", "view remove office", "view list", "", "", ""},
	{"zone delete -- $Z", "zone show -- $Z", "zone undelete", "", "+Z NS ns1.other.; +Z NS ns2.other.", "again"},
	{"zone delete -- $Z", "zone set -- $Z notify=off", "zone undelete", "", "+Z NS ns1.other.; +Z NS ns2.other.", "again"},
	{"", "zone delete -- $Z", "zone undelete", "", "+Z NS ns1.other.; +Z NS ns2.other.", "zone show -- $Z"},
	{"zone set -- $Z 'guard=@ NS'", "zone delete -- $Z", "zone delete", "", "-Z NS ns1.other.; -Z NS ns2.other.", ""},
	{"zone set -- $Z primaries=$P", "record add www.$Z A 192.0.2.1", "zone set", "", "", "again"},
	{"", "zone refresh -- $Z", "zone set", "ADDR=$P", "", "again"},
	{"", "zone set -- $Z notify=$P%key.$Z", "key add", "", "", "acl add --zone=$Z --allow transfer --key key.$Z"},
	{"", "acl add --zone=$Z --allow transfer --key=$Z", "key add", "", "", "again"},
	{"key add -- $Z; acl add --zone=$Z --allow transfer --key=$Z", "key remove -- $Z", "acl remove", "", "", "again"},
	{"key add -- $Z; zone set -- $Z notify=$P%$Z", "key remove -- $Z", "zone set", "VALUE=$P", "", "again"},
	{"", "acl add --zone=$Z --allow update --token ci", "token add", "", "", "again"},
	{"", "acl add --zone=$Z --allow update --user ann", "user add", "", "", "again"},
	{"", "user add ann", "user reset", "", "", ""},
	{"", "acl add --zone=sub.$Z --allow transfer --prefix 192.0.2.1", "acl remove", "", "", ""},
	{
		"key add -- $Z; record add --owner key:$Z www.$Z A 192.0.2.1", "key remove -- $Z", "owner release", "",
		"-www.Z A 192.0.2.1 ; owner=key:Z; +www.Z A 192.0.2.1", "",
	},
	{"", "record add --confirm 1h www.$Z A 192.0.2.1", "confirm", "", "", ""},
	{"record remove -- $Z NS ns2.other.", "zone show -- $Z", "record add", "NAME=ns3.other.", "+Z NS ns3.other.", ""},
	{"record add -- $Z NS ns.$Z", "zone show -- $Z", "record add", "ADDRESS=192.0.2.1", "+ns.Z A 192.0.2.1", ""},
	{"", "zone replace -- $F $Z", "zone replace", "", "", ""},
}

func TestAdviceSolvesTheProblemAndChangesNothingElse(t *testing.T) {
	t.Parallel()
	shared := startAdviceNode(t)
	for i, tt := range adviceCases {
		t.Run(tt.trigger, func(t *testing.T) {
			n := shared
			n.inProcess = &inProcess{t: t, config: shared.config}
			zone := fmt.Sprintf("--a>b`c`\\032'd&%d.test.", i)
			expand := strings.NewReplacer("$Z", suggest.Word(zone), "$F", n.file(zoneStart), "$P", n.primary).Replace
			shorten := strings.NewReplacer(zone, "Z", strings.TrimSuffix(zone, "."), "Z").Replace
			n.must(expand("eider zone load -- $Z=$F"))

			for line := range strings.SplitSeq(tt.setup, "; ") {
				if line != "" {
					n.must(expand("eider " + line))
				}
			}

			out, _ := n.paste(expand("eider " + tt.trigger))
			before := n.records()
			advice := n.suggestion(out, "eider "+tt.advice)
			if placeholder, value, ok := strings.Cut(tt.fill, "="); ok {
				advice = strings.Replace(advice, placeholder, expand(value), 1)
			}
			n.must(advice)

			assert.Equal(t, tt.changes, shorten(difference(before, n.records())))
			if tt.then != "" {
				n.must(expand("eider " + strings.Replace(tt.then, "again", tt.trigger, 1)))
			}
		})
	}
}

func TestAdviceHasNoPartOfAPool(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	pool := "POOL"
	for i := range 12 {
		pool += fmt.Sprintf(" 192.0.2.%d", 100+i)
	}
	n.must("eider zone create a.test", "eider record add www.a.test POOL 192.0.2.1")
	out, _ := n.paste("eider record add www.a.test " + pool)
	got := n.suggestion(out, "eider record set")
	assert.Equal(t, "eider record set www.a.test. POOL DATA -c "+suggest.Word(n.config), got, "the advice for a long POOL is %s", got)
}

func TestAdviceOfUndeleteRestoresKeys(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	load := "eider zone load a.test=" + n.file(zoneStart)
	n.must(load, "eider zone set a.test parent=off dnssec=on")
	var keys []string
	testenv.Until(t, "the zone has a key", func() bool {
		keys = n.node.Data("a.test.", dns.TypeDNSKEY)
		return len(keys) > 0
	})
	n.must("eider zone delete --force a.test", load)
	out, _ := n.paste("eider zone undelete a.test")
	n.must(n.suggestion(out, "eider zone diff"), n.suggestion(out, "eider zone delete"), n.suggestion(out, "eider zone undelete"))
	assert.Equal(t, keys, n.node.Data("a.test.", dns.TypeDNSKEY))
}

func TestZoneWithoutTransferDeniesNoNames(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	wantRcode := func(when, name string, want int) {
		t.Helper()
		r, err := n.node.Ask("tcp", name, dns.TypeA)
		require.NoError(t, err, "%s: %s", when, name)
		assert.Equal(t, dns.RcodeToString[want], dns.RcodeToString[r.Rcode], "%s: %s", when, name)
	}
	var out string
	for _, zone := range []string{"loaded.test", "added.test", "replaced.test"} {
		out = n.must("eider zone create "+zone+" primaries="+n.primary, "eider zone set "+zone+" primaries=")
	}
	n.Stop(n.node)
	require.NoError(t, n.Start(n.node))
	n.must("eider cluster wait --leader", "eider zone create late.test primaries="+n.primary)
	preview := n.must("eider zone set --dry-run late.test primaries=")
	assert.Contains(t, preview, "never transferred", "the dry run has no note")
	n.must("eider zone set late.test primaries=", "eider zone mname late.test update.other")
	list := n.must("eider zone list")
	assert.Equal(t, 4, strings.Count(list, "expired"), "want 4 expired zones")
	wantRcode("after a restart", "www.loaded.test.", dns.RcodeServerFailure)

	file := n.file(zoneStart + "www A 192.0.2.1\n")
	n.must("eider zone load loaded.test="+file, "eider record add www.added.test A 192.0.2.1",
		strings.Replace(n.suggestion(out, "eider zone replace"), "FILE", file, 1))
	for _, name := range []string{"www.loaded.test.", "www.added.test.", "www.replaced.test."} {
		wantRcode("with records", name, dns.RcodeSuccess)
	}
	testenv.Until(t, "only one zone counts as expired", func() bool {
		expired, err := n.node.Figure("eider_secondary_zones_expired")
		return err == nil && expired == 1
	})
	wantRcode("without records", "www.late.test.", dns.RcodeServerFailure)
	n.must(strings.Replace(n.suggestion(n.must("eider zone show added.test"), "eider zone replace"), "FILE", file, 1))

	out = n.must("eider zone set loaded.test primaries="+n.primary, "eider zone set loaded.test primaries=")
	assert.NotContains(t, out, "never", "a zone with content has a note")
}

func TestTransferKeepsPTRRecordsAutomatic(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	const zone = "2.0.192.in-addr.arpa"
	n.must("eider zone load a.test="+n.file(zoneStart+"www A 192.0.2.1\n")+" "+zone+"="+n.file(zoneStart),
		"eider zone set "+zone+" reverse=auto")
	testenv.Until(t, "the address has a PTR record", func() bool { return len(n.node.Data("1."+zone+".", dns.TypePTR)) > 0 })
	before := n.records()

	n.must("eider zone replace --from-transfer " + zone + " " + n.file(zoneStart+"1 PTR www.a.test.\n9 PTR manual.other.\n"))

	assert.Equal(t, "+9."+zone+". PTR manual.other.", difference(before, n.records()))
}

func TestTransferRemovesOnlyLocalRecordsThatCannotStay(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	n.must("eider view set office 10.0.0.0/8")
	const address, inView = "www.a A 192.0.2.1\n", "www.a@office A 10.0.0.1\n"

	tests := []struct{ dnssec, zone, transfer, want string }{
		{dnssec: "dnssec=on", zone: address + inView, transfer: "www.a A 192.0.2.2\n", want: "@office A"},
		{dnssec: "dnssec=on", zone: address + inView, want: ""},
		{dnssec: "", zone: address + inView, want: "@office A"},
		{dnssec: "dnssec=on", zone: address + inView, transfer: "www.a CNAME b.other.\n", want: ""},
		{dnssec: "dnssec=on", zone: address + inView + "www.a TXT a\nwww.a@office TXT b\n", transfer: address, want: "@office A"},
		{dnssec: "dnssec=on", zone: address + "www.a@office POOL 192.0.2.3\n", transfer: address, want: "@office POOL"},
		{dnssec: "dnssec=on", zone: "www.a POOL 192.0.2.1\n" + inView, want: " POOL,@office A"},
		{dnssec: "", zone: "www.a POOL 192.0.2.1\n" + inView, transfer: "a DNAME b.other.\n", want: ""},
	}

	for i, tt := range tests {
		t.Run(fmt.Sprint("zone ", i), func(t *testing.T) {
			n := n
			n.inProcess = &inProcess{t: t, config: n.config}
			zone := fmt.Sprintf("z%d.test", i)
			n.must("eider zone load "+zone+"="+n.file(zoneStart+tt.zone), "eider zone set "+zone+" parent=off "+tt.dnssec)
			local := func() (list []string) {
				for line := range strings.Lines(n.must("eider zone dump " + zone)) {
					if strings.HasPrefix(line, ";$ ") {
						fields := strings.Fields(line)
						list = append(list, strings.TrimPrefix(fields[1], "www.a."+zone+".")+" "+fields[4])
					}
				}
				return list
			}

			before := local()
			transfer := n.file(zoneStart + tt.transfer)
			var out string

			testenv.Until(t, "the signer does not change the zone at the same time", func() bool {
				out, _ = n.paste("eider zone replace --from-transfer " + zone + " " + transfer)
				return !strings.Contains(out, "in the meantime")
			})

			after := local()
			warned := strings.Contains(out, "removes records of views")
			assert.Equal(t, tt.want, strings.Join(after, ","))
			assert.Equal(t, !slices.Equal(before, after), warned, "whether it warns: %s", out)
		})
	}
}

func TestDisablingSigningOfAnotherSignerIsNoFault(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	n.must("eider zone load a.test=" + n.file(zoneStart+"@ DNSKEY 257 3 15 "+strings.Repeat("A", 43)+"=\n"))
	out, status := n.paste("eider zone set a.test dnssec=off")
	assert.NotEqual(t, exit.OK, status)
	assert.Contains(t, out, "another signer")
	out, _ = n.paste("eider cluster health")
	assert.NotContains(t, out, "dnssec_invalid", "want no dnssec_invalid in the health report")
}
