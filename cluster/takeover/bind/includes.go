package bind

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// includeLine matches a line with $INCLUDE. Its groups are the directive, the file name if it is quoted,
// and the file name if it is not.
var includeLine = regexp.MustCompile(`^((?i)\$INCLUDE[ \t(]+)(?:"([^"]*)"|([^\s;()"]+))`)

// includeRewriter makes compileProgram find the included files of a zone in a copy of a server's files.
// The program's own option for this, -t, needs root.
type includeRewriter struct {
	resolve func(name string) string // returns the path for the argument of $INCLUDE
	dir     string                   // for temporary files
	copies  map[string]string        // temporary files, by the path of their original
}

// rewrite returns a file that equals the one at path, except that its $INCLUDE lines are resolved.
// Line numbers stay the same.
func (w *includeRewriter) rewrite(path string) (string, error) {
	if rewritten, ok := w.copies[path]; ok {
		return rewritten, nil
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	var out []byte
	for line := range bytes.Lines(content) {
		if m := includeLine.FindSubmatch(line); m != nil {
			if w.copies[path] == "" { // before the recursion, since files may include each other
				w.copies[path] = filepath.Join(w.dir, strconv.Itoa(len(w.copies))+".zone")
			}
			included, err := w.rewrite(w.resolve(string(m[2]) + string(m[3])))
			if err != nil {
				return "", err
			}
			out = append(append(out, m[1]...), `"`+strings.ReplaceAll(included, `"`, `\"`)+`"`...)
			line = line[len(m[0]):]
		}
		out = append(out, line...)
	}
	if w.copies[path] == "" {
		return path, nil
	}
	return w.copies[path], os.WriteFile(w.copies[path], out, 0o600)
}

// withOriginalPaths replaces the temporary files in a message.
func (w *includeRewriter) withOriginalPaths(message string) string {
	for original, rewritten := range w.copies {
		message = strings.ReplaceAll(message, rewritten, original)
	}
	return message
}
