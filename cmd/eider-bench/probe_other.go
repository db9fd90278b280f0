//go:build !linux

package main

import "errors"

func enterRealTime() error { return nil }

func probe(int, int, [][]byte) (probeOutput, error) {
	return probeOutput{}, errors.New("packet timestamps are supported only on Linux")
}

func watchCores() (end func() ([]stall, bool)) { return func() ([]stall, bool) { return nil, false } }
