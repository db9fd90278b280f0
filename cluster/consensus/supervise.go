package consensus

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store/util/sleep"
)

// Limits of the pause before Raft restarts after a failure of its log.
const (
	minRestartDelay = time.Second
	maxRestartDelay = 15 * time.Second
)

// supervisor runs one Raft instance after another. An instance ends in one of four ways:
//
//   - The node shuts down.
//   - An operator recovers the cluster on this node. A new instance continues at once.
//   - A write fails, or another error occurs that may pass. The log is opened again after a pause.
//   - The disk must no longer take part (isPermanentHalt). The log stays closed unless the node can rejoin.
//
// The node answers queries throughout. Only the goroutine of supervise uses this type.
type supervisor struct {
	*Node

	instance    *raftInstance // nil if none is left to close
	pause       time.Duration // before the log is opened again
	connectedAs datadir.Token // the incarnation in the handshakes of the open connections
}

// supervise keeps Raft running until the node shuts down, and then closes its files and its port.
func (n *Node) supervise(r *raftInstance) {
	defer close(n.done)

	s := supervisor{Node: n, instance: r, pause: minRestartDelay, connectedAs: n.identity.Get().Incarnation}
	s.run()

	var err error
	if s.instance != nil {
		err = s.instance.close()
	}
	n.port.Close()

	// retryWrites uses the commit hint, so it must end first.
	n.diskLoops.Wait()
	err = errors.Join(err, n.fsm.hint.Close())

	n.state.set(stateStopped, "")
	if err != nil {
		n.log.Warn("failed to close the node", slog.Any("err", err))
	}
}

func (s *supervisor) run() {
	// The preflight check has failed, or the disk is read-only. The operator must resolve that.
	if s.Status().State == stateFailed {
		<-s.ctx.Done()
		return
	}

	for mayContinue := true; mayContinue && s.ctx.Err() == nil; {
		err := s.startInstance()
		if err == nil {
			err = s.awaitEnd()
		}

		switch {
		case s.ctx.Err() != nil:
			return
		case err == nil: // recovered
		case isPermanentHalt(err):
			mayContinue = s.haltUntilRejoined(err)
		default:
			mayContinue = s.reopenAfter(err)
		}
	}
}

// startInstance waits until this node is a member, and starts Raft.
func (s *supervisor) startInstance() error {
	err := s.becomeMember()

	// Other nodes know the disk only from the handshake, so no connection may outlive an incarnation.
	// It may have changed even after an error.
	if current := s.identity.Get().Incarnation; current != s.connectedAs {
		s.port.CloseConns()
		s.connectedAs = current
	}

	if err != nil {
		return err
	}

	// Raft stores its term when it starts, and that write is repeated until the disk takes it. A shutdown must end it.
	stopWatching := context.AfterFunc(s.ctx, s.instance.cancel)
	defer stopWatching()
	return s.instance.start()
}

func (s *supervisor) becomeMember() (err error) {
	if err := s.joiner.waitForMembership(s.instance); err != nil {
		return err
	}
	if s.instance, err = s.logFiles.endHold(s.instance); err != nil {
		return err
	}
	return s.bootstrapper.removePermit()
}

// awaitEnd waits until the running instance must end, and returns the reason. That is nil at a shutdown, and
// after a recovery, which has replaced the instance.
func (s *supervisor) awaitEnd() (err error) {
	began := time.Now()
	select {
	case <-s.ctx.Done():
	case err = <-s.instance.logs.Failed:
	case err = <-s.state.haltRequests:
	case request := <-s.recoveryRequests:
		if s.instance, err = s.recoverInstance(s.instance, request); err == nil {
			return nil
		}
	}

	// Only a run that lasted resets the pause, so that a failing disk is retried less often.
	if time.Since(began) > maxRestartDelay {
		s.pause = minRestartDelay
	}
	return err
}

// haltUntilRejoined closes the instance and saves the reason. It reports whether the node has rejoined with
// a new instance before the shutdown.
func (s *supervisor) haltUntilRejoined(reason error) bool {
	if err := s.instance.close(); err != nil {
		s.log.Warn("failed to close the log", slog.Any("err", err))
	}
	s.instance = nil

	select {
	case repeated := <-s.state.haltRequests: // it refers to the previous disk
		s.log.Debug("ignored a repeated request to stop Raft", slog.Any("err", repeated))
	default:
	}

	s.validator.persistHalt(reason)
	if errors.Is(reason, errDuplicateIdentity) {
		s.duplicates.reportSelf()
	}
	if s.ctx.Err() != nil {
		return false
	}

	s.instance = s.rejoiner.run()
	return s.instance != nil
}

// reopenAfter replaces a failed instance, and reports whether the new one can start. If only the operator can
// make its log usable, it waits for the shutdown.
func (s *supervisor) reopenAfter(failure error) bool {
	s.state.set(stateFailed, failure.Error())
	s.logFiles.freeSpace(failure)
	s.logFiles.saveBeforeDamage(failure)

	// After a failed write, neither Raft's last entry nor bbolt's free list is reliable.
	if err := s.instance.close(); err != nil {
		s.log.Warn("failed to close the log after an error", slog.Any("err", err))
	}
	s.instance = s.retryOpen()
	if s.instance == nil {
		return false
	}

	var err error
	if s.instance, err = s.logFiles.ensureUsable(s.instance); err == nil {
		return true
	}

	s.state.set(stateFailed, err.Error())
	if s.instance != nil {
		<-s.ctx.Done()
	}
	return false
}

// retryOpen opens the log, with growing pauses between the attempts. It returns nil when the node shuts down.
func (s *supervisor) retryOpen() *raftInstance {
	for sleep.For(s.ctx, s.pause) {
		s.pause = min(2*s.pause, maxRestartDelay)
		r, err := s.logFiles.reopen()
		if err == nil {
			return r
		}

		s.state.set(stateFailed, err.Error())
		s.logFiles.freeSpace(err)
	}
	return nil
}
