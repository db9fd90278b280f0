package nsd

import (
	"cmp"
	"strings"
)

// addListeners records the `ip-address` attributes. The default is all addresses.
func (r *reader) addListeners() {
	port := ""
	var hosts []string
	for i := range r.sections {
		s := &r.sections[i]
		if s.kind != "server" {
			continue
		}
		port = cmp.Or(s.first("port"), port)
		for _, a := range s.attrs {
			if a.name == "ip-address" || a.name == "interface" {
				hosts = append(hosts, a.value(0))
			}
		}
	}
	if hosts == nil {
		r.plan.AddListener("", port)
	}
	for _, h := range hosts {
		host, ownPort, _ := strings.Cut(h, "@")
		r.plan.AddListener(host, cmp.Or(ownPort, port))
	}
}
