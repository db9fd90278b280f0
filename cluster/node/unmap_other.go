//go:build !linux

package node

func unmapStartupPages() {}
