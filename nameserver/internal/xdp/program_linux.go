//go:build amd64 || arm64

package xdp

import (
	"encoding/binary"
	"net/netip"

	"github.com/cilium/ebpf"
	"github.com/cilium/ebpf/asm"
)

// Return values of the program (enum xdp_action of linux/bpf.h).
const (
	xdpDrop = 1
	xdpPass = 2
)

const (
	// maxEndpoints is the maximum number of endpoints; the kernel handles packets to others.
	maxEndpoints = 4096
	// maxFiltered is the maximum number of filtered prefixes.
	maxFiltered = 64
	// filterPassRate: one in this many packets from a filtered prefix still passes. It must be a
	// power of two.
	filterPassRate = 64
)

// endpoint is a VLAN, port and address on which queries are received, in the format of the
// program's lookups: the VLAN tag in little-endian order, the rest in network order, IPv4 as
// IPv4-mapped IPv6.
type endpoint [20]byte

func newEndpoint(vlan uint16, at netip.AddrPort) (p endpoint) {
	binary.LittleEndian.PutUint16(p[0:], vlan)
	binary.BigEndian.PutUint16(p[2:], at.Port())
	addr := at.Addr().As16()
	copy(p[4:], addr[:])
	return p
}

// prefixKey converts a prefix to the format of the program's lookups: the first seven bytes of an
// IPv6 address, or the first three of an IPv4 address and 0xff as the last byte.
func prefixKey(p netip.Prefix) (out uint64) {
	if a := p.Addr(); a.Is4() {
		b := a.As4()
		return uint64(b[0]) | uint64(b[1])<<8 | uint64(b[2])<<16 | 0xff<<56
	}
	b := p.Addr().As16()
	b[7] = 0
	return binary.LittleEndian.Uint64(b[:])
}

// tables are the eBPF maps that the program and this package share.
type tables struct {
	sockets   *ebpf.Map // by queue
	endpoints *ebpf.Map
	filtered  *ebpf.Map
	dropped   *ebpf.Map // one counter per CPU
}

func newTables(queues int) (m tables, err error) {
	for _, x := range []struct {
		to   **ebpf.Map
		spec ebpf.MapSpec
	}{
		{&m.sockets, ebpf.MapSpec{Name: "eider_sockets", Type: ebpf.XSKMap, KeySize: 4, ValueSize: 4, MaxEntries: uint32(queues)}},
		{
			&m.endpoints,
			ebpf.MapSpec{Name: "eider_places", Type: ebpf.Hash, KeySize: uint32(len(endpoint{})), ValueSize: 1, MaxEntries: maxEndpoints},
		},
		{&m.filtered, ebpf.MapSpec{Name: "eider_held", Type: ebpf.Hash, KeySize: 8, ValueSize: 1, MaxEntries: maxFiltered}},
		{&m.dropped, ebpf.MapSpec{Name: "eider_dropped", Type: ebpf.PerCPUArray, KeySize: 4, ValueSize: 8, MaxEntries: 1}},
	} {
		if *x.to, err = ebpf.NewMap(&x.spec); err != nil {
			m.close()
			return tables{}, err
		}
	}
	return m, nil
}

func (t *tables) close() {
	for _, x := range []*ebpf.Map{t.sockets, t.endpoints, t.filtered, t.dropped} {
		_ = x.Close() // does nothing for nil
	}
}

// networkOrder returns a 16-bit number in network byte order as a little-endian program reads it.
func networkOrder(v uint16) int32 { return int32(v<<8 | v>>8) }

// Offsets of lookup keys from the frame pointer.
const (
	stackEndpoint = -24 // an endpoint
	stackPrefix   = -32 // a prefix
	stackZero     = -36 // the number 0
)

// newProgram creates a program that redirects UDP packets to the socket of their queue if they are
// not fragmented, have no IP options, contain a message of opcode QUERY, and are sent to one of the
// endpoints. The kernel handles all others, and those of queues without a socket. If filtering is
// set, the program also drops most packets from filtered prefixes. Otherwise it omits this lookup.
func newProgram(m tables, filtering bool) (*ebpf.Program, error) {
	ins := append(parseHeaders(filtering), dispatchPacket(m, filtering)...)
	return ebpf.NewProgram(&ebpf.ProgramSpec{Name: "eider_dns", Type: ebpf.XDP, Instructions: ins, License: "Apache-2.0"})
}

// parseHeaders returns the first half of the program. It jumps to "pass" for packets that are not
// plain UDP queries. Others reach "take", with their destination at stackEndpoint and, if filtering
// is set, the prefix of their source in R5.
//
// R6 holds the context, R7 the start of the IP header, R8 the end of the packet, and R9 the VLAN tag,
// to which the destination port is added.
func parseHeaders(filtering bool) asm.Instructions {
	ins := asm.Instructions{
		asm.Mov.Reg(asm.R6, asm.R1),
		asm.LoadMem(asm.R2, asm.R6, 0, asm.Word), // start of the packet
		asm.LoadMem(asm.R8, asm.R6, 4, asm.Word), // end of the packet
		asm.Mov.Reg(asm.R4, asm.R2),
		asm.Add.Imm(asm.R4, ethernetSize+tagSize),
		asm.JGT.Reg(asm.R4, asm.R8, "pass"),
		asm.LoadMem(asm.R5, asm.R2, 12, asm.Half),
		asm.Mov.Imm(asm.R9, 0), // no VLAN
		asm.Mov.Reg(asm.R7, asm.R2),
		asm.Add.Imm(asm.R7, ethernetSize),
		asm.JNE.Imm(asm.R5, networkOrder(etherVLAN), "ip"),
		asm.LoadMem(asm.R9, asm.R2, 14, asm.Half),
		asm.HostTo(asm.BE, asm.R9, asm.Half),
		asm.And.Imm(asm.R9, 0xfff),
		asm.LoadMem(asm.R5, asm.R2, 16, asm.Half),
		asm.Add.Imm(asm.R7, tagSize),

		asm.JEq.Imm(asm.R5, networkOrder(etherIPv6), "ipv6").WithSymbol("ip"),
		asm.JNE.Imm(asm.R5, networkOrder(etherIPv4), "pass"),
		asm.Mov.Reg(asm.R4, asm.R7),
		asm.Add.Imm(asm.R4, ipv4Size+udpSize+4), // includes the opcode
		asm.JGT.Reg(asm.R4, asm.R8, "pass"),
		asm.LoadMem(asm.R5, asm.R7, 0, asm.Byte),
		asm.JNE.Imm(asm.R5, 0x45, "pass"), // IP options
		asm.LoadMem(asm.R5, asm.R7, 9, asm.Byte),
		asm.JNE.Imm(asm.R5, protocolUDP, "pass"),
		asm.LoadMem(asm.R5, asm.R7, 6, asm.Half),
		asm.And.Imm(asm.R5, networkOrder(0x3fff)),
		asm.JNE.Imm(asm.R5, 0, "pass"), // a fragment, including the first one
		asm.LoadMem(asm.R5, asm.R7, ipv4Size+udpSize+2, asm.Byte),
		asm.And.Imm(asm.R5, 0x78),
		asm.JNE.Imm(asm.R5, 0, "pass"), // another opcode than QUERY
		asm.LoadMem(asm.R5, asm.R7, ipv4Size+2, asm.Half),
		asm.LSh.Imm(asm.R5, 16),
		asm.Or.Reg(asm.R9, asm.R5),
		asm.StoreMem(asm.RFP, stackEndpoint, asm.R9, asm.Word),
		asm.StoreImm(asm.RFP, stackEndpoint+4, 0, asm.Word),
		asm.StoreImm(asm.RFP, stackEndpoint+8, 0, asm.Word),
		asm.StoreImm(asm.RFP, stackEndpoint+12, -0x10000, asm.Word), // ::ffff:0:0
		asm.LoadMem(asm.R5, asm.R7, 16, asm.Word),
		asm.StoreMem(asm.RFP, stackEndpoint+16, asm.R5, asm.Word),
	}
	if filtering {
		ins = append(ins,
			asm.LoadMem(asm.R5, asm.R7, 12, asm.Word),
			asm.And.Imm(asm.R5, 0xffffff),
			asm.LoadImm(asm.R4, -1<<56, asm.DWord),
			asm.Or.Reg(asm.R5, asm.R4),
		)
	}
	ins = append(ins, asm.Ja.Label("take"),

		asm.Mov.Reg(asm.R4, asm.R7).WithSymbol("ipv6"),
		asm.Add.Imm(asm.R4, ipv6Size+udpSize+4),
		asm.JGT.Reg(asm.R4, asm.R8, "pass"),
		asm.LoadMem(asm.R5, asm.R7, 6, asm.Byte),
		asm.JNE.Imm(asm.R5, protocolUDP, "pass"), // extension headers, including fragments
		asm.LoadMem(asm.R5, asm.R7, ipv6Size+udpSize+2, asm.Byte),
		asm.And.Imm(asm.R5, 0x78),
		asm.JNE.Imm(asm.R5, 0, "pass"),
		asm.LoadMem(asm.R5, asm.R7, ipv6Size+2, asm.Half),
		asm.LSh.Imm(asm.R5, 16),
		asm.Or.Reg(asm.R9, asm.R5),
		asm.StoreMem(asm.RFP, stackEndpoint, asm.R9, asm.Word),
	)
	for i := int16(0); i < 16; i += 4 {
		ins = append(ins, asm.LoadMem(asm.R5, asm.R7, 24+i, asm.Word), asm.StoreMem(asm.RFP, stackEndpoint+4+i, asm.R5, asm.Word))
	}
	if filtering {
		ins = append(ins,
			asm.LoadMem(asm.R5, asm.R7, 8, asm.DWord),
			asm.LoadImm(asm.R4, 1<<56-1, asm.DWord),
			asm.And.Reg(asm.R5, asm.R4),
		)
	}
	return ins
}

// dispatchPacket returns the second half of the program, with the labels "take" and "pass". It looks
// up the keys from parseHeaders, and redirects the packet, drops it or passes it to the kernel.
func dispatchPacket(m tables, filtering bool) asm.Instructions {
	lookup := func(table *ebpf.Map, at int32) asm.Instructions {
		return asm.Instructions{
			asm.LoadMapPtr(asm.R1, table.FD()), asm.Mov.Reg(asm.R2, asm.RFP), asm.Add.Imm(asm.R2, at), asm.FnMapLookupElem.Call(),
		}
	}

	accept := lookup(m.endpoints, stackEndpoint)
	accept = append(accept, asm.JEq.Imm(asm.R0, 0, "pass"))
	if filtering {
		accept = append(asm.Instructions{asm.StoreMem(asm.RFP, stackPrefix, asm.R5, asm.DWord)}, accept...)
		accept = append(accept, lookup(m.filtered, stackPrefix)...)
		accept = append(accept,
			asm.JEq.Imm(asm.R0, 0, "queue"),
			asm.FnGetPrandomU32.Call(),
			asm.And.Imm(asm.R0, filterPassRate-1),
			asm.JEq.Imm(asm.R0, 0, "queue"),
			asm.StoreImm(asm.RFP, stackZero, 0, asm.Word),
		)
		accept = append(accept, lookup(m.dropped, stackZero)...)
		accept = append(accept,
			asm.JEq.Imm(asm.R0, 0, "drop"),
			asm.LoadMem(asm.R1, asm.R0, 0, asm.DWord),
			asm.Add.Imm(asm.R1, 1),
			asm.StoreMem(asm.R0, 0, asm.R1, asm.DWord),
			asm.Mov.Imm(asm.R0, xdpDrop).WithSymbol("drop"),
			asm.Return(),
		)
	}
	accept[0] = accept[0].WithSymbol("take")

	return append(accept,
		asm.LoadMem(asm.R2, asm.R6, 16, asm.Word).WithSymbol("queue"),
		asm.LoadMapPtr(asm.R1, m.sockets.FD()),
		asm.Mov.Imm(asm.R3, xdpPass),
		asm.FnRedirectMap.Call(),
		asm.Return(),
		asm.Mov.Imm(asm.R0, xdpPass).WithSymbol("pass"),
		asm.Return(),
	)
}
