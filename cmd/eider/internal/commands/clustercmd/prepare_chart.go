package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/chart"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// prepareTimeout ends the Job before Helm gives up, so that Helm still prints its error.
	prepareTimeout = 4 * time.Minute
	// podTimeout is the time for one of the pods to respond. It outlasts a restart.
	podTimeout = time.Minute
)

// prepareChartCommand returns the command of the Job that precedes each change of a Helm release.
func prepareChartCommand() *cli.Command {
	cmd := command.Local(command.Other, "prepare-chart", "prepare a release of the Helm chart", "",
		command.Help("The chart runs it before each installation, upgrade and rollback. It creates the missing Secrets,\n"+
			"removes the nodes beyond --replicas, and deletes the volumes of removed nodes that new pods would get.",
			"eider cluster prepare-chart --name eider --cluster eider --replicas 3 --tls-dir /etc/eider/tls"),
		[]cli.Flag{
			option.StringFlag("name", "`NAME` of the StatefulSet"),
			option.StringFlag("cluster", "`NAME` of the cluster in new certificates"),
			&cli.IntFlag{Name: "replicas", Usage: "new `NUMBER` of pods"},
			option.StringFlag("tls-dir", "`DIR` with the certificates from the Secret of the nodes"),
			option.StringFlag("node-secret", "`NAME` of the supplied Secret of the nodes; default: generate one"),
			&cli.StringSliceFlag{Name: "key-secret", Usage: "`NAME` of the Secret of a generated TSIG key; repeatable"},
			option.BoolFlag("syncs", "require the certificate with which a later Job runs eider sync"),
			option.BoolFlag("keep-members", "do not connect to the cluster, and delete no volume"),
		},
		prepareChart)
	cmd.Hidden = true
	return cmd
}

func prepareChart(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 0, 0, "no argument"); err != nil {
		return err
	}
	if c.String("name") == "" || c.Int("replicas") < 1 {
		return cmdline.Errorf(c, "--name and a positive number for --replicas are required")
	}

	kubernetes, err := chart.KubernetesOfPod()
	if err != nil {
		return err
	}

	preparer := chart.Preparer{
		Release: chart.Release{
			Name:           c.String("name"),
			Namespace:      kubernetes.Namespace,
			Cluster:        c.String("cluster"),
			Replicas:       c.Int("replicas"),
			SuppliedSecret: c.String("node-secret"),
			KeySecrets:     c.StringSlice("key-secret"),
			Syncs:          c.Bool("syncs"),
			KeepsMembers:   c.Bool("keep-members"),
		},
		Kubernetes: kubernetes,
		TLSDir:     c.String("tls-dir"),
		Connect: func(ctx context.Context, addresses []string) (chart.Cluster, error) {
			return connectToPods(ctx, c.String("tls-dir"), addresses)
		},
		Printf: func(format string, args ...any) { output.Line(c, format, args...) },
	}

	ctx, cancel := context.WithTimeout(c.Context, prepareTimeout)
	defer cancel()
	return preparer.Run(ctx)
}

// connectToPods returns a client that fails over between some addresses, once one of them responds.
func connectToPods(ctx context.Context, tlsDir string, addresses []string) (*client.Client, error) {
	conf, err := chart.OperatorClient(tlsDir).Config()
	if err != nil {
		return nil, err
	}

	var pods []*client.Client
	for _, address := range addresses {
		pods = append(pods, client.NewRemote(address, conf, ""))
	}

	limited, cancel := context.WithTimeout(ctx, podTimeout)
	defer cancel()
	for {
		found := client.Select(limited, pods, client.KnowsLeader)
		if found.Node != nil {
			return found.WithFailover(ctx, pods), nil
		}
		if !sleep.For(limited, time.Second) {
			return nil, fmt.Errorf("no pod responds: %w", errors.Join(found.Errors...))
		}
	}
}
