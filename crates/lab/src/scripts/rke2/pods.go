// Removes static pods in the cases in which RKE2 does. In all others, they outlive the supervisor.
package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/k3s-io/k3s/pkg/cli/cmds"
	"github.com/k3s-io/k3s/pkg/util"
	"github.com/sirupsen/logrus"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var components = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}

func crictl(args ...string) ([]string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	args = append([]string{"--runtime-endpoint=unix:///run/k3s/containerd/containerd.sock", "--timeout=20s"}, args...)
	output, err := child(ctx, "crictl", args...).Output()
	return strings.Fields(string(output)), err
}

// Removes a component's pods, except the ready one with this UID. Reports whether that one is the only one, or,
// without a UID, whether there is none.
func removePods(name, uid string) bool {
	all, err := crictl("pods", "--quiet", "--label=component="+name)
	var kept []string
	if err == nil && uid != "" {
		kept, err = crictl("pods", "--quiet", "--state=ready", "--label=io.kubernetes.pod.uid="+uid)
	}
	if err != nil {
		return false
	}
	for _, pod := range all {
		if !slices.Contains(kept, pod) {
			crictl("rmp", "--force", pod)
		}
	}
	return len(all) == len(kept) && (uid == "" || len(kept) > 0)
}

// Reports whether the pods of etcd and the API server are those of their manifests, and removes others.
func (s *supervisor) podsAreCurrent() bool {
	if _, err := crictl("version"); err != nil {
		return false
	}
	for _, name := range components[:2] {
		if uid := s.read(name).UID; uid != "" && !removePods(name, string(uid)) {
			logrus.Infof("Waiting for the pod %s", name)
			return false
		}
	}
	return true
}

// Before a start, removes the pods that must not go on. Pods without a manifest are not found.
func (s *supervisor) removeOldPods(server *cmds.Server) error {
	var old []string
	mark := s.path("force-restart")
	_, unnamed := os.Stat(s.path("server/db/etcd/name"))
	switch {
	case os.Remove(mark) == nil:
		old = components
	case server.DisableETCD:
		old = components[:1]
	case server.ClusterReset || unnamed != nil:
		old = components[:2]
	}
	if server.ClusterResetRestorePath != "" {
		if err := errors.Join(os.MkdirAll(s.root, 0o755), os.WriteFile(mark, nil, 0o600)); err != nil {
			return err
		}
	}
	old = slices.DeleteFunc(slices.Clone(old), func(name string) bool { return s.read(name).UID == "" })
	if len(old) == 0 {
		return nil
	}
	s.removeManifests(old...)
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	runtime := child(ctx, "containerd", "--config", s.path("agent/etc/containerd/config.toml"))
	if err := runtime.Start(); err != nil {
		return err
	}
	removed := poll(ctx, 10*time.Second, func() bool {
		old = slices.DeleteFunc(old, func(name string) bool { return removePods(name, "") })
		return len(old) == 0
	})
	cancel()
	runtime.Wait()
	if !removed {
		return errors.New("the old static pods could not be removed")
	}
	return nil
}

// Deletes the manifests when this server's node is deleted. Stopping the pods is left to the kubelet.
func (s *supervisor) leaveWithNode(ctx context.Context, started *sync.WaitGroup, args cmds.StartupHookArgs) error {
	go func() {
		<-args.APIServerReady
		started.Done()
		client, err := util.GetClientSet(args.KubeConfigSupervisor)
		if err != nil {
			logrus.Fatal(err)
		}
		poll(ctx, time.Second, func() bool {
			changes, err := client.CoreV1().Nodes().Watch(ctx, meta.ListOptions{FieldSelector: "metadata.name=" + os.Getenv("NODE_NAME")})
			if err != nil {
				return false
			}
			defer changes.Stop()
			for change := range changes.ResultChan() {
				if node, ok := change.Object.(meta.Object); ok && node.GetDeletionTimestamp() != nil {
					s.removeManifests(components...)
					return true
				}
			}
			return false
		})
	}()
	return nil
}
