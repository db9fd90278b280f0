//go:build !linux && !darwin

package portowner

import "errors"

func peerProcess(int) (int, error) { return 0, errors.ErrUnsupported }

func processAtPort(_, _ string) string { return "" }
