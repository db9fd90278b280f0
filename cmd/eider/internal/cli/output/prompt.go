package output

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"
)

// IsTerminal reports whether a stream is a character device, such as a terminal. That includes the null
// device; see isInteractive.
func IsTerminal(stream any) bool {
	if escaping, ok := stream.(*EscapingWriter); ok {
		stream = escaping.Out
	}

	f, ok := stream.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0 && info.Mode()&os.ModeDevice != 0
}

// PromptWriter returns the stream for questions: standard error, unless only standard output is a
// terminal.
func PromptWriter(c *cli.Context) io.Writer {
	if !isInteractive(Unescaped(c.App.ErrWriter)) && isInteractive(Unescaped(c.App.Writer)) {
		return c.App.Writer
	}
	return c.App.ErrWriter
}

// PromptChoice asks a question until the answer starts with one of the letters. At the end of the
// input or of ctx it returns the last letter.
func PromptChoice(ctx context.Context, c *cli.Context, question, letters string) byte {
	type answer struct {
		text string
		err  error
	}

	for {
		fmt.Fprintf(PromptWriter(c), "%s ", question)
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
			fmt.Fprintln(PromptWriter(c))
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

// MayAsk reports whether a user at a terminal can confirm a change, and has not done so with --yes.
func MayAsk(c *cli.Context) bool {
	if c.Bool("yes") || DryRunOf(c) != nil {
		return false
	}
	return isInteractive(c.App.Reader) && isInteractive(Unescaped(c.App.Writer))
}

// MayAskBesideOutput is MayAsk for a command whose standard output is usually redirected to a file.
func MayAskBesideOutput(c *cli.Context) bool {
	if c.Bool("yes") || DryRunOf(c) != nil {
		return false
	}
	return isInteractive(c.App.Reader) && isInteractive(Unescaped(PromptWriter(c)))
}

// isInteractive is like IsTerminal, but false for the null device, which cron and systemd provide.
func isInteractive(stream any) bool {
	f, ok := stream.(*os.File)
	if !ok || !IsTerminal(f) {
		return false
	}
	info, err := f.Stat()
	null, nullErr := os.Stat(os.DevNull)
	return err == nil && nullErr == nil && !os.SameFile(info, null)
}
