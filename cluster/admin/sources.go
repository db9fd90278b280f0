package admin

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/text"
)

// Source is a zone file to load.
type Source struct {
	Path string
	From string      // author in the zone history; empty: the file at Path
	Zone record.Name // required apex; empty: that of the SOA record
	// Origin completes relative names before the first $ORIGIN. It is Zone, or derived from the
	// file name.
	Origin record.Name
	// IncludeDirs are directories from which $INCLUDE may read, in addition to that of the file.
	// IncludeAny allows all files.
	IncludeDirs []string
	IncludeAny  bool
	Before      zonefile.Before // as zonefile.Options
	Form        zonefile.Form   // as zonefile.Options
	// Include returns the path of an included file (zonefile.Options); nil: relative to the
	// including file.
	Include func(name string) string

	content   io.ReaderAt // content of a source that can be read only once; nil: read Path
	directory string      // directory in which it was found; empty: named explicitly
}

// newSource returns the source for a path that is not a directory.
func newSource(path string, info fs.FileInfo, zone, origin record.Name) Source {
	src := Source{Path: path, Zone: zone, Origin: origin}
	if !info.Mode().IsRegular() && !info.IsDir() {
		src.content = &pipeSource{path: path}
	}
	return src
}

// Found contains the sources named by arguments of -z or `zone load`.
type Found struct {
	Sources []Source
	LeftOut []LeftOut // per directory
}

// LeftOut lists the files of a directory that are not loaded.
type LeftOut struct {
	Folder  string
	Files   []string // at most maxLeftOut
	More    int
	Backups []string // names of skipped backup files, at most maxLeftOut
}

// maxLeftOut is the maximum number of listed files.
const maxLeftOut = 50

func (l *LeftOut) add(name string) {
	if len(l.Files) == maxLeftOut {
		l.More++
		return
	}
	l.Files = append(l.Files, name)
}

func (l LeftOut) String() string {
	var parts []string
	if len(l.Files) > 0 {
		omitted := ""
		if l.More > 0 {
			omitted = fmt.Sprintf(" and %d more", l.More)
		}
		parts = append(parts, fmt.Sprintf("skipped, as these are not named like zone files or have no SOA record: %s%s", strings.Join(l.Files, ", "), omitted))
	}
	if len(l.Backups) > 0 {
		parts = append(parts, "skipped backup files: "+strings.Join(l.Backups, ", "))
	}
	return fmt.Sprintf("%s: %s; to load one of them as a zone file, use ZONE=FILE", l.Folder, strings.Join(parts, "; "))
}

// ParseSources is like FindSources, without the skipped files.
func ParseSources(args []string) ([]Source, error) {
	found, err := FindSources(args)
	return found.Sources, err
}

// FindSources parses the arguments of -z and `zone load`: FILE, ZONE=FILE or a directory. A
// directory stands for its zone files, sorted by name: *.zone, *.db, *.hosts, *.rev, *.dns, db.*,
// and files named like their zone. Backup files are skipped, and two different files of one zone
// cause a SameZoneError. FindSources reports all errors and returns the valid sources.
func FindSources(args []string) (Found, error) {
	var f finder
	for _, arg := range args {
		f.add(arg)
	}
	f.skipDuplicates()
	return f.Found, errors.Join(f.errs...)
}

type finder struct {
	Found
	errs []error
}

func (f *finder) addError(err error) { f.errs = append(f.errs, err) }

func (f *finder) add(arg string) {
	info, err := os.Stat(arg)
	if zone, path, ok := strings.Cut(arg, "="); err != nil && ok { // a file name may contain "="
		apex, nameErr := ParseNewZone(zone)
		if nameErr != nil {
			f.addError(fmt.Errorf("%q: invalid zone name before \"=\": %w; for example \"example.com=example.com.zone\"", arg, nameErr))
			return
		}
		info, err := os.Stat(path)
		if err != nil {
			f.addError(err)
			return
		}
		f.Sources = append(f.Sources, newSource(path, info, apex, apex))
		return
	}
	switch {
	case err != nil:
		f.addError(err)
	case info.IsDir():
		f.addDirectory(arg)
	default:
		f.Sources = append(f.Sources, newSource(arg, info, "", originFromFileName(arg)))
	}
}

func (f *finder) addDirectory(dir string) {
	entries, err := os.ReadDir(dir) // sorted by name
	if err != nil {
		f.addError(err)
		return
	}
	skipped, before := LeftOut{Folder: dir}, len(f.Sources)
	f.Sources = slices.Grow(f.Sources, len(entries))
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		kind := e.Type()
		if kind&fs.ModeSymlink != 0 {
			if info, err := os.Stat(path); err == nil {
				kind = info.Mode().Type()
			}
		}
		switch {
		case kind.IsDir():
			skipped.add(e.Name() + string(filepath.Separator))
		case isBackup(path):
			if len(skipped.Backups) < maxLeftOut {
				skipped.Backups = append(skipped.Backups, e.Name())
			}
		case !kind.IsRegular() || !isZoneFile(path):
			skipped.add(e.Name())
		default:
			f.Sources = append(f.Sources, Source{Path: path, Origin: originFromFileName(path), directory: dir})
		}
	}
	if len(skipped.Files)+len(skipped.Backups) > 0 {
		f.LeftOut = append(f.LeftOut, skipped)
	}
	if len(f.Sources) == before {
		f.addError(fmt.Errorf("the directory %s contains no zone file, such as example.com, example.com.zone, example.com.db, example.com.hosts or db.example.com", dir))
	}
}

// sameContent reports whether two files are equal. Files larger than maxCompared bytes are
// considered different.
func sameContent(a, b string) bool {
	const maxCompared = 16 << 20
	var content [2][]byte
	for i, path := range [2]string{a, b} {
		info, err := os.Stat(path)
		if err != nil || info.Size() > maxCompared {
			return false
		}
		if content[i], err = os.ReadFile(path); err != nil {
			return false
		}
	}
	return bytes.Equal(content[0], content[1])
}

// soaPattern matches an SOA record, which is near the start of a zone file.
var soaPattern = regexp.MustCompile(`(?i)\sSOA\s`)

// isZoneFile reports whether a file in a directory is a zone file: its name ends in .zone, or it is
// named like a zone file and contains an SOA record.
func isZoneFile(path string) bool {
	if strings.EqualFold(filepath.Ext(path), zoneSuffixes[0]) {
		return true
	}
	if _, isZoneFileName := zoneTextOf(path); !isZoneFileName && originFromFileName(path) == "" {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return true // loading it reports the error
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(text.NewReader(file), zonefile.DetectWindow))
	return soaPattern.Match(head) || zonefile.IsRaw(head)
}

// CheckFile checks a whole zone file and reports all findings. It returns an error if the file
// cannot be read or contains the wrong zone.
func CheckFile(src Source, lenient bool) (zonefile.Report, error) {
	report, err := zonefile.Check(src.Path, src.options(lenient))
	if err != nil || report.Errors() > 0 {
		return report, err
	}
	if err := checkApexes(src, report.Summary); err != nil {
		return report, err
	}
	var w digestChecker
	if _, err := zonefile.ReadFile(src.Path, src.options(lenient), w.add); err != nil {
		return report, err
	}
	found, err := w.verify(src.Path, src.options(lenient), report.Summary)
	for _, f := range found {
		report.Findings = append(report.Findings, zonefile.Finding{Fatal: f.mismatch && !lenient, File: f.record.File, Line: f.record.Line, Column: f.record.Column, What: f.err.Error()})
	}
	return report, err
}

// ReadSource reads a zone file record by record in bounded memory. It returns the error that would
// prevent loading it.
func ReadSource(src Source, lenient bool) error {
	r := loadRun{Loader: &Loader{Lenient: lenient}}
	var w digestChecker
	sum, err := zonefile.ReadFile(src.Path, src.options(lenient), w.add)
	if err == nil {
		err = checkApexes(src, sum)
	}
	if err == nil {
		err = r.checkDigests(src, &w, sum)
	}
	return err
}

// EachRecord passes each record of a zone file to emit, with the apex of its zone. It reads the
// file twice, since the zones are known only at the end.
func EachRecord(src Source, emit func(apex record.Name, rr zonefile.RR) error) error {
	sum, err := zonefile.ReadFile(src.Path, src.options(true), nil)
	if err == nil {
		err = checkApexes(src, sum)
	}
	if err != nil {
		return err
	}
	_, err = zonefile.ReadFile(src.Path, src.options(true), func(rr zonefile.RR) error {
		apex, ok := sum.ApexOf(rr.Owner)
		if !ok {
			return nil // loading skips it, too
		}
		return emit(apex, rr)
	})
	return err
}
