package operator

import "strings"

// CallerKind is the kind of a caller's identity. Its value is the first word of Caller.Who, which the
// history and sessions store, so it must not change.
type CallerKind string

// The kinds of callers.
const (
	OtherCaller    CallerKind = "" // for example standard input, or a TSIG key
	TokenCaller    CallerKind = "token"
	OperatorCaller CallerKind = "operator" // with an operator certificate
	UserCaller     CallerKind = "person"   // a user who has signed in
	HostCaller     CallerKind = "user"     // an account of the host, at the admin socket
)

// Author returns Caller.Who for a caller of this kind.
func (k CallerKind) Author(name string) string {
	if k == OtherCaller {
		return name
	}
	return string(k) + " " + name
}

// ParseAuthor is the inverse of CallerKind.Author, for an author that was stored or that a node has sent.
func ParseAuthor(author string) (kind CallerKind, name string) {
	for _, kind := range [...]CallerKind{TokenCaller, OperatorCaller, UserCaller, HostCaller} {
		if name, ok := strings.CutPrefix(author, kind.Author("")); ok {
			return kind, name
		}
	}
	return OtherCaller, author
}
