// Package lineedit reads lines from a terminal, with editing, history and completion.
//
// golang.org/x/term edits the line. This package adds job control, the keys of further terminals,
// pastes with tabs or long lines, and the display of wide characters. It changes nothing but the mode
// of the terminal, and keeps its signals and its output processing, so Ctrl-C and the output of other
// programs work as usual.
package lineedit

import (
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
	display  display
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

	e := &Editor{device: device, screen: screenFile, complete: complete, display: display{screen: screenFile, prompt: prompt}}
	e.keys.editor = e
	e.line = term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{&e.keys, io.Discard}, "")
	e.line.History = new(history)
	e.line.AutoCompleteCallback = e.handleKey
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
	e.display.show("", 0, e.columns())
	line, err := e.line.ReadLine()
	if err != nil && !errors.Is(err, term.ErrPasteIndicator) {
		return "", err
	}

	e.display.show(line, len(line), e.columns())
	e.display.leave(e.columns())
	return line, nil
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
	return e.device.startEditing()
}

func (e *Editor) columns() int {
	columns, _, err := term.GetSize(int(e.screen.Fd()))
	if err != nil || columns == 0 {
		return defaultWidth
	}
	return columns
}

// receive waits for input, and returns it.
func (e *Editor) receive(ctx context.Context) ([]byte, error) {
	for {
		hasChanged, err := e.acquire(ctx)
		if err != nil {
			return nil, err
		}
		if hasChanged {
			e.display.repeat(e.columns())
		}

		// A shell may have taken the terminal during the wait.
		if e.device.hasInput(pollInterval) && e.device.isForeground() {
			return e.device.read()
		}
	}
}

// suspend stops the job, as Ctrl-Z does. The mode is restored first: afterwards the shell has the terminal.
func (e *Editor) suspend() {
	e.display.leave(e.columns())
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

// handleKey receives the keys that package term does not know, with its line and cursor.
func (e *Editor) handleKey(line string, cursor int, key rune) (newLine string, newCursor int, ok bool) {
	e.display.show(line, cursor, e.columns())
	if key != '\t' {
		return "", 0, false
	}
	return e.completeWord(line, cursor)
}

// completeWord handles Tab. It extends the word before the cursor as far as all completions agree, or
// else lists them.
func (e *Editor) completeWord(line string, cursor int) (newLine string, newCursor int, ok bool) {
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
		e.display.leave(e.columns())
		fmt.Fprint(e.screen, formatList(words, e.columns()))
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
