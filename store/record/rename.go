package record

// Under returns n with its suffix from replaced by to, or "" if that would be too long. Names
// outside from are returned unchanged.
func (n Name) Under(from, to Name) Name {
	if !n.In(from) {
		return n
	}
	out := n[:len(n)-len(from)] + to
	if !out.Valid() {
		return ""
	}
	return out
}

// RDataUnder returns a copy of rdata with Name.Under applied to its names. It returns nil if a name
// would be too long or the rdata is invalid.
func RDataUnder(t Type, rdata []byte, from, to Name) (out []byte) {
	if CheckRData(t, rdata) != nil {
		return nil
	}

	if v, ok := SplitInView(rdata); ok && t == TypeView && v.Type != Nothing {
		v.RData = RDataUnder(v.Type, v.RData, from, to)
		if v.RData == nil {
			return nil
		}
		return v.RDataOf()
	}

	if t == TypePool {
		return poolUnder(rdata, from, to)
	}

	fields := t.layout()
	if t == TypeAlias {
		fields = TypeCNAME.layout()
	}

	for _, f := range fields {
		n := 0
		switch f {
		case fieldName, fieldNameCase:
			n, _ = wireNameLen(rdata)
			name := Name(rdata[:n]).Under(from, to)
			if name == "" {
				return nil
			}
			out = append(out, name...)
			rdata = rdata[n:]
			continue
		case fieldString:
			n = 1 + int(rdata[0])
		case fieldRest:
			n = len(rdata)
		default:
			n = int(f - fieldOctets)
		}
		out = append(out, rdata[:n]...)
		rdata = rdata[n:]
	}
	return append(out, rdata...)
}

// poolUnder renames the host in the health check of a valid POOL, if the result is a valid host name.
func poolUnder(rdata []byte, from, to Name) []byte {
	pool, _ := ParsePool(string(rdata))
	if host, err := ParseName(pool.Check.Name); err == nil && pool.Check.Name != "" {
		_ = pool.Check.parseOption("name", host.Under(from, to).String())
	}
	return []byte(pool.String())
}
