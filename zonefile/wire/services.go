package wire

import "github.com/eider-dns/eider/store/record"

// serviceRules covers the types for service discovery and certificate issuance.
var serviceRules = map[record.Type]rule{
	35: {"NAPTR", "RFC 3403 section 4.1", []step{
		fixed(4, "an order and a preference"), text("flags", nil), text("services", nil), naptrRegexp, name("the replacement"),
	}},
	64:  {"SVCB", "RFC 9460 section 2.2", []step{serviceBinding}},
	65:  {"HTTPS", "RFC 9460 section 2.2", []step{serviceBinding}},
	256: {"URI", "RFC 7553 section 4.4", []step{fixed(4, "a priority and a weight"), remainder(1, "a target")}},
	257: {"CAA", "RFC 8659 section 4.1", []step{
		fixed(1, "flags"), text("a tag of letters and digits", isAlphanumeric), remainder(0, "a value"),
	}},
}
