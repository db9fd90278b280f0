package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"log/slog"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The tests in this file need no change for a new list or zone setting. They are in this package
// because it links all declarations.

// settingNumbers returns the constants of a type in package record, by name.
func settingNumbers(t *testing.T, typeName string) map[string]record.Type {
	paths, err := filepath.Glob("../../store/record/*.go")
	require.NoError(t, err)
	numbers := map[string]record.Type{}
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			if spec, ok := node.(*ast.ValueSpec); ok && fmt.Sprint(spec.Type) == typeName && len(spec.Values) == 1 {
				n, err := strconv.ParseUint(spec.Values[0].(*ast.BasicLit).Value, 0, 16)
				require.NoError(t, err)
				numbers[spec.Names[0].Name] = record.Type(n)
			}
		}
	}
	require.NotEmpty(t, numbers, "found no constants of type %s", typeName)
	return numbers
}

func auditLine(t *testing.T, op record.Op) string {
	var out strings.Builder
	log, err := audit.Open("0", "", slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})))
	require.NoError(t, err)
	log.LogChanges(t.Context(), []record.Change{{Ops: []record.Op{op}}}, []record.Result{{Status: record.OK}}, nil)
	return out.String()
}

func TestEverySettingIsDeclared(t *testing.T) {
	// restoreGeoIP restores the GeoIP database. The others describe the state of one cluster.
	declared := []record.Setting{
		record.SettingMap,
		record.SettingMapParts,
		record.SettingCluster,
		record.SettingCookies,
		record.SettingLevel,
		record.SettingSerialJump,
		record.SettingRetention,
		record.SettingUpgrade,
		record.SettingGrace,
		record.SettingMembers,
		record.SettingUnconfirmed,
		record.SettingPartlyUndone,
		record.SettingClockGaps,
		record.SettingSecret,
		record.SettingAllZones,
	}
	for kind := range settinglist.Kinds() {
		declared = append(declared, kind.First, kind.Rest, kind.Counter.Setting)
	}
	for name, id := range settingNumbers(t, "Setting") {
		assert.Contains(t, declared, id, "record.%s belongs to no list, so a restore omits it; use settinglist.Declare", name)
		if kind := settinglist.KindOf(id); kind != nil {
			assert.Contains(t, []record.Setting{kind.First, kind.Rest}, id, "record.%s is among the slots of %s", name, kind.Plural)
		}
		line := auditLine(t, record.Op{Kind: record.OpSetting, Type: id})
		assert.NotContains(t, line, "SETTING 0x", "record.%s has no name in the audit log", name)
	}
	for name, n := range settingNumbers(t, "ZoneSetting") {
		line := auditLine(t, record.Op{Kind: record.OpZoneSetting, Name: record.Root, Type: n})
		assert.NotContains(t, line, fmt.Sprintf("setting %d", n),
			"record.%s is missing from the audit log and from restores; add a row to package zoneconfig", name)
	}
}

// addSampleEntry returns the change that adds an entry to an empty list. The state machine does not
// interpret entries.
func addSampleEntry(t *testing.T, kind *settinglist.Kind, view settinglist.Reader) record.Change {
	edit := kind.Edit(view)
	edit.Write(kind.First, []byte(`{"name":"sample","hash":"`+strings.Repeat("A", 43)+`="}`)) // a token needs the hash
	if kind.Counter.Lists > 0 {
		edit.SetUsed(kind, 1)
	}
	change, err := edit.Change()
	require.NoError(t, err)
	return change
}

func TestListsAreCompletelyDeclared(t *testing.T) {
	for kind := range settinglist.Kinds() {
		t.Run(fmt.Sprintf("%#x", uint16(kind.First)), func(t *testing.T) {
			assert.NotEmpty(t, kind.Name)
			assert.NotEmpty(t, kind.Plural)
			assert.NotZero(t, kind.Restore)
		})
	}
}

// sampleZone returns the ops that create a zone with one setting. server is an address of the test.
func sampleZone(t *testing.T, n record.ZoneSetting, server string) (apex record.Name, ops []record.Op) {
	apex = record.MustName(fmt.Sprintf("z%d.test.", n))
	catalog := record.MustName(fmt.Sprintf("z%d.test.", record.ZoneCatalog))
	texts := map[record.ZoneSetting]string{
		record.ZoneSecondary: "primaries=" + server, record.ZoneRefresh: "primaries=" + server, record.ZoneTemplate: "template=" + server,
		record.ZoneSerialPolicy: "serial=unixtime", record.ZoneJournal: "journal=count:5", record.ZoneZONEMD: "zonemd=sha384",
		record.ZoneCatalog: "catalog=producer", record.ZoneMember: "member=" + catalog.String(), record.ZoneGuard: "guard=@ NS",
		record.ZoneParent: "parent=off", record.ZoneValidation: "dnssec-validation=log", record.ZoneReverse: "reverse=exclude",
		record.ZoneFeed: "feed=off",
	}
	settings, err := zoneconfig.ParseSettings(apex, strings.FieldsFunc("notify=off;"+texts[n], func(c rune) bool { return c == ';' }))
	require.NoError(t, err)
	if texts[n] == "" && n != record.ZoneNotify {
		value := []byte("text")
		if n == record.ZoneOrigin {
			value = record.Origin{Catalog: catalog, ID: "id"}.Encode()
		}
		settings = append(settings, record.Op{Kind: record.OpZoneSetting, Name: apex, Type: n, Data: [][]byte{value}})
	}
	data, err := zoneconfig.DefaultZoneData(apex)
	require.NoError(t, err)
	return apex, zoneconfig.CreateZone(record.Op{Kind: record.OpZoneCreate, Name: apex, TTL: 60, Data: data}, settings)
}

// testNode is a cluster of one node in the process of the test.
type testNode struct {
	*inProcess
	client *client.Client
}

func startTestNode(t *testing.T) testNode { return startTestNodeWith(t, map[string]any{}) }

// startTestNodeWith adds keys to the configuration.
func startTestNodeWith(t *testing.T, keys map[string]any) testNode {
	keys["limits"] = map[string]any{"tune_threads": false, "workers": 1}
	c, err := eidertest.New("", t.TempDir(), 1, keys)
	require.NoError(t, err)
	n := testNode{&inProcess{t, c.Config, map[string]func(){}}, client.New(c.Nodes[0].Socket)}
	require.NoError(t, n.Start(c.Nodes[0]))
	t.Cleanup(func() {
		n.client.Close()
		n.Stop(c.Nodes[0])
	})
	testenv.Until(t, "the cluster has a feature level", func() bool {
		status, err := n.client.Status(t.Context())
		return err == nil && status.ClusterLevel > 0
	})
	return n
}

func (n testNode) mustRun(args ...string) {
	n.t.Helper()
	out, status := n.Run(append(args, "-c", n.config)...)
	require.Equal(n.t, exit.OK, status, "%v failed: %s", args, out)
}

func (n testNode) mustPropose(c record.Change) {
	n.t.Helper()
	results, err := n.client.Propose(n.t.Context(), []record.Change{c})
	require.NoError(n.t, err)
	require.Equal(n.t, record.OK, results[0].Status)
}

func (n testNode) backUp() (path string, view *store.View) {
	path = filepath.Join(n.t.TempDir(), "backup")
	n.mustRun("backup", path)
	file, err := backup.Open(path, n.t.TempDir())
	require.NoError(n.t, err)
	view = file.Store.View()
	n.t.Cleanup(func() {
		view.Close()
		require.NoError(n.t, file.Close())
	})
	return path, view
}

func TestBackupAndRestoreFollowDeclarations(t *testing.T) {
	if eidertest.Signed() {
		t.Skip("uses no secret_file")
	}
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { silent.Close() })
	source := startTestNode(t)
	target := startTestNode(t)

	for kind := range settinglist.Kinds() {
		_, view := source.backUp()
		source.mustPropose(addSampleEntry(t, kind, view))
	}

	zones := map[record.ZoneSetting]record.Name{}
	for _, n := range zoneconfig.RestoredSettings() {
		apex, ops := sampleZone(t, n, strings.Replace(silent.LocalAddr().String(), ":", "@", 1))
		source.mustPropose(record.Change{Ops: ops})
		zones[n] = apex
	}

	path, saved := source.backUp()
	target.mustRun("restore", "--with-credentials", "--with-settings", path)
	_, restored := target.backUp()

	for kind := range settinglist.Kinds() {
		assert.NotNil(t, saved.Setting(kind.First), "the backup lacks %s", kind.Plural)
		isRestored := kind.Used(restored) > 0 && restored.Setting(kind.First) != nil
		assert.Equal(t, kind.Restore != settinglist.NotRestored, isRestored, kind.Plural)
	}

	for n, apex := range zones {
		got := restored.ZoneSetting(apex, n)
		want := saved.ZoneSetting(apex, n)
		isRewritten := n == record.ZoneRefresh || n == record.ZoneGuard // they contain times or the author

		require.NotNil(t, want, zoneconfig.SettingKey(n))
		require.NotNil(t, got, zoneconfig.SettingKey(n))
		if !isRewritten {
			assert.Equal(t, want, got, zoneconfig.SettingKey(n))
		}
	}
}
