package knot

import "strings"

// addListeners records the `listen` addresses. Knot has no default.
func (r *reader) addListeners() {
	for _, s := range r.items["server"] {
		for _, l := range s.all("listen") {
			host, port, _ := strings.Cut(l, "@")
			r.plan.AddListener(host, port)
		}
	}
}
