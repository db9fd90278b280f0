package zoneload

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A directory expands to its zone files, even invalid ones, but not to the files that they include.
func TestDirectorySkipsOnlyPartsOfZones(t *testing.T) {
	const zone = "$TTL 300\n@ SOA ns.example.net. h.example.net. 1 7200 900 1209600 300\n@ NS ns.example.net.\n"
	type files map[string]string
	for _, tt := range []struct {
		rule  string
		files files
		want  []string
	}{
		{
			"a part that includes the SOA",
			files{"a.zone": "$INCLUDE common.inc\n", "common.inc": "$INCLUDE soa\n", "soa": zone},
			[]string{"a.zone"},
		},
		{"an indirect part", files{"a.zone": "$include \"b c\" ; x\n", "b c": "$INCLUDE ./db.soa\n", "db.soa": zone}, []string{"a.zone"}},
		{"a part of an invalid file", files{"a.zone": "www A x\n$INCLUDE soa.inc\n", "soa.inc": zone}, []string{"a.zone"}},
		{"a zone that another includes", files{"a.zone": "$INCLUDE b.com.zone\n", "b.com.zone": zone}, []string{"a.zone", "b.com.zone"}},
		{"such a zone with one label", files{"a.zone": "$INCLUDE lan.zone\n", "lan.zone": zone}, []string{"a.zone", "lan.zone"}},
		{"an unused part", files{"a.zone": zone, "servers.inc": "@ NS ns.example.net.\n"}, []string{"a.zone"}},
		{"a comment includes nothing", files{"a.zone": zone + "; $INCLUDE b.zone\n", "b.zone": zone}, []string{"a.zone", "b.zone"}},
		{"a cycle", files{"a.zone": "$INCLUDE b.zone\n", "b.zone": "$INCLUDE a.zone\n"}, []string{"a.zone", "b.zone"}},
		{
			"a misspelt SOA",
			files{"a.zone": zone, "db.b.example": strings.Replace(zone, "SOA", "S0A", 1)},
			[]string{"a.zone", "db.b.example"},
		},
		{"a missing SOA", files{"a.zone": zone, "db.b.example": "@ NS ns.example.net.\n"}, []string{"a.zone", "db.b.example"}},
		{"root hints", files{"a.zone": zone, "db.root": ". 3600 NS a.root-servers.net.\n"}, []string{"a.zone"}},
	} {
		dir := t.TempDir()
		for name, content := range tt.files {
			writeFile(t, dir, name, content)
		}
		found, err := FindSources([]string{dir})
		var got []string
		for _, src := range found.Sources {
			got = append(got, filepath.Base(src.Path))
		}
		if err != nil || !slices.Equal(got, tt.want) {
			t.Errorf("%s: %q, %v; want %q", tt.rule, got, err, tt.want)
		}
	}
}
