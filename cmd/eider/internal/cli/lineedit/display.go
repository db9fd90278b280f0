package lineedit

import (
	"fmt"
	"io"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// Package term counts one column for each character, so its echo is wrong for wide characters and
// combining marks: a deleted one stays on the screen. The editor discards that echo, and prints the
// line that package term holds. Editors that know widths read the terminal themselves, which rules out
// job control, pasted tabs, and the end of a read when the connection is lost.

// Control sequences of ECMA-48.
const (
	cursorUp    = "\x1b[A"
	cursorRight = "\x1b[C"
	cursorHome  = "\x1b[H"
	eraseRest   = "\x1b[J" // of the screen
)

// display shows a prompt and a line.
type display struct {
	screen io.Writer
	prompt string

	line      string
	cursor    int  // offset in line
	isVisible bool // the cursor of the terminal is at that offset
}

// show replaces the visible line.
func (d *display) show(line string, cursor, columns int) {
	line = strings.ReplaceAll(line, "\t", " ")
	added, isExtended := strings.CutPrefix(line, d.line)

	var out string
	switch {
	case !d.isVisible:
		out = d.prompt + line
	case isExtended && d.cursor == len(d.line):
		out = added
	default:
		row, _ := positionAfter(d.prompt+d.line[:d.cursor], columns)
		out = strings.Repeat(cursorUp, row) + "\r" + d.prompt + eraseRest + line
	}

	endRow, endColumn := positionAfter(d.prompt+line, columns)
	if endColumn == 0 {
		out += " \r" // a terminal leaves a full row only with the next character
	}
	if cursor < len(line) {
		row, column := positionAfter(d.prompt+line[:cursor], columns)
		out += strings.Repeat(cursorUp, endRow-row) + "\r" + strings.Repeat(cursorRight, column)
	}

	fmt.Fprint(d.screen, out)
	d.line = line
	d.cursor = cursor
	d.isVisible = true
}

// leave moves to the row below the line, for other output.
func (d *display) leave(columns int) {
	row, _ := positionAfter(d.prompt+d.line[:d.cursor], columns)
	endRow, _ := positionAfter(d.prompt+d.line, columns)
	fmt.Fprint(d.screen, strings.Repeat("\n", endRow-row+1))
	d.isVisible = false
}

// repeat shows the line again, after other output.
func (d *display) repeat(columns int) {
	d.isVisible = false
	d.show(d.line, d.cursor, columns)
}

func (d *display) clearScreen(columns int) {
	fmt.Fprint(d.screen, cursorHome+eraseRest)
	d.repeat(columns)
}

// positionAfter returns the position of the cursor after a text that starts in the first column.
func positionAfter(text string, columns int) (row, column int) {
	for _, c := range text {
		needed := columnsOf(c)
		if column+needed > columns {
			row++
			column = 0
		}
		column += needed
	}

	if column >= columns {
		return row + 1, 0
	}
	return row, column
}

// columnsOf returns the width of a character on a terminal.
func columnsOf(c rune) int {
	if unicode.In(c, unicode.Mn, unicode.Me, unicode.Cf) {
		return 0
	}
	if kind := width.LookupRune(c).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
		return 2
	}
	return 1
}
