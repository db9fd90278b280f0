package wire

import "github.com/eider-dns/eider/store/record"

// nameRules covers the types that point to other names.
var nameRules = map[record.Type]rule{
	2:   {"NS", "RFC 1035 section 3.3.11", []step{name("a name server")}},
	3:   {"MD", "RFC 1035 section 3.3.4", []step{name("a host")}},
	4:   {"MF", "RFC 1035 section 3.3.5", []step{name("a host")}},
	5:   {"CNAME", "RFC 1035 section 3.3.1", []step{name("the canonical name")}},
	6:   {"SOA", "RFC 1035 section 3.3.13", []step{name("the primary"), name("the mailbox"), fixed(20, "numbers")}},
	7:   {"MB", "RFC 1035 section 3.3.3", []step{name("a host")}},
	8:   {"MG", "RFC 1035 section 3.3.6", []step{name("a mailbox")}},
	9:   {"MR", "RFC 1035 section 3.3.8", []step{name("a mailbox")}},
	12:  {"PTR", "RFC 1035 section 3.3.12", []step{name("the target")}},
	14:  {"MINFO", "RFC 1035 section 3.3.7", []step{name("a mailbox"), name("a mailbox for errors")}},
	15:  {"MX", "RFC 1035 section 3.3.9", []step{preference, name("the exchange")}},
	17:  {"RP", "RFC 1183 section 2.2", []step{name("a mailbox"), name("a TXT record")}},
	18:  {"AFSDB", "RFC 1183 section 1", []step{fixed(2, "a subtype"), name("a host")}},
	21:  {"RT", "RFC 1183 section 3.3", []step{preference, name("a host")}},
	23:  {"NSAP-PTR", "RFC 1706 section 6", []step{name("an owner")}},
	26:  {"PX", "RFC 2163 section 4", []step{preference, name("an RFC 822 name"), name("an X.400 name")}},
	33:  {"SRV", "RFC 2782", []step{fixed(6, "a priority, a weight and a port"), name("the target")}},
	36:  {"KX", "RFC 2230 section 3.1", []step{preference, name("the exchanger")}},
	39:  {"DNAME", "RFC 6672 section 2.1", []step{name("the target")}},
	58:  {"TALINK", "draft-wijngaards-dnsop-trust-history-02 section 4", []step{name("the previous name"), name("the next name")}},
	66:  {"DSYNC", "RFC 9859 section 2.1", []step{fixed(5, "a type, a scheme and a port"), name("the target")}},
	107: {"LP", "RFC 6742 section 2.4", []step{preference, name("the target")}},
}
