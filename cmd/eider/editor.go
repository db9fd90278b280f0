package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/urfave/cli/v2"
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
	cmd.Stdin, cmd.Stdout, cmd.Stderr = c.App.Reader, unescaped(c.App.Writer), unescaped(c.App.ErrWriter)
	if err := cmd.Run(); err != nil {
		if cmd.ProcessState != nil && cmd.ProcessState.ExitCode() == shellNotFound {
			return fmt.Errorf("editor %s not found: set $EDITOR, for example to nano", editor)
		}
		return fmt.Errorf("editor %s: %w", editor, err)
	}
	return nil
}

// promptWriter returns the stream for questions: standard error, unless only standard output is a
// terminal.
func promptWriter(c *cli.Context) io.Writer {
	if !isInteractive(unescaped(c.App.ErrWriter)) && isInteractive(unescaped(c.App.Writer)) {
		return c.App.Writer
	}
	return c.App.ErrWriter
}

// promptChoice asks a question until the answer starts with one of the letters. At the end of the
// input or of ctx it returns the last letter.
func promptChoice(ctx context.Context, c *cli.Context, question, letters string) byte {
	type answer struct {
		text string
		err  error
	}
	for {
		fmt.Fprintf(promptWriter(c), "%s ", question)
		answers := make(chan answer, 1)
		go func() { // after Ctrl-C it blocks in Read until the process exits
			text, err := readLine(c.App.Reader)
			answers <- answer{text, err}
		}()
		var a answer
		select {
		case a = <-answers:
		case <-ctx.Done():
			a.err = ctx.Err()
		}
		if text := strings.ToLower(strings.TrimSpace(a.text)); text != "" && strings.IndexByte(letters, text[0]) >= 0 {
			return text[0]
		}
		if a.err != nil {
			fmt.Fprintln(promptWriter(c))
			return letters[len(letters)-1]
		}
	}
}

// readLine reads a line and nothing after it, since the rest may be input for the editor.
func readLine(in io.Reader) (string, error) {
	var line []byte
	for b := make([]byte, 1); len(line) < maxAnswerLine; {
		n, err := in.Read(b)
		if n > 0 && b[0] == '\n' {
			return string(line), nil
		}
		line = append(line, b[:n]...)
		if err != nil {
			return string(line), err
		}
	}
	return string(line), nil
}

// maxAnswerLine is the maximum length of an answer, in bytes.
const maxAnswerLine = 256
