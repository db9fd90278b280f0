package main

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// loadFromPrimary implements `zone load ZONE --from-primary`: it transfers the zone, checks it
// completely, and loads it like a file.
func loadFromPrimary(c *cli.Context) error {
	apex, err := zoneArg(c)
	if err != nil {
		return err
	}
	primary, err := secondary.ParsePrimary(c.String("from-primary"))
	if err != nil {
		return usageErrorf(c, "--from-primary: %w", err)
	}
	if c.IsSet("key") {
		if primary.Key, err = record.ParseName(c.String("key")); err != nil {
			return usageErrorf(c, "--key: %w", err)
		}
	}
	return withNodeAndWarnings(c, func(ctx context.Context, node *client.Client) error {
		start := time.Now()
		conn := secondary.Client{Primary: primary, Roots: secondary.RootsIn(c.String("ca-file"))}
		if primary.Key != "" {
			if conn.Key, err = fetchKey(ctx, node, primary.Key); err != nil {
				return err
			}
		}
		var pre []record.Precondition
		if !c.Bool("force") && !c.Bool("if-absent") {
			held, err := (&zoneload.VersionReader{Node: node}).Held(ctx, apex)
			if err != nil {
				return err
			}
			pre = held.Still(apex)
		}
		content, err := conn.AXFR(ctx, apex)
		if err != nil {
			return err
		}
		warnTooMany(c, content)
		var flags uint8
		if c.Bool("if-absent") {
			flags |= record.OpIfAbsent
		}
		if c.Bool("lenient") {
			flags |= record.OpLenient
		}
		zone := &draft.Zone{Apex: apex, Flags: flags, Pre: pre}
		loader := draft.Loader{Sender: draft.Sender{
			Proposer: changeOptions(c).WrapProposer(node),
			Patience: c.Duration(flagRetryFor),
			Signing:  signingProgress(c),
		}}
		if err := loader.Load(ctx, zone, convertAliases(content, func(why string) { printWarning(c, "%s", why) })); err != nil {
			return err
		}
		if err := loader.Flush(ctx); err != nil {
			return err
		}
		o := zoneload.LoadedZone(zoneload.Source{Path: "primary " + primary.String()}, zone)
		o.Took = time.Since(start)
		printLoaded(c, o)
		if o.Err != nil {
			return quietError{}
		}
		return waitForSecondaries(c, node, zoneSerial{o.Zone.String(), o.Serial})
	})
}

// fetchKey returns a TSIG key of the cluster with its secret.
func fetchKey(ctx context.Context, node *client.Client, name record.Name) (*tsig.Key, error) {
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
