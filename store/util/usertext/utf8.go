package usertext

import (
	"bytes"
	"fmt"
	"unicode"
	"unicode/utf8"
)

// NotUTF8Error is returned for text that is not valid UTF-8.
type NotUTF8Error struct {
	Line, Column int  // position of the first invalid byte, starting at 1; columns are counted in bytes
	Byte         byte // the invalid byte
}

func (e *NotUTF8Error) Error() string {
	likely := ""
	if r := rune(e.Byte); unicode.IsLetter(r) {
		likely = fmt.Sprintf(", which is %c in ISO 8859-1 (Latin-1) and Windows-1252", r)
	}
	return fmt.Sprintf("line %d, column %d: the text is not UTF-8: byte 0x%02X%s; save it as UTF-8", e.Line, e.Column, e.Byte, likely)
}

// CheckUTF8 returns a *NotUTF8Error if data is not valid UTF-8. Encoding such data as JSON would
// replace each invalid byte with U+FFFD.
func CheckUTF8(data []byte) error {
	for i := 0; i < len(data); {
		r, n := utf8.DecodeRune(data[i:])
		if r == utf8.RuneError && n <= 1 {
			return &NotUTF8Error{
				Line:   1 + bytes.Count(data[:i], []byte("\n")),
				Column: i - bytes.LastIndexByte(data[:i], '\n'),
				Byte:   data[i],
			}
		}
		i += n
	}
	return nil
}
