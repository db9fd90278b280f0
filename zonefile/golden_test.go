package zonefile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// TestGolden parses zone.db of each archive in testdata. The first line of an archive describes the
// rule under test; the lines "lenient" and "origin NAME" set options. The expected results are in
// the files want (records), apexes, warnings and check (findings); all other files may be included.
// Each record must also survive formatting and parsing.
func TestGolden(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txtar")
	require.NoError(t, err)
	require.NotEmpty(t, files, "no golden files")

	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) { golden(t, file) })
	}
}

// extractGolden writes the input files of an archive into a new directory, o.Dir. It returns the
// options for reading them, and the expected results by name.
func extractGolden(t *testing.T, file string) (o Options, expect map[string]string) {
	t.Helper()
	comment, archive := readArchive(t, file)
	dir := t.TempDir()
	expect = map[string]string{}
	for _, f := range archive {
		switch f.name {
		case "want", "apexes", "warnings", "check":
			expect[f.name] = f.text
			continue
		}

		path := filepath.Join(dir, f.name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(f.text), 0o600))
	}

	o = Options{Name: "zone.db", Dir: dir}
	for line := range strings.SplitSeq(comment, "\n") {
		if line == "lenient" {
			o.Lenient = true
		}
		if name, ok := strings.CutPrefix(line, "origin "); ok {
			o.Origin = record.MustName(name)
		}
	}
	return o, expect
}

func golden(t *testing.T, file string) {
	o, expect := extractGolden(t, file)
	path := filepath.Join(o.Dir, "zone.db")

	if want, ok := expect["check"]; ok {
		report, err := Check(path, o)
		require.NoError(t, err)

		var got strings.Builder
		for _, f := range report.Findings {
			fmt.Fprintln(&got, f)
		}
		compareLines(t, "findings", got.String(), want)
		return
	}

	var got, warnings, apexes strings.Builder
	var rrs []RR
	o.Warn = func(w Warning) { fmt.Fprintln(&warnings, w) }
	sum, err := ReadFile(path, o, func(rr RR) error {
		fmt.Fprintln(&got, FormatRR(rr))
		rrs = append(rrs, rr)
		return nil
	})
	require.NoError(t, err)
	assert.Len(t, rrs, sum.Records)
	assert.Equal(t, strings.Count(warnings.String(), "\n"), sum.Warnings)

	compareLines(t, "records", got.String(), expect["want"])
	if want, ok := expect["warnings"]; ok {
		compareLines(t, "warnings", warnings.String(), want)
	}

	for _, a := range sum.Apexes {
		fmt.Fprintln(&apexes, a)
	}
	if want, ok := expect["apexes"]; ok {
		compareLines(t, "apexes", apexes.String(), want)
	}

	for _, rr := range rrs {
		again, err := ParseRR(FormatRR(rr), LineOptions{})
		if o.Lenient && errors.Is(err, record.ErrRData) {
			again, err = readBack(rr)
		}
		require.NoError(t, err, FormatRR(rr))
		assertSameRR(t, rr, again)
	}
}

// assertSameRR compares two records, without their positions in a file.
func assertSameRR(t assert.TestingT, want, got RR) {
	assert.Equal(t, want.Name, got.Name)
	assert.Equal(t, want.Type, got.Type)
	assert.Equal(t, want.TTL, got.TTL)
	assert.Equal(t, string(want.Data), string(got.Data), "rdata of %v %v", want.Name, want.Type)
}

// assertTargetSelects asserts that a target selects exactly the record want.
func assertTargetSelects(t assert.TestingT, want RR, got Target) {
	assert.Equal(t, want.Name, got.Name)
	assert.True(t, got.HasType)
	assert.Equal(t, want.Type, got.Type)
	assert.True(t, got.HasData)
	assert.Equal(t, string(want.Data), string(got.Data), "rdata of %v %v", want.Name, want.Type)
}

func compareLines(t *testing.T, what, got, want string) {
	t.Helper()
	assert.Equal(t, strings.TrimSpace(want), strings.ReplaceAll(strings.TrimSpace(got), "\t", " "), what)
}

type archiveFile struct{ name, text string }

// readArchive reads a txtar file: a comment, then files that start with "-- NAME --" lines.
func readArchive(t *testing.T, path string) (comment string, files []archiveFile) {
	data, err := os.ReadFile(path)
	require.NoError(t, err)

	for _, line := range strings.SplitAfter(string(data), "\n") {
		name, ok := strings.CutPrefix(line, "-- ")
		if name, end := strings.CutSuffix(strings.TrimSpace(name), " --"); ok && end {
			files = append(files, archiveFile{name: name})
			continue
		}
		if len(files) == 0 {
			comment += line
		} else {
			files[len(files)-1].text += line
		}
	}

	return comment, files
}
