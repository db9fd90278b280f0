package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

const (
	// imageSize is the size of a node's file system in bytes.
	imageSize = 64 << 20
	ballast   = "ballast"
)

// disks manages the data directories. Each is an ext4 image, so that it can be filled up or lose
// power. Without permission to mount, disk faults are disabled.
type disks struct {
	mounted bool
	nodes   []*node // mounted
}

func imagePath(n *node) string { return n.DataDir + ".img" }

func mountDisks(s *session) (*disks, error) {
	d := &disks{}
	for i, n := range s.nodes {
		if err := os.MkdirAll(n.DataDir, 0o700); err != nil {
			return d, err
		}
		if err := formatImage(n); err != nil {
			if i > 0 {
				return d, err
			}
			s.logf("disk faults disabled: %v", err)
			return d, nil
		}
		d.mounted = true
		d.nodes = append(d.nodes, n)
	}
	return d, nil
}

// formatImage creates the node's image and mounts it.
func formatImage(n *node) error {
	f, err := os.Create(imagePath(n))
	if err != nil {
		return err
	}
	if err := errors.Join(f.Truncate(imageSize), f.Close()); err != nil {
		return err
	}
	// Reserve no blocks for root, since the nodes run as root.
	if err := runTool("mkfs.ext4", "-q", "-F", "-m", "0", imagePath(n)); err != nil {
		return err
	}
	return mountImage(n)
}

func mountImage(n *node) error {
	if err := runTool("mount", "-o", "loop", imagePath(n), n.DataDir); err != nil {
		return err
	}
	return os.Chmod(n.DataDir, 0o700)
}

func runTool(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
	}
	return nil
}

// fill allocates all free space to a ballast file, in steps of decreasing size.
func (d *disks) fill(n *node) error {
	f, err := os.OpenFile(filepath.Join(n.DataDir, ballast), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	at := int64(0)
	for step := int64(imageSize); step >= 4096; {
		err := syscall.Fallocate(int(f.Fd()), 0, at, step)
		switch {
		case err == nil:
			at += step
		case errors.Is(err, syscall.ENOSPC):
			step /= 2
		case !errors.Is(err, syscall.EINTR):
			return err
		}
	}
	return nil
}

func (d *disks) free(n *node) { _ = os.Remove(filepath.Join(n.DataDir, ballast)) }

// cutPower kills the nodes and reverts their file systems to what had reached the disk.
func (d *disks) cutPower(nodes ...*node) error {
	for _, n := range nodes {
		n.pause()
	}
	for _, n := range nodes {
		if err := copyImage(imagePath(n), imagePath(n)+".cut"); err != nil {
			return err
		}
	}
	for _, n := range nodes {
		n.kill()
		if err := errors.Join(runTool("umount", n.DataDir), os.Rename(imagePath(n)+".cut", imagePath(n))); err != nil {
			return err
		}
		if err := mountImage(n); err != nil {
			return err
		}
		d.free(n) // its removal may not have reached the disk
	}
	return nil
}

// copyImage copies a mounted image as it is at one moment. The kernel may write to it during a copy,
// which would then have a state that no power cut can leave.
func copyImage(from, to string) (err error) {
	const attempts = 10
	for range attempts {
		if err = runTool("cp", "--sparse=always", from, to); err != nil {
			return err
		}
		if err = runTool("cmp", from, to); err == nil {
			return nil
		}
	}
	return err
}

func (d *disks) unmount() {
	for _, n := range d.nodes {
		if err := runTool("umount", n.DataDir); err != nil {
			fmt.Fprintln(os.Stderr, "eider-chaos:", err)
		}
	}
}

// powerCut cuts the power of one node and restarts it.
func powerCut(inj *injection) {
	n := inj.randomNode()
	inj.log("cuts the power of %s", n.ID)
	if inj.cutPower(n) {
		inj.rejoin(n)
	}
}

// powerAll cuts the power of all nodes at once. Acknowledged changes must survive, since they were
// on a majority of the disks.
func powerAll(inj *injection) {
	inj.log("cuts the power of all nodes")
	if !inj.cutPower(inj.s.nodes...) {
		return
	}
	for _, n := range inj.s.nodes {
		inj.start(n)
	}
	if err := inj.s.waitHealthy(healTimeout); err != nil {
		inj.s.fail("%v: cluster did not recover: %v", inj.fault, err)
		return
	}
	for _, n := range inj.s.nodes {
		n.markRecovered()
	}
}

func (inj *injection) cutPower(nodes ...*node) bool {
	for _, n := range nodes {
		n.markDataLost()
		inj.mayCause(n, damageProblems...)
	}
	return inj.check(inj.s.disks.cutPower(nodes...))
}
