// Starts the components that k3s asks for: containerd and the kubelet as child processes, and the others as static pods.
package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/k3s-io/k3s/pkg/agent/containerd"
	"github.com/k3s-io/k3s/pkg/cli/cmds"
	"github.com/k3s-io/k3s/pkg/daemons/config"
	"github.com/k3s-io/k3s/pkg/daemons/executor"
	"github.com/k3s-io/k3s/pkg/util"
	"github.com/sirupsen/logrus"
	"k8s.io/apiserver/pkg/authentication/authenticator"
)

// A channel that is closed when a component is ready.
type signal = chan struct{}

type supervisor struct {
	// The data directory.
	root string
	// Set with a hardening profile.
	etcdUser           *user.User
	api, etcd, runtime signal
}

var errUnsupported = errors.New("the stand-in for RKE2 does not have this component")

func (s *supervisor) path(name string) string { return filepath.Join(s.root, name) }

// Calls done until it returns true, and reports whether it did so before the context was cancelled.
func poll(ctx context.Context, pause time.Duration, done func() bool) bool {
	for !done() {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pause):
		}
	}
	return true
}

// Returns a command that is killed when the supervisor exits.
func child(ctx context.Context, program string, args ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, program, args...)
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	command.Env = append(os.Environ(), "NOTIFY_SOCKET=")
	return command
}

func (s *supervisor) Bootstrap(ctx context.Context, node *config.Node, _ cmds.Agent) error {
	node.AgentConfig.PauseImage = images["pause"]
	go func() {
		// RKE2 checks its pods at this interval, so a start takes a multiple of it.
		if poll(ctx, 20*time.Second, s.podsAreCurrent) {
			<-util.APIServerReadyChan(ctx, node.AgentConfig.KubeConfigK3sController, util.DefaultAPIServerReadyTimeout)
			close(s.api)
		}
	}()
	return nil
}

// Unpacks the node's binaries if they are missing. containerd then imports the other archives of that directory.
func (s *supervisor) Containerd(ctx context.Context, node *config.Node) error {
	if _, err := os.Stat(s.path("bin")); err != nil {
		unpack := `mkdir -p data/bin && tar -xf agent/images/runtime.bin -C data/bin && ln -sfn "$PWD/data/bin" bin`
		command := child(ctx, "sh", "-c", unpack)
		command.Dir = s.root
		if output, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("failed to get runtime image: %s", output)
		}
	}
	return executor.CloseIfNilErr(containerd.Run(ctx, node), s.runtime)
}

func (s *supervisor) Kubelet(ctx context.Context, args []string) error {
	if err := os.MkdirAll(s.path("agent/logs"), 0o750); err != nil {
		return err
	}
	log, err := os.OpenFile(s.path("agent/logs/kubelet.log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	// The last four are for a host that is a container, on a disk that it shares.
	args = append(args, "--file-check-frequency=5s", "--fail-cgroupv1=false", "--oom-score-adj=0",
		"--image-gc-high-threshold=100", "--eviction-hard=nodefs.available<1%,imagefs.available<1%")
	go poll(ctx, 5*time.Second, func() bool {
		kubelet := child(ctx, "kubelet", args...)
		kubelet.Stdout, kubelet.Stderr = log, log
		logrus.Errorf("Kubelet exited: %v", kubelet.Run())
		return false
	})
	return nil
}

func (s *supervisor) ETCD(ctx context.Context, wg *sync.WaitGroup, etcd *executor.ETCDConfig, extra []string, test executor.TestFunc) error {
	go func() {
		if poll(ctx, 5*time.Second, func() bool { return test(ctx, true) == nil }) {
			close(s.etcd)
		}
	}()
	if etcd == nil {
		return nil
	}
	file, err := etcd.ToConfigFile(extra)
	if err != nil {
		return err
	}
	if etcd.ForceNewCluster {
		// As in RKE2, the exit does not wait for this: the pod may outlive a reset.
		context.AfterFunc(ctx, func() { removePods("etcd", "") })
	}
	return s.writeEtcd(etcd, file)
}

func (s *supervisor) APIServer(_ context.Context, args []string) error {
	s.removeManifests("kube-apiserver")
	return s.writeAfter(s.etcd, "kube-apiserver", args)
}

func (s *supervisor) ControllerManager(_ context.Context, args []string) error {
	return s.writeAfter(s.api, "kube-controller-manager", args)
}

func (s *supervisor) Scheduler(_ context.Context, _ <-chan struct{}, args []string) error {
	return s.writeAfter(s.api, "kube-scheduler", args)
}

// The supervisor does not serve the API, and accepts no bootstrap tokens.
func (s *supervisor) APIServerHandlers(context.Context) (authenticator.Request, http.Handler, error) {
	<-s.api
	nobody := func(*http.Request) (*authenticator.Response, bool, error) { return nil, false, nil }
	return authenticator.RequestFunc(nobody), http.NotFoundHandler(), nil
}

func (s *supervisor) APIServerReadyChan() <-chan struct{}                      { return s.api }
func (s *supervisor) ETCDReadyChan() <-chan struct{}                           { return s.etcd }
func (s *supervisor) CRIReadyChan() <-chan struct{}                            { return s.runtime }
func (s *supervisor) IsSelfHosted() bool                                       { return true }
func (s *supervisor) CNI(context.Context, *sync.WaitGroup, *config.Node) error { return nil }
func (s *supervisor) KubeProxy(context.Context, []string) error                { return nil }
func (s *supervisor) Docker(context.Context, *config.Node) error               { return errUnsupported }
func (s *supervisor) CRI(context.Context, *config.Node) error                  { return errUnsupported }
func (s *supervisor) CloudControllerManager(context.Context, <-chan struct{}, []string) error {
	return errUnsupported
}
