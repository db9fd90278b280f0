package migratecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/questions"
	"github.com/eider-dns/eider/cluster/procedures/migrate/crosscheck"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// compareSources returns one source with the queries of all files and flags, one after the other.
// Call done after using the source, to close the connection to the cluster.
func compareSources(c *cli.Context, o compare.Options, left *questions.Skipped) (source compare.Source, done func(), err error) {
	var all []compare.Source
	done = func() {}
	for _, path := range c.Args().Slice()[2:] { // after @OLD and @NEW
		all = append(all, fileQuestions(c, path, left))
	}

	if files := c.StringSlice("zone-file"); len(files) > 0 {
		found, err := zoneload.FindSources(files)
		if err != nil {
			return nil, done, err
		}
		for _, src := range found.Sources {
			src.IncludeAny = true
			all = append(all, zoneFileQuestions(src))
		}
	}

	for _, text := range c.StringSlice("transfer") {
		apex, err := cmdline.ParseZone(text)
		if err != nil {
			return nil, done, cmdline.Errorf(c, "--transfer: %w", err)
		}
		old, err := transferClient(o)
		if err != nil {
			return nil, done, fmt.Errorf("--transfer: %w", err)
		}
		all = append(all, crosscheck.TransferQuestions(old, apex))
	}

	if path := c.String("dnstap"); path != "" {
		all = append(all, questions.Listen(path, left))
	}

	var zones []record.Name
	for _, text := range c.StringSlice("zone") {
		apex, err := cmdline.ParseZone(text)
		if err != nil {
			return nil, done, cmdline.Errorf(c, "--zone: %w", err)
		}
		zones = append(zones, apex)
	}

	if len(all) == 0 || len(zones) > 0 {
		node, err := dial.Node(c)
		if err != nil {
			return nil, done, fmt.Errorf("queries are generated from the zones of the cluster unless a file or flag is given: %w", err)
		}
		done = node.Close
		all = append(all, crosscheck.ClusterQuestions(node, zones))
	}

	return func(ctx context.Context, put func(compare.Question) error) error {
		for _, s := range all {
			if err := s(ctx, put); err != nil {
				return err
			}
		}
		return nil
	}, done, nil
}

// transferClient returns a client that transfers zones from the view of OLD that the comparison queries.
func transferClient(o compare.Options) (*secondary.Client, error) {
	address, err := net.ResolveTCPAddr("tcp", o.Old)
	if err != nil {
		return nil, err
	}
	primary, err := secondary.ParsePrimary(address.String())
	if err != nil {
		return nil, err
	}

	old := &secondary.Client{Primary: primary}
	old.SetSource(o.From)
	return old, nil
}

// fileQuestions reads queries from a file or standard input.
func fileQuestions(c *cli.Context, path string, left *questions.Skipped) compare.Source {
	return func(ctx context.Context, put func(compare.Question) error) error {
		if path == "-" {
			return questions.Source(io.NopCloser(c.App.Reader), "standard input", left)(ctx, put)
		}

		f, err := os.Open(path)
		if _, bad := zonefile.ParseName(path); errors.Is(err, fs.ErrNotExist) && bad == nil {
			return fmt.Errorf("%w; to generate queries from a zone: %s", err, suggest.Command("--zone=%v", path))
		}
		if err != nil {
			return err
		}
		defer f.Close()
		return questions.Source(f, path, left)(ctx, put)
	}
}

func zoneFileQuestions(src zoneload.Source) compare.Source {
	return func(_ context.Context, put func(compare.Question) error) error {
		zone := questions.Zone{Put: put}
		return zoneload.EachRecord(src, func(apex record.Name, rr zonefile.RR) error {
			return zone.Record(apex, rr.Name, crosscheck.QueryType(rr.Type, rr.Data))
		})
	}
}
