package otherservers

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
)

// Each server is configured to keep its files in its directory, without remote control and without
// rate limits. Secondaries retry after one second.

// writeFile writes a file into the directory of the server.
func (s *Setup) writeFile(name string, b *strings.Builder) (string, error) {
	path := filepath.Join(s.Dir, name)
	return path, os.WriteFile(path, []byte(b.String()), 0o600)
}

// withAt converts host:port to host@port, the notation of NSD and Knot.
func withAt(addr string) string { return strings.Replace(addr, ":", "@", 1) }

func writeNSD(s *Setup) (string, error) {
	b := new(strings.Builder)
	verbosity := 2
	if s.Quiet {
		verbosity = 0
	}
	fmt.Fprintf(b, `server:
  port: %d
  ip-address: %s
  username: ""
  chroot: ""
  zonesdir: %[3]q
  database: ""
  pidfile: ""
  logfile: ""
  verbosity: %[4]d
  xfrdfile: "%[3]s/xfrd"
  xfrdir: %[3]q
  zonelistfile: "%[3]s/zonelist"
  xfrd-reload-timeout: 0
  rrl-ratelimit: 0
  rrl-whitelist-ratelimit: 0
%[5]sremote-control:
  control-enable: no
`, s.Port, s.Addr, s.Dir, verbosity, s.Options)
	for _, k := range s.Keys {
		fmt.Fprintf(b, "key:\n  name: %q\n  algorithm: hmac-sha256\n  secret: %q\n", k.Name, k.Secret)
	}
	b.WriteString(s.Config)
	for _, z := range s.Zones { // no %q for the apex, here and below: the server interprets its escapes
		fmt.Fprintf(b, "zone:\n  name: \"%s\"\n  zonefile: %q\n", z.Apex, z.File)
		key := z.Key
		if key == "" {
			key = "NOKEY"
		}
		for i, p := range z.Primaries {
			if i == 0 {
				fmt.Fprintf(b, "  allow-notify: 127.0.0.0/8 %s\n  min-retry-time: 1\n  max-retry-time: 1\n", key)
			}
			fmt.Fprintf(b, "  request-xfr: %s %s\n", withAt(p), key)
		}
		b.WriteString(z.More)
	}
	return s.writeFile("nsd.conf", b)
}

func argsNSD(_ *Setup, config string) []string { return []string{"-d", "-c", config} }

func writeKnot(s *Setup) (string, error) {
	b := new(strings.Builder)
	level := "info"
	if s.Quiet {
		level = "warning"
	}

	fmt.Fprintf(b, "server:\n  listen: %s@%d\n  rundir: %q\n", s.Addr, s.Port, s.Dir)
	if !s.AllCores {
		b.WriteString("  udp-workers: 1\n  tcp-workers: 1\n  background-workers: 2\n")
	}
	fmt.Fprintf(b, "%slog:\n  - target: stderr\n    any: %s\ndatabase:\n  storage: %q\n", s.Options, level, s.Dir)

	for i, k := range s.Keys {
		if i == 0 {
			b.WriteString("key:\n")
		}
		fmt.Fprintf(b, "  - id: %s\n    algorithm: hmac-sha256\n    secret: %s\n", k.Name, k.Secret)
	}
	b.WriteString(s.Config)

	var remotes, acls, zones strings.Builder
	remoteIDs := map[[2]string]string{} // remote IDs by address and key
	aclIDs := map[string]string{}       // IDs of the ACLs for NOTIFY and transfers, by key
	for _, z := range s.Zones {
		fmt.Fprintf(&zones, "  - domain: \"%s\"\n    file: %q\n", z.Apex, z.File)
		keyLine := ""
		if z.Key != "" {
			keyLine = "    key: " + z.Key + "\n"
		}

		var ids []string
		for _, p := range z.Primaries {
			remote := [2]string{p, z.Key}
			if remoteIDs[remote] == "" {
				remoteIDs[remote] = fmt.Sprintf("primary%d", len(remoteIDs))
				fmt.Fprintf(&remotes, "  - id: %s\n    address: %s\n%s", remoteIDs[remote], withAt(p), keyLine)
			}
			ids = append(ids, remoteIDs[remote])
		}

		if ids != nil {
			if aclIDs[z.Key] == "" {
				aclIDs[z.Key] = fmt.Sprintf("notify%d", len(aclIDs))
				fmt.Fprintf(&acls, "  - id: %s\n    address: 127.0.0.0/8\n    action: [notify, transfer]\n%s", aclIDs[z.Key], keyLine)
			}
			fmt.Fprintf(&zones, "    master: [%s]\n    acl: %s\n    zonefile-sync: -1\n    retry-max-interval: 1\n",
				strings.Join(ids, ", "), aclIDs[z.Key])
		}
		zones.WriteString(z.More)
	}

	for _, part := range [][2]string{{"remote", remotes.String()}, {"acl", acls.String()}, {"zone", zones.String()}} {
		if part[1] != "" {
			fmt.Fprintf(b, "%s:\n%s", part[0], part[1])
		}
	}
	return s.writeFile("knot.conf", b)
}

func argsKnot(s *Setup, config string) []string {
	return []string{"-c", config, "-s", filepath.Join(s.Dir, "knot.sock")}
}

func writeBIND(s *Setup) (string, error) {
	b := new(strings.Builder)
	level := "info"
	if s.Quiet {
		level = "warning"
	}

	fmt.Fprintf(b, `options {
  directory %q;
  pid-file none;
  session-keyfile none;
  lock-file none;
  listen-on port %d { %s; };
  listen-on-v6 { none; };
  recursion no;
  dnssec-validation no;
  empty-zones-enable no;
%s};
controls { };
logging { channel all { stderr; severity %s; }; category default { all; }; };
`, s.Dir, s.Port, s.Addr, s.Options, level)

	for _, k := range s.Keys {
		fmt.Fprintf(b, "key %q { algorithm hmac-sha256; secret %q; };\n", k.Name, k.Secret)
	}
	b.WriteString(s.Config)

	for _, z := range s.Zones {
		if len(z.Primaries) == 0 {
			fmt.Fprintf(b, "zone \"%s\" { type primary; file %q; %s};\n", z.Apex, z.File, z.More)
			continue
		}

		fmt.Fprintf(b, "zone \"%s\" { type secondary; file %q; min-retry-time 1; max-retry-time 1; primaries {", z.Apex, z.File)
		for _, p := range z.Primaries {
			host, port, err := net.SplitHostPort(p)
			if err != nil {
				return "", err
			}
			fmt.Fprintf(b, " %s port %s", host, port)
			if z.Key != "" {
				fmt.Fprintf(b, " key %q", z.Key)
			}
			b.WriteString(";")
		}

		b.WriteString(" }; ")
		if z.Key != "" {
			fmt.Fprintf(b, "allow-notify { key %q; }; ", z.Key)
		}
		fmt.Fprintf(b, "%s};\n", z.More)
	}
	return s.writeFile("named.conf", b)
}

func argsBIND(s *Setup, config string) []string {
	args := []string{"-g", "-c", config}
	if !s.AllCores {
		args = append(args, "-n", "1")
	}
	return args
}

// writePowerDNS configures the BIND backend if there are zones. Other backends are configured
// through Setup.Options.
func writePowerDNS(s *Setup) (string, error) {
	zones := new(strings.Builder)
	zones.WriteString(s.Config)
	for _, z := range s.Zones {
		apex := strings.TrimSuffix(z.Apex, ".")
		if len(z.Primaries) == 0 {
			fmt.Fprintf(zones, "zone %q { type master; file %q; %s};\n", apex, z.File, z.More)
			continue
		}

		fmt.Fprintf(zones, "zone %q { type slave; file %q; masters { %s; }; %s};\n", apex, z.File, strings.Join(z.Primaries, "; "), z.More)
		path := z.File
		if !filepath.IsAbs(path) {
			path = filepath.Join(s.Dir, path)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil { // PowerDNS requires the file to exist
			return "", err
		}
	}

	b := new(strings.Builder)
	if zones.Len() > 0 {
		path, err := s.writeFile("zones.conf", zones)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(b, "launch=bind\nbind-config=%s\n", path)
	}

	fmt.Fprintf(b, `local-address=%s
local-port=%d
socket-dir=%s
xfr-cycle-interval=1
cache-ttl=0
query-cache-ttl=0
negquery-cache-ttl=0
zone-cache-refresh-interval=0
disable-syslog=yes
%s`, s.Addr, s.Port, s.Dir, s.Options)
	return s.writeFile("pdns.conf", b)
}

func argsPowerDNS(_ *Setup, config string) []string {
	return []string{"--config-dir=" + filepath.Dir(config), "--guardian=no", "--daemon=no"}
}
