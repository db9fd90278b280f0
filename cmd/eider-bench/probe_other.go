//go:build !linux

package main

import (
	"errors"
	"net/netip"
	"time"
)

func enterRealTime() error { return nil }

func probe(netip.AddrPort, []time.Duration, bool, [][]byte) (probeOutput, error) {
	return probeOutput{}, errors.New("packet timestamps are supported only on Linux")
}

func saturate(server netip.AddrPort, packets [][]byte) (probeOutput, error) {
	return probe(server, nil, true, packets)
}
