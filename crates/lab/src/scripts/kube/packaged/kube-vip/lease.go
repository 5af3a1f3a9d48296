package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"time"
)

var errHeld = errors.New("another host holds the lease")

// lease is one host's view of the Lease.
type lease struct {
	client              *http.Client
	url, name, identity string
	// The Lease's version, and when this host first saw it: the hosts' clocks need not agree.
	version string
	seen    time.Time
}

// object has the fields of a Lease that an election uses.
type object struct {
	Metadata struct {
		Name            string `json:"name"`
		ResourceVersion string `json:"resourceVersion,omitempty"`
	} `json:"metadata"`
	Spec struct {
		HolderIdentity       string `json:"holderIdentity"`
		LeaseDurationSeconds int    `json:"leaseDurationSeconds"`
		RenewTime            string `json:"renewTime"`
	} `json:"spec"`
}

// newLease takes the credentials from a kubeconfig that has them inline, and the rest from the environment.
func newLease(kubeconfig string) (*lease, error) {
	text, err := os.ReadFile(kubeconfig)
	if err != nil {
		return nil, err
	}
	data := map[string][]byte{}
	for _, found := range regexp.MustCompile(`([a-z-]+)-data"?: *"?([\w+/=]+)`).FindAllSubmatch(text, -1) {
		if data[string(found[1])], err = base64.StdEncoding.DecodeString(string(found[2])); err != nil {
			return nil, fmt.Errorf("%s: %w", kubeconfig, err)
		}
	}
	certificate, err := tls.X509KeyPair(data["client-certificate"], data["client-key"])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", kubeconfig, err)
	}
	settings := &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: x509.NewCertPool()}
	settings.RootCAs.AppendCertsFromPEM(data["certificate-authority"])
	identity, err := os.Hostname()
	return &lease{
		client: &http.Client{Transport: &http.Transport{TLSClientConfig: settings}, Timeout: renewDeadline / 2},
		url: fmt.Sprintf("https://kubernetes:%s/apis/coordination.k8s.io/v1/namespaces/%s/leases",
			os.Getenv("port"), os.Getenv("cp_namespace")),
		name:     os.Getenv("vip_leasename"),
		identity: identity,
	}, err
}

// acquire creates, renews or takes over the Lease. The API server rejects the write if another host was faster.
func (l *lease) acquire(ctx context.Context) error {
	var current object
	method, url := http.MethodPut, l.url+"/"+l.name
	status, err := l.request(ctx, http.MethodGet, url, nil, &current)
	if status == http.StatusNotFound {
		method, url = http.MethodPost, l.url
	} else if err != nil {
		return err
	}
	if current.Metadata.ResourceVersion != l.version {
		l.version, l.seen = current.Metadata.ResourceVersion, time.Now()
	}
	if holder := current.Spec.HolderIdentity; holder != "" && holder != l.identity && time.Since(l.seen) < leaseDuration {
		return errHeld
	}
	current.Metadata.Name = l.name
	current.Spec.HolderIdentity = l.identity
	current.Spec.LeaseDurationSeconds = int(leaseDuration.Seconds())
	current.Spec.RenewTime = time.Now().UTC().Format("2006-01-02T15:04:05.000000Z")
	body, err := json.Marshal(current)
	if err == nil {
		_, err = l.request(ctx, method, url, body, &current)
	}
	return err
}

// request returns the status of the response, and an error unless it has decoded a Lease into answer.
func (l *lease) request(ctx context.Context, method, url string, body []byte, answer *object) (int, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := l.client.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		return response.StatusCode, fmt.Errorf("%s %s: %s", method, url, response.Status)
	}
	return response.StatusCode, json.NewDecoder(response.Body).Decode(answer)
}
