package zonecmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/output"
)

// editorCommand returns the editor of the user, possibly with arguments such as `code --wait`.
func editorCommand() (string, error) {
	if e := cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR")); strings.TrimSpace(e) != "" {
		return e, nil
	}
	for _, e := range []string{"editor", "vi"} {
		if _, err := exec.LookPath(e); err == nil {
			return e, nil
		}
	}
	return "", errors.New("no editor found: set $EDITOR, for example to nano")
}

// shellNotFound is the exit status of a shell that cannot find a command.
const shellNotFound = 127

// openEditor edits a file and waits until the editor exits. The shell parses the editor command but
// receives the path as an argument, so it cannot interpret the path.
func openEditor(c *cli.Context, path string) error {
	editor, err := editorCommand()
	if err != nil {
		return err
	}
	cmd := exec.Command("sh", "-c", editor+` "$@"`, editor, path)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = c.App.Reader, output.Unescaped(c.App.Writer), output.Unescaped(c.App.ErrWriter)
	if err := cmd.Run(); err != nil {
		if cmd.ProcessState != nil && cmd.ProcessState.ExitCode() == shellNotFound {
			return fmt.Errorf("editor %s not found: set $EDITOR, for example to nano", editor)
		}
		return fmt.Errorf("editor %s: %w", editor, err)
	}
	return nil
}
