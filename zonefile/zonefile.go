// Package zonefile parses and formats DNS records as text: master files (RFC 1035 section 5 and its
// successors), the legacy format of distributed-dns, and single input lines.
//
// Parsed rdata passes record.CheckRData and keeps its case. Formatted records parse back to the
// same records. Errors contain the file, line, column and what was expected there. Master files are
// streamed, so they may be larger than memory; the legacy format needs memory for each owner.
//
// The package does not depend on the store, Raft or the network, and does not know which zones
// exist.
package zonefile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"sync"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
)

// There are four parsers for records. All of them leave the rdata to an rdataParser:
//
//	masterReader  master files, with a tokenizer
//	lineParser    a single line
//	legacyReader  legacy files; it joins the lines of a record and passes them to a lineParser
//	TypedParser   the forms of the web interface

// Input limits. The number of records is unlimited.
const (
	// MaxRecordText is the maximum text size of a record in bytes, over all its lines: 1.5 times
	// the largest rdata with every byte escaped as \DDD.
	MaxRecordText = 384 << 10
	// MaxIncludeDepth is the maximum nesting depth of $INCLUDE. It stops include loops.
	MaxIncludeDepth = 10
	// MaxIncludes is the maximum number of $INCLUDE directives in one Read. It prevents exponential
	// work when files include each other twice.
	MaxIncludes = 4096
	// MaxGenerate is the maximum number of records of one $GENERATE.
	MaxGenerate = 65536
	// MaxGeneratedForChange is the size in bytes to which all $GENERATE directives may expand with
	// Options.ForChange. That is more text than any change can hold.
	MaxGeneratedForChange = 4 * record.MaxChange
	// MaxOwners is the maximum number of owners in a legacy file. Each takes about 150 bytes of
	// memory.
	MaxOwners = 2 << 20
	// DefaultTTL is the TTL in seconds if neither the file nor Options specify one.
	DefaultTTL = 3600
)

// Form is the format of a zone file.
type Form uint8

// Zone file formats.
const (
	Auto    Form = iota // Read calls Detect
	RFC1035             // a master file: RFC 1035 section 5, RFC 2308 section 4, RFC 3597 section 5
	Legacy              // the format of distributed-dns, one record per line: name, type, value or JSON list
)

func (f Form) String() string {
	switch f {
	case RFC1035:
		return "RFC 1035"
	case Legacy:
		return "ancestor"
	}
	return "auto"
}

// RR is a parsed resource record.
type RR struct {
	Name   record.Name // absolute, in its original case
	Type   record.Type
	TTL    uint32 // in seconds, at most record.MaxTTL
	HasTTL bool   // the record has an explicit TTL
	Data   []byte // uncompressed rdata in its original case; the receiver may retain it
	File   string // Options.Name or an included file
	Line   int    // first line of the record, starting at 1
	Column int    // in bytes, starting at 1
	Mark   *Mark  // the owner and the lease that a dump states; usually nil
}

// Options configure Read. The zero value reads a self-contained file.
type Options struct {
	Name       string // file name for messages
	Form       Form
	Origin     record.Name // initial $ORIGIN; may be empty
	DefaultTTL uint32      // in seconds; 0 means DefaultTTL
	Before     Before      // implicit TTLs at the start of the file
	Lenient    bool        // warn instead of failing: keep rdata that other servers reject, skip out-of-zone records
	// Directory that $INCLUDE is confined to; if empty, Read rejects $INCLUDE and ReadFile uses the
	// file's directory.
	Dir         string
	IncludeDirs []string // additional directories for $INCLUDE
	IncludeAny  bool     // $INCLUDE may read any file
	// Include, if set, maps the argument of $INCLUDE to a path, for files that refer to the
	// directories of another name server. Any resulting path may be read. Relative paths are always
	// relative to the including file.
	Include func(name string) string
	// Unread, if set, is called with each record that cannot be parsed, for example because only
	// another server supports its type. Reading continues with the next record unless Unread
	// returns an error. Errors that may affect other records, such as a missing parenthesis, still
	// stop it. With Unread, addresses next to a POOL or an ALIAS are emitted.
	Unread  func(Unread) error
	Warn    func(Warning) // called during Read; may be nil
	Part    bool          // the file has records for existing zones: no SOA is required, and HasTTL includes inherited TTLs
	Content io.ReaderAt   // if set, ReadFile reads it instead of the file, which may be a pipe

	Marked            bool // comments can be marks even without the first line of a dump; see Mark
	SkipsInvalidMarks bool // an invalid mark is a comment, for a caller that applies no owners and leases

	WholeTexts bool // a comment that probably cuts off a text is an error instead of a warning
	Cloudflare bool // the file is an export of Cloudflare: the TTL 1 becomes 300, and a CNAME at the apex an ALIAS

	ForChange bool // the records become a single change, so reading fails after MaxGeneratedForChange

	path           string            // base of relative includes; if empty, Dir is used
	skipCNAMECheck bool              // the caller checks for CNAME and other data
	onError        func(*Error) bool // called for each error within a record; returns true to continue; may be nil
}

// Before describes lines that other servers assume before the first line of a zone file. Both
// fields are TTLs in seconds; 0 means no such line.
type Before struct {
	TTL  uint32 // a $TTL directive
	Last uint32 // a previous record, whose TTL the following records inherit
}

// Summary describes a file after Read.
type Summary struct {
	Form        Form
	Apexes      []record.Name // one for RFC1035; in order of appearance for Legacy
	Records     int           // number of emitted records, including synthesized ones
	Synthesized []RR          // SOA and NS records that a legacy file lacks; emitted last
	Warnings    int
	TTL         uint32 // the value of the last $TTL, in seconds; 0 if there is none
	EndsWithSOA bool   // the last record repeats the SOA record, as in a zone transfer
	MayBeCut    bool   // the file has only records, and nothing that shows the end of a transfer

	sources addressSources
}

// ApexOf returns the apex of the closest zone in the file that contains name.
func (s *Summary) ApexOf(name record.Name) (apex record.Name, ok bool) {
	for _, a := range s.Apexes {
		if len(a) > len(apex) && name.In(a) {
			apex = a
			ok = true
		}
	}
	return apex, ok
}

// Error is an error at a position in a file or line.
type Error struct {
	File   string // empty for a single line
	Line   int    // starting at 1; 0 for a single line
	Column int    // in bytes, starting at 1; 0 for the whole file
	What   string // the message without the position
	Err    error  // the underlying error, if any
}

func (e *Error) Error() string { return formatPosition(e.File, e.Line, e.Column) + e.What }
func (e *Error) Unwrap() error { return e.Err }

// isRecoverable reports whether reading may continue with the next record. It may not after an
// underlying error that is not about its text, such as a failure to read a file.
func (e *Error) isRecoverable() bool {
	return e.Err == nil || errors.Is(e.Err, record.ErrRData) || errors.Is(e.Err, errMisleading)
}

// errMisleading underlies the error for a file whose syntax is valid, but whose comments show that its
// records are not the zone.
var errMisleading = errors.New("the records of the file are not the zone")

// IsContentError reports whether err refuses a file for what it contains, and not for its syntax: an incomplete
// transfer, routing policies or a NUL byte. Converting the file with another program would only hide the cause.
func IsContentError(err error) bool {
	return errors.Is(err, errMisleading) || errors.Is(err, usertext.ErrNUL)
}

// Warning describes suspicious input that was accepted.
type Warning struct {
	File         string
	Line, Column int
	What         string
	Code         string // identifies a warning that an option resolves, such as CodeCloudflare; usually empty
}

func (w Warning) String() string { return formatPosition(w.File, w.Line, w.Column) + w.What }

func formatPosition(file string, line, column int) string {
	switch {
	case file == "" && line == 0 && column == 0:
		return ""
	case file == "" && line == 0:
		return fmt.Sprintf("column %d: ", column)
	case line == 0:
		return file + ": "
	case file == "":
		return fmt.Sprintf("line %d:%d: ", line, column)
	}
	return fmt.Sprintf("%s:%d:%d: ", file, line, column)
}

// rawMagic starts a file in BIND's raw format, which BIND uses for secondary zones.
const rawMagic = "\x00\x00\x00\x02"

// decodeFile returns the text of a zone file. BIND's raw format gets its own error, since the advice for
// other files with NUL bytes does not work for it.
func decodeFile(r io.Reader, name string) (io.Reader, *Error) {
	in := bufio.NewReaderSize(r, len(rawMagic)) // larger reads bypass this buffer
	head, err := in.Peek(len(rawMagic))
	if err != nil && err != io.EOF {
		return nil, &Error{File: name, What: err.Error(), Err: err}
	}

	if string(head) == rawMagic {
		const advice = "convert it with: named-compilezone -f raw -F text -o FILE.zone ZONE FILE"
		return nil, &Error{File: name, Line: 1, Column: 1, What: "expected text, got BIND's raw format; " + advice}
	}
	return usertext.NewReader(in), nil
}

// readError returns the error of a file whose reading has failed after text, which starts in firstLine.
func readError(name string, firstLine int, text []byte, err error) *Error {
	e := &Error{File: name, What: err.Error(), Err: err}
	if errors.Is(err, usertext.ErrNUL) {
		e.Line = firstLine + bytes.Count(text, []byte("\n"))
		e.Column = len(text) - bytes.LastIndexByte(text, '\n') - 1
	}
	return e
}

// readerPool holds bufio.Readers of DetectWindow bytes. Zeroing new ones would take a sixth of the
// time for small zone files.
var readerPool = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, DetectWindow) }}

// Read parses a zone file in either format and calls emit for each record, in order. An error from
// emit stops Read and is returned unchanged; all errors in the text are of type *Error.
//
// Some errors are only detected after records were emitted. To load all or nothing, first validate
// the file with a nil emit.
func Read(r io.Reader, o Options, emit func(RR) error) (Summary, error) {
	if emit == nil {
		emit = func(RR) error { return nil }
	}

	text, decodeErr := decodeFile(r, o.Name)
	if decodeErr != nil {
		return Summary{}, decodeErr
	}

	br := readerPool.Get().(*bufio.Reader)
	br.Reset(text)
	defer func() {
		br.Reset(nil)
		readerPool.Put(br)
	}()

	window, err := br.Peek(DetectWindow)
	if err != nil && err != io.EOF {
		return Summary{}, readError(o.Name, 1, window, err)
	}
	if err := checkOtherFormat(o.Name, window); err != nil && o.Unread == nil {
		return Summary{}, err
	}

	form := o.Form
	if form == Auto {
		form = Detect(window, o.Origin)
	}
	if form == Legacy {
		return readLegacy(br, o, emit)
	}
	return readRFC1035(br, o, emit)
}

// ReadFile is like Read for the file at path. By default, messages contain the path and $INCLUDE
// may read from the file's directory.
func ReadFile(path string, o Options, emit func(RR) error) (Summary, error) {
	sum, err := readFile(path, o, emit)
	if err == nil && len(sum.sources) > 0 && o.Unread == nil {
		err = sum.sources.check(path, o)
	}
	return sum, err
}

// readFile is ReadFile without the second pass, which finds addresses next to a POOL or an ALIAS.
func readFile(path string, o Options, emit func(RR) error) (Summary, error) {
	if o.Name == "" {
		o.Name = path
	}
	o.path = path
	if o.Dir == "" && path != "" { // uploaded content has no directory
		o.Dir = filepath.Dir(path)
	}
	if o.Content != nil {
		return Read(io.NewSectionReader(o.Content, 0, math.MaxInt64), o, emit)
	}

	b := smallFilePool.Get().(*[smallFileSize]byte)
	defer smallFilePool.Put(b)
	n, f, err := openOrRead(path, b[:])
	switch {
	case err != nil:
		return Summary{}, err
	case f == nil:
		return Read(bytes.NewReader(b[:n]), o, emit)
	}
	defer f.Close()

	if info, err := f.Stat(); err == nil && info.IsDir() {
		return Summary{}, &Error{File: path, What: "expected a zone file, got a directory"}
	}
	return Read(io.MultiReader(bytes.NewReader(b[:n]), f), o, emit)
}

// ReadSmall returns the content of a file smaller than 16 KiB, for Options.Content. ok is false if
// the file is larger or unreadable.
func ReadSmall(path string) (content []byte, ok bool) {
	b := smallFilePool.Get().(*[smallFileSize]byte)
	defer smallFilePool.Put(b)
	n, f, err := openOrRead(path, b[:])
	if f != nil {
		_ = f.Close() // read-only
	}
	if err != nil || f != nil {
		return nil, false
	}
	return bytes.Clone(b[:n]), true
}

// smallFileSize is the size in bytes below which a file is read with a single system call.
const smallFileSize = 16 << 10

var smallFilePool = sync.Pool{New: func() any { return new([smallFileSize]byte) }}
