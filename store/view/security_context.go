package view

import (
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// SecurityContext returns the context with a key name, which may have expired. It is valid while the
// View is open.
func (v *View) SecurityContext(name record.Name) (c record.SecurityContext, exists bool) {
	val, _ := v.data.Get(layout.ContextKey(name))
	return record.DecodeSecurityContext(val)
}
