//go:build amd64 || arm64

package xdp

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// watchAddresses updates the endpoints when local addresses change.
func (i *Interface) watchAddresses() {
	t := time.NewTicker(addressInterval)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			_ = i.updateEndpoints() // the kernel handles addresses that are not detected
		case <-i.closing:
			return
		}
	}
}

// updateEndpoints determines the endpoints and updates the table of the XDP program.
func (i *Interface) updateEndpoints() error {
	current, err := i.findEndpoints()
	if err != nil {
		return err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.closed || maps.Equal(current, i.endpoints) {
		return nil
	}
	for p := range i.endpoints {
		if _, stays := current[p]; !stays {
			_ = i.tables.endpoints.Delete(p)
		}
	}
	for p := range current {
		if err := i.tables.endpoints.Put(p, uint8(1)); err != nil {
			return fmt.Errorf("addresses: %w", err)
		}
	}
	i.endpoints = current
	return nil
}

// findEndpoints returns the current endpoints: the interface's own addresses, those of its VLANs
// with their tag, and those of interfaces without a physical link, such as a service address on lo.
// Addresses of other network cards are left to the kernel with its reverse path filter.
//
// If the card strips VLAN tags, packets of a VLAN look untagged here, and replies would lack the
// tag. VLAN addresses only match with a tag, so the kernel handles such packets, and also those for
// service addresses as long as there are VLANs.
func (i *Interface) findEndpoints() (map[endpoint]struct{}, error) {
	all, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	i.removed.Store(!slices.ContainsFunc(all, func(ifi net.Interface) bool { return ifi.Index == i.index }))

	tags := vlansOf(i.options.Name)
	hidesVLANs := len(tags) > 0 && stripsTags(i.options.Name)

	endpoints := make(map[endpoint]struct{})
	for _, ifi := range all {
		isSelf := ifi.Index == i.index
		if isSelf {
			i.mtu.Store(int64(ifi.MTU))
		}

		tag, isVLAN := tags[ifi.Name]
		if !isSelf && !isVLAN {
			hasServiceAddresses := isVirtual(ifi.Name)
			if !hasServiceAddresses || hidesVLANs {
				continue
			}
		}

		addrs, err := ifi.Addrs()
		if err != nil {
			continue // the interface was removed
		}
		for _, a := range addrs {
			i.addEndpoints(endpoints, tag, a)
		}
	}
	return endpoints, nil
}

// addEndpoints adds an endpoint for each port on which the server listens at an interface's address.
func (i *Interface) addEndpoints(endpoints map[endpoint]struct{}, tag uint16, a net.Addr) {
	network, ok := a.(*net.IPNet)
	if !ok {
		return
	}

	addr, _ := netip.AddrFromSlice(network.IP)
	addr = addr.Unmap()
	if addr.IsLoopback() || addr.IsLinkLocalUnicast() { // replies outside of the worker would need the interface
		return
	}

	for _, bound := range i.options.Bound {
		isWildcardOfFamily := bound.Addr().IsUnspecified() && bound.Addr().Is4() == addr.Is4()
		if (bound.Addr() == addr || isWildcardOfFamily) && len(endpoints) < maxEndpoints {
			endpoints[newEndpoint(tag, netip.AddrPortFrom(addr, bound.Port()))] = struct{}{}
		}
	}
}

// isVirtual reports whether an interface has no link to other hosts: lo or a dummy.
func isVirtual(name string) bool {
	if name == "lo" {
		return true
	}
	kind, err := driverInfo(name)
	return err == nil && kind == "dummy"
}

// vlansOf returns the VLAN interfaces on top of an interface with their tags.
func vlansOf(name string) map[string]uint16 {
	files, _ := filepath.Glob("/proc/net/vlan/*") // the directory only exists if a VLAN is configured
	out := make(map[string]uint16)
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil || filepath.Base(f) == "config" {
			continue
		}

		fields := strings.Fields(string(text))
		at := slices.Index(fields, "VID:")
		device := slices.Index(fields, "Device:")
		hasDevice := device >= 0 && device+1 < len(fields)
		if at < 0 || !hasDevice || fields[device+1] != name {
			continue
		}

		if tag, err := strconv.ParseUint(fields[at+1], 10, 12); err == nil {
			out[filepath.Base(f)] = uint16(tag)
		}
	}
	return out
}

// Constants of linux/ethtool.h.
const (
	ethtoolFlags   = 0x25   // ETHTOOL_GFLAGS
	flagStripsTags = 1 << 8 // ETH_FLAG_RXVLAN
	ifreqSize      = 40
)

// stripsTags reports whether the card removes VLAN tags from packets, which is assumed if the
// driver does not tell.
func stripsTags(name string) bool {
	value := struct{ command, data uint32 }{command: ethtoolFlags}
	if err := ethtool(name, unsafe.Pointer(&value)); err != nil {
		return true
	}
	return value.data&flagStripsTags != 0
}

// driverInfo returns the name of an interface's driver. It also works for virtual interfaces.
func driverInfo(name string) (string, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return "", err
	}
	defer unix.Close(fd)
	info, err := unix.IoctlGetEthtoolDrvinfo(fd, name)
	if err != nil {
		return "", err
	}
	return unix.ByteSliceToString(info.Driver[:]), nil
}

func ethtool(name string, value unsafe.Pointer) error {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	var request struct {
		name [unix.IFNAMSIZ]byte
		data unsafe.Pointer
		_    [ifreqSize - unix.IFNAMSIZ - unsafe.Sizeof(uintptr(0))]byte
	}
	copy(request.name[:unix.IFNAMSIZ-1], name)
	request.data = value
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), unix.SIOCETHTOOL, uintptr(unsafe.Pointer(&request))); errno != 0 {
		return errno
	}
	return nil
}
