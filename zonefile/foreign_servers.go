package zonefile

import (
	"fmt"

	"github.com/eider-dns/eider/store/record"
)

// Windows DNS writes the addresses of name servers into a zone file, even if their names belong to
// another zone. These addresses are skipped with a warning, as in BIND. Any other record outside the
// zone is an error, since its name is probably mistyped.

// maxForeignServers is the maximum number of names, and of addresses, in foreignServers.
const maxForeignServers = 10_000

// foreignServers collects the name servers of a file that are outside its zone.
type foreignServers struct {
	names     map[record.Name]bool // in lower case
	undecided []foreignAddress     // their NS record may still follow
}

// foreignAddress is an A or AAAA record outside the zone.
type foreignAddress struct {
	owner record.Name
	err   *Error // applies unless the owner is a name server
}

// addServer notes the target of an NS record. apex is empty before the SOA record.
func (f *foreignServers) addServer(apex, server record.Name) {
	if len(f.names) == maxForeignServers || (apex != "" && server.In(apex)) {
		return
	}
	if f.names == nil {
		f.names = map[record.Name]bool{}
	}
	f.names[server.Lower()] = true
}

// skipForeignAddress reports whether a record outside the zone is, or may be, the address of a name
// server. In the second case, err is postponed until settleForeignAddresses.
func (r *masterReader) skipForeignAddress(rr *RR, err *Error) bool {
	if !rr.Type.Address() {
		return false
	}

	err.File = rr.File
	address := foreignAddress{rr.Name, err}
	if r.foreign.names[rr.Name.Lower()] {
		r.warnAboutForeignAddress(address)
		return true
	}

	isSkippedAnyway := r.opts.Lenient || r.opts.Unread != nil
	if isSkippedAnyway || len(r.foreign.undecided) == maxForeignServers {
		return false
	}
	r.foreign.undecided = append(r.foreign.undecided, address)
	return true
}

// settleForeignAddresses reports the undecided addresses at the end of the file.
func (r *masterReader) settleForeignAddresses(src *source) error {
	for _, address := range r.foreign.undecided {
		if r.foreign.names[address.owner.Lower()] {
			r.warnAboutForeignAddress(address)
		} else if !r.continuesAfter(src, address.err) {
			return address.err
		}
	}
	return nil
}

func (r *masterReader) warnAboutForeignAddress(address foreignAddress) {
	what := fmt.Sprintf("the address of the name server %s is skipped, since it is outside the zone %s", address.owner, r.zone.apex)
	r.report(Warning{File: address.err.File, Line: address.err.Line, Column: address.err.Column, What: what})
}
