// Runs the sources, planner and registry of external-dns over its in-memory provider, which logs each change of a record.
// The package with external-dns's own loop imports the SDKs of all clouds, which take too long to build.
package main

import (
	"context"
	"log"
	"os"
	"time"

	"sigs.k8s.io/external-dns/endpoint"
	"sigs.k8s.io/external-dns/pkg/apis/externaldns"
	"sigs.k8s.io/external-dns/plan"
	"sigs.k8s.io/external-dns/provider/inmemory"
	"sigs.k8s.io/external-dns/registry/txt"
	"sigs.k8s.io/external-dns/source"
	"sigs.k8s.io/external-dns/source/annotations"
	"sigs.k8s.io/external-dns/source/wrappers"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	ctx, config := context.Background(), externaldns.NewConfig()
	check(config.ParseFlags(os.Args[1:]))
	annotations.SetAnnotationPrefix(config.AnnotationPrefix)
	sources := must(wrappers.Build(ctx, must(source.NewSourceConfig(config))))
	registry := must(txt.New(config, must(inmemory.New(ctx, config, endpoint.NewDomainFilter(config.DomainFilter)))))
	for range time.Tick(config.Interval) {
		next := plan.Plan{
			Policies:       []plan.Policy{plan.Policies[config.Policy]},
			Current:        must(registry.Records(ctx)),
			Desired:        must(registry.AdjustEndpoints(must(sources.Endpoints(ctx)))),
			ManagedRecords: config.ManagedDNSRecordTypes,
			OwnerID:        registry.OwnerID(),
		}
		if changes := next.Calculate().Changes; changes.HasChanges() {
			check(registry.ApplyChanges(ctx, changes))
		}
	}
}
