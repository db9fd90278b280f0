package zonefile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// TestGolden parses zone.db of each archive in testdata. The first line of an archive describes the
// rule under test; the lines "lenient" and "origin NAME" set options. The expected results are in
// the files want (records), apexes, warnings and check (findings); all other files may be included.
// Each record must also survive formatting and parsing.
func TestGolden(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatal("no golden files", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) { golden(t, file) })
	}
}

func golden(t *testing.T, file string) {
	comment, archive := readArchive(t, file)
	dir := t.TempDir()
	expect := map[string]string{}
	for _, f := range archive {
		switch f.name {
		case "want", "apexes", "warnings", "check":
			expect[f.name] = f.text
			continue
		}
		path := filepath.Join(dir, f.name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(f.text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	o := Options{Name: "zone.db"}
	for _, line := range strings.Split(comment, "\n") {
		if line == "lenient" {
			o.Lenient = true
		}
		if name, ok := strings.CutPrefix(line, "origin "); ok {
			o.Origin = record.MustName(name)
		}
	}
	o.Dir = dir
	if want, ok := expect["check"]; ok {
		report, err := Check(filepath.Join(dir, "zone.db"), o)
		if err != nil {
			t.Fatal(err)
		}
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
	sum, err := ReadFile(filepath.Join(dir, "zone.db"), o, func(rr RR) error {
		fmt.Fprintln(&got, FormatRR(rr))
		rrs = append(rrs, rr)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if sum.Records != len(rrs) || sum.Warnings != strings.Count(warnings.String(), "\n") {
		t.Errorf("the summary counts %d records and %d warnings, there were %d and %s", sum.Records, sum.Warnings, len(rrs), &warnings)
	}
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
		if err != nil || !sameRR(rr, again) {
			t.Errorf("%s: read back: %s, %v", FormatRR(rr), FormatRR(again), err)
		}
	}
}

func sameRR(a, b RR) bool {
	return a.Owner == b.Owner && a.Type == b.Type && a.TTL == b.TTL && string(a.Data) == string(b.Data)
}

// targetMatches reports whether t selects exactly rr.
func targetMatches(t Target, rr RR) bool {
	return t.Owner == rr.Owner && t.HasType && t.Type == rr.Type && t.HasData && string(t.Data) == string(rr.Data)
}

func compareLines(t *testing.T, what, got, want string) {
	t.Helper()
	g := strings.Split(strings.TrimSpace(got), "\n")
	w := strings.Split(strings.TrimSpace(want), "\n")
	for i := range max(len(g), len(w)) {
		a := "(nothing)"
		b := "(nothing)"
		if i < len(g) {
			a = strings.ReplaceAll(g[i], "\t", " ")
		}
		if i < len(w) {
			b = w[i]
		}
		if a != b {
			t.Errorf("%s, line %d:\n got %s\nwant %s", what, i+1, a, b)
		}
	}
}

type archiveFile struct{ name, text string }

// readArchive reads a txtar file: a comment, then files that start with "-- NAME --" lines.
func readArchive(t *testing.T, path string) (comment string, files []archiveFile) {
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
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
