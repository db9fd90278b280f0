package update

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// LeaseLimits bounds the leases that a Server grants (RFC 9664). The values range from one second
// to record.MaxLease.
type LeaseLimits struct {
	Min, Max time.Duration
	MaxKey   time.Duration // for KEY records, if the client requests a separate lease for them
}

// Sizes of the Update Lease option in bytes: LEASE, or LEASE and KEY-LEASE.
const (
	leaseSize    = 4
	keyLeaseSize = 8
)

// leaseWindows is the minimum number of windows per lease in which a repeated unsigned message is
// recognized. A refresh may be identical to the previous message, and must not count as a
// repetition.
const leaseWindows = 10

// lease is a granted lease in seconds. The zero value means none.
type lease struct {
	records uint32
	keys    uint32 // 0 if the client sent the short option
}

// grant returns the lease for the data of an Update Lease option. ok is false if it is malformed.
func (l LeaseLimits) grant(option []byte) (granted lease, ok bool) {
	clamp := func(requested []byte, maximum time.Duration) uint32 {
		return min(max(binary.BigEndian.Uint32(requested), uint32(l.Min/time.Second)), uint32(maximum/time.Second))
	}
	switch len(option) {
	case leaseSize:
		return lease{records: clamp(option, l.Max)}, true
	case keyLeaseSize:
		return lease{records: clamp(option, l.Max), keys: clamp(option[leaseSize:], l.MaxKey)}, true
	}
	return lease{}, false
}

// appendOption appends the Update Lease option of a response, in the form that the client used.
func (l lease) appendOption(options []byte) []byte {
	data := binary.BigEndian.AppendUint32(nil, l.records)
	if l.keys != 0 {
		data = binary.BigEndian.AppendUint32(data, l.keys)
	}
	return message.AppendOption(options, message.OptionLease, data)
}

// repeatWindow returns the time for which a repeated unsigned message is recognized.
func (l lease) repeatWindow() time.Duration {
	shortest := l.records
	if l.keys != 0 {
		shortest = min(shortest, l.keys)
	}
	if shortest == 0 {
		return unsignedWindow
	}
	return min(unsignedWindow, time.Duration(shortest)*time.Second/leaseWindows)
}

// setWriter determines the owner and the leases for the change of a message. If an access rule
// limits the lease of an added record, it shortens the granted lease accordingly.
func (req *request) setWriter(change *record.Change) {
	w := req.snapshot.Writer(req.client, req.message.zone)
	granted := &req.message.lease
	if granted.records != 0 && slices.ContainsFunc(req.message.ops, func(op record.Op) bool { return op.Kind == record.OpAdd }) {
		w.Lease = granted.records
		w.KeyLease = granted.keys
	}
	if w.Limited {
		grants := make([]record.Grant, len(req.message.ops))
		for i, op := range req.message.ops {
			grants[i] = req.snapshot.Grant(req.client, req.message.zone, op.Name, op.Type)
			grants[i].ReplacesPTR = i == 0 && req.message.replacesPTR
			if op.Kind == record.OpAdd {
				granted.shorten(op.Type, grants[i].MaxLease(op.Type))
			}
		}
		for _, op := range req.message.denied {
			grants[op.index].Denied = true
		}
		w.Grants = record.EncodeGrants(grants)
	}
	if w != (record.Writer{}) {
		change.SetWriter(w)
	}
}

// typeKEY is the type of the records that can have a lease of their own.
const typeKEY record.Type = 25

// shorten limits the lease that applies to records of type t, if there is one.
func (l *lease) shorten(t record.Type, limit uint32) {
	if t == typeKEY && l.keys != 0 {
		l.keys = record.ShorterLease(l.keys, limit)
	} else if l.records != 0 {
		l.records = record.ShorterLease(l.records, limit)
	}
}
