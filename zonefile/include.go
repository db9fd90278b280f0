package zonefile

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// include processes an $INCLUDE directive. Afterwards, origin and owner are restored (RFC 1035
// section 5.1), but $TTL is not.
func (r *masterReader) include(src *source, at token, args []token) error {
	if len(args) < 1 || len(args) > 2 {
		return at.errorf("expected a file and an optional origin after $INCLUDE, got %d words; for example: $INCLUDE hosts.zone", len(args))
	}
	if src.depth+1 >= MaxIncludeDepth {
		return at.errorf("$INCLUDE is nested more than %d levels deep; check for files that include each other", MaxIncludeDepth)
	}
	r.includes++
	if r.includes > MaxIncludes {
		return at.errorf("expected at most %d $INCLUDE directives in total", MaxIncludes)
	}

	origin := r.origin
	if len(args) == 2 {
		name, err := r.parseOrigin(src, args[1])
		if err != nil {
			return err
		}
		origin = name
	}

	f, path, parseErr := r.openInclude(src, args[0])
	if parseErr != nil {
		return parseErr
	}
	defer f.Close()

	text, parseErr := decodeFile(f, path)
	if parseErr != nil {
		return parseErr
	}
	sub := &source{name: path, dir: filepath.Dir(path), depth: src.depth + 1}
	sub.scanner.lines.br = bufio.NewReaderSize(text, includeBuffer)
	sub.scanner.marks = newMarkReader(&r.opts)

	savedOrigin := r.origin
	savedOwner := r.owner
	savedView := r.view
	r.origin = origin
	err := r.read(sub)
	r.origin = savedOrigin
	r.owner = savedOwner
	r.view = savedView
	r.ownerText = r.ownerText[:0] // it is the text of the included file's last owner, not of the restored one
	return err
}

// includeBuffer is the size of the read buffer for an included file, in bytes.
const includeBuffer = 16 << 10

// ErrInclude is wrapped by the error for an included file that is missing or outside the allowed
// directories.
var ErrInclude = errors.New("cannot include the file")

// openInclude opens an included file. A relative path is resolved against the including file first,
// and then against Options.IncludeDirs, since BIND resolves it against its working directory.
func (r *masterReader) openInclude(src *source, at token) (_ *os.File, path string, parseErr *Error) {
	if r.opts.Include != nil {
		return r.openMapped(src, at)
	}

	dirs := r.opts.IncludeDirs
	if r.opts.Dir != "" {
		dirs = append([]string{r.opts.Dir}, dirs...)
	}
	if len(dirs) == 0 && !r.opts.IncludeAny {
		return nil, "", at.errorf("$INCLUDE is not allowed here: there is no directory to include files from")
	}

	var firstErr error
	for _, path := range r.includePaths(src, string(at.text)) {
		f, err := r.openWithin(dirs, path)
		if err == nil {
			return f, path, nil
		}
		if firstErr == nil {
			firstErr = err
		}
	}

	what := "a file"
	if !r.opts.IncludeAny {
		what += " in " + strings.Join(dirs, " or ")
	}
	return nil, "", includeError(at, what, firstErr)
}

// openMapped opens the file to which Options.Include maps the argument of $INCLUDE. It is not
// confined to a directory.
func (r *masterReader) openMapped(src *source, at token) (_ *os.File, path string, parseErr *Error) {
	path = r.opts.Include(string(at.text))
	if !filepath.IsAbs(path) {
		path = filepath.Join(src.dir, path)
	}

	f, err := os.Open(path)
	if err != nil {
		return nil, "", includeError(at, "a file", err)
	}
	return f, path, nil
}

// includePaths returns the paths to try for the argument of $INCLUDE, in order.
func (r *masterReader) includePaths(src *source, name string) []string {
	if filepath.IsAbs(name) {
		return []string{name}
	}

	paths := []string{filepath.Join(src.dir, name)}
	for _, dir := range r.opts.IncludeDirs {
		paths = append(paths, filepath.Join(dir, name))
	}
	if r.opts.IncludeAny {
		paths = append(paths, name)
	}
	return paths
}

// includeError returns the error for a file that cannot be opened. what describes the expected file.
func includeError(at token, what string, err error) *Error {
	return &Error{
		Line:   at.line,
		Column: at.column,
		Err:    fmt.Errorf("%w: %w", ErrInclude, err),
		What:   fmt.Sprintf("expected %s to include, got %s: %v", what, at, err),
	}
}

// openWithin opens a file within one of dirs. os.Root prevents escapes through symbolic links. With
// Options.IncludeAny, it opens any file.
func (r *masterReader) openWithin(dirs []string, path string) (*os.File, error) {
	if r.opts.IncludeAny {
		return os.Open(path)
	}

	var firstErr error
	for _, dir := range dirs {
		root := r.roots[dir]
		if root == nil {
			var err error
			if root, err = os.OpenRoot(dir); err != nil {
				firstErr = cmp.Or(firstErr, err)
				continue
			}
			r.roots[dir] = root
		}

		rel, err := relativePath(dir, path)
		if err == nil {
			var f *os.File
			if f, err = root.Open(rel); err == nil {
				return f, nil
			}
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return nil, firstErr
}

// relativePath returns path relative to dir.
func relativePath(dir, path string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	if path, err = filepath.Abs(path); err != nil {
		return "", err
	}
	return filepath.Rel(dir, path)
}
