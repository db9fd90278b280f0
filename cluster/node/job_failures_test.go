package node

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/node/logqueue"
	"github.com/eider-dns/eider/store/util/scheduling"
)

type blockedWriter chan struct{}

func (w blockedWriter) Write(p []byte) (int, error) {
	<-w
	return len(p), nil
}

func TestHealthReportsJobsWhileConditionsHang(t *testing.T) {
	tests := []struct {
		code, cause string
		start       func(t *testing.T, n *Node, out blockedWriter) (repair func())
	}{
		{
			code:  "backup_failed",
			cause: "no progress",
			start: func(t *testing.T, n *Node, out blockedWriter) func() {
				dir := t.TempDir()
				n.backups.schedule.Store(&backupSchedule{
					writer:  n.backups,
					config:  config.Backup{Dir: dir},
					stopped: out,
					cancel:  func() {},
				})
				n.backups.scheduleBackups(config.Backup{Dir: dir, Every: time.Hour, Keep: 1}) // waits for the previous backup
				return func() {
					n.backups.scheduleBackups(config.Backup{})
					synctest.Wait()
					assert.NotZero(t, n.backups.schedule.Load().failures(), "the metric has not counted the backup")
				}
			},
		},
		{
			code:  "job_failed",
			cause: "log",
			start: func(_ *testing.T, n *Node, out blockedWriter) func() {
				q := &logqueue.Queue{Out: out, Job: n.settings.Jobs.Add("log")}
				q.Write([]byte("line\n"))
				return func() {}
			},
		},
		{
			code:  "job_failed",
			cause: "audit_file",
			start: func(t *testing.T, n *Node, _ blockedWriter) func() {
				l, err := audit.Open("0", filepath.Join(t.TempDir(), "audit"), n.log)
				require.NoError(t, err)
				l.ReportTo(n.settings.Jobs)
				l.Close()
				l.LogAction(t.Context(), "test", 0, os.ErrInvalid)
				return func() { l.Reopen(); l.Close() }
			},
		},
	}

	for _, tt := range tests {
		t.Run(tt.code+", "+tt.cause, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newConstructedNode(t)
				out := make(blockedWriter)
				n.conditions.sampler.Compute = func() monitor.Conditions { <-out; return monitor.Conditions{} }
				isReported := func() bool {
					st := monitor.ClusterStatus{Nodes: []monitor.NodeStatus{{ID: "0", Conditions: n.conditions.current()}}}
					return slices.ContainsFunc(monitor.Problems(st, time.Now()), func(p monitor.Problem) bool {
						return p.Code == tt.code && strings.Contains(p.Cause, tt.cause)
					})
				}

				repair := tt.start(t, n, out)
				time.Sleep(50 * time.Second)
				assert.True(t, isReported())

				repair()
				close(out)
				synctest.Wait()
				assert.False(t, isReported(), "after the repair")
			})
		})
	}
}

func TestFailedPruningIsRepeatedBeforeTheNextBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newConstructedNode(t)
		dir := t.TempDir()
		path := func(age time.Duration) string {
			prefix := (&backupSchedule{writer: n.backups}).prefix()
			return filepath.Join(dir, prefix+time.Now().Add(-age).UTC().Format(backupTimeLayout)+backupSuffix)
		}
		old := path(time.Hour)
		require.NoError(t, errors.Join(os.WriteFile(old, nil, 0o600), os.WriteFile(path(0), nil, 0o600)))
		n.backups.scheduleBackups(config.Backup{Dir: dir, Every: 24 * time.Hour, Keep: 1})
		b := n.backups.schedule.Load()
		defer b.close(t.Context())
		b.pruning.Finish(os.ErrPermission)
		b.wake <- struct{}{}
		time.Sleep(time.Minute)
		_, err := os.Stat(old)
		require.Error(t, err, "the old backup")
		assert.Empty(t, b.pruning.Failure(), "the old backup")
	})
}

func TestFailedLogLineIsReportedForLessThanAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, out := io.Pipe()
		reader.Close()
		q := &logqueue.Queue{Out: out, Job: new(scheduling.Job)}
		q.Write([]byte("line\n"))
		synctest.Wait()
		during := q.Job.Failure()
		time.Sleep(time.Minute)
		after := q.Job.Failure()
		assert.NotEmpty(t, during)
		assert.Empty(t, after)
	})
}

func TestMissingConditionsAreNeverTakenForHealth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newConstructedNode(t)
		n.conditions.sampler.Compute = func() monitor.Conditions { time.Sleep(3 * time.Second); return monitor.Conditions{} }
		for _, want := range []struct{ isPending, warns bool }{{true, true}, {false, true}, {false, false}} {
			c := n.conditions.current()
			assert.Equal(t, want.isPending, c.Pending)
			assert.Equal(t, want.warns, len(c.FailedJobs) > 0)
			time.Sleep(conditionsMaxWait)
		}
	})
}
