package secondary

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"net/netip"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// Rcodes of responses.
const (
	rcodeNoError = message.NoError
	rcodeFormErr = message.FormErr
	rcodeNotImp  = message.NotImp
	rcodeRefused = message.Refused
	rcodeNotAuth = message.NotAuth

	opcodeNotify = message.OpcodeNotify
)

// Notify handles a NOTIFY (RFC 1996) and returns the response. NOTIFYs are accepted from the
// addresses of the zone's primaries, unless they are signed with another key than the primary's, and from
// clients with permission by an access rule. The SOA in the message is ignored: an accepted NOTIFY
// causes one SOA query at most.
func (rf *Refresher) Notify(packet []byte, from netip.AddrPort, t access.Transport) []byte {
	if len(packet) < headerSize || packet[2]&0x80 != 0 || packet[2]>>3&15 != opcodeNotify {
		return nil
	}

	apex, end, code := parseNotify(packet)
	view := rf.options.View()
	defer view.Close()
	snapshot := rf.options.Access.At(view)

	client := access.Client{From: from.Addr().Unmap(), TLS: t.Encrypted()}
	keyUnavailable := false
	signed, _, err := tsig.Verify(packet, func(name record.Name) (key *tsig.Key) {
		key, keyUnavailable = snapshot.Key(name)
		return key
	}, rf.options.AgreedTime())
	switch {
	case errors.Is(err, tsig.ErrFormat):
		code = rcodeFormErr
	case keyUnavailable && !signed.Good():
		return nil // the cluster has this key; a node that can decrypt it may respond
	case signed != nil && !signed.Good():
		code = rcodeNotAuth
	case signed != nil:
		client.Key = signed.Key.Name
	}

	reason := ""
	if code == rcodeNoError {
		code, reason = rf.authorize(view, snapshot, client, apex)
	}
	switch code {
	case rcodeNoError:
		rf.count(&rf.stats.notifies)
		if rf.refreshOnNotify(apex, client.From) != nil {
			return nil // the primary will send it again
		}
	case rcodeRefused, rcodeNotAuth:
		rf.count(&rf.stats.refused)
		rf.logRefused(apex, from, signed, reason)
	}

	reply := notifyReply(packet, end, code, signed, t)
	if signed != nil {
		return signed.Sign(reply, rf.options.AgreedTime())
	}
	return reply
}

// notifyReply returns the unsigned response to a NOTIFY whose question section ends at end. Its
// padding leaves room for a TSIG record if signed is not nil.
func notifyReply(packet []byte, end, code int, signed *tsig.Request, t access.Transport) []byte {
	reply := append([]byte(nil), packet[:end]...)
	reply[2] = reply[2]&^0x02 | 0x80 | 0x04 // QR and AA, not TC
	reply[3] = byte(code)
	clear(reply[6:headerSize]) // ANCOUNT, NSCOUNT and ARCOUNT
	if end == headerSize {
		clear(reply[4:6]) // QDCOUNT
	}

	_, options, hasEDNS := message.FindOPT(packet)
	if !hasEDNS { // RFC 6891 section 6.1.1
		return reply
	}
	reply[11] = 1 // ARCOUNT
	reply = append(reply, optNone...)

	if !t.Pads(message.HasOption(options, message.OptionPadding)) {
		return reply
	}
	signatureSize := 0
	if signed != nil {
		signatureSize = signed.Size()
	}
	return message.Pad(reply, 0, signatureSize)
}

// parseNotify parses the question section of a NOTIFY, which must be for an SOA. end is the offset
// after it.
func parseNotify(packet []byte) (apex record.Name, end, code int) {
	if binary.BigEndian.Uint16(packet[4:]) != 1 {
		return "", headerSize, rcodeFormErr
	}
	apex, n, err := record.NameFromWire(packet[headerSize:])
	if err != nil || len(packet) < headerSize+n+4 {
		return "", headerSize, rcodeFormErr
	}
	end = headerSize + n + 4
	if record.Type(binary.BigEndian.Uint16(packet[end-4:])) != record.TypeSOA || binary.BigEndian.Uint16(packet[end-2:]) != classIN {
		return "", end, rcodeNotImp
	}
	return apex, end, rcodeNoError
}

// logRefused logs why a NOTIFY was refused, since the response contains only the rcode.
func (rf *Refresher) logRefused(apex record.Name, from netip.AddrPort, signed *tsig.Request, reason string) {
	if !rf.refusedLog.Allow(rf.options.Now()) {
		return
	}
	key := ""
	if signed != nil {
		key = signed.KeyName().String()
		if !signed.Good() {
			reason = signed.Error.String()
		}
	}
	rf.options.Log.Info("notify refused", slog.String("zone", apex.String()),
		slog.String("from", from.Addr().Unmap().String()), slog.String("key", key), slog.String("why", reason))
}

// authorize decides whether a NOTIFY is accepted, and otherwise returns the reason. Clients without
// permission get the same response for all names, so that it does not disclose which zones exist.
// Clients with permission get NOTAUTH if the zone is not secondary.
func (rf *Refresher) authorize(view View, snapshot *access.Snapshot, client access.Client, apex record.Name) (code int, reason string) {
	allowed := snapshot.Allows(client, access.Notify, apex, "", 0)
	value := view.ZoneSetting(apex, record.ZoneSecondary)
	switch {
	case allowed && value == nil:
		return rcodeNotAuth, "not a secondary zone"
	case allowed:
		return rcodeNoError, ""
	case value == nil:
		return rcodeRefused, "not a secondary zone, and no access rule allows the NOTIFY"
	}
	reason = "not from a primary of the zone, and no access rule allows the NOTIFY"
	primaries, err := DecodePrimaries(value)
	for _, m := range primaries {
		switch {
		case err != nil || m.Addr.Addr() != client.From:
		case m.Key == "" || client.Key == "" || m.Key == client.Key: // by default, primaries sign only transfers
			return rcodeNoError, ""
		default:
			reason = "signed with another key than that of this primary, " + m.Key.String() + ", and no access rule allows the NOTIFY"
		}
	}
	return rcodeRefused, reason
}
