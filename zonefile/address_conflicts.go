package zonefile

import (
	"fmt"
	"net/netip"
	"os"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// A POOL or an ALIAS is an address source: it generates all addresses of its name. Other addresses at
// the name would be lost when a file is loaded. In files written by Eider, the source is in a comment
// that starts with ;$ (localPrefix), and the generated addresses are ordinary records before it:
//
//	www.example.org.    300 IN A     192.0.2.1
//	;$ www.example.org. 300 IN ALIAS lb.example.net.

// addressSources maps lower-case owners to the POOL and ALIAS records of a file.
type addressSources map[record.Name]*addressSource

type addressSource struct {
	RR
	isCommented bool // it follows ;$
}

func (s *addressSources) add(rr *RR, isCommented bool) {
	if *s == nil {
		*s = addressSources{}
	}
	(*s)[rr.Name.Lower()] = &addressSource{*rr, isCommented}
}

// mayHaveGenerated reports whether an address may be a generated one, which is not lost: one of the
// POOL, or any before an ALIAS that follows ;$.
func (s *addressSource) mayHaveGenerated(address *RR) bool {
	if s.Type != record.TypePool {
		return s.isCommented && (address.File != s.File || address.Line < s.Line)
	}
	pool, _ := record.ParsePool(string(s.Data)) // the reader has checked it
	addr, _ := netip.AddrFromSlice(address.Data)
	return slices.Contains(slices.Concat(pool.Groups...), addr)
}

// check reads a file again and rejects addresses next to a POOL or an ALIAS. It only warns about
// them in a lenient file, in a part of a zone, which may be a list with generated addresses, and for a
// source after ;$ that a user may have edited.
func (s addressSources) check(path string, o Options) error {
	if o.Content == nil {
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			return nil // a pipe cannot be read twice
		}
	}

	lost, err := s.findLost(path, o)
	if err != nil {
		return err
	}

	onlyWarns := o.Lenient || o.Part
	for _, rr := range lost {
		source := s[rr.Name.Lower()]
		e := &Error{File: rr.File, Line: rr.Line, Column: rr.Column, What: source.conflictWith(&rr)}
		isWarning := onlyWarns || source.isCommented
		switch {
		case !isWarning && (o.onError == nil || !o.onError(e)):
			return e
		case isWarning && o.Warn != nil:
			o.Warn(Warning{File: e.File, Line: e.Line, Column: e.Column, What: e.What})
		}
	}
	return nil
}

// findLost returns the addresses of a file that the sources of their names would not generate.
func (s addressSources) findLost(path string, o Options) (lost []RR, err error) {
	atTarget := map[record.Name]map[string]bool{} // the rdata of its addresses
	for _, source := range s {
		atTarget[source.target()] = map[string]bool{}
	}

	// The first pass has already reported all warnings and errors.
	o.Warn = nil
	if o.onError != nil {
		o.onError = func(*Error) bool { return true }
	}
	_, err = readFile(path, o, func(rr RR) error {
		owner := rr.Name.Lower()
		switch source := s[owner]; {
		case !rr.Type.Address():
		case source != nil && !source.mayHaveGenerated(&rr):
			lost = append(lost, rr)
		case atTarget[owner] != nil:
			atTarget[owner][string(rr.Data)] = true
		}
		return nil
	})

	isAtTarget := func(rr RR) bool { return atTarget[s[rr.Name.Lower()].target()][string(rr.Data)] }
	return slices.DeleteFunc(lost, isAtTarget), err
}

// target returns the target of an ALIAS in lower case, or "" for a POOL.
func (s *addressSource) target() record.Name {
	if s.Type != record.TypeAlias {
		return ""
	}
	return record.Name(s.Data).Lower()
}

// conflictWith describes the conflict of a POOL or an ALIAS with an address at the same name.
func (rr *RR) conflictWith(address *RR) string {
	return fmt.Sprintf("the %s of %s%s generates all A and AAAA records of its name, so this %s would be lost; "+
		"remove one of the two",
		TypeString(rr.Type), rr.Name, inLine(rr.Line), TypeString(address.Type))
}
