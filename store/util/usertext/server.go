package usertext

import (
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// SplitServer splits HOST, HOST@PORT or HOST:PORT. An IPv6 address needs brackets only in the last form.
func SplitServer(text string, defaultPort uint16) (host string, port uint16, err error) {
	host, portText, hasPort := strings.Cut(text, "@")
	if !hasPort {
		if before, after, err := net.SplitHostPort(text); err == nil {
			host = before
			portText = after
			hasPort = true
		}
	}
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		host = host[1 : len(host)-1]
	}
	if !hasPort {
		return host, defaultPort, nil
	}

	number, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || number == 0 {
		return "", 0, errors.New("the port must be a number from 1 to 65535")
	}
	return host, uint16(number), nil
}

// ParseServer is SplitServer for a host that must be the IP address of one server.
func ParseServer(text string, defaultPort uint16) (netip.AddrPort, error) {
	host, port, err := SplitServer(text, defaultPort)
	if err != nil {
		return netip.AddrPort{}, err
	}

	addr, err := netip.ParseAddr(host)
	if err != nil {
		return netip.AddrPort{}, errors.New("missing IP address")
	}

	addr = addr.Unmap()
	if addr.IsUnspecified() || addr.IsMulticast() {
		return netip.AddrPort{}, errors.New("not the address of a server")
	}
	return netip.AddrPortFrom(addr, port), nil
}
