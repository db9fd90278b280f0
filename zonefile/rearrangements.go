package zonefile

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
)

// Other programs take the fields of a record in other orders: pdnsutil has `example.org www A 300
// 192.0.2.1`, and a spreadsheet `www.example.org,A,192.0.2.1,300`. Accepting these would be unsafe, since
// a name such as mx or 25 is also a type or a TTL. So they only become suggestions.

// maxRearranged is the maximum number of words that are rearranged. It limits the work for a line.
const maxRearranged = 16

// Rearrangement is a possible meaning of words that are not a record in their order.
type Rearrangement struct {
	Zone  string   // the zone, if it was a word of its own
	Words []string // NAME [TTL] [TYPE [DATA...]]; the name includes the zone
}

// Rearrange returns the other meanings of arguments, or of a line as the only argument, that isValid
// accepts. It splits them at spaces or commas only if that is needed.
func Rearrange(args []string, isValid func(Rearrangement) bool) (found []Rearrangement) {
	atSpaces := splitEach(args, spaceSeparated())
	for _, words := range [][]string{args, atSpaces, splitEach(args, commaSeparated()), splitEach(atSpaces, commaSeparated())} {
		if len(words) < 2 || len(words) > maxRearranged {
			continue
		}

		for _, r := range rearrangements(withoutLabels(words)) {
			isKnown := slices.ContainsFunc(found, func(other Rearrangement) bool { return slices.Equal(other.Words, r.Words) })
			if !isKnown && isValid(r) {
				found = append(found, r)
			}
		}
		if len(found) > 0 {
			break
		}
	}
	return found
}

var (
	spaceSeparated = lazy.Regexp(`(?:"(?:[^"\\]|\\.)*"(?:[ \t]+"(?:[^"\\]|\\.)*")*|\\.|\S)+`) // adjacent strings stay together
	commaSeparated = lazy.Regexp(`(?:"(?:[^"\\]|\\.)*"|\\.|[^,])+`)
	fieldLabel     = lazy.Regexp(`(?i)^(zone|name|ttl|type|data|value|content)=`)
	hostWord       = lazy.Regexp(`^[\pL\pN_*@][\pL\pN_*@./-]*$`)
)

func splitEach(args []string, word *regexp.Regexp) (words []string) {
	for _, arg := range args {
		if text := strings.Trim(arg, " \t,"); text == "" || startsComment(text) { // without it, a suggestion could remove more
			return nil
		}
		for _, found := range word.FindAllString(arg, maxRearranged+1) {
			words = append(words, strings.TrimSpace(found))
		}
	}
	return words
}

// withoutLabels removes the class, and labels such as ttl=. It leaves a text as it is.
func withoutLabels(words []string) (fields []string) {
	for i, word := range words {
		if t, _ := ParseType(word); hasStrings(t) {
			return append(fields, words[i:]...)
		}
		if word != "IN" {
			fields = append(fields, fieldLabel().ReplaceAllString(word, ""))
		}
	}
	return fields
}

// rearrangements tries each word as the type, and each other word as the TTL.
func rearrangements(words []string) (all []Rearrangement) {
	hasType := false
	for i, word := range words {
		t, isType := ParseType(word)
		if !isType {
			continue
		}
		hasType = true

		before := words[:i]
		after := words[i+1:]
		for j, ttl := range words {
			_, isTTL := ParseSeconds(ttl)
			switch {
			case !isTTL:
			case j < i:
				all = append(all, assignNames(without(before, j), []string{ttl, word}, after, t)...)
			case j == i+1 && i == 1: // no part of the name follows the TTL
				withTTL := assignNames(before, []string{ttl, word}, after[1:], t)
				all = append(all, slices.DeleteFunc(withTTL, func(r Rearrangement) bool { return r.Zone != "" })...)
			default:
				all = append(all, assignNames(before, []string{ttl, word}, without(after, j-i-1), t)...)
			}
		}
		all = append(all, assignNames(before, []string{word}, after, t)...)
	}

	if !hasType && len(words) == 2 {
		if zone, name := joinNames(words[0], words[1]); name != "" {
			all = append(all, Rearrangement{Zone: zone, Words: []string{name}})
		}
	}
	return all
}

func without(words []string, i int) []string { return slices.Concat(words[:i], words[i+1:]) }

// assignNames takes one or two of the words before and after the type as the name, and the rest as data.
// middle is the type with its TTL.
func assignNames(before, middle, after []string, t record.Type) (all []Rearrangement) {
	words := slices.Concat(before, after)
	add := func(zone, name string, data []string) {
		surroundsType := len(after) > 0 && len(data) > len(after)
		if !hostWord().MatchString(name) || isHeadField(name) || surroundsType {
			return
		}
		for _, arranged := range arrangeData(t, data) {
			all = append(all, Rearrangement{Zone: zone, Words: slices.Concat([]string{name}, middle, arranged)})
		}
	}

	if len(words) > 1 {
		// After the type, a number or a text is more probably data than a name.
		isNumber := !strings.ContainsFunc(words[1], isNameSign)
		takesAnyWord := hasStrings(t) || fieldsOf(t) == nil
		isData := len(before) == 1 && (takesAnyWord || len(after) == 1 || isNumber)
		_, isDuration := ParseSeconds(words[1])
		isTTL := len(middle) == 1 && isDuration && t != record.TypePTR
		if !isData && !isTTL {
			zone, name := joinNames(words[0], words[1])
			add(zone, name, words[2:])
		}
	}

	// Any word would be a valid text, also the name in `example.org www TXT`.
	isNameAsText := len(all) > 0 && len(before) > 1 && hasStrings(t)
	if len(words) > 0 && !isNameAsText {
		add("", words[0], words[1:])
	}
	return all
}

func isNameSign(c rune) bool { return c == '@' || c == '*' || unicode.IsLetter(c) }

// joinNames returns the zone and the full name for a zone and a name in either order, or empty strings.
func joinNames(zone, host string) (_, name string) {
	if !strings.Contains(zone, ".") && DomainSuffix(host) {
		zone, host = host, zone
	}
	apex, err := ParseName(zone)
	_, isAddress := parseIPv4([]byte(host))
	isLikeType := host == strings.ToUpper(host) && host != strings.ToLower(host)
	isHost := hostWord().MatchString(host) && !isAddress && !isLikeType
	if err != nil || !isHost || !strings.Contains(zone, ".") {
		return "", ""
	}

	if number, _ := ParseSeconds(host); number > math.MaxUint8 && apex.IsReverse() {
		return "", ""
	}

	var rr Typed
	form := TypedParser{Zone: apex}
	if form.parseOwner(&rr, token{text: []byte(host)}) != nil || len(form.Warnings) > 0 || !hostWord().MatchString(zone) {
		return "", ""
	}
	return zone, strings.TrimSuffix(rr.Name.WithoutDot()+"@"+rr.View, "@")
}

// arrangeData returns the data as it is, with a final preference first, and split into records.
func arrangeData(t record.Type, data []string) [][]string {
	hasComma := slices.ContainsFunc(data, func(word string) bool { return strings.Contains(word, ",") })
	fields := len(fieldsOf(t))
	switch {
	case fields == 0 || hasStrings(t):
	case hasComma: // it would become part of a target
		return nil
	case t == record.TypeCNAME && len(data) > 1:
		return nil
	case fields > 1 && len(data) == fields && isHeadField(data[fields-1]):
		return [][]string{data, slices.Concat(data[1:], data[:1])}
	case fields > 1 && len(data) > fields:
		var records []string
		for words := range slices.Chunk(data, fields) {
			records = append(records, strings.Join(words, " "))
		}
		return [][]string{data, records}
	}
	return [][]string{data}
}
