// Each key of values.yaml must change what is rendered, because a value that nothing reads misleads users. Sections are
// enabled first. Whatever else a key needs is listed below.

import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readYaml } from '#operator/resources/yaml/yaml.ts';
import { chartFolder, helm, renderText } from '#test/support/kubernetes/chart.ts';

type Json = { [key: string]: unknown };

/** The changed value of a key, where it does not follow from its type or from the values that the schema allows. */
const flipped: Readonly<Record<string, unknown>> = {
  'proxy.graceSeconds': 30,
  imagePullSecrets: ['pull'],
  'httpProxy.url': 'http://other.test:3128',
  'httpProxy.noProxy': ['corp.test'],
  'httpProxy.tenantHosts': ['far.test'],
  extraCaCerts: '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----',
  'global.imagePullSecrets': ['pull'],
  'image.digest': `sha256:${'1'.repeat(64)}`,
  'image.architectures': ['arm64'],
  'ingressClass.controllerValue': 'example.com/controller',
  'ingressPorts.http': 'other',
  'proxy.autoscaling.targetCPUUtilizationPercentage': 55,
  'ingressPorts.https': 'others',
  'nginxClass.config': { hsts: false },
  'nginxClass.tcpServices': 'a/b',
  'nginxClass.udpServices': 'a/b',
  'gatewayAPI.aliasNamespaces': ['shop'],
  defaultCertificate: 'default/tls',
  requiredFilters: ['login', 'nginx=firewall'],
  watchNamespaces: ['team'],
  tenancy: 'strict',
  'functions.namespaces': ['team'],
  'functions.runtimes': ['container'],
  'functions.serviceAccounts': ['reader'],
  'gatewayAPI.fleets': [{ name: 'inner' }],
  'gatewayAPI.service.loadBalancerSourceRanges': ['203.0.113.0/24'],
  'gatewayAPI.addresses': ['203.0.113.0/24'],
  'gatewayAPI.infrastructureKeys': ['example.com/*'],
  'mesh.certificateLifetime': '1h',
  'mesh.networks': ['10.0.0.0/8'],
  'mesh.sidecar.imagePullSecrets': ['pull'],
  'publish.from': 'none',
  'publish.addresses': ['203.0.113.7'],
  'proxy.ports': [
    { name: 'http', port: 80, bindPort: 8080 },
    { name: 'https', port: 443, https: true },
  ],
  'proxy.service.clusterIP': '10.96.0.10',
  'proxy.service.externalIPs': ['203.0.113.7'],
  'proxy.service.loadBalancerIP': '203.0.113.7',
  'proxy.service.loadBalancerSourceRanges': ['203.0.113.0/24'],
  'proxy.service.ipFamilies': ['IPv6'],
  'proxy.service.healthCheckNodePort': 30_100,
  'proxy.threads': 0,
  'operator.pushPort': 9500,
  'proxy.lifecycle': { preStop: { sleep: { seconds: 5 } } },
  'operator.lifecycle': { preStop: { sleep: { seconds: 5 } } },
  'proxy.kind': 'DaemonSet',
  'proxy.service.type': 'NodePort',
  'proxy.hostNetwork.enabled': true,
  'proxy.trustedPeers': ['10.0.0.0/8'],
  'proxy.proxyProtocolFrom': ['10.0.0.0/8'],
  'proxy.optionalProxyProtocolFrom': ['10.0.0.0/8'],
  'proxy.realIpFrom': ['10.0.0.0/8'],
  'proxy.allowUpstreams': ['10.0.0.0/8'],
  'proxy.clusterNetworks': ['2001:db8::/32'],
  'proxy.accessLogSampleRate': 0.5,
  'proxy.accessLogKeepStatuses': ['4xx'],
  'proxy.accessLogKeepSlowerThan': '1s',
  'proxy.accessLogOtlp': 'http://collector:4318',
  'proxy.tracing.endpoint': 'http://other:4318',
  'proxy.tracing.sampleRate': 0.5,
  'proxy.tracing.keepSlowerThan': '1s',
  'operator.otlp.endpoint': 'http://other:4318',
  'operator.otlp.signals': ['traces'],
  'proxy.stateSizeLimit': '64Mi',
  'mqtt.persistence.size': '5Gi',
  'metrics.durationBuckets': [0.05, 0.25, 1, 5],
  'metrics.prometheusRule.disabled': ['EasegressRouteSlow'],
  'metrics.serviceMonitor.interval': '1m',
  'metrics.serviceMonitor.scrapeTimeout': '5s',
  extraObjects: [{ kind: 'ConfigMap' }],
};

const twoMorePorts = [
  { name: 'http', port: 80 },
  { name: 'https', port: 443, https: true },
  { name: 'other', port: 8080 },
  { name: 'others', port: 8443, https: true },
];
const highPorts = twoMorePorts.slice(2).map((port, index) => ({ ...port, name: index === 0 ? 'http' : 'https' }));

/** The other values that a key needs in order to have an effect. */
const needs: Readonly<Record<string, Json>> = {
  httpProxy: { httpProxy: { url: 'http://squid.test:3128' }, functions: { namespaces: ['a'] } },
  'ingressPorts.http': { proxy: { ports: twoMorePorts } },
  'ingressPorts.https': { proxy: { ports: twoMorePorts } },
  'customFilters.enabled': { references: { configMaps: true } },
  'functions.runtimes': { functions: { namespaces: ['team'] } },
  'functions.serviceAccounts': { functions: { namespaces: ['team'] } },
  'functions.runner': { functions: { namespaces: ['team'] } },
  'gatewayAPI.service': { gatewayAPI: { separate: { enabled: true } } },
  'gatewayAPI.addresses': { gatewayAPI: { separate: { enabled: true } } },
  'gatewayAPI.infrastructureKeys': { gatewayAPI: { separate: { enabled: true } } },
  'gatewayAPI.aliasNamespaces': { gatewayAPI: { separate: { enabled: true } } },
  'nginxClass.tcpServices': { references: { configMaps: true } },
  'nginxClass.udpServices': { references: { configMaps: true } },
  'proxy.trustedHops': { proxy: { realIpFrom: ['10.0.0.0/8'] } },
  'proxy.trustForwardedProto': { proxy: { realIpFrom: ['10.0.0.0/8'] } },
  'proxy.tracing': { proxy: { tracing: { endpoint: 'http://collector:4318' } } },
  'operator.otlp': { operator: { otlp: { endpoint: 'http://collector:4318' } } },
  'proxy.service.enabled': { proxy: { hostPort: { enabled: true } } },
  'proxy.serviceAccount.create': { proxy: { serviceAccount: { name: 'own' } } },
  'operator.serviceAccount.create': { operator: { serviceAccount: { name: 'own' } } },
  'proxy.hostNetwork.enabled': { proxy: { ports: highPorts } },
  'proxy.hostNetwork.unprivilegedPorts': { proxy: { hostNetwork: { enabled: true } } },
  'privateGateway.onNodes': { proxy: { ports: highPorts, hostNetwork: { enabled: true } } },
  mqttApi: { mqtt: { enabled: true } },
  'mqtt.persistence': { proxy: { replicaCount: 1 } },
  'metrics.serviceMonitor': { metrics: { enabled: true } },
};

/** For these keys, a refusal by a check also counts as an effect. */
const refused = new Set(['proxy.hostNetwork.unprivilegedPorts', 'privateGateway.onNodes']);

/** Other values that must change together with a key. */
const together: Readonly<Record<string, Json>> = {
  'operator.podDisruptionBudget.minAvailable': { operator: { podDisruptionBudget: { maxUnavailable: '' } } },
  'proxy.podDisruptionBudget.minAvailable': { proxy: { podDisruptionBudget: { maxUnavailable: '' } } },
};

/** Maps that Kubernetes validates. Each is treated as one value, not as keys of ours. */
const whole = new Set([
  'resources',
  'podSecurityContext',
  'securityContext',
  'startupProbe',
  'livenessProbe',
  'readinessProbe',
]);

function leavesOf(values: Json, path: readonly string[] = []): [string, unknown][] {
  return Object.entries(values).flatMap(([key, value]): [string, unknown][] => {
    const at = [...path, key];
    const map = typeof value === 'object' && value !== null && !Array.isArray(value) && Object.keys(value).length > 0;
    return map && !whole.has(key) ? leavesOf(value as Json, at) : [[at.join('.'), value]];
  });
}

function flip(path: string, value: unknown, words: readonly unknown[] | undefined): unknown {
  if (path in flipped) return flipped[path];
  const other = words?.find((word) => word !== value && word !== '');
  if (other !== undefined) return other;
  if (typeof value === 'boolean') return !value;
  if (typeof value === 'number') return value + 1;
  if (typeof value === 'string') return path.endsWith('Available') ? 1 : 'flipped';
  if (Array.isArray(value)) return path.endsWith('extraArgs') ? ['--flipped=true'] : [{ name: 'flipped' }];
  return { flipped: 'yes' };
}

const nested = (path: string, value: unknown): Json =>
  path.split('.').reduceRight<unknown>((inner, key) => ({ [key]: inner }), value) as Json;

function merged(...parts: readonly Json[]): Json {
  const out: Json = {};
  for (const part of parts) {
    for (const [key, value] of Object.entries(part)) {
      const both = [out[key], value].every((each) => typeof each === 'object' && each !== null && !Array.isArray(each));
      out[key] = both ? merged(out[key] as Json, value as Json) : value;
    }
  }
  return out;
}

const yaml = await readFile(join(chartFolder, 'values.yaml'), 'utf8');
const values = readYaml(yaml).documents[0]?.value as Json;
const schema = JSON.parse(await readFile(join(chartFolder, 'values.schema.json'), 'utf8')) as Json;

/** The values that the schema allows at a path. */
function wordsAt(path: string): readonly unknown[] | undefined {
  let node: Json | undefined = schema;
  for (const key of path.split('.')) node = (node?.['properties'] as Record<string, Json> | undefined)?.[key];
  return node?.['enum'] as unknown[] | undefined;
}

/** The switches of the sections that contain a key. */
function switchesOf(path: string): Json[] {
  const parts = path.split('.');
  return parts.slice(0, -1).flatMap((_, index) => {
    const section = parts.slice(0, index + 1);
    const own = section.reduce<unknown>((found, key) => (found as Json)[key], values) as Json;
    const isSwitch = index === parts.length - 2 && parts.at(-1) === 'enabled';
    return own['enabled'] === false && !isSwitch ? [nested(section.join('.'), { enabled: true })] : [];
  });
}

const base = { crds: { install: false } };

/** Most keys are compared with the same rendering. */
const renderings = new Map<string, Promise<string>>();

function renderOnce(given: Json, release: { tests: boolean }): Promise<string> {
  const key = JSON.stringify([given, release]);
  const text = renderings.get(key) ?? renderText(given, release);
  renderings.set(key, text);
  return text;
}

describe('values.yaml', () => {
  const leaves = leavesOf(values);

  it('has keys', () => {
    expect(leaves.length).toBeGreaterThan(130);
  });

  it.each(leaves)('%s changes what is rendered', async (path, value) => {
    const section = Object.entries(needs).flatMap(([of, more]) =>
      path === of || path.startsWith(`${of}.`) ? [more] : [],
    );
    const own = path.startsWith('crds.') ? { crds: { install: true } } : base;
    const before = merged(own, ...switchesOf(path), ...section);
    const after = merged(before, nested(path, flip(path, value, wordsAt(path))), together[path] ?? {});
    if (refused.has(path)) {
      await expect(renderText(before)).rejects.toThrow(path);
      expect(await renderText(after)).toContain('hostNetwork: true');
      return;
    }
    const release = { tests: path.startsWith('test.') };
    const [one, other] = await Promise.all([renderOnce(before, release), renderText(after, release)]);
    expect(one === other).toBe(false);
  });
});

describe('a map', () => {
  it('may be null, which removes its defaults', async () => {
    const maps = leavesOf(values).filter(([, value]) => typeof value === 'object' && !Array.isArray(value));
    expect(maps.length).toBeGreaterThan(20);
    const none = merged(...maps.map(([path]) => nested(path, null)));
    const on = { metrics: { enabled: true, serviceMonitor: { enabled: true }, prometheusRule: { enabled: true } } };
    expect(await renderText(merged(on, none))).toContain('kind: Deployment');
  });
});

describe('a network', () => {
  const render = (peer: string) => renderText(merged(base, { proxy: { trustedPeers: [peer] } }));

  it.each(['10.0.0.0/8', '192.0.2.7', 'fd00::/8', '::1', '::ffff:10.0.0.1', '0.0.0.0/0'])('may be %s', async (peer) => {
    expect(await render(peer)).toContain(peer);
  });

  it.each(['10.0.0.0/33', '10.0.0.256', '10.0.0', 'fd00::/129', 'fd00'])(
    'may not be %s, which proxies would refuse at startup',
    async (peer) => {
      await expect(render(peer)).rejects.toThrow('/proxy/trustedPeers/0');
    },
  );
});

describe('the chart', () => {
  it('has the version of the package', async () => {
    const { version } = JSON.parse(await readFile(join(chartFolder, '..', '..', 'package.json'), 'utf8')) as Json;
    const shown = await helm(['show', 'chart', chartFolder]);
    expect(shown).toContain(`\nversion: ${String(version)}\n`);
    expect(shown).toContain(`appVersion: ${String(version)}\n`);
  });
});
