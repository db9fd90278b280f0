package consensus

import (
	"errors"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/store/sleep"
)

// Limits of the pause before Raft restarts after a failure of its log.
const (
	minRestartDelay = time.Second
	maxRestartDelay = 15 * time.Second
)

// supervise keeps Raft running until the node shuts down.
func (n *Node) supervise(r *raftInstance) {
	defer close(n.done)
	// At the start of each iteration, Raft is not running, and one of three cases holds. Without
	// failed, r can start once the node is admitted. With failed and an r, the disk is unusable. With
	// failed and no r, the node has halted permanently, and its log is closed.
	failed := n.Status().State == stateFailed // the preflight check failed, or the disk is read-only
	pause := minRestartDelay
	connectedAs := n.identity.Get().Incarnation
	for n.ctx.Err() == nil {
		if failed {
			if r != nil { // the operator must resolve the problem
				<-n.ctx.Done()
				break
			}
			r = n.rejoiner.run()
			if r == nil {
				break
			}
			failed = false
		}
		err := n.joiner.waitForMembership(r)
		if err == nil {
			r, err = n.logFiles.endHold(r)
		}
		if err == nil {
			err = n.bootstrapper.removePermit()
		}
		// Other nodes know the disk only from the handshake, so no connection may outlive an incarnation.
		if current := n.identity.Get().Incarnation; current != connectedAs {
			n.port.CloseConns()
			connectedAs = current
		}
		if err == nil {
			err = r.start()
		}
		if err == nil {
			began := time.Now()
			select {
			case <-n.ctx.Done():
			case err = <-r.logs.Failed:
			case err = <-n.state.haltRequests:
			case request := <-n.recoveryRequests:
				if r, err = n.recoverInstance(r, request); err == nil {
					continue
				}
			}
			// Only a run that lasted resets the pause, so that a failing disk is retried less
			// often.
			if time.Since(began) > maxRestartDelay {
				pause = minRestartDelay
			}
		}
		if n.ctx.Err() != nil {
			break
		}
		if isPermanentHalt(err) {
			if closeErr := r.close(); closeErr != nil {
				n.log.Warn("failed to close the log", slog.Any("err", closeErr))
			}
			select {
			case repeated := <-n.state.haltRequests: // it refers to the previous disk
				n.log.Debug("ignored a repeated request to stop Raft", slog.Any("err", repeated))
			default:
			}
			r = nil
			failed = true
			n.validator.persistHalt(err)
			if errors.Is(err, errDuplicateIdentity) {
				n.duplicates.reportSelf()
			}
			continue
		}
		n.state.set(stateFailed, err.Error())
		n.logFiles.freeSpace(err)
		n.logFiles.saveBeforeDamage(err)
		r, pause = n.reopen(r, pause)
		if r == nil {
			break
		}
		if r, err = n.logFiles.ensureUsable(r); err != nil {
			n.state.set(stateFailed, err.Error())
			failed = true
		}
		if r == nil {
			break
		}
	}
	var err error
	if r != nil {
		err = r.close()
	}
	n.port.Close()
	// retryWrites uses the commit hint, so it must end first.
	n.retrying.Wait()
	err = errors.Join(err, n.fsm.hint.Close())
	n.state.set(stateStopped, "")
	if err != nil {
		n.log.Warn("failed to close the node", slog.Any("err", err))
	}
}

// reopen closes a failed instance and opens the log again: after a failed write, neither Raft's
// last entry nor bbolt's free list is reliable. It returns nil when the node shuts down.
func (n *Node) reopen(r *raftInstance, pause time.Duration) (*raftInstance, time.Duration) {
	if err := r.close(); err != nil {
		n.log.Warn("failed to close the log after an error", slog.Any("err", err))
	}
	for sleep.For(n.ctx, pause) {
		pause = min(2*pause, maxRestartDelay)
		r, err := n.logFiles.reopen()
		if err == nil {
			return r, pause
		}
		n.state.set(stateFailed, err.Error())
		n.logFiles.freeSpace(err)
	}
	return nil, pause
}
