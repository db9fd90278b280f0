package zonefile

import (
	"fmt"
	"os"

	"github.com/eider-dns/eider/store/record"
)

// A POOL or an ALIAS generates all addresses of its name. Other addresses at the name would be lost
// when a file is loaded. In files written by Eider, the POOL or ALIAS follows ;$ and the generated
// addresses are next to it.

// addressSources maps lower-case owners to the POOL and ALIAS records of a file, except those after
// ;$.
type addressSources map[record.Name]*RR

func (s *addressSources) add(rr *RR) {
	if *s == nil {
		*s = addressSources{}
	}
	found := *rr
	(*s)[rr.Owner.Lower()] = &found
}

// check reads a file again and rejects addresses next to a POOL or an ALIAS. In lenient mode it
// only warns about them.
func (s addressSources) check(path string, o Options) error {
	if o.Content == nil {
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			return nil // a pipe cannot be read twice
		}
	}
	warn, onError := o.Warn, o.onError
	o.Warn, o.onError = nil, nil
	_, err := readFile(path, o, func(rr RR) error {
		source := s[rr.Owner.Lower()]
		if source == nil || !rr.Type.Address() {
			return nil
		}
		e := &Error{File: rr.File, Line: rr.Line, Column: rr.Column, What: source.conflictWith(&rr)}
		switch {
		case !o.Lenient && (onError == nil || !onError(e)):
			return e
		case o.Lenient && warn != nil:
			warn(Warning{File: e.File, Line: e.Line, Column: e.Column, What: e.What})
		}
		return nil
	})
	return err
}

// conflictWith describes the conflict of a POOL or an ALIAS with an address at the same name.
func (rr *RR) conflictWith(address *RR) string {
	return fmt.Sprintf("the %s of %s%s generates all A and AAAA records of its name, so this %s would be lost; "+
		"remove one of the two",
		TypeString(rr.Type), rr.Owner, inLine(rr.Line), TypeString(address.Type))
}
