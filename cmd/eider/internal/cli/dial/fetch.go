package dial

import (
	"bufio"
	"context"
	"errors"
	"io"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// FetchKey returns a TSIG key of the cluster with its secret.
func FetchKey(ctx context.Context, node *client.Client, name record.Name) (*tsig.Key, error) {
	k, err := node.Key(ctx, name)
	if err != nil {
		return nil, err
	}

	out := tsig.Key{Name: name.Lower()}
	if out.Algorithm, out.MinMAC, err = tsig.ParseAlgorithm(k.Algorithm); err != nil {
		return nil, err
	}
	if out.Secret, err = tsig.ParseSecret(k.Secret); err != nil {
		return nil, err
	}
	return &out, nil
}

// FetchZone returns the content of a zone from the connected node.
func FetchZone(ctx context.Context, node *client.Client, apex record.Name) (*draft.Content, error) {
	r, w := io.Pipe()
	go func() {
		buffered := bufio.NewWriterSize(w, 64<<10)
		_, err := node.Dump(ctx, apex, buffered)
		w.CloseWithError(errors.Join(err, buffered.Flush()))
	}()
	defer r.Close()

	held, err := ParseZone(r, apex)
	if answer, ok := errors.AsType[*client.RequestError](err); ok { // without the file name and line number of a parser error
		return nil, answer
	}
	return held, err
}

// ParseZone parses the zone file that a node has written.
func ParseZone(r io.Reader, apex record.Name) (*draft.Content, error) {
	held := draft.New(apex, draft.Bounds{})
	_, err := zonefile.Read(r, zonefile.Options{Name: "the node's zone", Form: zonefile.RFC1035, Origin: apex, Lenient: true},
		func(rr zonefile.RR) error {
			return held.Add(rr.Name, rr.Type, rr.TTL, rr.Data)
		})
	if err == nil {
		err = held.Check()
	}
	return held, err
}
