//go:build !linux

package main

import "errors"

// disks is a stub: disk faults need Linux.
type disks struct{ mounted bool }

func mountDisks(s *session) (*disks, error) {
	s.logf("disk faults disabled: they need Linux")
	return &disks{}, nil
}

func (*disks) fill(*node) error { return errors.ErrUnsupported }
func (*disks) free(*node)       {}
func (*disks) unmount()         {}
func powerCut(f *injection)     { f.log("skipped") }
func powerAll(f *injection)     { f.log("skipped") }
