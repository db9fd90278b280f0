// Package oddrecords generates records with edge-case RDATA.
//
// It knows the RDATA layout of each type and where implementations differ. For each field it
// generates minimum, maximum, empty, truncated and forbidden values. Callers decide which of the
// records are valid.
package oddrecords

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Form is a record in wire format.
type Form struct {
	Name string // relative to the zone apex; "@" is the apex
	Type record.Type
	Data []byte // names are uncompressed; Here is a placeholder for the apex
	What string // describes the unusual field
}

// Here is the placeholder for the apex at the end of a name in Form.Data.
const Here = "\x05-here\x00"

// In returns the owner and RDATA of the record in the zone with the given apex.
func (f Form) In(apex record.Name) (owner record.Name, data []byte) {
	owner = apex
	if f.Name != "@" {
		owner = record.MustName(f.Name + "." + apex.String())
	}
	return owner, bytes.ReplaceAll(f.Data, []byte(Here), []byte(apex))
}

func (f Form) String() string {
	return fmt.Sprintf("%s %v %x (%s)", f.Name, f.Type, f.Data, f.What)
}

// Owner is the default name of the records.
const Owner = "odd"

// piece is a described value of a field or of the whole RDATA.
type piece struct {
	desc string
	data []byte
}

// field is an RDATA field with one ordinary value and several unusual ones.
type field struct {
	name string
	good []byte
	odd  []piece
}

// layout describes the RDATA of a type.
type layout struct {
	t      record.Type
	fields []field
	whole  []piece  // complete RDATA, for fields that depend on each other
	owners []string // additional owners for the ordinary record
}

func (l *layout) form(what string, with map[int][]byte) Form {
	var data []byte
	for i, p := range l.fields {
		if d, ok := with[i]; ok {
			data = append(data, d...)
		} else {
			data = append(data, p.good...)
		}
	}
	return Form{Name: Owner, Type: l.t, Data: data, What: what}
}

// forms returns the ordinary record, one record for each unusual value of each field, and records
// with truncated or extended RDATA.
func (l *layout) forms() []Form {
	good := l.form("good", nil)
	all := []Form{good}
	for i, p := range l.fields {
		for _, o := range p.odd {
			all = append(all, l.form(p.name+" "+o.desc, map[int][]byte{i: o.data}))
		}
	}

	for _, w := range l.whole {
		all = append(all, Form{Name: Owner, Type: l.t, Data: w.data, What: w.desc})
	}
	for _, owner := range l.owners {
		f := good
		f.Name = owner
		f.What = "good, at " + owner
		all = append(all, f)
	}

	all = append(all, Form{Name: Owner, Type: l.t, What: "no rdata"})
	for end := 1; end < len(good.Data); end++ {
		isInMiddle := end > 4 && end < len(good.Data)-2
		if len(good.Data) > 12 && isInMiddle && end%7 != 0 {
			continue // sample only some offsets in long RDATA
		}
		all = append(all, Form{
			Name: Owner,
			Type: l.t,
			Data: good.Data[:end],
			What: fmt.Sprintf("truncated to %d of %d octets", end, len(good.Data)),
		})
	}

	for _, more := range [][]byte{{0}, {0xff}, {3, 'a', 'b', 'c'}} {
		all = append(all, Form{
			Name: Owner,
			Type: l.t,
			Data: append(slices.Clone(good.Data), more...),
			What: fmt.Sprintf("trailing data %x", more),
		})
	}
	return all
}

// mixed returns a record with random unusual fields; ok reports whether there are several.
func (l *layout) mixed(r *rand.Rand) (f Form, ok bool) {
	with := map[int][]byte{}
	what := ""
	for i, p := range l.fields {
		if len(p.odd) > 0 && r.IntN(3) > 0 {
			o := p.odd[r.IntN(len(p.odd))]
			with[i] = o.data
			what += p.name + " " + o.desc + "; "
		}
	}
	return l.form(what, with), len(with) > 1
}

// All returns all records in the tables, without duplicates.
func All() []Form {
	var all []Form
	for i := range layouts {
		all = append(all, layouts[i].forms()...)
	}
	return distinct(all)
}

// Some returns n records selected by seed, evenly distributed over the types. Most come from the
// tables; some have several unusual fields or a mutated byte.
func Some(seed uint64, n int) []Form {
	r := rand.New(rand.NewPCG(seed, 0))
	var byType [][]Form
	for i := range layouts {
		list := distinct(layouts[i].forms())
		r.Shuffle(len(list), func(i, k int) { list[i], list[k] = list[k], list[i] })
		byType = append(byType, list)
	}
	var out []Form
	seen := map[string]bool{}
	for round := 0; len(out) < n; round++ {
		for i := range layouts {
			l := &layouts[i]
			var f Form
			switch mixed, ok := l.mixed(r); {
			case round%4 == 3 && ok:
				f = mixed
			case round%4 == 2 || round >= len(byType[i]):
				f = mutate(r, byType[i][r.IntN(len(byType[i]))])
			default:
				f = byType[i][round]
			}
			if key := f.key(); !seen[key] && len(out) < n {
				seen[key] = true
				out = append(out, f)
			}
		}
	}
	return out
}

// mutate returns f with one random byte replaced.
func mutate(r *rand.Rand, f Form) Form {
	if len(f.Data) == 0 {
		return f
	}
	f.Data = slices.Clone(f.Data)
	at := r.IntN(min(len(f.Data), 64))
	f.Data[at] = [...]byte{0, 1, 0x20, 0x3f, 0x40, 0x7f, 0x80, 0xc0, 0xff, byte(r.Uint32())}[r.IntN(10)]
	f.What += fmt.Sprintf(", octet %d changed", at)
	return f
}

func (f *Form) key() string { return fmt.Sprintf("%s %d %s", f.Name, f.Type, f.Data) }

func distinct(list []Form) []Form {
	seen := map[string]bool{}
	return slices.DeleteFunc(list, func(f Form) bool {
		key := f.key()
		was := seen[key]
		seen[key] = true
		return was
	})
}

func u8(name string, good byte, odd ...byte) field {
	p := field{name: name, good: []byte{good}}
	for _, v := range odd {
		p.odd = append(p.odd, piece{fmt.Sprint(v), []byte{v}})
	}
	return p
}

func u16(name string, good uint16, odd ...uint16) field {
	p := field{name: name, good: binary.BigEndian.AppendUint16(nil, good)}
	for _, v := range odd {
		p.odd = append(p.odd, piece{fmt.Sprint(v), binary.BigEndian.AppendUint16(nil, v)})
	}
	return p
}

func u32(name string, good uint32, odd ...uint32) field {
	p := field{name: name, good: binary.BigEndian.AppendUint32(nil, good)}
	for _, v := range odd {
		p.odd = append(p.odd, piece{fmt.Sprint(v), binary.BigEndian.AppendUint32(nil, v)})
	}
	return p
}

// octets returns a field of opaque bytes.
func octets(name string, good []byte, odd ...piece) field { return field{name, good, odd} }

// nameField returns a domain name field.
func nameField(name string) field {
	long := bytes.Repeat([]byte("\x3f"+string(bytes.Repeat([]byte{'l'}, 63))), 3)
	return field{name, []byte("\x04host\x07example\x00"), []piece{
		{"root", []byte{0}},
		{"in upper case", []byte("\x04HOST\x07Example\x00")},
		{"with a space, a dot, a quote and a zero", []byte("\x05a .\"\x00\x07example\x00")},
		{"with octets over 127", []byte("\x02\xc3\xa4\x07example\x00")},
		{"with an underscore", []byte("\x04_tcp\x07example\x00")},
		{"a wildcard", []byte("\x01*\x07example\x00")},
		{"with a dollar, an at sign and a backslash", []byte("\x04$@\\;\x07example\x00")},
		{"a number", []byte("\x019\x00")},
		{"with a label that ends with a dot", []byte("\x02a.\x07example\x00")},
		{"that is a dot", []byte("\x01.\x00")},
		{"in the zone, with a label that ends with a dot", []byte("\x02a." + Here)},
		{"of 255 octets", append(slices.Concat(long, []byte("\x3d"), bytes.Repeat([]byte{'e'}, 61)), 0)},
		{"of 256 octets", append(slices.Concat(long, []byte("\x3e"), bytes.Repeat([]byte{'e'}, 62)), 0)},
		{"a pointer", []byte{0xff, 0xff}},
		{"with a label type 0x40", []byte("\x41a\x00")},
	}}
}

// text returns a character-string field.
func text(name, good string, odd ...string) field {
	p := field{name, str(good), []piece{
		{"empty", []byte{0}},
		{"of 255 octets", str(string(bytes.Repeat([]byte{'s'}, 255)))},
		{"with quotes, backslash and newline", str("a\"b\\c\nd;e")},
		{"with octets over 127 and a zero", str("\xff\x00\x80")},
		{"exceeding the RDATA", []byte("\xffabc")},
	}}
	for _, o := range odd {
		p.odd = append(p.odd, piece{fmt.Sprintf("%q", o), str(o)})
	}
	return p
}

func str(s string) []byte { return append([]byte{byte(len(s))}, s...) }

// typeBitmap returns a type bitmap field (RFC 4034 section 4.1.2).
func typeBitmap(name string) field {
	return field{name, []byte{0, 1, 0x40}, []piece{
		{"empty", nil},
		{"with a window of no octets", []byte{0, 0}},
		{"with only zeros", []byte{0, 1, 0}},
		{"with a zero at its end", []byte{0, 2, 0x40, 0}},
		{"with a window of 32 octets", append([]byte{0, 32}, bytes.Repeat([]byte{0x11}, 32)...)},
		{"with a window of 33 octets", append([]byte{0, 33}, bytes.Repeat([]byte{0x11}, 33)...)},
		{"with two windows", []byte{0, 1, 0x40, 1, 1, 0x40}},
		{"with two windows out of order", []byte{1, 1, 0x40, 0, 1, 0x40}},
		{"with a window twice", []byte{0, 1, 0x40, 0, 1, 0x20}},
		{"with the last window", []byte{0, 1, 0x40, 255, 1, 0x40}},
		{"with type 0", []byte{0, 1, 0xc0}},
		{"with a meta-type", append([]byte{0, 32}, append(make([]byte, 31), 1)...)},
		{"truncated", []byte{0, 3, 0x40}},
		{"truncated after a window number", []byte{0, 1, 0x40, 1}},
	}}
}

func fill(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(i*7 + 1)
	}
	return b
}

// sizes returns filler values of the given lengths.
func sizes(list ...int) (out []piece) {
	for _, n := range list {
		out = append(out, piece{fmt.Sprintf("of %d octets", n), fill(n)})
	}
	return out
}
