package ratelimit

import (
	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// networkHeader is the offset of the IP header for socket filters, independent of the socket type
// (SKF_NET_OFF of linux/filter.h, -0x100000).
const networkHeader = 0xfff00000

// floodProgram returns the filter for sockets of one address family, or nil if it would drop
// nothing.
func floodProgram(prefixes []uint64, v4 bool) []bpf.Instruction {
	var checks []bpf.Instruction // each check skips the jump that follows it if the prefix does not match
	for _, p := range prefixes {
		if is4 := p>>56 == 0xff; is4 != v4 {
			continue
		}

		if v4 {
			checks = append(checks,
				bpf.LoadAbsolute{Off: networkHeader + 12, Size: 4},
				bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: 0xffffff00},
				bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(p) << 8, SkipTrue: 1})
		} else {
			checks = append(checks,
				bpf.LoadAbsolute{Off: networkHeader + 8, Size: 4},
				bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(p >> 32), SkipTrue: 4},
				bpf.LoadAbsolute{Off: networkHeader + 12, Size: 4},
				bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: 0xffffff00},
				bpf.JumpIf{Cond: bpf.JumpNotEqual, Val: uint32(p), SkipTrue: 1})
		}
		checks = append(checks, bpf.Jump{}) // to the random decision; the distance is set below
	}

	if checks == nil {
		return nil
	}

	for i := range checks {
		if _, ok := checks[i].(bpf.Jump); ok {
			checks[i] = bpf.Jump{Skip: uint32(len(checks) - i)}
		}
	}

	return append(checks,
		bpf.RetConstant{Val: wholePacket}, // no prefix matched
		bpf.LoadExtension{Num: bpf.ExtRand},
		bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: floodPassRate - 1},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: 0, SkipTrue: 1},
		bpf.RetConstant{Val: 0},
		bpf.RetConstant{Val: wholePacket})
}

// wholePacket is longer than any packet, so that the filter truncates nothing.
const wholePacket = 1 << 18

// SetSocketFilter makes the kernel drop packets from these prefixes at an IPv4 or IPv6 socket, except
// for one in floodPassRate. The kernel includes them in its count of dropped packets.
func SetSocketFilter(fd int, prefixes []uint64, v4 bool) error {
	program := floodProgram(prefixes, v4)
	if program == nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) // fails if there is no filter
		return nil
	}
	raw, err := bpf.Assemble(program)
	if err != nil {
		return err
	}
	filter := make([]unix.SockFilter, len(raw))
	for i, r := range raw {
		filter[i] = unix.SockFilter{Code: r.Op, Jt: r.Jt, Jf: r.Jf, K: r.K}
	}
	return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
		&unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
}
