//go:build !linux

package tuning

func unmapStartupPages() {}
