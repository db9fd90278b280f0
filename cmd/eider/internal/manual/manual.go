// Package manual renders the embedded manual for the web interface.
package manual

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"text/template"

	"github.com/eider-dns/eider/cmd/eider/internal/buildinfo"
	"github.com/eider-dns/eider/docs"
	"github.com/eider-dns/eider/examples"
)

//go:embed page.html
var layout string

//go:embed manual.css
var stylesheet []byte

//go:embed search.js
var searchScript []byte

// Render returns all files by their path in the served manual. Pages contain HTML but keep the
// suffix .md, since messages refer to them by these names.
func Render() map[string][]byte {
	sources := map[string][]byte{"docs/search.md": []byte("# Search")} // search.js adds the results
	addFiles(sources, "docs", docs.Files)
	addFiles(sources, "examples", examples.Files)

	frame := template.Must(template.New("").Parse(layout))
	contents := parse("docs/README.md", sources["docs/README.md"]).contents()
	version := buildinfo.Current().Version
	out := map[string][]byte{"manual.css": stylesheet, "search.js": searchScript}
	var index []section
	for _, name := range slices.Sorted(maps.Keys(sources)) { // all nodes serve the same index
		data := sources[name]
		if path.Ext(name) == ".md" {
			p := parse(name, data)
			p.rewriteLinks(sources)
			body := p.html()
			index = append(index, p.split(body)...)
			var b bytes.Buffer
			must(frame.Execute(&b, map[string]any{
				"Path": servedPath(name), "Root": p.pathToRoot(), "Version": version, "Contents": contents,
				"Title": p.title, "Sections": p.sections, "Body": body,
			}))
			data = b.Bytes()
		}
		out[servedPath(name)] = data
	}
	encoded, err := json.Marshal(index)
	must(err)
	out["search.json"] = encoded
	return out
}

// servedPath converts a path in the repository to a path in the served manual.
func servedPath(name string) string { return strings.TrimPrefix(name, "docs/") }

func addFiles(to map[string][]byte, dir string, files fs.FS) {
	must(fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			to[path.Join(dir, name)], err = fs.ReadFile(files, name)
		}
		return err
	}))
}

// must panics on an error. All input is embedded, and the tests render all of it.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
