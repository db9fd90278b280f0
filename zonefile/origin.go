package zonefile

import "github.com/eider-dns/eider/store/record"

// parseOrigin parses the origin of $ORIGIN or $INCLUDE. Before the SOA, a relative name that ends in
// Options.Origin only lacks its final dot, as in exports of Azure. So do later ones in such a file.
func (r *masterReader) parseOrigin(src *source, t token) (record.Name, *Error) {
	const what = "the name of an origin"
	completed, err := appendName(nil, t, r.origin, false, what)
	if err != nil {
		return "", err
	}
	written, _ := appendName(nil, t, record.Root, false, what) // valid, since it is no longer
	name, absolute, given := record.Name(completed), record.Name(written), r.opts.Origin
	beforeSOA := r.zone.apex == ""
	switch {
	case name == absolute, name == r.origin, given == "", given == record.Root:
	case absolute.In(given) && (beforeSOA || r.omitsDots):
		r.omitsDots = true
		r.warn(src, t, "the origin %s has no final dot; it is read as %s instead of %s", t, absolute, name)
		return absolute, nil
	case beforeSOA && !r.opts.Part && r.origin == given && absolute.Labels() > 1:
		r.warn(src, t, "the origin %s has no final dot, so it is %s; if the zone is %s, add the dot", t, name, absolute)
	}
	return name, nil
}
