// Package lineedit reads lines from a terminal, with editing, history and completion.
//
// golang.org/x/term edits the line. This package adds job control, the keys of further terminals, and
// pastes with tabs or long lines. It changes nothing but the mode of the terminal, and keeps its
// signals and its output processing, so Ctrl-C and the output of other programs work as usual.
package lineedit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"
)

const (
	// pollInterval is the interval at which a waiting editor checks its context and its terminal.
	pollInterval = 100 * time.Millisecond
	// pasteGap is the pause after which input no longer belongs to the same paste.
	pasteGap = 20 * time.Millisecond
	// maxDiscardTime limits DiscardInput, since a key may be held down.
	maxDiscardTime = 5 * time.Second

	maxHistory   = 1000
	maxListed    = 60 // completions
	defaultWidth = 80
)

// Completer returns the words that can replace the last one of a text, which may be empty.
type Completer func(text string) []string

// Editor reads lines from a terminal. It is not safe for concurrent use.
type Editor struct {
	device   *device
	screen   *os.File
	line     *term.Terminal
	complete Completer
	keys     keyReader
}

// Open returns an editor that reads keys from in, and shows the line on screen. It returns false
// unless both are terminals that support editing.
func Open(in io.Reader, screen io.Writer, prompt string, complete Completer) (*Editor, bool) {
	inFile, _ := in.(*os.File)
	screenFile, _ := screen.(*os.File)
	if !isTerminal(inFile) || !isTerminal(screenFile) || os.Getenv("TERM") == "dumb" {
		return nil, false
	}

	device, ok := openDevice(inFile)
	if !ok {
		return nil, false
	}

	e := &Editor{device: device, screen: screenFile, complete: complete}
	e.keys.editor = e
	e.line = term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{&e.keys, echoWriter{screenFile}}, prompt)
	e.line.History = new(history)
	e.line.AutoCompleteCallback = e.completeWord
	return e, true
}

func isTerminal(f *os.File) bool { return f != nil && term.IsTerminal(int(f.Fd())) }

// ReadLine shows the prompt, and returns the next line. It fails with io.EOF after Ctrl-D, and when ctx
// ends. A background job waits until it is in the foreground.
func (e *Editor) ReadLine(ctx context.Context) (string, error) {
	if _, err := e.acquire(ctx); err != nil {
		return "", err
	}

	e.keys.ctx = ctx
	line, err := e.line.ReadLine()
	if errors.Is(err, term.ErrPasteIndicator) {
		return line, nil
	}
	return line, err
}

// acquire waits until the process is in the foreground, and sets the mode for editing. It reports
// whether the terminal had another mode, as after a suspension.
func (e *Editor) acquire(ctx context.Context) (hasChanged bool, err error) {
	for ctx.Err() == nil && !e.device.isForeground() {
		time.Sleep(pollInterval)
	}
	if ctx.Err() != nil {
		return false, ctx.Err()
	}

	width, height := e.size()
	if err := e.line.SetSize(width, height); err != nil {
		return false, err
	}
	return e.device.startEditing()
}

func (e *Editor) size() (width, height int) {
	width, height, err := term.GetSize(int(e.screen.Fd()))
	if err != nil || width == 0 {
		return defaultWidth, height
	}
	return width, height
}

// receive waits for input, and returns it.
func (e *Editor) receive(ctx context.Context) ([]byte, error) {
	for {
		hasChanged, err := e.acquire(ctx)
		if err != nil {
			return nil, err
		}
		if hasChanged {
			_, _ = e.line.Write(nil) // shows the prompt and the line again
		}

		// A shell may have taken the terminal during the wait.
		if e.device.hasInput(pollInterval) && e.device.isForeground() {
			return e.device.read()
		}
	}
}

// suspend stops the job, as Ctrl-Z does. The mode is restored first: afterwards the shell has the terminal.
func (e *Editor) suspend() {
	fmt.Fprintln(e.screen)
	e.device.stopEditing()
	stopJob()
	time.Sleep(pollInterval) // the signal must take effect before the mode is set again
}

// DiscardInput drops the rest of a paste, which the next program on the terminal would execute.
func (e *Editor) DiscardInput() {
	deadline := time.Now().Add(maxDiscardTime)
	for time.Now().Before(deadline) && e.device.isForeground() && e.device.hasInput(pollInterval) {
		if _, err := e.device.read(); err != nil {
			return
		}
	}
}

// Close restores the mode of the terminal.
func (e *Editor) Close() { e.device.stopEditing() }

// completeWord handles Tab. It extends the word before the cursor as far as all completions agree, or
// else lists them.
func (e *Editor) completeWord(line string, cursor int, key rune) (newLine string, newCursor int, ok bool) {
	if key != '\t' {
		return "", 0, false
	}

	before := line[:cursor]
	words := e.complete(before)
	if len(words) == 0 {
		return "", 0, false
	}

	start := strings.LastIndexAny(before, " \t") + 1
	completed := commonPrefix(words)
	if len(words) == 1 {
		completed += " "
	} else if len(completed) <= cursor-start {
		width, _ := e.size()
		_, _ = io.WriteString(e.line, formatList(words, width))
		return "", 0, false
	}
	return before[:start] + completed + line[cursor:], start + len(completed), true
}

func commonPrefix(words []string) string {
	prefix := []rune(words[0])
	for _, word := range words {
		for !strings.HasPrefix(word, string(prefix)) {
			prefix = prefix[:len(prefix)-1]
		}
	}
	return string(prefix)
}

// formatList returns the first words in lines that fit a width.
func formatList(words []string, width int) string {
	if more := len(words) - maxListed; more > 0 {
		words = append(words[:maxListed:maxListed], fmt.Sprintf("(%d more)", more))
	}

	lines := []string{words[0]}
	for _, word := range words[1:] {
		last := &lines[len(lines)-1]
		if len(*last)+2+len(word) < width {
			*last += "  " + word
		} else {
			lines = append(lines, word)
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

// echoWriter shows a tab of the line as a space, since the editor counts it as one column.
type echoWriter struct{ screen io.Writer }

func (w echoWriter) Write(p []byte) (int, error) {
	return w.screen.Write(bytes.ReplaceAll(p, []byte("\t"), []byte(" ")))
}

// history implements term.History without blank lines and repetitions.
type history struct{ lines []string } // the oldest first

func (h *history) Add(line string) {
	isRepeated := h.Len() > 0 && h.At(0) == line
	if isRepeated || strings.TrimSpace(line) == "" {
		return
	}

	h.lines = append(h.lines, line)
	h.lines = h.lines[max(0, len(h.lines)-maxHistory):]
}

func (h *history) Len() int        { return len(h.lines) }
func (h *history) At(i int) string { return h.lines[len(h.lines)-1-i] }
