package record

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
