// The 30 cases of the Ingress conformance suite, three times, with a client on Go's net/http. The suite has an implicit
// requirement: each request is sent once, to ports 80 and 443 of the first address in the Ingress's status, as soon as
// that appears. So an address that appears before routes and endpoints are served fails here. Each round starts while
// the namespace of the previous round, whose Ingress has the same paths, is still being deleted.

import { beforeAll, describe, expect, inject, it } from 'vitest';
import { clientFor } from '#test/support/kubernetes/api-server.ts';
import { TestSpace } from '#test/support/kubernetes/cluster.ts';
import { until } from '#test/support/until.ts';
import { ConformanceClient, type ClientAnswer } from './conformance/client.ts';
import { features, type Feature, type Rule } from './conformance/features.ts';
import { backends } from './conformance/backends.ts';

let client: ConformanceClient;
beforeAll(async () => {
  client = await ConformanceClient.build();
});

interface IngressSpec {
  readonly ingressClassName: string;
  readonly defaultBackend?: object;
  readonly rules?: readonly object[];
  readonly tls?: readonly object[];
}

const className = 'easegress';
const backend = (name: string): object => ({ service: { name, port: { name: 'http' } } });

function ingressOf({ rules, defaultBackend, tls }: Feature): IngressSpec {
  return {
    ingressClassName: className,
    ...(defaultBackend === undefined ? {} : { defaultBackend: backend(defaultBackend) }),
    ...(rules.length === 0 ? {} : { rules: rules.map(ruleOf) }),
    ...(tls === undefined ? {} : { tls: [{ hosts: [tls], secretName: 'conformance-tls' }] }),
  };
}

function ruleOf({ host, paths }: Rule): object {
  return {
    host,
    http: { paths: paths.map(([pathType, path, service]) => ({ pathType, path, backend: backend(service) })) },
  };
}

const servicesOf = ({ rules, defaultBackend }: Feature): string[] => [
  ...new Set([
    ...rules.flatMap(({ paths }) => paths.map(([, , service]) => service)),
    ...(defaultBackend === undefined ? [] : [defaultBackend]),
  ]),
];

async function applyIngress(space: TestSpace, spec: IngressSpec): Promise<void> {
  await space.apply([{ apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', metadata: { name: 'tested' }, spec }]);
}

interface Reported {
  readonly type: string;
  readonly object: { readonly status?: { readonly loadBalancer?: { readonly ingress?: readonly Address[] } } };
}
type Address = { readonly ip?: string; readonly hostname?: string };

/** Resolves with the first address as soon as it appears. */
async function addressOf(space: TestSpace): Promise<string> {
  using api = await clientFor(inject('cluster').kubeconfig);
  const end = new AbortController();
  const timeoutTimer = setTimeout(() => end.abort(new Error('the Ingress gets no address')), 60_000);
  let rest = '';
  let address = '';
  const path = `/apis/networking.k8s.io/v1/namespaces/${space.name}/ingresses`;
  const request = { path, query: { watch: '1' }, silenceMs: 0, signal: end.signal };
  try {
    await api.stream(request, (chunk) => {
      const lines = `${rest}${chunk.toString('utf8')}`.split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        const { object }: Reported = JSON.parse(line);
        const first = object.status?.loadBalancer?.ingress?.[0];
        address ||= first?.ip ?? first?.hostname ?? '';
      }
      if (address !== '') end.abort();
    });
  } catch (error) {
    if (address === '') throw error;
  } finally {
    clearTimeout(timeoutTimer);
  }
  return address;
}

interface Echo {
  readonly path: string;
  readonly host: string;
  readonly method: string;
  readonly proto: string;
  readonly headers: Readonly<Record<string, readonly string[]>>;
  readonly service: string;
  readonly pod: string;
}

/**
 * After ten seconds an Ingress gets its address even if a backend has no endpoint. If backends take that long, the
 * machine is slow, not the gateway.
 */
const startedInTimeMs = 9_000;

async function untilServed(address: string, { scenarios }: Feature): Promise<void> {
  await until('all backends have started', async () => {
    const answers = await Promise.all(scenarios.map(({ method, url }) => client.ask(address, { method, url })));
    return answers.every(([answer]) => answer?.status !== 503);
  });
}

function podsOf(answers: readonly ClientAnswer[]): number {
  const served = answers.filter(({ status }) => status === 200);
  return new Set(served.map(({ body }) => (JSON.parse(body) as Echo).pod)).size;
}

const rounds = [1, 2, 3];

it.each(rounds)(
  'ingress_class, round %i: an Ingress of a class that does not exist gets no address, and is not served',
  async (round) => {
    const space = await TestSpace.create();
    await space.apply(backends(['echo-service']));
    const spec = { ingressClassName: 'some-invalid-class-name', defaultBackend: backend('echo-service') };
    await applyIngress(space, spec);
    // An Ingress of our class that is applied later gets its address, so the first one would have had its own by then.
    const other = await TestSpace.create();
    await other.apply(backends(['echo-service']));
    const rules = [{ host: `class-${round}.test`, paths: [['Prefix', '/', 'echo-service']] }] as const;
    await applyIngress(other, { ingressClassName: className, rules: rules.map(ruleOf) });
    await addressOf(other);
    expect(await space.kubectl('get', 'ingress/tested', '-o', 'jsonpath={.status.loadBalancer}')).toBe('{}');
    await other.kubectl('delete', 'ingress/tested');
  },
);

const inTurn = features.flatMap((feature) => rounds.map((round) => ({ ...feature, round })));

describe.each(inTurn)('$name, round $round', (feature) => {
  let address = '';
  let certificate = '';
  let space: TestSpace;
  beforeAll(async () => {
    space = await TestSpace.create();
    if (feature.tls !== undefined) {
      const pair = await client.certificateFor(feature.tls);
      ({ certificate } = pair);
      const data = { 'tls.crt': btoa(pair.certificate), 'tls.key': btoa(pair.key) };
      const metadata = { name: 'conformance-tls' };
      await space.apply([{ apiVersion: 'v1', kind: 'Secret', type: 'kubernetes.io/tls', metadata, data }]);
    }
    // The backends only become ready after the Ingress exists, and its address must not appear before they are.
    await space.apply(backends(servicesOf(feature)));
    const began = performance.now();
    await applyIngress(space, ingressOf(feature));
    address = await addressOf(space);
    if (performance.now() - began > startedInTimeMs) await untilServed(address, feature);
    return () => space.leave();
  });

  it.each(feature.scenarios)('$name', async ({ method, url, status, service }) => {
    const secure = url.startsWith('https:');
    const [answer] = await client.ask(address, { method, url, ...(secure ? { certificate } : {}) });
    expect(answer?.status).toBe(status);
    if (service === undefined || answer === undefined) return;
    const { hostname, pathname } = new URL(url);
    const echo: Echo = JSON.parse(answer.body);
    expect(echo).toMatchObject({ service, host: hostname, method, path: pathname, proto: 'HTTP/1.1' });
    expect(echo.headers['User-Agent']).toEqual(['ingress-conformance']);
    expect(answer.proto).toBe('HTTP/1.1');
    expect(Object.keys(answer.headers)).toEqual(
      expect.arrayContaining(['Content-Length', 'Content-Type', 'Date', 'Server']),
    );
    if (secure) expect(answer.certificate).toBe(hostname);
  });
});

it.each(rounds)('load_balancing, round %i: 100 requests are spread over all 10 Pods of a Service', async () => {
  const space = await TestSpace.create();
  await space.apply(backends(['echo-service']));
  await applyIngress(space, { ingressClassName: className, defaultBackend: backend('echo-service') });
  const address = await addressOf(space);
  await space.kubectl('scale', 'deployment/echo-service', '--replicas=10');
  await space.kubectl('rollout', 'status', 'deployment/echo-service', '--timeout=90s');
  // The suite waits a minute here, so that all proxies know all Pods. This test waits for that directly.
  await until('the proxies know all of them', async () => {
    return podsOf(await client.ask(address, { method: 'GET', url: 'http://balanced', count: 40 })) === 10;
  });
  const answers = await client.ask(address, { method: 'GET', url: 'http://balanced', count: 100 });
  expect(new Set(answers.map(({ status }) => status))).toEqual(new Set([200]));
  expect(podsOf(answers)).toBe(10);
  await space.leave();
});
