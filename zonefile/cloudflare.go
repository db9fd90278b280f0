package zonefile

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// An export of Cloudflare is a zone file with two conventions of its own: the TTL 1 means "automatic",
// and the apex may have a CNAME, which Cloudflare replaces by the addresses of its target.

const (
	// CodeCloudflare is the Code of the warning about an export of Cloudflare that needs a conversion.
	CodeCloudflare = "cloudflare_export"

	// automaticTTL is the TTL of an export that means "automatic".
	automaticTTL = 1
	// cloudflareTTL is the TTL in seconds with which Cloudflare serves such records.
	cloudflareTTL = 300

	// cloudflareTags starts the comment with the metadata of a record.
	cloudflareTags = "cf_tags="
	// proxiedTag marks a record for which Cloudflare serves the addresses of its proxy.
	proxiedTag = "cf-proxied:true"
	// cloudflareDomain is the end of the names in its SOA record, in wire format.
	cloudflareDomain = "\x0acloudflare\x03com\x00"
)

// cloudflareExport collects the signs of such an export, and the records that need a conversion.
type cloudflareExport struct {
	isDetected    bool
	automaticTTLs int
	hasApexCNAME  bool
	first         Warning // the position of the first of these records

	proxied      int     // number of records with proxiedTag
	firstProxied Warning // the position of the first one
}

// applyCloudflareConventions converts the TTL and the type of a record if Options.Cloudflare is set.
// Otherwise it counts the records that this would change.
func (r *masterReader) applyCloudflareConventions(src *source, first token, h *header) {
	hasAutomaticTTL := h.hasTTL && h.ttl == automaticTTL
	isApexCNAME := h.typ == record.TypeCNAME && r.owner.Equal(cmp.Or(r.zone.apex, r.opts.Origin))
	if !hasAutomaticTTL && !isApexCNAME {
		return
	}

	if r.opts.Cloudflare {
		if hasAutomaticTTL {
			h.ttl = cloudflareTTL
		}
		if isApexCNAME {
			h.typ = record.TypeAlias
		}
		return
	}

	export := &r.cloudflare
	if export.first.Line == 0 {
		export.first = Warning{File: src.name, Line: first.line, Column: first.column}
	}
	if hasAutomaticTTL {
		export.automaticTTLs++
	}
	export.hasApexCNAME = export.hasApexCNAME || isApexCNAME
}

// detect looks for a sign of the export in a record and its comments, and counts proxied records.
func (e *cloudflareExport) detect(src *source, t record.Type, data []byte) {
	if t == record.TypeSOA && bytes.Contains(data, []byte(cloudflareDomain)) {
		e.isDetected = true
	}

	for i := range src.scanner.comments {
		comment := &src.scanner.comments[i].at
		_, tags, hasTags := bytes.Cut(comment.text, []byte(cloudflareTags))
		e.isDetected = e.isDetected || hasTags
		if !bytes.Contains(tags, []byte(proxiedTag)) {
			continue
		}

		if e.proxied == 0 {
			e.firstProxied = Warning{File: src.name, Line: comment.line, Column: comment.column}
		}
		e.proxied++
	}
}

// warnAboutProxied reports the proxied records, once for the whole file. No conversion resolves this.
func (r *masterReader) warnAboutProxied() {
	if r.cloudflare.proxied == 0 {
		return
	}

	warning := r.cloudflare.firstProxied
	warning.What = fmt.Sprintf("the file has records that Cloudflare proxies (%d in all): their hidden addresses become public, "+
		"and clients connect to them directly; tunnels and placeholders such as 100:: stop working", r.cloudflare.proxied)
	r.report(warning)
}

// warnAboutCloudflare reports the records that need a conversion, once for the whole file.
func (r *masterReader) warnAboutCloudflare() {
	export := &r.cloudflare
	if !export.isDetected || export.first.Line == 0 {
		return
	}

	var problems []string
	if export.automaticTTLs > 0 {
		problems = append(problems, fmt.Sprintf(`its TTL of 1 means "automatic", but here it means one second, `+
			"so resolvers would not cache these records (%d in all); replace it by %d", export.automaticTTLs, cloudflareTTL))
	}
	if export.hasApexCNAME {
		problems = append(problems, "its CNAME at the apex must become an ALIAS record")
	}

	warning := export.first
	warning.Code = CodeCloudflare
	warning.What = "the file is an export of Cloudflare: " + strings.Join(problems, "; ")
	r.report(warning)
}
