// The private gateway, and what `knative.enabled` adds to a release.

import { describe, expect, it } from 'vitest';
import { knativeGatewayOf } from '#operator/dialects/knative/settings.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { at, render, renderText } from '#test/support/kubernetes/chart.ts';

const knative = { enabled: true };

describe('a release with knative.enabled', () => {
  it('is the only release with permissions for Knative Ingresses and a private port', async () => {
    const parts = /networking\.internal\.knative\.dev|easegress-private/g;
    expect((await renderText({ crds: { install: false } })).match(parts)).toBeNull();
    expect(new Set((await renderText({ crds: { install: false }, knative })).match(parts)).size).toBe(2);
  });

  it('passes both Services to the operator, and keeps the private port off the public Service and off the nodes', async () => {
    const rendering = await render({ knative, proxy: { hostPort: { enabled: true } } });
    expect(knativeGatewayOf(readOperatorSettings(rendering.workload('operator').args.slice(1), {}))).toEqual({
      className: 'easegress.ingress.networking.knative.dev',
      publicHost: 'easegress-proxy.gateway.svc.cluster.local',
      privateHost: 'easegress-private.gateway.svc.cluster.local',
    });
    const leading = rendering.all('Service').filter((each) => JSON.stringify(each).includes('"targetPort":"private"'));
    expect(leading.map((each) => [each.metadata.name, at(each, 'spec.type')])).toEqual([
      ['easegress-private', 'ClusterIP'],
    ]);
    expect(JSON.stringify(rendering.objects)).toContain('{"name":"private","containerPort":8081,"protocol":"TCP"}');
  });

  it('is refused if a public port has the number of the private port', async () => {
    const ports = [
      { name: 'http', port: 80, bindPort: 8081 },
      { name: 'https', port: 443, https: true },
    ];
    await expect(renderText({ knative, proxy: { ports } })).rejects.toThrow('set another privateGateway.port');
  });
});
