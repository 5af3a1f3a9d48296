// Command kube-vip is the lab's stand-in for kube-vip as a static pod in ARP mode.
//
// Like the real one, it reads its kubeconfig once, asks only the API server on its own host, and holds the virtual
// address while it holds a Lease. A leader that cannot renew the Lease exits; a candidate keeps trying.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// kube-vip's defaults.
const (
	leaseDuration = 15 * time.Second
	renewDeadline = 10 * time.Second
	retryPeriod   = 2 * time.Second
)

func main() {
	stopped, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	address, err := newAddress(os.Getenv("address"), os.Getenv("vip_interface"))
	if err != nil {
		log.Fatal(err)
	}
	lease, err := newLease("/etc/kubernetes/admin.conf")
	if err != nil {
		log.Fatal(err)
	}
	// A predecessor that was killed has left the address behind.
	address.release()
	err = run(stopped, lease, address)
	address.release()
	if err != nil {
		log.Fatalf("lost the lease: %v", err)
	}
}

// run competes for the lease until the process is stopped, or returns the error with which it has lost the lease.
func run(stopped context.Context, lease *lease, address *address) error {
	var renewed time.Time
	for {
		attempt := time.Now()
		err := lease.acquire(stopped)
		if err == nil {
			err = address.hold()
		}
		switch {
		case err == nil:
			renewed = attempt
		case !renewed.IsZero() && time.Since(renewed) > renewDeadline:
			return err
		case err != errHeld:
			log.Print(err)
		}
		select {
		case <-stopped.Done():
			return nil
		case <-time.After(retryPeriod):
		}
	}
}
