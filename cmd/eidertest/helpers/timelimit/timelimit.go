// Package timelimit gives the commands that tests run one generous time limit. The default of most
// commands is five seconds, which a busy host exceeds.
//
// It wraps the program in a script, so that the limit also reaches the commands in lines of shell.
// The script puts --timeout before the command. A later --timeout replaces that one, so a test that
// is about the limit, or that waits for it to expire, passes its own.
package timelimit

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/eider-dns/eider/docs"
)

// Limit is the time limit of a command, unless its default is longer.
const Limit = 2 * time.Minute

// timeoutOption matches the row of --timeout in the reference, and captures the default. It does not
// match where the option means something else, such as the wait before a retry.
var timeoutOption = regexp.MustCompile("`--timeout DURATION` \\| time limit DURATION \\(default: (\\w+)\\)")

// impatientCommands returns the names of the commands whose default is below Limit. The reference is
// generated from the program.
func impatientCommands() (names []string, err error) {
	pages, err := fs.Glob(docs.Files, "reference/commands*.md")
	if err != nil {
		return nil, err
	}

	for _, page := range pages {
		text, err := fs.ReadFile(docs.Files, page)
		if err != nil {
			return nil, err
		}

		for _, section := range strings.Split(string(text), "\n## eider ")[1:] {
			name, _, _ := strings.Cut(section, "\n")
			option := timeoutOption.FindStringSubmatch(section)
			if option == nil {
				continue
			}

			limit, err := time.ParseDuration(option[1])
			if err != nil {
				return nil, fmt.Errorf("%s: eider %s: %w", page, name, err)
			}
			if limit < Limit {
				names = append(names, name)
			}
		}
	}
	return names, nil
}

// wrapper returns a script that runs the program at a path with the time limit. It recognizes a command
// by the main name, at the start of the arguments.
func wrapper(program string) (string, error) {
	names, err := impatientCommands()
	if err != nil {
		return "", err
	}

	const script = `#!/bin/sh
case "$* " in
"%s "*) set -- --timeout=%v "$@" ;;
esac
exec '%s' "$@"
`
	return fmt.Sprintf(script, strings.Join(names, ` "* | "`), Limit, strings.ReplaceAll(program, "'", `'\''`)), nil
}

// Dir returns the directory in which Wrap puts the script for a program, for PATH.
func Dir(program string) string { return program + "-with-time-limit" }

// Wrap writes the script for the program at an absolute path, under the name eider.
func Wrap(program string) error {
	script, err := wrapper(program)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(Dir(program), 0o755); err != nil {
		return err
	}

	// A process that another test starts could inherit the open file, which then cannot be executed.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return os.WriteFile(filepath.Join(Dir(program), "eider"), []byte(script), 0o755)
}

// Command returns the path of the script if the program is wrapped, and otherwise that of the program.
// Earlier releases and benchmarks thus keep the defaults.
func Command(program string) string {
	script := filepath.Join(Dir(program), "eider")
	if _, err := os.Stat(script); err != nil {
		return program
	}
	return script
}
