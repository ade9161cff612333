// Starts cert-manager's own controllers, or its HTTP-01 solver. Its Go module has no main programs.
package main

import (
	"context"
	"flag"
	"time"

	"github.com/cert-manager/cert-manager/pkg/controller"
	_ "github.com/cert-manager/cert-manager/pkg/controller/acmechallenges"
	_ "github.com/cert-manager/cert-manager/pkg/controller/acmeorders"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificate-shim/gateways"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificate-shim/ingresses"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificaterequests/acme"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificaterequests/approver"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/issuing"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/keymanager"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/readiness"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/requestmanager"
	_ "github.com/cert-manager/cert-manager/pkg/controller/certificates/trigger"
	_ "github.com/cert-manager/cert-manager/pkg/controller/issuers"
	_ "github.com/cert-manager/cert-manager/pkg/issuer/acme"
	"github.com/cert-manager/cert-manager/pkg/issuer/acme/http/solver"
	"k8s.io/klog/v2"
)

func main() {
	var answer solver.HTTP01Solver
	flag.IntVar(&answer.ListenPort, "listen-port", 0, "solver: the port")
	flag.StringVar(&answer.Domain, "domain", "", "solver: the host")
	flag.StringVar(&answer.Token, "token", "", "solver: the token of the challenge")
	flag.StringVar(&answer.Key, "key", "", "solver: the response")

	var options controller.ContextOptions
	flag.StringVar(&options.Kubeconfig, "kubeconfig", "", "controllers: the cluster")
	flag.StringVar(&options.HTTP01SolverImage, "solver-image", "", "controllers: an image of this program")
	dns := flag.String("dns", "", "controllers: the name server for the self check")
	flag.Parse()
	if answer.ListenPort != 0 {
		klog.Fatal(answer.Listen(klog.Background()))
	}

	options.HTTP01SolverNameservers = []string{*dns}
	options.EnableGatewayAPI = true
	options.DNS01CheckRetryPeriod = time.Second
	options.MaxConcurrentChallenges = 10
	options.DefaultIssuerKind, options.DefaultIssuerGroup = "Issuer", "cert-manager.io"
	options.CertificateRequestMinimumBackoffDuration = time.Hour
	options.CertificateRequestMaximumBackoffDuration = time.Hour
	ctx := context.Background()
	factory := must(controller.NewContextFactory(ctx, options))
	for _, create := range controller.Known() {
		each := must(create(factory))
		go func() { klog.Fatal(each.Run(2, ctx)) }()
	}
	shared := must(factory.Build())
	shared.SharedInformerFactory.Start(ctx.Done())
	shared.KubeSharedInformerFactory.Start(ctx.Done())
	shared.HTTP01ResourceMetadataInformersFactory.Start(ctx.Done())
	shared.GWShared.Start(ctx.Done())
	select {}
}

func must[T any](value T, err error) T {
	if err != nil {
		klog.Fatal(err)
	}
	return value
}
