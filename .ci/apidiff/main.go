// Command apidiff reports incompatible changes of the exported Go API between releases and the
// working tree. With -release, it also fails on new names that the release would freeze although they are not
// meant for other programs, unless exported.txt lists them. Run it with `make apidiff`.
//
// It uses golang.org/x/exp/apidiff. The command of that name compares package by package: it reports
// every type that has moved and left an alias, and does not compare the members of such types. This
// command merges all packages into one first.
package main

import (
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"go/types"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

//go:embed accepted.txt
var acceptedText string

// isAccepted reports whether a line of accepted.txt matches a finding.
func isAccepted(finding string) bool {
	return slices.ContainsFunc(strings.Split(acceptedText, "\n"), func(line string) bool {
		return line != "" && line[0] != '#' && regexp.MustCompile("^(?:"+line+")").MatchString(finding)
	})
}

//go:embed exported.txt
var exportedText string

// justifiedNames returns the names in exported.txt that follow a reason: a comment in the same paragraph.
func justifiedNames() (names []string) {
	for paragraph := range strings.SplitSeq(exportedText, "\n\n") {
		for line := range strings.Lines(paragraph) {
			if paragraph[0] == '#' && line[0] != '#' {
				names = append(names, strings.Fields(line)...)
			}
		}
	}
	return names
}

// publicName matches the names in the public packages.
var publicName = regexp.MustCompile(`^\(?\*?(cluster/client|cluster/operator|store/record|zonefile)\.`)

func main() {
	isRelease := flag.Bool("release", false, "also check the new exported names")
	flag.Parse()

	if err := compare(flag.Args(), *isRelease); err != nil {
		fmt.Fprintln(os.Stderr, "apidiff:", err)
		os.Exit(1)
	}
}

// compare compares the module in the current directory with each commit. The last one is the newest release.
func compare(commits []string, isRelease bool) error {
	if len(commits) == 0 {
		return errors.New("no releases; usage: apidiff [-release] COMMIT...")
	}
	current, err := loadModule(".")
	if err != nil {
		return err
	}
	var found, added []string
	for i, commit := range commits {
		released, err := loadRelease(commit)
		if err != nil {
			return fmt.Errorf("load release %s: %w", commit, err)
		}
		for _, change := range apidiff.Changes(released, current).Changes {
			message := strings.NewReplacer(exportedPrefix, "", unexportedPrefix, "").Replace(change.Message)
			if name, ok := strings.CutSuffix(message, ": added"); ok && i == len(commits)-1 && !publicName.MatchString(name) {
				added = append(added, name)
			}
			finding := commit + ": " + message
			if !change.Compatible && !isAccepted(finding) {
				found = append(found, "incompatible with "+finding)
			}
		}
	}
	justified := justifiedNames()
	for _, name := range added {
		if isRelease && !slices.Contains(justified, name) {
			found = append(found, name+" is new outside the public packages; make it internal, or list it in .ci/apidiff/exported.txt")
		}
	}
	slices.Sort(found)
	if len(found) > 0 {
		return errors.New(strings.Join(found, "\napidiff: "))
	}
	return nil
}

// loadCommit returns the API of the module at a commit.
func loadCommit(commit string) (*types.Package, error) {
	dir, err := os.MkdirTemp("", "apidiff")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	for _, args := range [][]string{
		{"clone", "--quiet", "--shared", "--no-checkout", ".", dir},
		{"-C", dir, "checkout", "--quiet", commit},
	} {
		if out, err := exec.Command("git", args...).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("%w: %s; a shallow clone needs git fetch --unshallow", err, strings.TrimSpace(string(out)))
		}
	}
	return loadModule(dir)
}

// loadModule returns the API of the importable packages of a module as one package.
func loadModule(dir string) (*types.Package, error) {
	mode := packages.NeedName | packages.NeedTypes | packages.NeedImports | packages.NeedModule
	list, err := packages.Load(&packages.Config{Dir: dir, Mode: mode}, "./...")
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(list) > 0 || len(list) == 0 {
		return nil, fmt.Errorf("cannot compile the packages in %s", dir)
	}
	m := newMerger(list[0].Module.Path)
	for _, p := range list {
		if p.Name != "main" && !isInternal(p.Types) {
			m.addPackage(p.Types)
		}
	}
	return m.merged, nil
}
