package server

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/message"
)

// DNS over HTTP/2. For every query, package net/http wakes the goroutines of the connection, the
// writer and the request, which takes five times as long as the answer itself. Here the goroutine
// that reads a query also answers it, as over TCP. Frames and headers are handled by
// golang.org/x/net/http2.
//
// Only a query that finds no free answer slot (multiplex.go), a signed query, or a message with another
// opcode gets a goroutine of its own (answerLater).
//
// Frames are not written to the client directly, but to http2Conn.output, which flush sends. Writing
// to that buffer cannot fail, so most errors of the Framer are ignored. The part of a response that
// exceeds the client's flow-control window stays in http2Stream.unsent until a WINDOW_UPDATE or a
// SETTINGS frame enlarges the window.

const (
	// protocolH2 is the ALPN protocol ID.
	protocolH2 = "h2"
	// http2FlushBytes is the number of buffered bytes that are written even if more queries are
	// waiting.
	http2FlushBytes = 16 << 10
	// http2FrameSize is the frame size that every client accepts (RFC 9113 section 4.2).
	http2FrameSize = 16 << 10
	// http2Window is the initial flow-control window (RFC 9113 section 6.9.2), http2MaxWindow the
	// maximum.
	http2Window    = 65535
	http2MaxWindow = 1<<31 - 1
	// hpackTableSize is the initial size of the table for header compression in bytes (RFC 9113 section
	// 6.5.2). It is never increased.
	hpackTableSize = 4096
)

// http2Conn is an HTTP/2 connection.
type http2Conn struct {
	server       *httpsServer
	conn         *multiplexedConn // conn.conn is the clientConn
	reader       *bufio.Reader
	write        func([]byte) error // writes to the client; only flush calls it
	frames       *http2.Framer      // reads from reader, and writes to output; writing requires mu
	ctx          context.Context    // canceled when the connection ends
	lastStream   uint32             // highest stream ID used by the client
	disconnected bool               // the client has disconnected

	mu             sync.Mutex // guards the fields below: slow answers are written by their own goroutines
	output         bytes.Buffer
	headers        *hpack.Encoder
	headerBlock    bytes.Buffer // output buffer of headers
	window         int64        // bytes that the client accepts on the connection
	initialWindow  int64        // initial window of new streams
	unacknowledged int          // bytes received but not yet acknowledged by a window update
	streams        map[uint32]*http2Stream
	slowAnswers    int    // number of answers in progress on other goroutines
	date           string // value of the Date field, which is formatted at most once per second
	dateSeconds    int64  // date in Unix seconds
}

// http2Stream is a request, and the unsent part of its response.
type http2Stream struct {
	httpsRequest
	id            uint32
	pending       pendingQuery // accounts for body, and later for unsent
	contentLength string       // value of the Content-Length field, if any
	body          []byte       // of the request
	complete      bool         // the request has ended or was answered early, so no more of it is read
	window        int64        // bytes that the client accepts on this stream
	unsent        []byte       // unsent part of the response body, which exceeds the client's window
}

// serveHTTP2 answers the queries of a connection after the TLS handshake.
func (s *httpsServer) serveHTTP2(c *clientConn) {
	conn := c.Conn.(*tlsConn)
	if !s.tcp.awaitQuery(c) {
		return
	}

	write := func(b []byte) error {
		_ = conn.SetWriteDeadline(time.Now().Add(s.options.TCPWrite))
		_, err := conn.Conn.Write(b) // tlsConn.Write is only for DNS messages with length prefixes
		return err
	}
	s.runHTTP2(newMultiplexedConn(s.transportBase, c), conn, write)
	_ = conn.CloseWrite()
}

// runHTTP2 answers the requests read from in until the connection ends.
func (s *httpsServer) runHTTP2(c *multiplexedConn, in io.Reader, write func([]byte) error) {
	ctx, cancel := context.WithCancel(context.Background())
	h := &http2Conn{
		server: s, conn: c, reader: bufio.NewReader(in), write: write, ctx: ctx,
		window: http2Window, initialWindow: http2Window, streams: make(map[uint32]*http2Stream),
	}
	h.headers = hpack.NewEncoder(&h.headerBlock)
	h.frames = http2.NewFramer(&h.output, h.reader)
	h.frames.ReadMetaHeaders = hpack.NewDecoder(hpackTableSize, nil)
	h.frames.MaxHeaderListSize = maxHTTPSHeaderBytes
	h.frames.SetMaxReadFrameSize(http2FrameSize)
	h.frames.SetReuseFrames()

	code := http2.ErrCodeProtocol
	if h.readPreface() {
		code = h.readFrames()
	}

	// After an idle timeout or at shutdown, the client may still read the answers that wait for a slot.
	if h.disconnected {
		cancel()
	}
	c.close()
	cancel()

	h.mu.Lock()
	defer h.mu.Unlock()
	for _, st := range h.streams {
		h.endStream(st)
	}
	_ = h.frames.WriteGoAway(h.lastStream, code, nil)
	_ = h.flush()
}

// readPreface reads the client's connection preface and sends the server's settings.
func (h *http2Conn) readPreface() bool {
	var preface [len(http2.ClientPreface)]byte
	if _, err := io.ReadFull(h.reader, preface[:]); err != nil || string(preface[:]) != http2.ClientPreface {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	_ = h.frames.WriteSettings(
		http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: maxHTTPSStreams},
		http2.Setting{ID: http2.SettingMaxHeaderListSize, Val: maxHTTPSHeaderBytes},
		http2.Setting{ID: http2.SettingInitialWindowSize, Val: message.MaxSize + 1},
	)
	return h.flush() == nil
}

// readFrames handles frames until the connection ends, and returns the error code for the client.
func (h *http2Conn) readFrames() http2.ErrCode {
	for {
		f, err := h.frames.ReadFrame()
		if err == nil {
			err = h.handleFrame(f)
		}

		var ofStream http2.StreamError
		var ofConn http2.ConnectionError
		switch {
		case err == nil:
		case errors.As(err, &ofStream):
			h.lastStream = max(h.lastStream, ofStream.StreamID)
			h.resetStream(ofStream.StreamID, ofStream.Code)
		case errors.As(err, &ofConn):
			return http2.ErrCode(ofConn)
		case errors.Is(err, http2.ErrFrameTooLarge):
			return http2.ErrCodeFrameSize
		default: // idle timeout, shutdown, or the client has disconnected
			h.disconnected = !errors.Is(err, os.ErrDeadlineExceeded)
			return http2.ErrCodeNo
		}

		// While more frames have already arrived, their responses are collected for one write.
		if h.reader.Buffered() > 0 && h.buffered() < http2FlushBytes {
			continue
		}
		h.mu.Lock()
		err = h.flush()
		h.mu.Unlock()
		if err != nil {
			return http2.ErrCodeNo
		}
	}
}

func (h *http2Conn) buffered() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.output.Len()
}

// flush writes the buffered output. The caller holds mu.
func (h *http2Conn) flush() error {
	if h.unacknowledged >= http2Window/2 {
		_ = h.frames.WriteWindowUpdate(0, uint32(h.unacknowledged))
		h.unacknowledged = 0
	}
	if h.output.Len() == 0 {
		return nil
	}

	defer h.conn.trackWrite(time.Now())()
	err := h.write(h.output.Bytes())
	h.output.Reset()
	if h.output.Cap() > 4*http2FlushBytes {
		h.output = bytes.Buffer{}
	}
	return err
}

// handleFrame processes one frame.
func (h *http2Conn) handleFrame(f http2.Frame) error {
	switch f := f.(type) {
	case *http2.MetaHeadersFrame:
		return h.handleHeaders(f)
	case *http2.DataFrame:
		return h.handleData(f)
	case *http2.SettingsFrame:
		return h.handleSettings(f)
	case *http2.WindowUpdateFrame:
		return h.handleWindowUpdate(f.StreamID, int64(f.Increment))
	case *http2.RSTStreamFrame:
		if f.StreamID > h.lastStream {
			return http2.ConnectionError(http2.ErrCodeProtocol)
		}
		h.removeStream(f.StreamID)
	case *http2.PingFrame:
		if !f.IsAck() {
			h.mu.Lock()
			defer h.mu.Unlock()
			return h.frames.WritePing(true, f.Data)
		}
	case *http2.PushPromiseFrame:
		return http2.ConnectionError(http2.ErrCodeProtocol)
	}
	return nil // GOAWAY: no more requests; PRIORITY and unknown types are ignored
}

// handleHeaders processes the header of a request, or the trailer after its body.
func (h *http2Conn) handleHeaders(f *http2.MetaHeadersFrame) error {
	h.mu.Lock()
	st := h.streams[f.StreamID]
	// Answers may still be in progress for canceled streams, so they are counted separately.
	isFull := len(h.streams) >= maxHTTPSStreams || h.slowAnswers >= maxHTTPSStreams
	h.mu.Unlock()

	if isTrailer := st != nil && !st.complete; isTrailer {
		if !f.StreamEnded() {
			return http2.StreamError{StreamID: f.StreamID, Code: http2.ErrCodeProtocol}
		}
		return h.answerRequest(st)
	}

	if f.StreamID%2 == 0 { // clients use odd IDs (RFC 9113 section 5.1.1)
		return http2.ConnectionError(http2.ErrCodeProtocol)
	}
	if f.StreamID <= h.lastStream { // a request may be answered before its end has arrived
		return http2.StreamError{StreamID: f.StreamID, Code: http2.ErrCodeStreamClosed}
	}
	h.lastStream = f.StreamID
	if isFull {
		return http2.StreamError{StreamID: f.StreamID, Code: http2.ErrCodeRefusedStream}
	}
	return h.openStream(f)
}

// openStream starts a request, and answers it if it has no body.
func (h *http2Conn) openStream(f *http2.MetaHeadersFrame) error {
	st := &http2Stream{id: f.StreamID, pending: pendingQuery{conn: h.conn.conn}}
	expectsContinue, ok := st.readHeader(f)
	if !ok {
		return http2.StreamError{StreamID: f.StreamID, Code: http2.ErrCodeProtocol}
	}

	h.mu.Lock()
	st.window = h.initialWindow
	h.streams[st.id] = st
	if expectsContinue {
		h.writeHeader(st.id, false, "100")
	}
	h.mu.Unlock()

	st.pending.reserve(streamCost)
	if f.Truncated {
		return h.writeError(st, http.StatusRequestHeaderFieldsTooLarge, "request header too large")
	}
	if f.StreamEnded() {
		return h.answerRequest(st)
	}
	return nil
}

// readHeader stores the relevant fields of a request. expectsContinue means that the client waits for
// status 100 before it sends the body. ok is false if the request is malformed.
func (st *http2Stream) readHeader(f *http2.MetaHeadersFrame) (expectsContinue, ok bool) {
	target := ""
	for _, field := range f.Fields {
		switch field.Name {
		case ":method":
			st.method = field.Value
		case ":path":
			target = field.Value
		case "content-type":
			st.contentType = field.Value
		case "content-length":
			st.contentLength = field.Value
		case "expect":
			expectsContinue = !f.StreamEnded()
		case "connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade": // RFC 9113 section 8.2.2
			return false, false
		}
	}
	if st.method == "" || target == "" {
		return false, false
	}

	st.path, st.query, _ = strings.Cut(target, "?")
	if st.path != httpsPath {
		if u, err := url.ParseRequestURI(target); err == nil { // it may be percent-encoded or an absolute URL
			st.path = u.Path
		}
	}
	return expectsContinue, true
}

// handleData processes a part of a request body.
func (h *http2Conn) handleData(f *http2.DataFrame) error {
	if f.StreamID > h.lastStream {
		return http2.ConnectionError(http2.ErrCodeProtocol)
	}

	h.mu.Lock()
	h.unacknowledged += int(f.Length)
	st := h.streams[f.StreamID]
	h.mu.Unlock()
	if st == nil || st.complete {
		return nil // already answered
	}

	if len(st.body)+len(f.Data()) > message.MaxSize {
		return h.writeError(st, http.StatusRequestEntityTooLarge, messageTooLong)
	}

	st.pending.reserve(len(f.Data()))
	st.body = append(st.body, f.Data()...)
	if f.StreamEnded() {
		return h.answerRequest(st)
	}
	return nil
}

// handleSettings applies the client's settings.
func (h *http2Conn) handleSettings(f *http2.SettingsFrame) error {
	if f.IsAck() {
		return nil
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	if err := f.ForeachSetting(h.applySetting); err != nil {
		return err
	}
	if err := h.frames.WriteSettingsAck(); err != nil {
		return err
	}
	h.resumeBodies()
	return nil
}

// applySetting applies one setting of the client. The caller holds mu.
func (h *http2Conn) applySetting(setting http2.Setting) error {
	if err := setting.Valid(); err != nil {
		return err
	}

	switch setting.ID {
	case http2.SettingHeaderTableSize:
		h.headers.SetMaxDynamicTableSize(min(setting.Val, hpackTableSize))
	case http2.SettingInitialWindowSize: // it also changes the windows of open streams (RFC 9113 section 6.9.2)
		difference := int64(setting.Val) - h.initialWindow
		h.initialWindow = int64(setting.Val)
		for _, st := range h.streams {
			st.window += difference
			if st.window > http2MaxWindow {
				return http2.ConnectionError(http2.ErrCodeFlowControl)
			}
		}
	}
	return nil
}

// handleWindowUpdate enlarges a flow-control window.
func (h *http2Conn) handleWindowUpdate(id uint32, increment int64) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if id == 0 {
		h.window += increment
		if h.window > http2MaxWindow {
			return http2.ConnectionError(http2.ErrCodeFlowControl)
		}
		h.resumeBodies()
		return nil
	}

	if id > h.lastStream {
		return http2.ConnectionError(http2.ErrCodeProtocol)
	}
	if st := h.streams[id]; st != nil {
		st.window += increment
		if st.window > http2MaxWindow {
			return http2.StreamError{StreamID: id, Code: http2.ErrCodeFlowControl}
		}
		h.writeBody(st)
	}
	return nil
}

// resumeBodies continues the responses that waited for window space. The caller holds mu.
func (h *http2Conn) resumeBodies() {
	for _, st := range h.streams {
		h.writeBody(st)
	}
}

// resetStream cancels a stream.
func (h *http2Conn) resetStream(id uint32, code http2.ErrCode) {
	h.removeStream(id)
	h.mu.Lock()
	defer h.mu.Unlock()
	_ = h.frames.WriteRSTStream(id, code)
}

func (h *http2Conn) removeStream(id uint32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if st := h.streams[id]; st != nil {
		h.endStream(st)
	}
}

// endStream removes a stream and releases its memory. The caller holds mu.
func (h *http2Conn) endStream(st *http2Stream) {
	delete(h.streams, st.id)
	// The bytes of a complete request are released by the goroutine that answers it, which may still
	// be waiting for a slot.
	if !st.complete || len(st.unsent) > 0 {
		st.pending.release()
	}
}

// answerRequest answers a complete request. Answers that may have to wait run on their own
// goroutine.
func (h *http2Conn) answerRequest(st *http2Stream) error {
	st.complete = true
	if st.contentLength != "" && st.contentLength != strconv.Itoa(len(st.body)) && st.method != http.MethodHead {
		return h.writeError(st, http.StatusBadRequest, messageIncomplete)
	}

	var packet []byte
	status, text := st.check()
	if status == 0 {
		packet, status, text = st.message(st.body)
	}
	if status != 0 {
		return h.writeError(st, status, text)
	}

	if !h.conn.beginAnswer() {
		return http2.StreamError{StreamID: st.id, Code: http2.ErrCodeRefusedStream}
	}
	// With a free slot, a query is answered on this goroutine. Other opcodes and signed queries may
	// wait for the cluster (Options.CatchUp, Options.FindContext), which would block all streams.
	from := h.conn.conn.from
	if hasOpcodeQuery(packet) && !tsig.Present(packet) {
		select {
		case h.conn.slots <- struct{}{}:
			st.pending.release()
			return h.writeAnswer(st, func(send sendFunc) error { return h.conn.answerInSlot(packet, from, send) })
		default: // all slots are used by answers that may have to wait
		}
	}

	h.answerLater(st, packet, from)
	return nil
}

// hasOpcodeQuery reports whether a packet has a complete header with the opcode QUERY, which is 0.
func hasOpcodeQuery(packet []byte) bool {
	return len(packet) >= message.HeaderSize && packet[2]>>3&0xf == 0
}

// answerLater answers a request on a new goroutine, so that the connection continues to read frames.
func (h *http2Conn) answerLater(st *http2Stream, packet []byte, from netip.AddrPort) {
	h.mu.Lock()
	h.slowAnswers++
	h.mu.Unlock()

	go func() {
		err := h.writeAnswer(st, func(send sendFunc) error {
			return h.conn.answerQueued(h.ctx, packet, &st.pending, from, send)
		})

		h.mu.Lock()
		defer h.mu.Unlock()
		h.slowAnswers--
		if err == nil {
			err = h.flush()
		}
		if err != nil {
			_ = h.conn.conn.Close()
		}
	}()
}

// writeAnswer writes the response that answer produces.
func (h *http2Conn) writeAnswer(st *http2Stream, answer func(send sendFunc) error) error {
	defer h.conn.endAnswer(h.server.options.TCPIdle)
	err := answer(func(_ *scratch, m []byte, _ bool) error {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.writeResponse(st, "200", m, "content-type", mediaDNS, "cache-control", maxAge(m))
		return nil
	})
	if status, text := answerError(err); status != 0 {
		return h.writeError(st, status, text)
	}
	return nil
}

// writeError responds with an HTTP error in the format of http.Error.
func (h *http2Conn) writeError(st *http2Stream, status int, text string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	st.pending.release()

	fields := []string{"content-type", "text/plain; charset=utf-8", "x-content-type-options", "nosniff"}
	if status == http.StatusMethodNotAllowed {
		fields = append(fields, "allow", httpsMethods)
	}

	incomplete := !st.complete
	h.writeResponse(st, strconv.Itoa(status), []byte(text+"\n"), fields...)
	if incomplete { // the rest of the request is not needed (RFC 9113 section 8.1)
		h.endStream(st)
		return h.frames.WriteRSTStream(st.id, http2.ErrCodeNo)
	}
	return nil
}

// writeResponse writes a response as far as the client's window allows. fields are header fields as
// alternating names and values. The caller holds mu.
func (h *http2Conn) writeResponse(st *http2Stream, status string, body []byte, fields ...string) {
	if h.streams[st.id] != st {
		return // the client has canceled the request
	}

	if now := time.Now(); now.Unix() != h.dateSeconds {
		h.date = now.UTC().Format(http.TimeFormat)
		h.dateSeconds = now.Unix()
	}

	isHead := st.method == http.MethodHead
	h.writeHeader(st.id, isHead, status, append(fields, "content-length", strconv.Itoa(len(body)), "date", h.date)...)
	if isHead {
		h.endStream(st)
		return
	}

	st.complete = true
	st.unsent = body
	h.writeBody(st)
	if len(st.unsent) > 0 { // body is reused by the caller
		st.unsent = bytes.Clone(st.unsent)
		st.pending.reserve(len(st.unsent))
	}
}

// writeHeader writes the header of a response, with fields as in writeResponse. If end is set, no
// body follows. The caller holds mu.
func (h *http2Conn) writeHeader(id uint32, end bool, status string, fields ...string) {
	h.headerBlock.Reset()
	_ = h.headers.WriteField(hpack.HeaderField{Name: ":status", Value: status})
	for i := 0; i < len(fields); i += 2 {
		_ = h.headers.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	_ = h.frames.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: h.headerBlock.Bytes(), EndStream: end, EndHeaders: true})
}

// writeBody writes as much of the response body as the client's window allows. The caller holds mu.
func (h *http2Conn) writeBody(st *http2Stream) {
	for len(st.unsent) > 0 {
		n := int(min(int64(len(st.unsent)), http2FrameSize, h.window, st.window))
		if n <= 0 {
			return
		}

		end := n == len(st.unsent)
		_ = h.frames.WriteData(st.id, end, st.unsent[:n])
		h.window -= int64(n)
		st.window -= int64(n)
		if end {
			h.endStream(st) // while unsent is still set, so that its bytes are released
			st.unsent = nil
			return
		}
		st.unsent = st.unsent[n:]
	}
}
