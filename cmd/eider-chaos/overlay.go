package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Modules whose source can be edited. std is the standard library.
const (
	ourModule  = "github.com/eider-dns/eider"
	raftModule = "github.com/hashicorp/raft"
	boltModule = "go.etcd.io/bbolt"
	std        = "std"
)

// edit changes one file for a build. In Eider's source, a comment such as //chaos:receive at the end
// of a line marks its place, so that the code around it can change. Other modules have no markers.
//
// An edit should keep the line numbers, the imports and the exported names of its package. Only the
// direct importers of that package are then compiled again.
type edit struct {
	module string
	file   string
	marker string // the name in the comment; new replaces that line
	old    string // without a marker: the text that new replaces. If both are empty, new is a whole file
	new    string
}

// originalLine stands for the marked line in the new text of an edit.
const originalLine = "$LINE"

// replaceLine replaces the marked line of one of Eider's files.
func replaceLine(file, marker, line string) edit {
	return edit{module: ourModule, file: file, marker: marker, new: line}
}

// insertBefore puts a statement in front of the marked line of one of Eider's files.
func insertBefore(file, marker, statement string) edit {
	return replaceLine(file, marker, statement+"; "+originalLine)
}

// replaceText replaces text that occurs exactly once in a file of another module.
func replaceText(module, file, old, new string) edit {
	return edit{module: module, file: file, old: old, new: new}
}

func addFile(module, file, source string) edit {
	return edit{module: module, file: file, new: source}
}

// editedSource writes edited copies of source files to dir and returns the flags that make `go
// build` and `go test` use them. The source tree and the module cache are not modified.
func editedSource(dir string, edits []edit) (flags []string, err error) {
	files := map[[2]string]string{} // source by module and file
	dirs := map[string]string{}
	for _, e := range edits {
		if dirs[e.module] == "" {
			if dirs[e.module], err = moduleDir(e.module); err != nil {
				return nil, err
			}
		}
		at := [2]string{e.module, e.file}
		if files[at], err = e.apply(files[at], filepath.Join(dirs[e.module], e.file)); err != nil {
			return nil, err
		}
	}

	replaced := map[string]string{} // for the overlay
	copies := map[string]string{}   // copies of cached modules, which an overlay cannot replace
	for at, source := range files {
		module := at[0]
		file := at[1]
		if module == ourModule || module == std {
			other := filepath.Join(dir, "edited", strings.ReplaceAll(module+"/"+file, "/", "_"))
			if err := writeFile(other, source); err != nil {
				return nil, err
			}
			replaced[filepath.Join(dirs[module], file)] = other
			continue
		}

		if copies[module] == "" {
			copies[module] = filepath.Join(dir, "edited", strings.ReplaceAll(module, "/", "_"))
			if err := copyModule(copies[module], dirs[module]); err != nil {
				return nil, err
			}
		}
		if err := writeFile(filepath.Join(copies[module], file), source); err != nil {
			return nil, err
		}
	}

	b, err := json.Marshal(map[string]any{"Replace": replaced})
	if err != nil {
		return nil, err
	}

	list := filepath.Join(dir, "overlay.json")
	flags = []string{"-overlay=" + list}
	if len(copies) == 0 {
		return flags, os.WriteFile(list, b, 0o644)
	}

	flags = append(flags, "-trimpath") // lets the build cache match copies in other directories
	mod, err := replaceModules(dir, copies)
	return append(flags, "-modfile="+mod), errors.Join(err, os.WriteFile(list, b, 0o644))
}

// building lets one build run at a time, so that the next one finds the common packages in the cache.
var building sync.Mutex

// buildEdited builds eider in dir with the edits applied, and returns the path of the binary.
func buildEdited(dir string, edits []edit) (string, error) {
	building.Lock()
	defer building.Unlock()
	flags, err := editedSource(dir, edits)
	if err != nil {
		return "", err
	}
	return eidertest.Build(dir, flags...)
}

// apply returns source with the edit applied. If source is empty, it is read from path.
func (e edit) apply(source, path string) (string, error) {
	if e.marker == "" && e.old == "" {
		return e.new, nil
	}

	if source == "" {
		b, err := os.ReadFile(path)
		if err != nil {
			return "", err
		}
		source = string(b)
	}

	place := e.old
	if e.marker != "" {
		place = "//chaos:" + e.marker + "\n"
	}
	if n := strings.Count(source, place); n != 1 {
		return "", fmt.Errorf("%s contains %q %d times instead of once; cmd/eider-chaos edits that place", e.file, place, n)
	}
	if e.marker == "" {
		return strings.Replace(source, e.old, e.new, 1), nil
	}

	// The marker stays, since a mutant can edit a line that the instrumentation has edited.
	end := strings.Index(source, place)
	start := strings.LastIndexByte(source[:end], '\n') + 1
	line := strings.Replace(e.new, originalLine, source[start:end], 1)
	return source[:start] + line + " " + source[end:], nil
}

// moduleDir returns the root directory of a module.
func moduleDir(module string) (string, error) {
	if module == std {
		goroot, err := goCommand("env", "GOROOT")
		return filepath.Join(goroot, "src"), err
	}
	return goCommand("list", "-m", "-f", "{{.Dir}}", module)
}

func copyModule(to, from string) error {
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	return os.CopyFS(to, os.DirFS(from))
}

// writeFile replaces a file even if it is read-only, like copies from the module cache.
func writeFile(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	_ = os.Remove(path)
	return os.WriteFile(path, []byte(text), 0o644)
}

// replaceModules writes a go.mod that replaces modules with their copies.
func replaceModules(dir string, copies map[string]string) (mod string, err error) {
	mod = filepath.Join(dir, "edited.mod")
	own, err := moduleDir(ourModule)
	if err != nil {
		return "", err
	}
	for from, to := range map[string]string{"go.mod": mod, "go.sum": filepath.Join(dir, "edited.sum")} {
		b, err := os.ReadFile(filepath.Join(own, from))
		if err != nil {
			return "", err
		}
		if err := os.WriteFile(to, b, 0o644); err != nil {
			return "", err
		}
	}
	for module, path := range copies {
		if _, err := goCommand("mod", "edit", "-replace", module+"="+path, mod); err != nil {
			return "", err
		}
	}
	return mod, nil
}

func goCommand(args ...string) (string, error) {
	var out []byte
	var err error
	eidertest.Fetching(func() { out, err = exec.Command("go", args...).CombinedOutput() })
	if err != nil {
		return "", fmt.Errorf("go %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
