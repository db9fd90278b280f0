package powerdns

import (
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// The same record data has several text forms: a TXT record with one string or several, `ü` or
// `\195\188`, `;` or `\;`. Clients that compare texts would update such a record on each run.
// Therefore the text from the client is stored with the RRset, as a comment of a reserved account.

// originalTextAccount is the reserved account.
const originalTextAccount = "\x00as sent"

// originalText returns a comment that stores the client's text of a record. differs is false if
// formatContent returns an equivalent text, so that it need not be stored.
func originalText(t record.Type, data []byte, text string) (c record.Comment, differs bool) {
	c = record.Comment{Time: 1, Account: originalTextAccount, Text: formatContent(t, data)}
	isAlwaysReformatted := t == record.TypeA || t == record.TypeAAAA || t == record.TypeSOA
	if isAlwaysReformatted || strings.EqualFold(text, c.Text) {
		return c, false
	}
	c.Text = text
	return c, true
}

// sortAsSent sorts records in the order in which the client sent them. PowerDNS-Admin shows the
// first comment of an RRset next to its first record.
func sortAsSent(records []recordContent, originals []record.Comment) {
	position := make(map[string]int, len(originals))
	for i, c := range originals {
		position[c.Text] = i - len(originals) // records without an original text come last
	}
	slices.SortStableFunc(records, func(a, b recordContent) int { return position[a.Content] - position[b.Content] })
}

// SplitComments separates the visible comments from those that store original texts. If there are no
// original texts, visible is the slice comments itself.
func SplitComments(comments []record.Comment) (visible, originals []record.Comment) {
	first := slices.IndexFunc(comments, func(c record.Comment) bool { return c.Account == originalTextAccount })
	if first < 0 {
		return comments, nil
	}

	visible = slices.Clone(comments[:first])
	for _, c := range comments[first:] {
		if c.Account == originalTextAccount {
			originals = append(originals, c)
		} else {
			visible = append(visible, c)
		}
	}
	return visible, originals
}

// newContentFormatter returns a function that formats the data of an RRset in the client's text
// form.
func newContentFormatter(owner record.Name, t record.Type, originals []record.Comment) func(data []byte) string {
	if len(originals) == 0 {
		return func(data []byte) string { return formatContent(t, data) }
	}

	texts := make(map[string]string, len(originals))
	for _, c := range originals {
		if data, err := parseContent(t, c.Text); err == nil {
			for _, form := range record.StoredForms(owner, t, data) {
				texts[string(form)] = c.Text
			}
		}
	}

	return func(data []byte) string {
		if text, ok := texts[string(data)]; ok {
			return text
		}
		return formatContent(t, data)
	}
}

// parseContent parses the data of a record. Like PowerDNS, it accepts line breaks in quoted
// strings.
func parseContent(t record.Type, text string) ([]byte, error) {
	if strings.ContainsAny(text, "\r\n") {
		text = escapeLineEnds(text)
	}
	return zonefile.ParseRData(t, text)
}

// escapeLineEnds replaces line breaks in quoted strings by escape sequences.
func escapeLineEnds(text string) string {
	var b strings.Builder
	quoted := false
	for i := 0; i < len(text); i++ {
		isEscapable := i+1 < len(text) && text[i+1] != '\n' && text[i+1] != '\r'
		switch c := text[i]; {
		case c == '\\' && isEscapable:
			b.WriteByte(c)
			i++
			b.WriteByte(text[i])
		case c == '\n' && quoted:
			b.WriteString(`\010`)
		case c == '\r' && quoted:
			b.WriteString(`\013`)
		default:
			quoted = quoted != (c == '"') // a quote toggles it
			b.WriteByte(c)
		}
	}
	return b.String()
}

// annotationReader reads the annotations of a zone, which are its comments and disabled records, for
// one request. A nil *annotationReader is valid, and means that not all nodes support annotations.
type annotationReader struct {
	state          store.Reader
	apex           record.Name
	copiedExisting bool // the change contains existing comments that were read from state

	planned map[rrsetKey]plannedComments // of the RRsets that earlier entries of the request change
}

// rrsetKey identifies an RRset by its name in lower case and its type.
type rrsetKey struct {
	owner record.Name
	t     record.Type
}

// plannedComments are the comments that an RRset has after some ops of a change.
type plannedComments struct {
	list []record.Comment
	op   *record.Op // sets them, and points into the ops passed to track; nil after a deletion
}

func newAnnotationReader(state store.Reader, apex record.Name) *annotationReader {
	return &annotationReader{state: endpoint.WithWriters(state), apex: apex, planned: map[rrsetKey]plannedComments{}}
}

// track records how the ops for one entry of a request change the comments of an RRset. It removes
// superseded comments from the op of an earlier entry, since a change with many entries for one
// RRset would otherwise grow quadratically.
//
// In an OpAnnotate, Data[0] holds the encoded comments. If it is empty, the op keeps the current ones.
func (r *annotationReader) track(key rrsetKey, ops []record.Op) {
	if r == nil {
		return
	}

	for i := range ops {
		op := &ops[i]
		if op.Kind == record.OpRemoveRRset {
			r.planned[key] = plannedComments{}
		}
		if op.Kind != record.OpAnnotate || len(op.Data[0]) == 0 || len(op.Data[0]) > record.MaxAnnotation {
			continue // it keeps the comments, or will be refused
		}

		if earlier := r.planned[key].op; earlier != nil {
			earlier.Data[0] = []byte{}
		}
		list, _ := record.DecodeComments(op.Data[0]) // was just encoded
		r.planned[key] = plannedComments{list, op}
	}
}

// commentsAfter returns all comments of an RRset after a change: those in the request, or the
// existing ones if comments is nil, followed by the original texts of its records. The original
// texts are omitted if the encoded comments would exceed record.MaxAnnotation.
func (r *annotationReader) commentsAfter(
	op *record.Op, changeType string, set *rrset, comments, originals []record.Comment, disabled [][]byte,
) []record.Comment {
	deletesRRset := set.Records != nil && len(set.Records) == 0
	if r == nil || changeType == "PRUNE" || deletesRRset {
		return comments
	}

	annotation := r.state.AnnotationOf(r.apex, op.Name, op.Type)
	if planned, ok := r.planned[rrsetKey{op.Name.Lower(), op.Type}]; ok {
		annotation.Comments = planned.list
	}

	existing, oldOriginals := SplitComments(annotation.Comments)
	keepsRecords := changeType == "EXTEND" || set.Records == nil
	if keepsRecords {
		originals = append(oldOriginals, originals...)
	}
	if len(oldOriginals) == 0 && len(originals) == 0 {
		return comments
	}

	result := comments
	if comments == nil {
		result = append([]record.Comment{}, existing...)
	}
	r.copiedExisting = r.copiedExisting || comments == nil || keepsRecords

	updated := record.Annotation{
		Comments: append(slices.Clone(result), originals...),
		Disabled: append(slices.Clone(annotation.Disabled), disabled...),
	}
	if b, err := updated.Append(nil); err != nil || len(b) > record.MaxAnnotation {
		return result
	}
	return updated.Comments
}

// ttlOf returns the TTL of an RRset, whether it is served or disabled, or that of op if it does not
// exist.
func (r *annotationReader) ttlOf(op *record.Op) uint32 {
	if r == nil {
		return op.TTL
	}

	// At a delegation, the closest zone is the child, whose RRset has a TTL of its own.
	if zone, exists := record.ZoneAt(r.state, r.apex); exists {
		if set := operator.ReadRRset(r.state, zone, op.Name, op.Type); len(set.Data) > 0 {
			return set.TTL
		}
	}
	if annotation := r.state.AnnotationOf(r.apex, op.Name, op.Type); len(annotation.Disabled) > 0 {
		return annotation.TTL
	}
	return op.TTL
}

// parseComments returns the comments of a request, or nil if it does not contain the member.
func parseComments(set *rrset) (list []record.Comment, err error) {
	if set.Comments == nil {
		return nil, nil
	}

	list = make([]record.Comment, 0, len(set.Comments))
	for _, c := range set.Comments {
		if c.Account == originalTextAccount {
			return nil, endpoint.Invalidf("RRset %s IN %s: invalid comment account %q", set.Name, set.Type, c.Account)
		}
		list = append(list, record.Comment{Time: c.ModifiedAt.n, Account: c.Account, Text: c.Content})
	}
	return list, nil
}

// hasNoVisibleAnnotation reports whether an RRset has neither visible comments nor disabled records.
func hasNoVisibleAnnotation(n *record.Annotation) bool {
	visible, _ := SplitComments(n.Comments)
	return len(visible) == 0 && len(n.Disabled) == 0
}
