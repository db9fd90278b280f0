package zonefile

import (
	"io"
	"iter"

	"github.com/eider-dns/eider/store/record"
)

// MaxOfType is the former name of MaxRecordsPerType.
//
// Deprecated: use MaxRecordsPerType.
const MaxOfType = MaxRecordsPerType

// TooMany is the former name of TooManyRecords.
//
// Deprecated: use TooManyRecords.
func TooMany(owner record.Name, t record.Type) string { return TooManyRecords(owner, t) }

// SignedAsIs is the former name of SOASignatureValid.
//
// Deprecated: use SOASignatureValid.
func SignedAsIs(soa record.RRset, keys record.RRset) bool { return SOASignatureValid(soa, keys) }

// Words is the former name of QuoteArgs.
//
// Deprecated: use QuoteArgs.
func Words(args []string) []string { return QuoteArgs(args) }

// Ancestor is the former name of Legacy.
//
// Deprecated: Use Legacy.
const Ancestor = Legacy

// FormatNoted is the former name of FormatWithComments.
//
// Deprecated: Use FormatWithComments.
func FormatNoted(w io.Writer, apex record.Name, sets iter.Seq[record.RRset], comments func(*record.RRset) []string) error {
	return FormatWithComments(w, apex, sets, comments)
}
