package zonefile

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/idna"

	"github.com/eider-dns/eider/store/record"
)

// idnProfile converts labels as browsers do: IDNA 2008 with the mapping of UTS 46.
var idnProfile = idna.New(idna.MapForLookup(), idna.Transitional(false), idna.StrictDomainName(false), idna.BidiRule())

// fullStops replaces the label separators of other scripts with dots (UTS 46 section 2.3).
var fullStops = strings.NewReplacer("\u3002", ".", "\uff0e", ".", "\uff61", ".")

// ParseName is like record.ParseName, but converts internationalized names to their xn-- form.
func ParseName(s string) (record.Name, error) {
	if isASCII(s) {
		return record.ParseName(s)
	}
	text, problem := ToASCII(s)
	if problem != "" {
		return "", fmt.Errorf("%w: %.255q: %s", record.ErrName, s, problem)
	}
	return record.ParseName(text)
}

func isASCII[T string | []byte](s T) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// hostChars are the characters that a converted label may contain.
const hostChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_*"

// maxUnicodeName is the length in bytes beyond which a text is not converted. It leaves 16 bytes for
// each byte of a name; a decomposed Hangul syllable takes 9.
const maxUnicodeName = 16 * record.MaxName

// ToASCII converts the non-ASCII labels of a name in presentation format to their xn-- form, or
// describes the problem that prevents it. Service instance names such as Büro._ipp._tcp remain
// UTF-8 (RFC 6763 section 4.1.1), and \DDD escapes are unchanged.
func ToASCII(s string) (text, problem string) {
	if !utf8.ValidString(s) {
		return "", `expected UTF-8; save the text as UTF-8 or escape each byte as \DDD`
	}
	if len(s) > maxUnicodeName && !isASCII(s) {
		return "", fmt.Sprintf("expected a name of at most %d bytes, got a text of %d", record.MaxName, len(s))
	}

	labels := splitLabels(fullStops.Replace(s))
	for i, label := range labels {
		switch {
		case isASCII(label):
		case startsWithService(labels[i+1:]):
			labels[i] = escapeNonASCII(label)
		case strings.Contains(label, `\`):
			return "", fmt.Sprintf("expected a non-ASCII label without a backslash, got %q", label)
		case isLabelTooLong(label):
			return "", fmt.Sprintf("expected a label of at most %d bytes in its xn-- form, got one that starts with %.20q",
				record.MaxLabel, label)
		default:
			ace, err := idnProfile.ToASCII(label)
			if err != nil || ace == "" || strings.Trim(ace, hostChars) != "" { // for example, a full-width backslash is mapped to \
				return "", fmt.Sprintf("expected a valid internationalized label (IDNA 2008), got %q", label)
			}
			labels[i] = ace
		}
	}
	return strings.Join(labels, "."), ""
}

// startsWithService reports whether labels start with a service and its protocol, as in _ipp._tcp.
func startsWithService(labels []string) bool {
	if len(labels) < 2 || !strings.HasPrefix(labels[0], "_") {
		return false
	}
	return strings.EqualFold(labels[1], "_tcp") || strings.EqualFold(labels[1], "_udp")
}

// isLabelTooLong reports whether a label has too many characters for any xn-- form. It takes linear
// time, whereas Punycode takes quadratic time.
func isLabelTooLong(label string) bool {
	if len(label) <= record.MaxLabel {
		return false
	}

	// The mapping composes and removes characters, so a long text can still be a valid label.
	mapped, _ := idnProfile.ToUnicode(label) // the conversion reports the same errors
	return utf8.RuneCountInString(mapped) > record.MaxLabel
}

// splitLabels splits a name at unescaped dots.
func splitLabels(s string) (labels []string) {
	start := 0
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case '.':
			labels = append(labels, s[start:i])
			start = i + 1
		}
	}
	return append(labels, s[start:])
}

// escapeNonASCII replaces non-ASCII bytes with \DDD.
func escapeNonASCII(s string) string {
	var out []byte
	for _, c := range []byte(s) {
		if c < utf8.RuneSelf {
			out = append(out, c)
		} else {
			out = appendDecimalEscape(out, c)
		}
	}
	return string(out)
}

// convertedNames counts the names of a file that were converted to their xn-- form.
type convertedNames struct {
	count int
	first string // original and converted form
}

func (n *convertedNames) add(t token, name []byte) {
	n.count++
	if n.count == 1 {
		n.first = fmt.Sprintf("%s is %s", t.text, record.Name(name))
	}
}

// String returns a single warning for all names.
func (n *convertedNames) String() string {
	if n.count == 1 {
		return n.first + " in the DNS"
	}
	return fmt.Sprintf("%d non-ASCII names were converted to their xn-- form; for example, %s", n.count, n.first)
}
