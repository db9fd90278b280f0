package diff

import (
	"slices"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
)

// Rules are tried in order. A test checks that README.md lists them.
var Rules = []Rule{
	{
		Name: "ANY: different subset of RRsets",
		Why:  "RFC 8482 section 4.1: ANY may be answered with one RRset or a subset of those at the name; likewise RRSIG",
		Match: func(c *Case, parts []Part) bool {
			if !c.isMetaQuery() || !only(parts, InAnswer, Truncated) {
				return false
			}
			peerAnswers := c.Theirs.Flags&TC != 0 || len(c.Theirs.Sections[Answer]) > 0
			return len(c.Ours.Sections[Answer]) > 0 && peerAnswers && c.hasCompleteRRsets()
		},
	},
	{
		Name: "alias loop",
		Why: "RFC 1034 section 3.6.2 requires loops to be signaled but does not say how; " +
			"RFC 6672 section 2.2: a DNAME into its own subtree grows names until they are too long",
		Match: func(c *Case, _ []Part) bool { return (c.Ours.Loop() || c.Theirs.Loop()) && c.samePath() },
	},
	{
		Name:  "long alias chain",
		Why:   "RFC 1034 section 5.3.3 (bound the amount of work) leaves the number of aliases to the server; BIND follows 11, Eider 16",
		Match: func(c *Case, _ []Part) bool { return len(c.Ours.Aliases()) >= 10 && c.samePath() },
	},
	{
		Name:  "alias into another zone",
		Why:   "RFC 1034 section 4.3.2 step 3a restarts at step 1, which searches all zones; Knot stays in the first zone",
		Match: func(c *Case, _ []Part) bool { return c.aliasCrossesZones() },
	},
	{
		Name: "ANY below a DNAME",
		Why:  "RFC 1034 section 3.6.2: a CNAME that matches QTYPE is not followed, and ANY matches; NSD and Knot follow it",
		Match: func(c *Case, parts []Part) bool {
			return c.Type == dns.TypeANY && c.Ours.Has(Answer, dns.TypeDNAME) && c.samePath()
		},
	},
	{
		Name:  "DS of an undelegated child zone",
		Why:   "RFC 4035 section 3.1.4.1: the parent answers; RFC 8020 section 2: NXDOMAIN would deny the hosted child zone",
		Match: func(c *Case, _ []Part) bool { return c.Type == dns.TypeDS && c.isUndelegatedApex() },
	},
	{
		Name: "wildcard that is an empty non-terminal",
		Why:  "RFC 4592 section 4.9: NODATA; NSD returns NXDOMAIN, Knot omits part of the denial (RFC 5155 section 7.2.5)",
		Match: func(c *Case, _ []Part) bool {
			return c.Ours.OnlyAliases() && c.hasEmptyWildcard()
		},
	},
	{
		Name: "name starting with * that matches another wildcard",
		Why: "RFC 4592 section 2.1.3: it is an ordinary nonexistent name and needs the full denial (RFC 4035 section 3.1.3.3, " +
			"RFC 5155 sections 7.2.5 and 7.2.6); Knot and NSD omit some or all of it",
		Match: func(c *Case, parts []Part) bool {
			if slices.Contains(parts, InGlue) { // the wildcard's alias leads to a delegation
				differsInSynthesizedGlue := only(parts, InAuth, InGlue) && c.hasSynthesizedGlue()
				return differsInSynthesizedGlue && c.hasStarLabel() && c.isSectionSubset(Authority)
			}
			return c.differsOnlyIn(parts, InAuth) && c.hasStarLabel() && c.isSectionSubset(Authority)
		},
	},
	{
		Name: "names of another hosted zone are visible",
		Why: "RFC 1034 section 4.3.2 step 3 searches only the zone found in step 2; " +
			"NSD keeps all zones in one tree, so names of a parent or child zone exist too",
		Match: func(c *Case, _ []Part) bool { return c.Peer == "nsd" && c.overlapsOtherZone() },
	},
	{
		Name: "zero byte in a label",
		Why: "RFC 2181 section 11: labels may contain any byte; " +
			"Knot uses zero as its label separator and confuses such names, NSD picks the wrong preceding NSEC",
		Match: func(c *Case, parts []Part) bool {
			isAffected := c.Peer == "knot" || (c.Peer == "nsd" && only(parts, InAuth, Truncated))
			return isAffected && c.hasZeroBytes()
		},
	},
	{
		Name: "denial for a DNAME target",
		Why:  "RFC 4035 sections 3.1.3.2 and 3.1.3.3: the denial covers the last name in the chain; NSD omits it or covers another name",
		Match: func(c *Case, parts []Part) bool {
			hasSignedDNAME := c.DO && c.Ours.Has(Answer, dns.TypeDNAME)
			return c.Peer == "nsd" && hasSignedDNAME && c.differsOnlyIn(parts, InAuth)
		},
	},
	{
		Name: "NSEC, NSEC3 or RRSIG query for an alias",
		Why: "RFC 1034 section 3.6.2: only an existing type takes precedence over the CNAME, which NSEC3 never is; " +
			"RFC 4035 section 2.5: NSEC and RRSIG coexist with it; NSD follows the CNAME for these but not for NSEC3",
		Match: func(c *Case, _ []Part) bool {
			isSigningType := c.Type == dns.TypeNSEC || c.Type == dns.TypeNSEC3 || c.Type == dns.TypeRRSIG
			return c.Peer == "nsd" && isSigningType && len(c.Ours.Aliases())+len(c.Theirs.Aliases()) > 0
		},
	},
	{
		Name: "NSEC query at a zone cut",
		Why:  "RFC 1034 section 4.3.2 step 3b requires a referral, and RFC 4035 section 3.1.4.1 exempts only DS; BIND also exempts NSEC",
		Match: func(c *Case, _ []Part) bool {
			_, referral := c.Ours.Referral()
			peerAnswersNSEC := c.Type == dns.TypeNSEC && c.Theirs.Has(Answer, dns.TypeNSEC)
			return c.Peer == "bind" && referral && peerAnswersNSEC
		},
	},
	{
		Name:  "glue synthesized from a wildcard",
		Why:   "RFC 1034 section 4.3.2 step 3b uses existing glue, and wildcards apply only in step 3c; NSD and Knot synthesize glue",
		Match: func(c *Case, parts []Part) bool { return only(parts, InGlue, Truncated) && c.hasSynthesizedGlue() },
	},
	{
		Name: "empty non-terminal without NSEC3 because of opt-out",
		Why: "RFC 5155 sections 7.1 and 7.2.1: the denial starts at the closest provable encloser; " +
			"NSD omits that record, Knot the entire denial and AA",
		Match: func(c *Case, parts []Part) bool {
			return c.DO && only(parts, InAuth, Flags, Truncated) && c.hasOptOutAncestor()
		},
	},
	{
		Name:  "wildcard that owns NS",
		Why:   "RFC 4592 section 4.2: undefined; Eider treats it as data of the synthesized name, not as a zone cut",
		Match: func(c *Case, _ []Part) bool { return c.hasWildcardOfType(dns.TypeNS) },
	},
	{
		Name:  "wildcard that owns a DNAME",
		Why:   "RFC 6672 section 3.3: undefined and SHOULD NOT be used; RFC 4592 section 4.4: it redirects no names",
		Match: func(c *Case, _ []Part) bool { return c.hasWildcardOfType(dns.TypeDNAME) },
	},
	{
		Name: "in-domain glue omitted",
		Why:  "RFC 9471 section 3.1: a referral contains all in-domain glue or sets TC; NSD and BIND omit some without TC",
		Match: func(c *Case, parts []Part) bool {
			mayOmitGlue := c.Peer == "nsd" || c.Peer == "bind"
			isDisplaced := c.Peer == "nsd" && c.addsOnlySynthesizedGlue() // by synthesized glue, in a full response
			return mayOmitGlue && only(parts, InGlue) && (subset(c.Theirs.Glue(), c.Ours.Glue()) || isDisplaced)
		},
	},
	{
		Name: "NSEC query that matches a wildcard",
		Why:  "RFC 4035 section 3.1.3.3: a wildcard answer includes the NSEC that denies the name; Knot omits it if it is also the answer",
		Match: func(c *Case, parts []Part) bool {
			if c.Peer != "knot" || c.Type != dns.TypeNSEC || !c.DO {
				return false
			}
			return only(parts, InAuth) &&
				subset(reply.Multiset(c.Theirs.Sections[Authority]), reply.Multiset(c.Ours.Sections[Authority]))
		},
	},
	{
		Name: "DNAME query below that DNAME",
		Why:  "RFC 2181 section 5: an RRset contains no duplicates; Knot repeats the DNAME as the answer",
		Match: func(c *Case, parts []Part) bool {
			if c.Peer != "knot" || c.Type != dns.TypeDNAME || !only(parts, InAnswer) {
				return false
			}
			return slices.Equal(slices.Compact(reply.Multiset(c.Theirs.Sections[Answer])), reply.Multiset(c.Ours.Sections[Answer]))
		},
	},
	{
		Name: "name too long after DNAME substitution",
		Why:  "RFC 6672 section 2.2: YXDOMAIN ends the lookup; Knot sometimes returns NXDOMAIN, or adds the target's records or an SOA",
		Match: func(c *Case, parts []Part) bool {
			isTooLong := c.Ours.Rcode == dns.RcodeYXDomain && c.Ours.Has(Answer, dns.TypeDNAME)
			if c.Peer != "knot" || !isTooLong {
				return false
			}
			return c.Theirs.Rcode == dns.RcodeNameError || only(parts, InAnswer, InAuth, InGlue)
		},
	},
	{
		Name: "NSEC3 of the next closer name omitted",
		Why: "RFC 5155 section 7.2.5: wildcard NODATA needs the closest encloser, the next closer name and the wildcard; " +
			"NSD sometimes omits the second",
		Match: func(c *Case, parts []Part) bool {
			if c.Peer != "nsd" || !c.DO || !only(parts, InAuth) {
				return false
			}
			isWildcardNoData := c.Ours.Has(Authority, dns.TypeNSEC3) && c.Ours.OnlyAliases() && c.hasWildcard()
			return isWildcardNoData &&
				subset(reply.Multiset(c.Theirs.Sections[Authority]), reply.Multiset(c.Ours.Sections[Authority]))
		},
	},
	{
		Name: "label that sorts before *",
		Why: "RFC 4034 section 6.1: smaller bytes sort before *; " +
			"NSD assumes that a wildcard is the first child and returns the wrong NSEC",
		Match: func(c *Case, parts []Part) bool {
			if c.Peer != "nsd" || !c.DO || !only(parts, InAuth) {
				return false
			}
			return c.Ours.Has(Authority, dns.TypeNSEC) && c.hasLabelBeforeStar()
		},
	},
}
