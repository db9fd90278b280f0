package main

import (
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"runtime/debug"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// probeBuffer is the receive buffer size in bytes. It holds responses while the probe sleeps.
	probeBuffer = 8 << 20
	// probePriority (SCHED_FIFO) keeps queries on schedule next to busy nodes. A nice value is not
	// enough: the probe stands in for a network interrupt and must not compete with the threads
	// that it wakes.
	probePriority = 10
	// A spinning probe reads responses only if the next query is at least readTime nanoseconds away,
	// and after every maxUnread queries.
	readTime, maxUnread = int64(10 * time.Microsecond), 4096
	// saturate sends saturationBatch queries with each system call, and keeps at most maxOutstanding unanswered.
	saturationBatch, maxOutstanding = 32, 128
	// SK_MEMINFO_DROPS and SK_MEMINFO_VARS from linux/sock_diag.h.
	skMeminfoDrops, skMeminfoVars = 8, 9
)

// enterRealTime gives the calling goroutine a real-time thread for the rest of the process.
func enterRealTime() error {
	debug.SetGCPercent(-1) // the process runs for only seconds
	runtime.LockOSThread()
	return unix.SchedSetAttr(0, &unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: unix.SCHED_FIFO, Priority: probePriority}, 0)
}

// dialProbe returns a connected UDP socket with receive timestamps.
func dialProbe(server netip.AddrPort) (int, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, probeBuffer); err != nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, probeBuffer) // capped at the system limit
	}
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1); err != nil {
		return 0, errors.Join(fmt.Errorf("enable packet timestamps: %w", err), unix.Close(fd))
	}
	if err := unix.Connect(fd, &unix.SockaddrInet4{Port: int(server.Port()), Addr: server.Addr().As4()}); err != nil {
		return 0, errors.Join(err, unix.Close(fd))
	}
	return fd, nil
}

// saturate keeps the server's queue from running empty. A client that sends single packets over
// loopback is too slow for that, so the kernel splits one buffer into packets, which must have one size.
func saturate(server netip.AddrPort, packets [][]byte) (o probeOutput, err error) {
	fd, err := dialProbe(server)
	if err != nil {
		return o, err
	}
	defer unix.Close(fd)
	if err := unix.SetsockoptInt(fd, unix.SOL_UDP, unix.UDP_SEGMENT, len(packets[0])); err != nil {
		return o, fmt.Errorf("enable UDP segmentation: %w", err)
	}
	sent := make([]int64, 0, len(packets))
	o.Latency = make([]time.Duration, len(packets))
	for outstanding, lastSent := 0, time.Now(); err == nil && (outstanding > 0 || len(sent) < len(packets)); {
		next := packets[len(sent):min(len(sent)+saturationBatch, len(packets))]
		switch {
		case len(next) > 0 && outstanding+len(next) <= maxOutstanding:
			lastSent = time.Now()
			outstanding = outstanding + len(next)
			sent = append(sent, slices.Repeat([]int64{lastSent.UnixNano()}, len(next))...)
			err = unix.Send(fd, slices.Concat(next...), 0)
		case time.Since(lastSent) > probeTimeout:
			return o, nil // the rest is lost
		default:
			outstanding, err = receiveAnswers(fd, sent, o.Latency, outstanding)
		}
	}
	return o, err
}

// probe sends the packets from one thread, at the times in schedule. A latency runs from the actual
// send time to the kernel's receive timestamp (SO_TIMESTAMPNS), so it excludes the probe's own wake-up.
func probe(server netip.AddrPort, schedule []time.Duration, spin bool, packets [][]byte) (o probeOutput, err error) {
	fd, err := dialProbe(server)
	if err != nil {
		return o, err
	}
	defer unix.Close(fd)

	sent := make([]int64, len(packets))
	o.Latency = make([]time.Duration, len(packets))
	o.Late = make([]time.Duration, len(packets))

	left := len(packets)
	start := monotonic() + int64(time.Millisecond)
	for i, packet := range packets {
		due := start + int64(schedule[i])
		for monotonic() < due {
			if !spin {
				sleepUntil(due)
			}
		}

		o.Late[i] = time.Duration(max(0, monotonic()-due))
		sent[i] = time.Now().UnixNano()
		if err := unix.Send(fd, packet, 0); err != nil {
			return o, fmt.Errorf("send: %w", err)
		}

		mayDeferReading := spin && i+1 < len(packets) && i%maxUnread != 0
		if mayDeferReading && start+int64(schedule[i+1])-monotonic() < readTime {
			continue
		}
		if left, err = receiveAnswers(fd, sent[:i+1], o.Latency, left); err != nil {
			return o, err
		}
	}

	timeout := probeTimeout
	if spin {
		timeout = spinTimeout
	}
	for end := monotonic() + int64(timeout); left > 0 && monotonic() < end; sleepUntil(monotonic() + int64(time.Millisecond)) {
		if left, err = receiveAnswers(fd, sent, o.Latency, left); err != nil {
			return o, err
		}
	}

	o.Dropped = droppedPackets(fd)
	return o, nil
}

// droppedPackets returns the number of packets that the kernel has dropped at a socket, or 0 if it
// is unknown.
func droppedPackets(fd int) int {
	var info [skMeminfoVars]uint32
	size := uint32(unsafe.Sizeof(info))
	_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	if errno != 0 {
		return 0
	}
	return int(info[skMeminfoDrops])
}

// receiveAnswers reads the queued responses and returns the number still outstanding.
func receiveAnswers(fd int, sent []int64, latency []time.Duration, left int) (int, error) {
	var buf [4096]byte
	var control [64]byte
	for {
		n, cn, _, _, err := unix.Recvmsg(fd, buf[:], control[:], unix.MSG_DONTWAIT)
		switch err {
		case nil:
		case unix.EAGAIN:
			return left, nil
		case unix.EINTR:
			continue
		default:
			return left, fmt.Errorf("receive: %w", err)
		}
		i, ok := answeredQuery(buf[:n], len(sent))
		if !ok || latency[i] != 0 {
			continue
		}
		at, ok := parseTimestamp(control[:cn])
		if !ok {
			return left, fmt.Errorf("packet has no timestamp")
		}
		latency[i] = time.Duration(max(1, at-sent[i]))
		left--
	}
}

// parseTimestamp returns the receive time from a control message.
func parseTimestamp(control []byte) (int64, bool) {
	messages, err := unix.ParseSocketControlMessage(control)
	if err != nil {
		return 0, false
	}
	for _, m := range messages {
		if m.Header.Level == unix.SOL_SOCKET && m.Header.Type == unix.SCM_TIMESTAMPNS &&
			len(m.Data) >= int(unsafe.Sizeof(unix.Timespec{})) {
			return (*unix.Timespec)(unsafe.Pointer(&m.Data[0])).Nano(), true
		}
	}
	return 0, false
}

func monotonic() int64 {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &t)
	return t.Nano()
}

func sleepUntil(at int64) {
	t := unix.NsecToTimespec(at)
	for unix.ClockNanosleep(unix.CLOCK_MONOTONIC, unix.TIMER_ABSTIME, &t, nil) == unix.EINTR {
	}
}
