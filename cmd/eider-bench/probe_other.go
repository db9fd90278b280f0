//go:build !linux

package main

import (
	"errors"
	"time"
)

func enterRealTime() error { return nil }

func probe(int, []time.Duration, bool, [][]byte) (probeOutput, error) {
	return probeOutput{}, errors.New("packet timestamps are supported only on Linux")
}

func saturate(port int, packets [][]byte) (probeOutput, error) {
	return probe(port, nil, true, packets)
}
