package validator

// Kind classifies the problems of an External zone. The values appear in JSON and never change.
type Kind string

// Kinds of problems.
const (
	KindUnsigned   Kind = "unsigned"
	KindSignature  Kind = "signature"
	KindTime       Kind = "time"
	KindAlgorithm  Kind = "algorithm"
	KindTTL        Kind = "ttl"
	KindDenial     Kind = "denial"
	KindOptOut     Kind = "opt-out"
	KindKeys       Kind = "keys"
	KindCDS        Kind = "cds"
	KindDS         Kind = "ds"
	KindInsecure   Kind = "insecure"
	KindUnused     Kind = "unused"
	KindUnverified Kind = "unverified"
	KindZONEMD     Kind = "zonemd" // reported by callers that verify the digest
)

var explanations = map[Kind]string{
	KindUnsigned: "If the parent zone has a DS record, resolvers reject all responses of an unsigned zone. " +
		"Check that the signer ran, and that this is its output.",
	KindSignature: "Resolvers reject an RRset without a valid signature from a published key, " +
		"and BIND also one with a wrong signature next to a valid one. " +
		"The records were changed after signing, or the signer used another key than the published one. Sign the zone again.",
	KindTime: "Resolvers reject signatures outside their validity period. " +
		"Check the clock of the signer and that it renews signatures, then sign the zone again.",
	KindAlgorithm: "Each algorithm of the DNSKEY RRset should sign each RRset (RFC 4035 section 2.2). " +
		"If the parent zone has a DS record for the algorithm, some resolvers insist on it.",
	KindTTL: "Resolvers cache an RRset at most for the original TTL in its signature. Sign the zone again after changing a TTL.",
	KindDenial: "NSEC or NSEC3 records prove that a name or type does not exist. With a wrong chain, " +
		"resolvers reject negative responses or deny names that exist. Sign the zone again after adding or removing records.",
	KindOptOut: "Resolvers treat names that an NSEC3 record with opt-out covers as insecure, and accept forged delegations there. " +
		"Signers use one flag for the whole chain, except while they rebuild it. Sign the zone again with a new chain.",
	KindKeys: "The chain of trust enters the zone at a key that signs the DNSKEY RRset, " +
		"and resolvers try only few keys with the same tag. Check the keys of the signer.",
	KindCDS: "A parent zone that follows CDS or CDNSKEY records would publish a DS record that makes the " +
		"zone bogus (RFC 7344 section 4.1). Correct or remove them.",
	KindDS: "Resolvers reject the whole zone unless a DS record of the parent zone matches a key that signs the DNSKEY RRset. " +
		"Keep the old key until the parent zone has the new DS record.",
	KindInsecure: "Resolvers treat the zone as unsigned until its parent zone has a DS record with an " +
		"algorithm and digest type that they support.",
	KindUnused: "Resolvers ignore these records, which only enlarge the zone and its responses.",
	KindZONEMD: "Servers that verify the ZONEMD record refuse a zone that does not match it (RFC 8976 section 4). " +
		"The digest also covers glue and delegations, which have no signatures. Sign the zone again after any change.",
	KindUnverified: "Eider cannot verify signatures of this key. It checks only their fields and validity periods.",
}

// Explanation returns the effect of such problems and how to fix them, as complete sentences.
func (k Kind) Explanation() string { return explanations[k] }
