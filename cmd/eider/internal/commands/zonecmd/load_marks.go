package zonecmd

import (
	"context"
	"errors"
	"net/http"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// automaticPTRKeeper returns the function for zoneload.Loader.KeepsAutomatic.
func automaticPTRKeeper(ctx context.Context, node *client.Client) func(record.Name) (bool, error) {
	return func(apex record.Name) (bool, error) {
		generated, err := node.GeneratedRecords(ctx, apex)
		if refused, ok := errors.AsType[*client.RequestError](err); ok && refused.Status == http.StatusNotFound {
			return false, nil
		}
		return generated.Reverse, err
	}
}

const flagWithOwners = "with-owners"

func withOwnersFlag() cli.Flag {
	return &cli.BoolFlag{
		Name:  flagWithOwners,
		Value: true,
		Usage: "apply marked owners and leases, also without the first line of a dump if it is given; =false ignores the marks",
	}
}

// markOptions returns the options of the command line for the marks of a dump.
func markOptions(c *cli.Context) zoneload.MarkOptions {
	isStated := c.IsSet(flagWithOwners)
	return zoneload.MarkOptions{
		Ignore: isStated && !c.Bool(flagWithOwners),
		Adopt:  isStated && c.Bool(flagWithOwners),
		Change: option.OfChange(c),
	}
}

// markPlanner returns the function for zoneload.Loader.PlanMarks.
func markPlanner(c *cli.Context, node *client.Client) func(context.Context, record.Name, *zoneload.Traits) (*zoneload.MarkPlan, error) {
	return func(ctx context.Context, apex record.Name, file *zoneload.Traits) (*zoneload.MarkPlan, error) {
		target, err := zoneload.FetchTarget(ctx, node, apex, file)
		if err != nil {
			return nil, err
		}
		return file.PlanMarks(target, markOptions(c)), nil
	}
}

// localRecordsReader returns the function for zoneload.Loader.Current.
func localRecordsReader(node *client.Client) func(context.Context, record.Name) (*draft.Content, draft.Generated, error) {
	return func(ctx context.Context, apex record.Name) (*draft.Content, draft.Generated, error) {
		if found, err := zoneload.HasLocalRecords(ctx, node, apex); err != nil || !found {
			return nil, draft.Generated{}, err
		}

		current, err := dial.FetchZone(ctx, node, apex)
		if err != nil {
			return nil, draft.Generated{}, err
		}
		generated, err := node.GeneratedContent(ctx, current)
		return current, generated, err
	}
}
