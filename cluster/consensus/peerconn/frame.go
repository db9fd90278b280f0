package peerconn

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"runtime"
	"time"
)

// A call consists of one frame for the request and one for the response. Calls share a connection,
// and responses may arrive in any order.
//
//	length[4] sequence[8] method-or-status[1] payload
const (
	frameHeaderSize = 8 + 1
	// maxRequest is the maximum size of a request: a change of record.MaxValidatedChange, or many
	// small ones.
	maxRequest = 4 << 20
	// maxResponse is the maximum size of a response: the longest results of all changes in a
	// request.
	maxResponse = 8 << 20
	// writeTimeout is the timeout for writing up to writeChunk bytes to the socket.
	writeTimeout = 5 * time.Second
	writeChunk   = 64 << 10
)

// Statuses of responses.
const (
	responseOK          byte = 0
	responseError       byte = 1
	responseUnknownCall byte = 2 // the error is ErrUnknownCall
)

type frame struct {
	seq     uint64
	kind    byte
	payload []byte
}

// readFrame reads a frame of at most limit bytes. It allocates little more than twice the amount of
// data received.
func readFrame(r *bufio.Reader, limit int) (frame, error) {
	var head [4 + frameHeaderSize]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return frame{}, err
	}
	n := int64(binary.BigEndian.Uint32(head[:]))
	if n < frameHeaderSize || n > int64(limit) {
		return frame{}, fmt.Errorf("frame of %d bytes exceeds the limit of %d", n, limit)
	}
	n -= frameHeaderSize
	const step = 64 << 10
	payload := make([]byte, min(n, step))
	for at := 0; ; {
		if _, err := io.ReadFull(r, payload[at:]); err != nil {
			return frame{}, err
		}
		at = len(payload)
		if int64(at) == n {
			break
		}
		longer := make([]byte, min(n, int64(2*at)))
		copy(longer, payload)
		payload = longer
	}
	return frame{seq: binary.BigEndian.Uint64(head[4:]), kind: head[12], payload: payload}, nil
}

func (f *frame) write(w *bufio.Writer) error {
	var head [4 + frameHeaderSize]byte
	binary.BigEndian.PutUint32(head[:], uint32(frameHeaderSize+len(f.payload)))
	binary.BigEndian.PutUint64(head[4:], f.seq)
	head[12] = f.kind
	if _, err := w.Write(head[:]); err != nil {
		return err
	}
	_, err := w.Write(f.payload)
	return err
}

func (f *frame) result() ([]byte, error) {
	switch f.kind {
	case responseOK:
		return f.payload, nil
	case responseUnknownCall:
		return nil, unknownCallError{RemoteError(f.payload)}
	}
	return nil, RemoteError(f.payload)
}

// writeFrames writes the frames from out. It flushes when no more are waiting, so that concurrent
// calls share system calls.
func writeFrames(conn net.Conn, out <-chan frame, done <-chan struct{}) error {
	w := bufio.NewWriterSize(chunkWriter{conn}, 32<<10)
	for {
		select {
		case f := <-out:
			if err := f.write(w); err != nil {
				return err
			}
			if len(out) == 0 {
				runtime.Gosched() // responses to the same log entry become ready together: collect them before the system call
			}
			if len(out) == 0 {
				if err := w.Flush(); err != nil {
					return err
				}
			}
		case <-done:
			return nil
		}
	}
}

// chunkWriter renews the deadline for each chunk, so that a large frame passes a slow link.
type chunkWriter struct{ conn net.Conn }

func (w chunkWriter) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		var n int
		w.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		n, err = w.conn.Write(b[written:min(len(b), written+writeChunk)])
		written += n
	}
	return written, err
}
