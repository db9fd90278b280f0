package plan

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/eider-dns/eider/store/util/lazy"
)

// The servers expand their includes with glob(3). filepath.Glob would select other files: it ignores
// unreadable directories, matches hidden files, and knows neither [!x] nor [[:digit:]].

// glob returns the sorted paths that match a pattern, resolved like those of Path. A pattern without
// wildcards yields its path, whether that exists or not.
func (f *Files) glob(dir, pattern string) ([]string, error) {
	names := strings.Split(pattern, "/")
	first := slices.IndexFunc(names, hasWildcard)
	switch {
	case !strings.ContainsAny(pattern, "*?["): // BIND and NSD then take a backslash literally
		return []string{f.Path(dir, pattern)}, nil
	case first < 0:
		return []string{f.Path(dir, unescape(pattern))}, nil
	}

	start := unescape(strings.Join(slices.Concat(names[:first], []string{"."}), "/"))
	paths, err := f.matchesIn(f.Path(dir, start), names[first])
	if err != nil {
		return nil, err
	}

	for _, name := range names[first+1:] {
		if paths, err = f.matchesBelow(paths, name); err != nil {
			return nil, err
		}
	}
	return paths, nil
}

// matchesBelow is matchesIn for the matches of a wildcard, which need not be directories.
func (f *Files) matchesBelow(dirs []string, pattern string) (paths []string, err error) {
	for _, dir := range dirs {
		matches, err := f.matchesIn(dir, pattern)
		if errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			continue
		}
		if err != nil {
			return nil, err
		}
		paths = append(paths, matches...)
	}
	return paths, nil
}

// matchesIn returns the paths of the entries of a directory whose names match a pattern, in their order.
func (f *Files) matchesIn(dir, pattern string) (paths []string, err error) {
	if !hasWildcard(pattern) {
		path := f.Path(dir, unescape(pattern))
		_, err := os.Lstat(path)
		return []string{path}, err
	}

	matcher, err := compilePattern(pattern)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}

	for _, entry := range entries {
		isHidden := strings.HasPrefix(entry.Name(), ".") && !strings.HasPrefix(pattern, ".")
		if !isHidden && matcher.MatchString(entry.Name()) {
			paths = append(paths, f.followLinks(filepath.Join(dir, entry.Name()), maxLinks))
		}
	}
	return paths, nil
}

// patternElement matches an escaped character, a set in brackets, or any other character.
var patternElement = lazy.Regexp(`(?s)\\.|\[[!^]?\]?(?:\[:\w+:\]|[^\]])*\]|.`)

var escapedCharacter = lazy.Regexp(`(?s)\\(.)`)

// unescape returns the only text that a pattern without wildcards matches.
func unescape(pattern string) string { return escapedCharacter().ReplaceAllString(pattern, "$1") }

func isSet(element string) bool { return len(element) > 1 && element[0] == '[' }

func hasWildcard(pattern string) bool {
	return slices.ContainsFunc(patternElement().FindAllString(pattern, -1), func(element string) bool {
		return element == "*" || element == "?" || isSet(element)
	})
}

// compilePattern converts the pattern of one name.
func compilePattern(pattern string) (*regexp.Regexp, error) {
	expression := patternElement().ReplaceAllStringFunc(pattern, func(element string) string {
		switch {
		case element == "*":
			return ".*"
		case element == "?":
			return "."
		case isSet(element) && element[1] == '!':
			return "[^" + element[2:]
		case isSet(element):
			return element
		}
		return regexp.QuoteMeta(strings.TrimPrefix(element, `\`))
	})

	matcher, err := regexp.Compile("(?s)^" + expression + "$")
	if err != nil {
		return nil, fmt.Errorf("invalid include pattern %q; check its brackets", pattern)
	}
	return matcher, nil
}
