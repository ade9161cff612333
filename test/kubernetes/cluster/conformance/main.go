// The client of the Ingress conformance cases, on Go's net/http. It goes to ports 80 and 443 of an address whatever the
// URL's host is, asks once, follows redirects as browsers do, and never tries again.
//
//	client ask ADDRESS METHOD URL COUNT [CERTIFICATE]   what was answered each time, as JSON
//	client certificate HOST                             a self-signed RSA-2048 certificate and its key, as PEM
package main

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"
)

type answer struct {
	Status  int         `json:"status"`
	Proto   string      `json:"proto"`
	Headers http.Header `json:"headers"`
	Body    string      `json:"body"`
	// First name of the certificate that the server showed; empty in the clear.
	Certificate string `json:"certificate"`
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(arguments []string) error {
	if len(arguments) == 2 && arguments[0] == "certificate" {
		return certificate(arguments[1])
	}
	if len(arguments) < 5 || arguments[0] != "ask" {
		return fmt.Errorf("usage: client ask ADDRESS METHOD URL COUNT [CERTIFICATE] | client certificate HOST")
	}
	count, err := strconv.Atoi(arguments[4])
	if err != nil {
		return err
	}
	roots := ""
	if len(arguments) > 5 {
		roots = arguments[5]
	}
	client, err := clientOf(arguments[1], roots)
	if err != nil {
		return err
	}
	answers := make([]answer, 0, count)
	for range count {
		one, err := ask(client, arguments[2], arguments[3])
		if err != nil {
			return err
		}
		answers = append(answers, one)
	}
	return json.NewEncoder(os.Stdout).Encode(answers)
}

func clientOf(address string, roots string) (*http.Client, error) {
	dialer := &net.Dialer{Timeout: 10 * time.Second}
	transport := &http.Transport{
		DialContext: func(ctx context.Context, network, target string) (net.Conn, error) {
			_, port, err := net.SplitHostPort(target)
			if err != nil {
				return nil, err
			}
			return dialer.DialContext(ctx, network, net.JoinHostPort(address, port))
		},
		// The suite's own transport is of HTTP/1.1.
		TLSNextProto: map[string]func(string, *tls.Conn) http.RoundTripper{},
	}
	if roots == "" {
		// A redirect may lead to a certificate of nobody's; only the case of TLS judges it.
		transport.TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
	} else {
		pool := x509.NewCertPool()
		if !pool.AppendCertsFromPEM([]byte(roots)) {
			return nil, fmt.Errorf("no certificate can be read")
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: pool}
	}
	return &http.Client{Timeout: 10 * time.Second, Transport: transport}, nil
}

func ask(client *http.Client, method string, url string) (answer, error) {
	request, err := http.NewRequest(method, url, nil)
	if err != nil {
		return answer{}, err
	}
	request.Header.Set("User-Agent", "ingress-conformance")
	response, err := client.Do(request)
	if err != nil {
		return answer{}, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return answer{}, err
	}
	result := answer{Status: response.StatusCode, Proto: response.Proto, Headers: response.Header, Body: string(body)}
	if response.TLS != nil && len(response.TLS.PeerCertificates) > 0 {
		if names := response.TLS.PeerCertificates[0].DNSNames; len(names) > 0 {
			result.Certificate = names[0]
		}
	}
	return result, nil
}

func certificate(host string) error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(time.Now().UnixNano()),
		Subject:               pkix.Name{CommonName: host},
		DNSNames:              []string{host},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(24 * time.Hour),
		KeyUsage:              x509.KeyUsageKeyEncipherment | x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		BasicConstraintsValid: true,
		IsCA:                  true,
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return err
	}
	pair := map[string]string{
		"certificate": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})),
		"key":         string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})),
	}
	return json.NewEncoder(os.Stdout).Encode(pair)
}
