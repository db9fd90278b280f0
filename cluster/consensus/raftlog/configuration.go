package raftlog

import (
	"fmt"
	"strings"

	"github.com/hashicorp/raft"
)

// Decode decodes a Raft configuration. The Raft library panics if it is invalid.
func Decode(b []byte) (c raft.Configuration, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("invalid Raft configuration: %v", p)
		}
	}()
	if len(b) == 0 {
		return c, nil
	}
	return raft.DecodeConfiguration(b), nil
}

// diskLength is the number of hexadecimal digits of a disk's incarnation.
const diskLength = 32

// Bind returns the address of a server that is bound to a disk: HOST:PORT/DISK. If disk is empty, the
// server is unbound.
func Bind(address, disk string) raft.ServerAddress {
	if disk == "" {
		return raft.ServerAddress(address)
	}
	return raft.ServerAddress(address + "/" + disk)
}

// Split reverses Bind.
func Split(a raft.ServerAddress) (address, disk string) {
	at := strings.LastIndexByte(string(a), '/')
	if at < 0 || len(a)-at-1 != diskLength {
		return string(a), ""
	}
	return string(a[:at]), string(a[at+1:])
}
