// Invalid values are refused before anything is installed, with a message that names the remedy.

import { describe, expect, it } from 'vitest';
import { render, renderText, type Values } from '#test/support/kubernetes/chart.ts';

const http = { name: 'http', port: 80 };
const https = { name: 'https', port: 443, https: true };
const hostNetwork = { enabled: true };

const combinations: readonly (readonly [title: string, values: Values, remedy: string])[] = [
  ['one port twice', { proxy: { ports: [http, https, { name: 'other', port: 80 }] } }, 'set another one for other'],
  [
    'one name twice',
    { proxy: { ports: [http, { ...https, name: 'http' }] } },
    'two entries of proxy.ports have name http',
  ],
  [
    'hops of a port without its peers',
    { proxy: { realIpFrom: ['10.0.0.0/8'], ports: [http, { ...https, trustedHops: 2 }] } },
    'set realIpFrom of that port',
  ],
  [
    'an optional PROXY header for TCP',
    {
      proxy: {
        ports: [http, https, { name: 'db', port: 5432, stream: 'tcp', optionalProxyProtocolFrom: ['10.0.0.0/8'] }],
      },
    },
    'use proxyProtocolFrom',
  ],
  ['one place twice', { proxy: { ports: [http, { ...https, bindPort: 80 }] } }, 'have bindPort 80'],
  [
    'one node port twice',
    {
      proxy: {
        ports: [
          { ...http, nodePort: 30_080 },
          { ...https, nodePort: 30_080 },
        ],
      },
    },
    'have nodePort 30080',
  ],
  ['the place of the pages', { proxy: { ports: [{ ...http, bindPort: 9090 }, https] } }, 'set another bindPort for it'],
  ['Ingresses on no port', { proxy: { ports: [http] } }, 'add {name: https, port: 443, https: true}'],
  [
    'Ingresses on a port without TLS',
    { ingressPorts: { https: 'http' } },
    'set `https: true` for it or use another port',
  ],
  [
    'both ways to a node',
    { proxy: { hostPort: { enabled: true }, hostNetwork } },
    'set proxy.hostNetwork.enabled=false',
  ],
  [
    'low ports of nodes',
    { proxy: { hostNetwork } },
    'may not listen on 80 for port http; use proxy.hostPort.enabled=true instead',
  ],
  ['no way in', { proxy: { service: { enabled: false } } }, 'set it to true, or set proxy.hostPort.enabled=true'],
  [
    'a DaemonSet that scales',
    { proxy: { kind: 'DaemonSet', autoscaling: { enabled: true } } },
    'set proxy.kind=Deployment',
  ],
  [
    'more at least than at most',
    { proxy: { autoscaling: { enabled: true, minReplicas: 11 } } },
    'is 11, but maxReplicas is only 10; raise maxReplicas',
  ],
  [
    'percent of nothing',
    { proxy: { autoscaling: { enabled: true }, resources: { requests: { cpu: null } } } },
    'set proxy.resources.requests.cpu',
  ],
  [
    'nothing to scale by',
    { proxy: { autoscaling: { enabled: true, targetCPUUtilizationPercentage: 0 } } },
    'set targetCPUUtilizationPercentage or metrics',
  ],
  [
    'a port for a question that nobody asks',
    { proxy: { service: { healthCheckNodePort: 30_100, externalTrafficPolicy: 'Cluster' } } },
    'set both, or set healthCheckNodePort to 0',
  ],
  ['no name server', { proxy: { dnsPolicy: 'None' } }, 'set proxy.dnsConfig.nameservers'],
  [
    'a policy without traffic',
    { proxy: { service: { type: 'ClusterIP', externalTrafficPolicy: 'Local' } } },
    'proxy.service.externalTrafficPolicy is Local, which has no effect on a Service of type ClusterIP; set it to Cluster',
  ],
  ['two budgets', { proxy: { podDisruptionBudget: { minAvailable: 1 } } }, "set the other to ''"],
  [
    'no budget',
    { operator: { podDisruptionBudget: { maxUnavailable: '' } } },
    'operator.podDisruptionBudget must have exactly one of',
  ],
  [
    'the address of no Service',
    { publish: { from: 'service' }, proxy: { service: { enabled: false }, hostPort: { enabled: true } } },
    'use publish.addresses or publish.from=nodes',
  ],
  [
    'an alert that does not exist',
    { metrics: { prometheusRule: { enabled: true, disabled: ['Slow'] } } },
    'no alert "Slow"',
  ],
  ['a monitor of nothing', { metrics: { serviceMonitor: { enabled: true } } }, 'metrics.enabled=true'],
  ['rights for everybody', { operator: { serviceAccount: { create: false } } }, 'set operator.serviceAccount.name'],
  [
    "an operator's rights for proxies",
    { operator: { serviceAccount: { name: 'one' } }, proxy: { serviceAccount: { name: 'one' } } },
    'set another proxy.serviceAccount.name',
  ],
  ['everybody as a proxy', { proxy: { serviceAccount: { create: false } } }, 'set proxy.serviceAccount.name'],
];

describe('a combination of values', () => {
  it.each(combinations)('%s is refused with a remedy', async (_title, values, remedy) => {
    await expect(render(values)).rejects.toThrow(remedy);
  });

  it.each(['my.gateway', '2nd'])('is refused with a remedy for a release called %s', async (name) => {
    await expect(render({}, { name })).rejects.toThrow('set fullnameOverride');
    expect((await render({ fullnameOverride: 'second' }, { name })).text).toContain('name: "second-operator"');
  });

  it('may have low ports where nodes allow them', async () => {
    const rendering = await render({ proxy: { hostNetwork: { enabled: true, unprivilegedPorts: true } } });
    expect(rendering.workload('proxy').pod).toMatchObject({ hostNetwork: true, dnsPolicy: 'ClusterFirstWithHostNet' });
    expect(rendering.text).not.toContain('ip_unprivileged_port_start');
  });
});

const values: readonly (readonly [title: string, values: Values, place: string])[] = [
  ['a misspelt value', { proxi: {} }, 'proxi'],
  ['a misspelt value further down', { proxy: { replicas: 2 } }, 'replicas'],
  ['a kind that there is not', { proxy: { kind: 'StatefulSet' } }, '/proxy/kind'],
  ['a field of a port that there is not', { proxy: { ports: [{ ...http, tsl: true }, https] } }, 'tsl'],
  ['a port that there is not', { proxy: { ports: [{ ...http, port: 70_000 }, https] } }, '/proxy/ports/0/port'],
  ['a port without a name', { proxy: { ports: [{ port: 80 }, https] } }, 'name'],
  ['a name that Kubernetes refuses', { proxy: { ports: [{ ...http, name: 'HTTP' }, https] } }, '/proxy/ports/0/name'],
  ['a digest without its kind', { image: { digest: '0'.repeat(64) } }, '/image/digest'],
  ['text for a number', { operator: { replicaCount: 'two' } }, '/operator/replicaCount'],
  ['a name that is too long for what follows it', { fullnameOverride: 'a'.repeat(54) }, '/fullnameOverride'],
  ['a class that there cannot be', { className: 'Foo_Bar' }, '/className'],
  ['a namespace that there cannot be', { watchNamespaces: ['Team'] }, '/watchNamespaces/0'],
];

describe('an invalid value', () => {
  it.each(values)('%s is refused with its path', async (_title, wrong, place) => {
    await expect(render(wrong)).rejects.toThrow(place);
  });
});

describe('a cluster', () => {
  it('is refused if it is older than the supported versions', async () => {
    await expect(renderText({}, { flags: ['--kube-version', '1.30.9'] })).rejects.toThrow('kubeVersion');
    expect(await renderText({}, { flags: ['--kube-version', '1.31.0'] })).toContain('kind: Deployment');
  });
});
