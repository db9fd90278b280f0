package zonereplace

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/eider-dns/eider/store/util/lazy"
)

// A complete transfer ends with a second SOA record (RFC 5936, section 2.2). Zone files and the output
// of `dig +onesoa` lack it, so only the comments of dig and kdig tell them from one that broke off.
var (
	transferHeader  = lazy.Regexp(`(?mi)^(; <<>> DiG .*|;; AXFR for .*)`)
	transferSummary = lazy.Regexp(`(?m)^;; XFR size: `)
	soaLine         = lazy.Regexp(`(?mi)^[^;\n]*\s(SOA|TYPE6)\s`)
	directiveLine   = lazy.Regexp(`(?m)^[$@]`)
)

// checkTransferEnd returns an error if a file shows that its transfer broke off. lastRecord is the line
// of its last record, apart from a repeated SOA record. isCertain is false if the file may be incomplete
// anyway. The parser has already refused a file whose error messages show this.
func checkTransferEnd(text []byte, lastRecord int) (isCertain bool, err error) {
	end := text
	for range lastRecord {
		_, end, _ = bytes.Cut(end, []byte("\n"))
	}
	if soaLine().Match(end) || transferSummary().Match(end) {
		return true, nil
	}
	header := string(transferHeader().Find(text))
	omitsSummary := strings.Contains(header, "+nostat") || strings.Contains(header, "+noall")
	if header == "" || (strings.Contains(header, "+one") && omitsSummary) {
		return directiveLine().Match(text), nil
	}
	return false, fmt.Errorf("the transfer is incomplete: no final SOA record follows line %d; "+
		"transfer the zone again or, if you have shortened the file yourself, repeat the SOA record at its end", lastRecord)
}
