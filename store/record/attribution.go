package record

import (
	"encoding/binary"
	"strconv"
	"strings"
	"unicode/utf8"
)

// MaxBy is the maximum length of an author in bytes, enough for a key name and an address.
const MaxBy = 255

// MaxChangeReason is the maximum length of Change.Reason in bytes. It leaves room for a description
// of the change in front of the user's text.
const MaxChangeReason = 2048

// maxAttribution is the maximum size of an encoded Attribution in bytes: the byte of bits, and the
// length and text of its six fields.
const maxAttribution = 1 + 6*binary.MaxVarintLen16 + MaxBy + MaxChangeReason + MaxOwnerID + unconfirmedIDLen + maxChangeRef + MaxDetails

// Attribution is what the history knows about a change, apart from its effect.
type Attribution struct {
	Author        string  // the user, token, key or part of the cluster that made the change
	Reason        string  // text from the client, which is only displayed
	Owner         OwnerID // the owner on whose behalf the change was made (Writer)
	UnconfirmedID string  // ID of the change, if it needed confirmation
	Undoes        string  // the change that this one undoes: an Unconfirmed.ID or a ChangeRef
	Partly        bool    // with Undoes: some of its effects remain

	// Details describes an undo, as encoded by cluster/zones/history, from UndoLevel on. It names other changes
	// and zones, so String omits it.
	Details string

	// FromText is set if the fields were parsed from the text of an earlier feature level, where a
	// reason can imitate them. It is not encoded.
	FromText bool
}

// Attribution returns the parts of the attribution that the proposer of c states.
func (c *Change) Attribution() Attribution {
	return Attribution{Author: c.By, Reason: c.Reason, Undoes: c.Undoes, Partly: c.Partly, Details: c.Details}
}

// String returns the author and the reason, for display.
func (a Attribution) String() string {
	if a.Reason == "" {
		return a.Author
	}
	return a.Author + ": " + a.Reason
}

// JoinReasons joins two parts of the text about a change, either of which may be empty.
func JoinReasons(first, second string) string {
	if first == "" || second == "" {
		return first + second
	}
	return first + ": " + second
}

// Shorten returns text if it has at most size bytes, and otherwise its beginning followed by "...".
func Shorten(text string, size int) string {
	const ellipsis = "..."
	if len(text) <= size {
		return text
	}
	end := max(size-len(ellipsis), 0)
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + ellipsis
}

// fields returns the encoded fields in their order.
func (a *Attribution) fields() [len(fieldBits)]*string {
	return [...]*string{&a.Author, &a.Reason, (*string)(&a.Owner), &a.UnconfirmedID, &a.Undoes, &a.Details}
}

// The bits for Attribution.Partly and for the last field.
const (
	attributionPartly  = 1 << 5
	attributionDetails = 1 << 6
)

// fieldBits has the bit for each of the fields.
var fieldBits = [...]byte{1 << 0, 1 << 1, 1 << 2, 1 << 3, 1 << 4, attributionDetails}

// Append appends the encoding of a: one bit for each field that is not empty, and then the length
// and text of these fields.
func (a *Attribution) Append(dst []byte) []byte {
	present := len(dst)
	dst = append(dst, 0)
	if a.Partly {
		dst[present] = attributionPartly
	}
	for i, field := range a.fields() {
		if *field != "" {
			dst[present] |= fieldBits[i]
			dst = append(binary.AppendUvarint(dst, uint64(len(*field))), *field...)
		}
	}
	return dst
}

// CutAttribution decodes the Attribution at the start of b, and returns the bytes after it. It only
// accepts canonical encodings.
func CutAttribution(b []byte) (a Attribution, rest []byte, ok bool) {
	texts, rest, ok := splitAttribution(b)
	for i, field := range a.fields() {
		*field = string(texts[i])
	}
	a.Partly = ok && b[0]&attributionPartly != 0
	return a, rest, ok
}

// splitAttribution is CutAttribution without allocations.
func splitAttribution(b []byte) (texts [len(fieldBits)][]byte, rest []byte, ok bool) {
	const firstUnknownBit = attributionDetails << 1
	if len(b) == 0 || b[0] >= firstUnknownBit {
		return texts, nil, false
	}

	present := b[0]
	rest = b[1:]
	for i := range texts {
		if present&fieldBits[i] == 0 {
			continue
		}

		size, n := binary.Uvarint(rest)
		if n <= 0 || rest[n-1] == 0 || size > uint64(len(rest)-n) { // a final zero is an empty or a padded length
			return texts, nil, false
		}
		end := n + int(size)
		texts[i] = rest[n:end]
		rest = rest[end:]
	}
	return texts, rest, true
}

// isValidInChange reports whether a proposer may state a. The state machine adds the owner and the
// ID of an unconfirmed change.
func (a *Attribution) isValidInChange() bool {
	if a.Owner != "" || a.UnconfirmedID != "" {
		return false
	}

	isValidReason := len(a.Reason) <= MaxChangeReason && utf8.ValidString(a.Reason)
	if !isValidReason || !validAuthor(a.Author) {
		return false
	}

	if a.Undoes == "" {
		return !a.Partly && a.Details == "" // both only describe an undo
	}
	namesChange := isUnconfirmedID(a.Undoes) || isChangeRef(a.Undoes)
	return namesChange && len(a.Details) <= MaxDetails
}

// maxChangeRef is the maximum length of a ChangeRef in bytes.
const maxChangeRef = 1 + 20

// ChangeRef returns the value of Attribution.Undoes for the change with this number in the history.
func ChangeRef(number uint64) string { return "#" + strconv.FormatUint(number, 10) }

func isChangeRef(s string) bool {
	number, err := strconv.ParseUint(strings.TrimPrefix(s, "#"), 10, 64)
	return err == nil && s == ChangeRef(number)
}

// Author returns s as a valid Change.By: printable ASCII of at most MaxBy bytes.
func Author(s string) string {
	out := []byte(s[:min(len(s), MaxBy)])
	for i, c := range out {
		if c < ' ' || c > '~' {
			out[i] = '?'
		}
	}
	return string(out)
}

// validAuthor reports whether Author would leave s unchanged.
func validAuthor(s string) bool { return len(s) <= MaxBy && isPrintableASCII(s) }

func isPrintableASCII(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' {
			return false
		}
	}
	return true
}

// SignerAuthor is the author of the changes that the signer proposes on its own schedule.
const SignerAuthor = "signer"

// IsRoutineAuthor reports whether the changes of an author are routine: DNS UPDATE messages, also those
// of a user, the ends of leases, and automatic PTR records. The first word decides, which the node sets.
// A reason may follow the author.
func IsRoutineAuthor(author string) bool {
	word, _, _ := strings.Cut(author, " ")
	switch strings.TrimSuffix(word, ":") {
	case "key", "principal", "update", "lease", "reverse=auto":
		return true
	}
	return false
}

// MaxDetails is the maximum length of Change.Details in bytes.
const MaxDetails = 4096
