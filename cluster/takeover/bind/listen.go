package bind

import (
	"cmp"
	"strings"
)

// addListeners records the addresses for unencrypted DNS in all listen-on statements. The default
// is all addresses.
func (r *reader) addListeners(all []statement) {
	port, hasListenOn := "", false
	var addrs [][2]string
	for i := range all {
		if all[i].name() != "options" {
			continue
		}
		for _, s := range all[i].block() {
			switch s.name() {
			case "port":
				port = s.text(1)
			case "listen-on", "listen-on-v6":
				hasListenOn = hasListenOn || s.name() == "listen-on"
				ownPort, plain := "", true
				for k := 1; k < len(s.words) && !s.words[k].braces; k++ {
					switch strings.ToLower(s.text(k)) {
					case "port":
						ownPort = s.text(k + 1)
					case "tls", "http", "proxy":
						plain = false
					}
				}
				for _, element := range s.block() {
					host := element.text(0)
					if host == "none" || !plain {
						continue
					}
					if host == "any" || host == "localhost" || host == "localnets" {
						host = map[string]string{"listen-on": "0.0.0.0", "listen-on-v6": "::"}[s.name()]
					}
					addrs = append(addrs, [2]string{host, ownPort})
				}
			}
		}
	}
	if !hasListenOn {
		r.plan.AddListener("", port)
	}
	for _, a := range addrs {
		r.plan.AddListener(a[0], cmp.Or(a[1], port))
	}
}
