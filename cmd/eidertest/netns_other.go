//go:build !linux

package eidertest

import "errors"

// Alone isolates the network of this process on Linux. It does nothing on other systems.
func Alone() {}

func aloneWithoutRoot() error { return errors.ErrUnsupported }

// Fetching calls f, which runs a command that may download modules.
func Fetching(f func()) { f() }
