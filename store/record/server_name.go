package record

import (
	"bytes"
	"strings"
)

// Servers with several sites reject TLS connections without a server name. An HTTPS check without
// name= therefore uses the owner name of its POOL. The name is added before the record is proposed,
// so the state machine does not depend on it.

// WithServerName returns the rdata to store for a record written by a user. An HTTPS check in a
// POOL, or in the POOL of a VIEW, gets the owner as its server name if it has none. Owners that are
// not valid host names, such as wildcards, are not added.
func WithServerName(owner Name, t Type, data []byte) []byte {
	return editCheck(t, data, func(c *Check) {
		if c.Kind == CheckHTTPS && c.Name == "" {
			_ = c.parseOption("name", owner.String()) // on error the check is unchanged
		}
	})
}

// StoredForms returns the rdata that may be stored for a record written by a user, since releases
// up to 0.3.0 did not add a server name.
func StoredForms(owner Name, t Type, data []byte) [][]byte {
	named := WithServerName(owner, t, data)
	bare := editCheck(t, data, func(c *Check) {
		if c.Kind == CheckHTTPS && c.Name == strings.TrimSuffix(owner.Lower().String(), ".") {
			c.Name = ""
		}
	})
	if bytes.Equal(named, bare) {
		return [][]byte{named}
	}
	return [][]byte{named, bare}
}

// editCheck returns the rdata of a POOL, or of a VIEW with a POOL, after applying edit to its
// check. It returns other rdata unchanged.
func editCheck(t Type, data []byte, edit func(*Check)) []byte {
	switch t {
	case TypeView:
		if v, ok := SplitInView(data); ok && v.Type == TypePool {
			v.RData = editCheck(v.Type, v.RData, edit)
			return v.RDataOf()
		}
	case TypePool:
		if p, err := ParsePool(string(data)); err == nil && p.Check.Kind != "" {
			edit(&p.Check)
			return []byte(p.String())
		}
	}
	return data
}
