package record

import "encoding/binary"

// MaxAnnotation is the maximum size of an encoded Annotation in bytes. They are part of the log, of every
// snapshot and of the memory of each node.
const MaxAnnotation = 16 << 10

// Annotation holds the comments and disabled records of an RRset, which are never served. The RRset need
// not exist.
type Annotation struct {
	TTL      uint32 // of the disabled records, seconds
	Comments []Comment
	Disabled [][]byte // rdata, sorted
}

// Comment is a remark about an RRset.
type Comment struct {
	Time    uint64 // last modification, Unix seconds; in an OpAnnotate, 0 means the time of the entry
	Account string // the author
	Text    string
}

// Empty reports whether n has neither comments nor disabled records.
func (n *Annotation) Empty() bool { return len(n.Comments) == 0 && len(n.Disabled) == 0 }

// UserComments returns the comments of users and programs. It omits accounts that start with a zero
// byte, under which APIs store internal data.
func (n *Annotation) UserComments() []Comment {
	var out []Comment
	for _, c := range n.Comments {
		if len(c.Account) == 0 || c.Account[0] != 0 {
			out = append(out, c)
		}
	}
	return out
}

// Append appends the encoding of n, or returns an error if n exceeds a limit.
func (n *Annotation) Append(dst []byte) ([]byte, error) {
	if err := checkDataLimits(n.Disabled); err != nil {
		return dst, err
	}
	return AppendComments(appendData(binary.BigEndian.AppendUint32(dst, n.TTL), n.Disabled), n.Comments)
}

// DecodeAnnotation is the inverse of Append, and only accepts canonical encodings. The rdata shares
// memory with b.
func DecodeAnnotation(b []byte) (Annotation, error) {
	if len(b) > MaxAnnotation {
		return Annotation{}, NewReason(ReasonAnnotationLong, len(b), MaxAnnotation)
	}
	r := reader{b: b}
	n := Annotation{TTL: r.u32(), Disabled: r.data()}
	n.Comments = r.comments()
	if r.finish() != nil {
		return Annotation{}, r.err
	}
	return n, nil
}

// DisabledIn returns the number of disabled records in an encoded Annotation without decoding it.
func DisabledIn(b []byte) int {
	r := reader{b: b}
	r.u32() // the TTL
	return int(r.u16())
}

// commentHeader is the size of the time and the lengths of the account and text.
const commentHeader = 8 + 2 + 2

// AppendComments appends the encoding of a list of comments, or returns an error if it exceeds
// MaxAnnotation.
func AppendComments(dst []byte, list []Comment) ([]byte, error) {
	size := 2
	for _, c := range list {
		size += commentHeader + len(c.Account) + len(c.Text)
	}
	if size > MaxAnnotation {
		return dst, NewReason(ReasonCommentsLong, size, MaxAnnotation)
	}

	dst = binary.BigEndian.AppendUint16(dst, uint16(len(list)))
	for _, c := range list {
		dst = binary.BigEndian.AppendUint64(dst, c.Time)
		dst = binary.BigEndian.AppendUint16(dst, uint16(len(c.Account)))
		dst = binary.BigEndian.AppendUint16(dst, uint16(len(c.Text)))
		dst = append(append(dst, c.Account...), c.Text...)
	}
	return dst, nil
}

// DecodeComments is the inverse of AppendComments.
func DecodeComments(b []byte) ([]Comment, error) {
	r := reader{b: b}
	list := r.comments()
	if r.err == nil && len(r.b) > 0 {
		r.err = NewReason(ReasonTrailing, len(r.b))
	}
	return list, r.err
}

func (r *reader) comments() (list []Comment) {
	n := int(r.u16())
	if n*commentHeader > len(r.b) { // check an untrusted count before allocating
		r.err = NewReason(ReasonCommentCount)
		return nil
	}

	for range n {
		c := Comment{Time: r.u64()}
		accountSize := int(r.u16())
		textSize := int(r.u16())
		c.Account = string(r.next(accountSize))
		c.Text = string(r.next(textSize))
		list = append(list, c)
	}
	return list
}

// AnnotateOp returns an OpAnnotate for the RRset owner/t. It adds the disabled records, and replaces the
// comments unless comments is nil.
func AnnotateOp(zone, owner Name, t Type, ttl uint32, comments []Comment, disabled [][]byte) (Op, error) {
	op := Op{Kind: OpAnnotate, Zone: zone, Name: owner, Type: t, TTL: ttl, Data: [][]byte{{}}}
	if comments != nil {
		b, err := AppendComments(nil, comments)
		if err != nil {
			return op, err
		}
		op.Data[0] = b
	}
	op.Data = append(op.Data, disabled...)
	return op, nil
}
