package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
)

// ErrEncoding is wrapped by all errors about an invalid encoding of a Change, Entry or Result.
var ErrEncoding = errors.New("bad encoding")

// Versions of entries and results. version.go has those of changes.
const (
	entryVersion  = 1
	resultVersion = 1
	resultEach    = 2 // with Each
	resultCoded   = 3 // with Coded instead of Reason, and with Each unless that is empty

	resultNumbered = 0x80 // flag in the version of a result: Change follows Index
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Fits returns an error that names the limit which c exceeds, or nil. AppendProposal accepts exactly
// the changes that fit.
func (c *Change) Fits() error {
	p := c.proposal()
	return p.checkLimits()
}

// checkLimits checks c without the ops that AppendProposal adds.
func (c *Change) checkLimits() error {
	if len(c.Ops) > MaxOps || len(c.Pre) > MaxOps {
		return fmt.Errorf("a change has %d ops and %d preconditions, at most %d are allowed", len(c.Ops), len(c.Pre), MaxOps)
	}
	if c.Each && len(c.Ops) > MaxEach {
		return fmt.Errorf("a change has %d independent ops, at most %d are allowed", len(c.Ops), MaxEach)
	}
	if !c.hasValidPreconditions() {
		return fmt.Errorf("a change has more than %d preconditions, or independent ops and preconditions on zones", eachMark-1)
	}
	if !validAuthor(c.By) {
		return fmt.Errorf("invalid author %q of a change: too long or not printable ASCII", c.By)
	}
	if a := c.Attribution(); !a.isValidInChange() {
		return fmt.Errorf("invalid reason %.40q of a change: longer than %d bytes or not UTF-8", c.Reason, MaxChangeReason)
	}
	if c.Level > latestLevel {
		return fmt.Errorf("a change needs feature level %d, this release supports up to %d", c.Level, latestLevel)
	}
	for i := range c.Pre {
		if err := checkDataLimits(c.Pre[i].Data); err != nil {
			return err
		}
	}
	for i := range c.Ops {
		if err := checkDataLimits(c.Ops[i].Data); err != nil {
			return err
		}
	}
	if n := c.Size(); n > MaxChange && n > c.maxSize() {
		return fmt.Errorf("a change is %d bytes long, at most %d are allowed; %w", n, c.maxSize(), ErrTooLarge)
	}
	return nil
}

// checkDataLimits checks the number and size of the records of an op or precondition.
func checkDataLimits(data [][]byte) error {
	if len(data) > MaxRecords {
		return NewReason(ReasonOpRecords, len(data), MaxRecords)
	}
	for _, d := range data {
		if len(d) > MaxRData {
			return NewReason(ReasonOpRData, len(d), MaxRData)
		}
	}
	return nil
}

// AppendBinary appends the canonical encoding of c, or returns an error if c exceeds a limit.
func (c *Change) AppendBinary(dst []byte) ([]byte, error) {
	if err := c.checkLimits(); err != nil {
		return dst, err
	}
	version := c.version()
	dst = append(dst, byte(version))
	dst = append(dst, c.ID[:]...)
	switch {
	case version >= Level7:
		a := c.Attribution()
		dst = a.Append(dst)
	case version >= Level2:
		dst = append(append(dst, byte(len(c.By))), c.By...)
	}
	dst = binary.BigEndian.AppendUint16(dst, c.preconditionCount())
	for i := range c.Pre {
		p := &c.Pre[i]
		dst = append(dst, byte(p.Kind))
		dst = appendName(appendName(dst, p.Zone), p.Owner)
		dst = binary.BigEndian.AppendUint16(dst, uint16(p.Type))
		dst = binary.BigEndian.AppendUint32(dst, p.Serial)
		dst = appendData(dst, p.Data)
	}
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(c.Ops)))
	for i := range c.Ops {
		o := &c.Ops[i]
		dst = append(dst, byte(o.Kind), o.Flags)
		dst = appendName(appendName(dst, o.Zone), o.Owner)
		dst = binary.BigEndian.AppendUint16(dst, uint16(o.Type))
		dst = binary.BigEndian.AppendUint32(dst, o.TTL)
		if o.Kind.IsLoad() {
			dst = append(dst, o.Load[:]...)
		}
		dst = appendData(dst, o.Data)
	}
	return dst, nil
}

// Size returns the number of bytes that count towards MaxChange: the encoding without the
// attribution, so that adding one never makes a change too large.
func (c *Change) Size() int {
	size := 1 + len(c.ID) + 2 + 2
	for i := range c.Pre {
		p := &c.Pre[i]
		size += 1 + 1 + len(p.Zone) + 1 + len(p.Owner) + 2 + 4 + dataSize(p.Data)
	}
	for i := range c.Ops {
		o := &c.Ops[i]
		size += minOpSize + len(o.Zone) + len(o.Owner) - 2 + dataSize(o.Data)
		if o.Kind.IsLoad() {
			size += len(o.Load)
		}
	}
	return size
}

func dataSize(data [][]byte) int {
	size := 2
	for _, d := range data {
		size += 2 + len(d)
	}
	return size
}

func appendName(dst []byte, n Name) []byte {
	return append(append(dst, byte(len(n))), n...)
}

func appendData(dst []byte, data [][]byte) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(data)))
	for _, d := range data {
		dst = append(binary.BigEndian.AppendUint16(dst, uint16(len(d))), d...)
	}
	return dst
}

// reader decodes a byte slice. After the first error, all methods return zero values.
type reader struct {
	b     []byte
	err   error
	lists [][]byte // preallocated space for lists of records
}

func (r *reader) next(n int) []byte {
	if r.err != nil {
		return nil
	}
	if n < 0 || len(r.b) < n {
		r.err = NewReason(ReasonCutShort)
		return nil
	}
	out := r.b[:n:n]
	r.b = r.b[n:]
	return out
}

func (r *reader) fail(reason string) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: %s", ErrEncoding, reason)
	}
}

// finish returns the first error, or an error if bytes remain.
func (r *reader) finish() error {
	if len(r.b) > 0 {
		r.fail(fmt.Sprintf("%d trailing bytes", len(r.b)))
	}
	return r.err
}

func (r *reader) u8() uint8 {
	if b := r.next(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) u16() uint16 {
	if b := r.next(2); b != nil {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

func (r *reader) u32() uint32 {
	if b := r.next(4); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

func (r *reader) u64() uint64 {
	if b := r.next(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// name reads a name, which is empty for optional fields.
func (r *reader) name() Name {
	n := Name(r.next(int(r.u8())))
	if n != "" && !n.Valid() {
		r.fail("a name is not in wire form")
	}
	return n
}

const (
	// minOpSize is the minimum size of an encoded op in bytes.
	minOpSize = 1 + 1 + 1 + 1 + 2 + 4 + 2
	// listBatch is the number of list elements that are allocated at once.
	listBatch = 64
)

func (r *reader) data() [][]byte {
	n := int(r.u16())
	if n*2 > len(r.b) { // check an untrusted count before allocating
		r.fail("more records counted than there are octets")
		return nil
	}
	if n == 0 {
		return nil
	}
	if n > len(r.lists) { // most ops have one record
		r.lists = make([][]byte, max(n, min(listBatch, len(r.b)/(minOpSize+2))))
	}
	out := r.lists[:n:n]
	r.lists = r.lists[n:]
	for i := range out {
		out[i] = r.next(int(r.u16()))
		if out[i] == nil {
			out[i] = []byte{}
		}
	}
	return out
}

// attribution reads the attribution of a change in the given version.
func (r *reader) attribution(c *Change, version byte) {
	switch {
	case r.err != nil:
	case version >= Level7:
		a, rest, ok := CutAttribution(r.b)
		ok = ok && (a.Details == "" || version >= UndoLevel)
		c.Details = a.Details
		if !ok || !a.isValidInChange() {
			r.fail("the author or the reason of a change is invalid")
		}
		c.Level = uint16(version)
		c.By = a.Author
		c.Reason = a.Reason
		c.Undoes = a.Undoes
		c.Partly = a.Partly
		r.b = rest
	case version >= Level2:
		c.By = string(r.next(int(r.u8())))
		if !validAuthor(c.By) {
			r.fail("the author of a change is not printable")
		}
	}
}

func (r *reader) precondition() Precondition {
	p := Precondition{Kind: PreKind(r.u8()), Zone: r.name(), Owner: r.name(), Type: Type(r.u16()), Serial: r.u32(), Data: r.data()}
	if p.Kind == 0 || p.Kind >= preKinds {
		r.fail(fmt.Sprintf("unknown precondition %d", p.Kind))
	}
	return p
}

// DecodeChange is the inverse of AppendBinary. The result shares memory with b.
//
// Below CorrectedLevel, its error messages, including those of reader, become results of the state
// machine. They must equal those of earlier releases: do not reword them.
func DecodeChange(b []byte) (Change, error) {
	var c Change
	if len(b) > MaxChange+1+MaxBy && (b[0] < ValidationLevel || len(b) > MaxValidatedChange+maxAttribution) {
		return c, fmt.Errorf("%w: a change of %d octets, at most %d are allowed", ErrEncoding, len(b), MaxChange)
	}
	r := reader{b: b}
	version := r.u8()
	if version < Level1 || version > latestLevel {
		r.fail(fmt.Sprintf("change version %d, this build knows up to %d", version, latestLevel))
	}
	copy(c.ID[:], r.next(len(c.ID)))
	r.attribution(&c, version)
	size := 1 + len(c.ID) + len(r.b) // as in Change.Size
	var pre uint16
	pre, c.Each = cutEachMark(r.u16(), version)
	for ; pre > 0 && r.err == nil; pre-- {
		c.Pre = append(c.Pre, r.precondition())
	}
	if version >= Level7 && !c.hasValidPreconditions() {
		r.fail("independent ops with preconditions on zones")
	}
	ops := int(r.u16())
	if c.Each && ops > MaxEach {
		r.fail(fmt.Sprintf("%d ops that are each on their own, at most %d are allowed", ops, MaxEach))
	}
	if limit := len(r.b) / minOpSize; ops > 0 && limit > 0 {
		c.Ops = make([]Op, 0, min(ops, limit))
	}
	for n := ops; n > 0 && r.err == nil; n-- {
		o := Op{Kind: OpKind(r.u8()), Flags: r.u8(), Zone: r.name(), Owner: r.name(), Type: Type(r.u16()), TTL: r.u32()}
		if o.Kind == 0 || o.Kind >= opKinds || o.Flags&^opFlags != 0 {
			r.fail(fmt.Sprintf("unknown %v with flags %#x", o.Kind, o.Flags))
		}
		if o.Kind.IsLoad() {
			copy(o.Load[:], r.next(len(o.Load)))
		}
		o.Data = r.data()
		c.Ops = append(c.Ops, o)
	}
	if r.err == nil && len(r.b) > 0 {
		r.fail(fmt.Sprintf("%d octets too many", len(r.b)))
	}
	if r.err == nil && size > c.maxSize() {
		r.fail(fmt.Sprintf("a change of %d octets, at most %d are allowed", len(b), c.maxSize()))
	}
	if r.err == nil && version <= Level6 {
		r.checkReleasedVersion(&c, version)
	}
	if r.err != nil {
		return Change{}, r.err
	}
	return c, nil
}

// entryHeader is the size of the version, CRC, cluster ID, time, level and count.
const entryHeader = 1 + 4 + 16 + 8 + 2 + 4

// EntryOverhead is the number of bytes that an Entry adds to each change.
const EntryOverhead = 4

// AppendBinary appends the encoding of e. A CRC-32C after the version covers the rest.
func (e *Entry) AppendBinary(dst []byte) ([]byte, error) {
	start := len(dst)
	size := entryHeader
	for _, c := range e.Changes {
		size += EntryOverhead + len(c)
	}
	dst = append(slices.Grow(dst, size), entryVersion, 0, 0, 0, 0)
	dst = append(dst, e.Cluster[:]...)
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.Time))
	dst = binary.BigEndian.AppendUint16(dst, e.Level)
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(e.Changes)))
	for _, c := range e.Changes {
		dst = binary.BigEndian.AppendUint32(dst, uint32(len(c)))
		dst = append(dst, c...)
	}
	binary.BigEndian.PutUint32(dst[start+1:], crc32.Checksum(dst[start+5:], castagnoli))
	return dst, nil
}

// DecodeEntry is the inverse of AppendBinary. It checks the CRC and the framing, but not the
// changes. The result shares memory with b.
func DecodeEntry(b []byte) (Entry, error) {
	var e Entry
	if len(b) < entryHeader {
		return e, fmt.Errorf("%w: log entry has only %d bytes", ErrEncoding, len(b))
	}
	if b[0] != entryVersion {
		return e, fmt.Errorf("%w: log entry version %d, this release supports %d", ErrEncoding, b[0], entryVersion)
	}
	if crc32.Checksum(b[5:], castagnoli) != binary.BigEndian.Uint32(b[1:]) {
		return e, fmt.Errorf("%w: the checksum of a log entry does not match", ErrEncoding)
	}
	r := reader{b: b[5:]}
	copy(e.Cluster[:], r.next(len(e.Cluster)))
	e.Time = int64(r.u64())
	e.Level = r.u16()
	n := int(r.u32())
	if n*EntryOverhead > len(r.b) {
		return Entry{}, fmt.Errorf("%w: log entry declares %d changes in %d bytes", ErrEncoding, n, len(r.b))
	}
	e.Changes = make([][]byte, 0, n)
	for range n {
		e.Changes = append(e.Changes, r.next(int(r.u32())))
	}
	if r.finish() != nil {
		return Entry{}, r.err
	}
	return e, nil
}

// AppendBinary appends the encoding of res. It truncates reasons and zones to their limits.
func (res *Result) AppendBinary(dst []byte) ([]byte, error) {
	coded := res.isCoded()
	version := byte(resultVersion)
	switch {
	case coded:
		version = resultCoded
	case len(res.Each) > 0:
		version = resultEach
	}
	if res.Change != 0 {
		version |= resultNumbered
	}
	dst = append(dst, version, byte(res.Status), byte(res.Cause))
	dst = binary.BigEndian.AppendUint64(dst, res.Index)
	if res.Change != 0 {
		dst = binary.BigEndian.AppendUint64(dst, res.Change)
	}
	zones := res.Zones[:min(len(res.Zones), MaxResultZones)]
	dst = append(dst, byte(len(zones)))
	for _, z := range zones {
		dst = appendName(dst, z.Zone)
		dst = binary.BigEndian.AppendUint32(dst, z.Serial)
	}
	return appendOutcomes(appendReason(dst, res.Reason, res.Coded, coded), res.Each, coded), nil
}

// isCoded reports whether res has a coded reason.
func (res *Result) isCoded() bool {
	return res.Coded != "" || slices.ContainsFunc(res.Each, func(e OpOutcome) bool { return e.Coded != "" })
}

// appendReason appends a reason, as text or coded.
func appendReason(dst []byte, text, code string, coded bool) []byte {
	if coded {
		text = code
	}
	text = text[:min(len(text), MaxReason)]
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(text))), text...)
}

// reason is the inverse of appendReason.
func (r *reader) reason(coded bool) (text, code string) {
	n := int(r.u16())
	if n > MaxReason {
		r.fail(fmt.Sprintf("a reason of %d bytes, at most %d are allowed", n, MaxReason))
	}
	text = string(r.next(n))
	if coded {
		return "", text
	}
	return text, ""
}

// DecodeResult is the inverse of AppendBinary.
func DecodeResult(b []byte) (Result, error) {
	r := reader{b: b}
	version := r.u8()
	numbered := version&resultNumbered != 0
	version &^= resultNumbered
	if version < resultVersion || version > resultCoded {
		r.fail(fmt.Sprintf("result version %d, this release supports up to %d", version, resultCoded))
	}
	res := Result{Status: Status(r.u8()), Cause: Cause(r.u8()), Index: r.u64()}
	if res.Status == 0 || res.Status >= statuses || res.Cause >= causes {
		r.fail("unknown status or cause")
	}
	if numbered {
		res.Change = r.u64()
		if res.Change == 0 {
			r.fail("a numbered result without a number")
		}
	}
	zones := int(r.u8())
	if zones > MaxResultZones {
		r.fail(fmt.Sprintf("%d zones, at most %d are listed", zones, MaxResultZones))
	}
	for n := zones; n > 0 && r.err == nil; n-- {
		res.Zones = append(res.Zones, ZoneSerial{Zone: r.name(), Serial: r.u32()})
	}
	coded := version == resultCoded
	res.Reason, res.Coded = r.reason(coded)
	if version == resultEach || (coded && len(r.b) > 0) {
		res.Each = r.outcomes(coded)
	}
	if r.err == nil && coded != res.isCoded() {
		r.fail("a coded result without any code")
	}
	if r.finish() != nil {
		return Result{}, r.err
	}
	return res, nil
}

// HasOp reports whether match returns true for an op of an encoded change. The ops have only Kind,
// Flags and Type. It is cheaper than DecodeChange, and its result is arbitrary for invalid input.
func HasOp(encoded []byte, match func(Op) bool) bool {
	r := reader{b: encoded}
	for ops, _ := r.skipToOps(); ops > 0 && r.err == nil; ops-- {
		o := Op{Kind: OpKind(r.u8()), Flags: r.u8()}
		o.Type = r.skipToData()
		if o.Kind.IsLoad() {
			r.next(len(o.Load))
		}
		r.skipData()
		if match(o) {
			return true
		}
	}
	return false
}

// IDOf returns the ID of an encoded change. The result is arbitrary for invalid input.
func IDOf(encoded []byte) (id RequestID) {
	copy(id[:], encoded[min(1, len(encoded)):])
	return id
}

// skipToOps reads a change up to its first op. It returns the number of ops, and Change.Each.
func (r *reader) skipToOps() (ops int, each bool) {
	version := r.u8()
	r.next(len(RequestID{}))
	switch {
	case version >= Level7:
		_, r.b, _ = splitAttribution(r.b)
	case version >= Level2:
		r.next(int(r.u8()))
	}
	pre, each := cutEachMark(r.u16(), version)
	for ; pre > 0 && r.err == nil; pre-- {
		r.u8()
		r.skipToData()
		r.skipData()
	}
	return int(r.u16()), each
}

// skipToData reads the zone, name, type and number of an op or precondition, and returns the type.
func (r *reader) skipToData() Type {
	r.next(int(r.u8()))
	r.next(int(r.u8()))
	t := Type(r.u16())
	r.u32()
	return t
}

func (r *reader) skipData() {
	for n := r.u16(); n > 0 && r.err == nil; n-- {
		r.next(int(r.u16()))
	}
}
