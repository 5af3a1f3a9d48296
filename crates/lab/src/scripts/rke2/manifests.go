// Writes the manifests of the static pods.
package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/k3s-io/k3s/pkg/daemons/executor"
	"github.com/k3s-io/k3s/pkg/signals"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"
)

// The names in the lab's archives. The build sets their tags.
var (
	kubernetesTag, etcdTag, pauseTag string

	images = map[string]string{
		"pause":                   "registry.k8s.io/pause:" + pauseTag,
		"etcd":                    "registry.k8s.io/etcd:" + etcdTag,
		"kube-apiserver":          "registry.k8s.io/kube-apiserver:v" + kubernetesTag,
		"kube-controller-manager": "registry.k8s.io/kube-controller-manager:v" + kubernetesTag,
		"kube-scheduler":          "registry.k8s.io/kube-scheduler:v" + kubernetesTag,
	}
)

// The annotation of etcd's pod that keeps its first cluster's members for later starts.
const initial = "etcd.k3s.io/initial"

func (s *supervisor) manifest(name string) string {
	return s.path("agent/pod-manifests/" + name + ".yaml")
}

func (s *supervisor) removeManifests(names ...string) {
	for _, name := range names {
		os.Remove(s.manifest(name))
	}
}

// Returns an empty pod if there is no manifest.
func (s *supervisor) read(name string) (pod core.Pod) {
	text, _ := os.ReadFile(s.manifest(name))
	yaml.Unmarshal(text, &pod)
	return pod
}

func (s *supervisor) CurrentETCDOptions() (options executor.InitialOptions, err error) {
	if text, ok := s.read("etcd").Annotations[initial]; ok {
		err = json.Unmarshal([]byte(text), &options)
	}
	return options, err
}

func newPod(name string, args []string, mounts ...string) *core.Pod {
	container := core.Container{Name: name, Image: images[name], Command: []string{name}, Args: args}
	pod := &core.Pod{
		TypeMeta: meta.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: meta.ObjectMeta{
			Name:      name,
			Namespace: "kube-system",
			Labels:    map[string]string{"component": name, "tier": "control-plane"},
		},
		Spec: core.PodSpec{HostNetwork: true, PriorityClassName: "system-cluster-critical"},
	}
	for number, path := range mounts {
		volume := core.Volume{Name: fmt.Sprint("file", number)}
		volume.HostPath = &core.HostPathVolumeSource{Path: path}
		pod.Spec.Volumes = append(pod.Spec.Volumes, volume)
		container.VolumeMounts = append(container.VolumeMounts, core.VolumeMount{Name: volume.Name, MountPath: path})
	}
	pod.Spec.Containers = []core.Container{container}
	return pod
}

// The pod's UID depends on its files, so a start replaces the pod only if it or one of them has changed.
func (s *supervisor) write(pod *core.Pod, files []string) error {
	sum := sha256.New()
	json.NewEncoder(sum).Encode(pod)
	for _, file := range files {
		content, _ := os.ReadFile(file)
		sum.Write(content)
	}
	pod.UID = types.UID(fmt.Sprintf("%.16x", sum.Sum(nil)))
	text, err := yaml.Marshal(pod)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(s.path("agent/pod-manifests"), 0o700); err != nil {
		return err
	}
	part := s.path("agent/" + pod.Name + ".part")
	if err := os.WriteFile(part, text, 0o600); err != nil {
		return err
	}
	return os.Rename(part, s.manifest(pod.Name))
}

// Writes the manifest of a part of the control plane, once what it depends on is ready.
func (s *supervisor) writeAfter(ready signal, name string, args []string) error {
	// Only k3s's own API server has this flag.
	args = slices.DeleteFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--advertise-port=") })
	files := []string{s.path("server/db/etcd/name")}
	for _, arg := range args {
		if _, value, _ := strings.Cut(arg, "="); strings.HasPrefix(value, s.root) {
			files = append(files, value)
		}
	}
	go func() {
		<-ready
		if err := s.write(newPod(name, args, s.path("server")), files); err != nil {
			signals.RequestShutdown(err)
		}
	}()
	return nil
}

func (s *supervisor) writeEtcd(etcd *executor.ETCDConfig, config string) error {
	clients, peers := etcd.ServerTrust, etcd.PeerTrust
	files := []string{
		config, clients.CertFile, clients.KeyFile, clients.TrustedCAFile, peers.CertFile, peers.KeyFile, peers.TrustedCAFile,
	}
	mounts := append([]string{etcd.DataDir}, files...)
	pod := newPod("etcd", []string{"--config-file=" + config}, mounts...)
	options, err := json.Marshal(etcd.InitialOptions)
	if err != nil {
		return err
	}
	pod.Annotations = map[string]string{initial: string(options)}
	if account := s.etcdUser; account != nil {
		uid, _ := strconv.ParseInt(account.Uid, 10, 64)
		gid, _ := strconv.ParseInt(account.Gid, 10, 64)
		pod.Spec.SecurityContext = &core.PodSecurityContext{RunAsUser: &uid, RunAsGroup: &gid}
		if err := exec.Command("chown", append([]string{"-R", account.Uid + ":" + account.Gid}, mounts...)...).Run(); err != nil {
			return err
		}
	}
	return s.write(pod, files)
}
