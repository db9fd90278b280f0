package zoneload

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// ZoneMistake describes why a name is probably not meant as that of a zone, or returns "".
func ZoneMistake(apex record.Name) string {
	if _, err := ParseNewZone(apex.WithoutDot()); err != nil {
		return err.Error()
	}
	if mistake := zonefile.NameMistake(apex.String()); mistake != "" {
		return fmt.Sprintf("the name %s %s", apex, mistake)
	}
	return Unconverted(apex)
}

// Unconverted describes a name that has UTF-8 in place of its xn-- form. It returns "" for others.
func Unconverted(name record.Name) string {
	if !strings.ContainsFunc(string(name), func(r rune) bool { return r >= utf8.RuneSelf }) {
		return ""
	}
	var typed strings.Builder
	for n := name; n != record.Root; n = n.Parent() {
		typed.WriteString(firstLabel(n) + ".")
	}
	converted, err := zonefile.ParseName(typed.String())
	if err != nil || converted.Equal(name) {
		return ""
	}
	return fmt.Sprintf("%s contains raw UTF-8; its form in the DNS is %s", name, converted)
}

func firstLabel(name record.Name) string { return string(name[1 : 1+name[0]]) }
