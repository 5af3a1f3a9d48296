// The lab's stand-in for RKE2's supervisor: the server of k3s, which RKE2 also uses as a library, with RKE2's names and
// ports. It runs etcd and the control plane as static pods. It has no charts, cloud controller or SELinux support.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"

	"github.com/k3s-io/k3s/pkg/cli/agent"
	"github.com/k3s-io/k3s/pkg/cli/cmds"
	"github.com/k3s-io/k3s/pkg/cli/etcdsnapshot"
	"github.com/k3s-io/k3s/pkg/cli/server"
	"github.com/k3s-io/k3s/pkg/configfilearg"
	"github.com/k3s-io/k3s/pkg/daemons/executor"
	"github.com/k3s-io/k3s/pkg/datadir"
	"github.com/sirupsen/logrus"
	"github.com/urfave/cli/v2"
)

// The server's settings that no configuration can change.
var fixed = map[string]string{
	"cluster-init":             "true",
	"supervisor-port":          "9345",
	"apiserver-port":           "6443",
	"apiserver-bind-address":   "0.0.0.0",
	"secrets-encryption":       "true",
	"flannel-backend":          "none",
	"egress-selector-mode":     "disabled",
	"disable":                  cmds.DisableItems,
	"disable-cloud-controller": "true",
	"disable-helm-controller":  "true",
	"disable-kube-proxy":       "true",
	"disable-network-policy":   "true",
}

func main() {
	serve := cmds.NewServerCommand(runServer)
	serve.Flags = append(serve.Flags, &cli.StringFlag{Name: "profile"})
	configfilearg.DefaultParser.ValidFlags["server"] = serve.Flags
	for _, flag := range cmds.EtcdSnapshotFlags {
		if text, ok := flag.(*cli.StringFlag); ok && text.Name == "etcd-server" {
			text.Value = "https://127.0.0.1:9345"
		}
	}
	app := cmds.NewApp()
	app.DisableSliceFlagSeparator = true
	app.Commands = []*cli.Command{
		serve,
		cmds.NewAgentCommand(runAgent),
		cmds.NewEtcdSnapshotCommands(etcdsnapshot.Delete, etcdsnapshot.List, etcdsnapshot.Prune, etcdsnapshot.Save),
	}
	if err := app.Run(configfilearg.MustParse(os.Args)); err != nil && !errors.Is(err, context.Canceled) {
		logrus.Fatalf("Error: %v", err)
	}
}

func runAgent(command *cli.Context) error {
	if _, err := supervise(command); err != nil {
		return err
	}
	return agent.Run(command)
}

func runServer(command *cli.Context) error {
	for name, value := range fixed {
		if err := command.Set(name, value); err != nil {
			return err
		}
	}
	node, err := supervise(command)
	if err != nil {
		return err
	}
	if command.String("profile") != "" {
		if node.etcdUser, err = user.Lookup("etcd"); err == nil {
			_, err = user.LookupGroup("etcd")
		}
		if err != nil {
			return fmt.Errorf("missing required: %w", err)
		}
	}
	if err := node.removeOldPods(&cmds.ServerConfig); err != nil {
		return err
	}
	cmds.ServerConfig.StartupHooks = append(cmds.ServerConfig.StartupHooks, node.leaveWithNode)
	return server.Run(command)
}

// Makes k3s start its components through a supervisor.
func supervise(command *cli.Context) (*supervisor, error) {
	root, err := datadir.Resolve(command.String("data-dir"))
	if err != nil {
		return nil, err
	}
	node := &supervisor{root: root, api: make(signal), etcd: make(signal), runtime: make(signal)}
	executor.Set(node)
	return node, os.Setenv("PATH", filepath.Join(root, "bin")+":"+os.Getenv("PATH"))
}
