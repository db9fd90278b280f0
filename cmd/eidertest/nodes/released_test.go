package nodes_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
	"github.com/eider-dns/eider/zonefile"
)

// Each testdata/released-COMMIT.tar.gz contains a data directory written by a release, and the
// output of that release's commands. To add another release:
//
//	go test -run 'TestReleasedDataDir$' ./cmd/eidertest/nodes -released /path/to/eider -released-commit COMMIT
var (
	released       = flag.String("released", "", "regenerate testdata with this released `binary`")
	releasedCommit = flag.String("released-commit", "", "`commit` of the released binary")
)

func releasedArchive(commit string) string {
	return filepath.Join("testdata", "released-"+commit+".tar.gz")
}

// releasedCommands run with both the release and the current binary. The current JSON output must
// contain the old output, and may add to it.
var releasedCommands = [][]string{
	{"zone", "list", "--json"},
	{"acl", "list", "--json"},
	{"key", "list", "--json"},
	{"token", "list", "--json"},
	{"zone", "dump", "zone.test"},
	{"zone", "dump", "second.test"},
	{"zone", "dump", "pulled.test"},
	{"zone", "history", "--limit", "0", "--json", "zone.test"},
	{"zone", "history", "--limit", "0", "--json", "second.test"},
	{"zone", "show", "--json", "zone.test"},
	{"zone", "show", "--json", "second.test"},
	{"zone", "show", "--json", "pulled.test"},
}

func outputFileName(command []string) string { return strings.Join(command, "_") }

// writeReleasedDataDir uses the released binary to create zones, keys, access rules, tokens,
// history, a secondary zone and a deleted zone.
func writeReleasedDataDir(t *testing.T) {
	extra := map[string]any{"secret_file": "secret.key"}
	primary, err := eidertest.New(*released, t.TempDir(), 1, extra)
	require.NoError(t, err)
	c, err := eidertest.New(*released, t.TempDir(), 1, extra)
	require.NoError(t, err)
	defer primary.StopAll()
	defer c.StopAll()

	for _, cluster := range []*eidertest.Cluster{primary, c} {
		require.NoError(t, os.WriteFile(ZoneFile(cluster), []byte(ZoneText), 0o644))
		require.NoError(t, cluster.Nodes[0].Start("-z", ZoneFile(cluster)))
		WaitData(t, cluster.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	}

	RunEider(t, primary, "zone", "create", "-c", primary.Config, "pulled.test")
	WantLine(t, primary.Nodes[0], "ADD: www.pulled.test A 192.0.2.5", "OK")
	RunEider(t, primary, "acl", "add", "-c", primary.Config, "--zone", "pulled.test", "--prefix", "127.0.0.1", "--allow", "transfer")

	node := c.Nodes[0]
	host, port := HostPort(t, primary.Nodes[0])
	for _, args := range [][]string{
		{"key", "init-secret"},
		{"key", "add", "ddns"},
		{"acl", "add", "--zone", "zone.test", "--key", "ddns", "--allow", "update"},
		{"acl", "add", "--zone", "deleted.test", "--prefix", "192.0.2.0/24", "--allow", "transfer"},
		{"token", "add", "dashboard", "--role", "read"},
		{"zone", "create", "second.test"},
		{"zone", "create", "deleted.test"},
		{"zone", "create", "pulled.test", "primaries=" + host + "@" + port},
		{"zone", "set", "zone.test", "serial=increment", "journal=count:50", "notify=192.0.2.7"},
	} {
		RunEider(t, c, append(args, "-c", c.Config)...)
	}

	for _, line := range []string{
		"ADD: Big.second.test MX 5 Mail.Example.", "ADD: one.zone.test A 192.0.2.11", "REMOVE: one.zone.test A",
		`ADD: two.zone.test TXT "Two"`, "ADD: old.deleted.test A 192.0.2.12",
	} {
		WantLine(t, node, line, "OK")
	}

	RunEider(t, c, "zone", "delete", "-c", c.Config, "deleted.test")
	WaitData(t, node, "www.pulled.test.", dns.TypeA, "192.0.2.5")

	RunEider(t, c, "zone", "create", "-c", c.Config, "signed.test")
	WantLine(t, node, "ADD: www.signed.test A 192.0.2.13", "OK")
	supportsDNSSEC := false
	if _, err := c.Run("zone", "set", "-c", c.Config, "signed.test", "dnssec=on"); err == nil { // the release supports DNSSEC
		supportsDNSSEC = true
		testenv.Until(t, "signed.test is signed", func() bool {
			return strings.Contains(RunEider(t, c, "record", "list", "-c", c.Config, "www.signed.test"), "RRSIG")
		})
	}

	hasLaterFeatures := writeLaterFeatures(t, c)
	for _, q := range slices.Concat(releasedCommands, laterCommands) {
		if hasLaterFeatures || (slices.Contains(q, "signed.test") && supportsDNSSEC) || !isLaterCommand(q) {
			require.NoError(t, os.WriteFile(filepath.Join(c.Dir, outputFileName(q)), []byte(RunEider(t, c, append(q, "-c", c.Config)...)),
				0o644))
		}
	}

	RunEider(t, c, "backup", "-c", c.Config, filepath.Join(c.Dir, releasedBackup))
	_, err = node.Stop()
	require.NoError(t, err)
	require.NoError(t, os.Remove(c.Config))
	require.NoError(t, PackTarGz(c.Dir, releasedArchive(*releasedCommit)))
}

// rewordedDefaults maps the released descriptions of unset zone settings to the current ones.
var rewordedDefaults = map[string]string{
	"the zone above, if it is one of the cluster's": "the parent zone, if it is on this cluster",
	"here by itself": "not created by a catalog",
}

// isCompatibleJSON reports whether got contains everything in want, in order. Objects may have more
// keys and lists more elements. Volatile fields are ignored.
func isCompatibleJSON(want, got any) bool {
	if list, ok := want.([]any); ok {
		rest, ok := got.([]any)
		for _, value := range list {
			at := slices.IndexFunc(rest, func(v any) bool { return isCompatibleJSON(value, v) })
			if at < 0 {
				return false
			}
			rest = rest[at+1:]
		}

		return ok
	}

	wantValue, ok := want.(map[string]any)
	if !ok {
		return reflect.DeepEqual(want, got)
	}
	gotValue, ok := got.(map[string]any)

	for key, value := range wantValue {
		if reworded, found := rewordedDefaults[fmt.Sprint(value)]; found && key == "value" {
			value = reworded
		}
		if key == "lacks" && ok {
			value = suggestedCommands(value)
			gotValue[key] = suggestedCommands(gotValue[key])
		}

		if key != "secondary" && (key != "index" || wantValue["settings"] == nil) && !isCompatibleJSON(value, gotValue[key]) {
			return false
		}
	}

	return ok
}

// suggestedCommands reduces each message in a JSON list to the command that it suggests, because
// the wording may change between releases.
func suggestedCommands(messages any) any {
	list, ok := messages.([]any)
	if !ok {
		return messages
	}
	commands := slices.Clone(list)
	for i, message := range list {
		if _, command, ok := strings.Cut(fmt.Sprint(message), ": eider "); ok {
			commands[i] = command
		}
	}
	return commands
}

// stripTimeDependent removes output that changes over time. A signed zone is re-signed with new
// serials and eventually publishes CDS records. Its signatures may have expired until then.
// The health checks of checked.test eventually fail.
func stripTimeDependent(text string) string {
	return timeDependentLines.ReplaceAllString(text, "")
}

var timeDependentLines = regexp.MustCompile(
	`(?m)^; (zone signed\.test\.|not before|do not publish before|do not publish: signatures have expired).*\n|` +
		`^signed\.test\.\s.*\sIN\s(SOA|CDS|CDNSKEY)\s.*\n|` +
		`^\S*signed\.test\.\s.*\sIN\s(RRSIG|NSEC)\s.*\n|^\{"zone":"(signed|checked)\.test\.".*\n`,
)

func isCompatibleOutput(want, got string) bool {
	a := strings.Split(strings.TrimSpace(want), "\n")
	b := strings.Split(strings.TrimSpace(got), "\n")
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		var wantValue, gotValue any
		if json.Unmarshal([]byte(a[i]), &wantValue) != nil || json.Unmarshal([]byte(b[i]), &gotValue) != nil {
			wantValue = strings.Join(strings.Fields(a[i]), " ")
			gotValue = strings.Join(strings.Fields(b[i]), " ")
		}
		if !isCompatibleJSON(wantValue, gotValue) {
			return false
		}
	}
	return true
}

// The data directory of each release opens with its zones, history, settings, keys, access rules
// and tokens unchanged.
func TestReleasedDataDir(t *testing.T) {
	if *released != "" {
		writeReleasedDataDir(t)
	}
	t.Parallel()
	for _, release := range record.PastReleases() {
		commit := release.Commit
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			checkReleasedDataDir(t, release)
			checkReleasedDeletedZone(t, commit)
		})
	}
}

// checkReleasedDeletedZone restores the deleted zone of a release; 0.1.0 retains none. It uses the
// store without a node, which would discard the zone 30 days after the archive was written.
func checkReleasedDeletedZone(t *testing.T, commit string) {
	c := NewCluster(t, 1, nil)
	UnpackTarGz(t, releasedArchive(commit), c.Dir)
	s := storetest.Reopen(t, filepath.Join(c.Nodes[0].DataDir, "store.db"))
	defer func() { require.NoError(t, s.Close()) }()

	apex := record.MustName("deleted.test.")
	undelete := record.Change{Level: record.AttributionLevel, Ops: []record.Op{{Kind: record.OpZoneUndelete, Name: apex}}}
	encoded, err := undelete.AppendBinary(nil)
	require.NoError(t, err)
	entry := store.Entry{Index: s.Current().Index + 1, Term: s.Current().Term, Level: record.Level(encoded), Changes: [][]byte{encoded}}
	res := record.FormatReasons(s.Apply([]store.Entry{entry})[0])[0]
	v := s.View()
	defer v.Close()

	_, restored := v.FindZone(apex)
	assert.Equal(t, commit != "28f9352", restored, "undelete a zone that %s deleted: %v %s", commit, res.Status, res.Reason)
	if restored {
		assert.Contains(t, storetest.Dump(v, "deleted.test."), "192.0.2.12", "undelete a zone that %s deleted", commit)
	}
}

// newReleasedCluster returns a stopped node with the data directory of a release.
func newReleasedCluster(t *testing.T, commit string) *eidertest.Cluster {
	t.Helper()
	return NewUnpackedCluster(t, 1, releasedArchive(commit))
}

// withMarksInLines converts the dump of a release to the current format. It returns other output unchanged.
func withMarksInLines(t *testing.T, output string) string {
	t.Helper()
	if !strings.HasPrefix(output, "; zone ") {
		return output
	}

	lines := strings.Split(output, "\n")
	_, err := zonefile.Read(strings.NewReader(output), zonefile.Options{Lenient: true}, func(rr zonefile.RR) error {
		if rr.Mark != nil && !strings.HasSuffix(lines[rr.Line-1], rr.Mark.String()) {
			lines[rr.Line-1] += "\t; " + rr.Mark.String()
		}
		return nil
	})
	require.NoError(t, err)

	const afterOrigin = 2
	lines = slices.Insert(slices.DeleteFunc(lines, markAbove.MatchString), afterOrigin, marksInLines)
	return strings.Join(lines, "\n")
}

// marksInLines is the comment that only the dumps of releases after 1.7.0 have.
const marksInLines = "; a mark counts only at the end of the line of its record"

// markAbove matches the lines in which releases up to 1.7.0 write marks and their headings, and marksInLines.
var markAbove = regexp.MustCompile(`^; (owner=|expires=|a mark counts|.*marks of)`)

// checkReleasedDataDir must not depend on the date. It does not query pulled.test, which expires 14
// days after the archive was written.
func checkReleasedDataDir(t *testing.T, release record.PastRelease) {
	c := newReleasedCluster(t, release.Commit)
	node := c.Nodes[0]
	require.NoError(t, node.Start())
	WaitData(t, node, "two.zone.test.", dns.TypeTXT, `"Two"`)
	LeaderIndex(t, c)

	for _, q := range slices.Concat(releasedCommands, laterCommands) {
		want, err := os.ReadFile(filepath.Join(c.Dir, outputFileName(q)))
		if errors.Is(err, fs.ErrNotExist) && isLaterCommand(q) {
			continue
		}
		require.NoError(t, err)
		got := RunEider(t, c, append(q, "-c", c.Config)...)
		isCompatible := isCompatibleOutput(stripTimeDependent(withMarksInLines(t, string(want))), stripTimeDependent(got))
		assert.True(t, isCompatible, "%s printed\n%s\nthe release printed\n%s", strings.Join(q, " "), got, want)
	}

	if release.Level >= 5 {
		verifyLaterFeatures(t, c)
	}
	if release.Level >= 6 {
		MustFail(t, c, "git", "record", "remove", "synced.made.test", "A", "-c", c.Config)
	}
	if release.Level == consensus.FeatureLevel-1 {
		CheckShownOutput(t, "upgrade", RunEider(t, c, "cluster", "upgrade", "-c", c.Config))
	}

	// After the upgrade, the history of the release survives a deletion of its zone.
	RunEider(t, c, "cluster", "upgrade", "finish", "-c", c.Config)
	before := RunEider(t, c, "zone", "history", "--limit", "0", "-c", c.Config, "zone.test")
	RunEider(t, c, "zone", "delete", "-c", c.Config, "zone.test")
	RunEider(t, c, "zone", "undelete", "-c", c.Config, "zone.test")
	WaitData(t, node, "two.zone.test.", dns.TypeTXT, `"Two"`)
	after := RunEider(t, c, "zone", "history", "--limit", "0", "-c", c.Config, "zone.test")
	assert.True(t, strings.HasSuffix(after, before), "history before:\n%s\nafter delete and undelete:\n%s", before, after)
}
