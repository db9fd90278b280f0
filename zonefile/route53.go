package zonefile

import (
	"bytes"
	"fmt"
)

// routingComment starts the comment in which cli53 exports the routing policy of a record of Route 53.
// As plain records, all alternatives would be served at once, including standby addresses.
var routingComment = []byte("AWS routing=")

// routingPolicies counts the records with such a comment.
type routingPolicies struct {
	count int
	first Warning // the position of the first one
}

// detect looks for a routing policy in the comments of a record.
func (p *routingPolicies) detect(src *source) {
	for i := range src.scanner.comments {
		comment := &src.scanner.comments[i].at
		if !bytes.HasPrefix(bytes.TrimLeft(comment.text, "; \t"), routingComment) {
			continue
		}

		if p.count == 0 {
			p.first = Warning{File: src.name, Line: comment.line, Column: comment.column}
		}
		p.count++
	}
}

// checkRoutingPolicies refuses a file with routing policies. With Options.Lenient, it only warns.
func (r *masterReader) checkRoutingPolicies() *Error {
	if r.routing.count == 0 {
		return nil
	}

	warning := r.routing.first
	warning.What = fmt.Sprintf("the file has records with a routing policy of Route 53 (%d in all): all clients would get all of them, "+
		"also standby addresses; replace them with pools (POOL) or views, or delete their comments to serve them as they are",
		r.routing.count)
	if r.opts.Lenient {
		r.report(warning)
		return nil
	}
	return &Error{File: warning.File, Line: warning.Line, Column: warning.Column, What: warning.What, Err: errMisleading}
}
