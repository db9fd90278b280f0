// Package web embeds and serves the static files of the web interface.
//
// The JavaScript modules are served without a build step. All dynamic data comes from the HTTP API in
// cluster/api, which the pages request themselves.
package web

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/util/lazy"
)

//go:embed ui
var source embed.FS

// Root is the URL path of the web interface.
const Root = "/ui/"

// contentSecurityPolicy only allows files and requests of this node, and no inline scripts or HTML
// from strings. It limits the damage if a page does not escape record data correctly.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; " +
	"font-src 'self'; connect-src 'self'; form-action 'self'; " +
	"base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8",
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".svg":  "image/svg+xml",
	".png":  "image/png",
	".md":   "text/html; charset=utf-8", // a rendered page of the manual
}

// file is a file of the web interface, ready to be served.
type file struct {
	contentType, etag string
	data, gzipped     []byte
}

func newFile(name string, b []byte) file {
	sum := sha256.Sum256(b)
	f := file{contentType: cmp.Or(contentTypes[path.Ext(name)], "text/plain; charset=utf-8"), etag: hex.EncodeToString(sum[:8]), data: b}
	var gzipped bytes.Buffer
	z, _ := gzip.NewWriterLevel(&gzipped, gzip.BestCompression) // only fails for an invalid level
	_, _ = z.Write(b)                                           // a buffer never fails
	_ = z.Close()
	f.gzipped = gzipped.Bytes()
	return f
}

// commentRegexp matches comments that fill entire lines, and type annotations within a line.
var commentRegexp = lazy.Regexp(`(?m)^[ \t]*(//.*|/\*([^*]|\*+[^*/])*\*+/)$|/\*\* @type .*?\*/ ?`)

// removeComments removes comments to reduce the size by a fifth. It keeps the line breaks, so that
// line numbers in the browser match the source.
func removeComments(text []byte) []byte {
	return commentRegexp().ReplaceAllFunc(text, func(c []byte) []byte { return bytes.Repeat([]byte{'\n'}, bytes.Count(c, []byte{'\n'})) })
}

var indentationRegexp = lazy.Regexp(`(?m)^ +`)

// minify removes comments and indentation. No file has a string of several lines, which this would alter.
func minify(text []byte) []byte {
	return indentationRegexp().ReplaceAll(removeComments(text), nil)
}

// stylesheet is the only style sheet that is served. It imports all others.
const stylesheet = "ui/ui.css"

var styleImportRegexp = lazy.Regexp(`(?m)^@import '(.+)';$`)

// readStyles returns the style sheets in the order of their imports. A browser would delay the first
// view until it has requested each of them.
func readStyles(imports []byte) (all []byte, err error) {
	for _, match := range styleImportRegexp().FindAllSubmatch(imports, -1) {
		styles, err := source.ReadFile("ui/" + string(match[1]))
		if err != nil {
			return nil, err
		}
		all = append(all, styles...)
	}
	return all, nil
}

// files returns all files by their path relative to Root.
var files = sync.OnceValue(func() map[string]file {
	out := map[string]file{}
	err := fs.WalkDir(source, "ui", func(name string, d fs.DirEntry, err error) error {
		isImported := path.Ext(name) == ".css" && name != stylesheet
		if err != nil || d.IsDir() || isImported {
			return err
		}

		b, err := source.ReadFile(name)
		if err == nil && name == stylesheet {
			b, err = readStyles(b)
		}
		if err != nil {
			return err
		}
		out[strings.TrimPrefix(name, "ui/")] = newFile(name, minify(b))
		return nil
	})
	if err != nil {
		panic(err) // cannot happen for embedded files
	}
	return out
})

// findFile returns the file at a path relative to Root.
func findFile(name string) (f file, ok bool) {
	if page, inManual := strings.CutPrefix(name, manualDir); inManual {
		f, ok = manualFiles()[cmp.Or(page, "README.md")]
	} else {
		f, ok = files()[cmp.Or(name, "index.html")]
	}
	return f, ok
}

// ServeHTTP serves the files below Root and redirects all other paths to Root.
func ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		h.Set("Allow", "GET, HEAD")
		http.Error(w, r.URL.Path+" only supports GET and HEAD", http.StatusMethodNotAllowed)
		return
	}
	name, ok := strings.CutPrefix(r.URL.Path, Root)
	if !ok {
		http.Redirect(w, r, Root, http.StatusFound)
		return
	}
	if name+"/" == manualDir {
		http.Redirect(w, r, Root+manualDir, http.StatusFound)
		return
	}
	f, ok := findFile(name)
	if !ok {
		http.Error(w, "page not found; the web interface is at "+Root+", and the manual at "+Root+manualDir, http.StatusNotFound)
		return
	}
	h.Set("Content-Type", f.contentType)
	h.Set("Cache-Control", "no-cache") // revalidate each time, to load new files after an upgrade
	h.Set("Vary", "Accept-Encoding")
	body := f.data
	etag := f.etag
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		body = f.gzipped
		etag = etag + "z"
	}
	h.Set("ETag", `"`+etag+`"`)
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(body))
}

// manualDir is the path of the manual relative to Root.
const manualDir = "manual/"

// manualFiles returns the files of the manual by their path relative to manualDir.
var manualFiles = func() map[string]file { return nil }

// SetManual adds a manual below Root; call it during initialization. The first request for the manual
// calls render, which returns the files by path. Files named *.md contain HTML, and README.md is the index.
func SetManual(render func() map[string][]byte) {
	manualFiles = sync.OnceValue(func() map[string]file {
		out := map[string]file{}
		for name, data := range render() {
			out[name] = newFile(name, data)
		}
		return out
	})
}
