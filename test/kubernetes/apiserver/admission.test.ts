// The webhook as the API server calls it. It is registered by URL, as it must be outside a cluster, and by Service, as
// in the chart. The operator writes its CA and its path.

import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, inject, it } from 'vitest';
import { keepCaBundle } from '#operator/control/admission/ca-bundle.ts';
import { startWebhook } from '#operator/control/admission/server.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import { clusterFromKubeconfig } from '#operator/kubernetes/client/kubeconfig.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import { openAuthority } from '#operator/fleet/identity/authority.ts';
import { ownGroup } from '#operator/resources/index.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { ConsoleClient } from '#test/support/clients/console-client.ts';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import type { Member } from '#test/support/gateway/fleet.ts';
import { reservePort } from '#test/support/ports.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { registerWebhook, webhookConfigurations } from '#test/support/kubernetes/webhook-configuration.ts';
import { until } from '#test/support/until.ts';

let gateway: Gateway;
let operator: Member;
let release: string;
let port: number;
let consolePort: number;

beforeAll(async () => {
  port = await reservePort();
  consolePort = await reservePort();
  gateway = await Gateway.create({
    flags: ['--webhook-listen', `127.0.0.1:${port}`, '--release', `r${port}`, `--console=${consolePort}`],
  });
  release = `r${port}`;
  const { client, name: namespace } = gateway.namespace;
  await registerWebhook(client, { name: `${release}-webhook`, port, namespace });
  operator = await gateway.fleet.startOperator();
  await until('updated the certificate authority of the webhook', async () => (await bundle()) !== '');
  // The API server applies a configuration shortly after it is stored.
  await until('it is asked', async () => (await create('HTTPServer', 'probe', { port: 80, ruels: [] })).status === 422);
});

afterAll(async () => {
  await gateway.namespace.client.request({ method: 'DELETE', path: `${webhookConfigurations}/${release}-webhook` });
  await gateway[Symbol.asyncDispose]();
});

interface Configuration {
  readonly webhooks: readonly {
    readonly clientConfig: { readonly caBundle?: string; readonly url?: string; readonly service?: { path?: string } };
  }[];
}

async function configuration(name: string): Promise<Configuration> {
  return (await gateway.namespace.client.request({ path: `${webhookConfigurations}/${name}` })) as Configuration;
}

async function bundle(): Promise<string> {
  const object = await configuration(`${release}-webhook`);
  return Buffer.from(object.webhooks[0]?.clientConfig.caBundle ?? '', 'base64').toString();
}

interface Answer {
  readonly status: number;
  readonly message: string;
  readonly causes: readonly { readonly field: string; readonly message: string }[];
  readonly warnings: readonly string[];
}

/**
 * The API server's response with its warnings, which are sent in header fields. Unknown fields are left to the webhook.
 */
async function ask(method: string, path: string, body: unknown, type = 'application/json'): Promise<Answer> {
  const cluster = await clusterFromKubeconfig(inject('apiServer').kubeconfig, Date.now);
  const { ca, token } = await cluster.access();
  const text = JSON.stringify(body);
  const headers = { authorization: `Bearer ${token}`, 'content-type': type, 'content-length': Buffer.byteLength(text) };
  const { promise, resolve, reject } = Promise.withResolvers<Answer>();
  const sent = request(`${cluster.server}${path}?fieldValidation=Ignore`, { method, headers, ca }, (response) => {
    let said = '';
    response.setEncoding('utf8').on('data', (chunk: string) => (said += chunk));
    response.on('end', () => {
      const { message = '', details } = JSON.parse(said) as {
        message?: string;
        details?: { causes?: Answer['causes'] };
      };
      const warnings = [response.headers['warning'] ?? []].flat();
      resolve({ status: response.statusCode ?? 0, message, causes: details?.causes ?? [], warnings });
    });
  });
  sent.on('error', reject);
  sent.end(text);
  return promise;
}

const plurals: Readonly<Record<string, string>> = {
  HTTPServer: 'httpservers',
  Pipeline: 'pipelines',
  Filter: 'filters',
  GlobalFilter: 'globalfilters',
};

function pathOf(kind: string): string {
  const group = kind === 'Ingress' ? 'networking.k8s.io/v1' : `${ownGroup}/v1alpha1`;
  return `/apis/${group}/namespaces/${gateway.namespace.name}/${plurals[kind] ?? 'ingresses'}`;
}

function create(kind: string, name: string, spec: unknown, metadata: Record<string, unknown> = {}): Promise<Answer> {
  const apiVersion = kind === 'Ingress' ? 'networking.k8s.io/v1' : `${ownGroup}/v1alpha1`;
  return ask('POST', pathOf(kind), { apiVersion, kind, metadata: { name, ...metadata }, spec });
}

function patch(kind: string, name: string, change: unknown): Promise<Answer> {
  return ask('PATCH', `${pathOf(kind)}/${name}`, change, 'application/merge-patch+json');
}

describe('the admission webhook, called by an API server', () => {
  it('has the CA of the operator in its configuration, and gets it back when it is removed', async () => {
    const wanted = await readFile(join(gateway.fleet.manifests, '..', 'operator', 'ca.pem'), 'utf8');
    expect(await bundle()).toBe(wanted);
    const path = `${webhookConfigurations}/${release}-webhook`;
    const body = [{ op: 'remove', path: '/webhooks/0/clientConfig/caBundle' }];
    const contentType = 'application/json-patch+json';
    await gateway.namespace.client.request({ method: 'PATCH', path, contentType, body });
    await until('it is there again', async () => (await bundle()) === wanted);
    const { clientConfig } = (await configuration(`${release}-webhook`)).webhooks[0] ?? {};
    expect(clientConfig?.url).toMatch(new RegExp(`^https://127.0.0.1:${port}/validate/[0-9a-f]{64}$`));
  });

  it('refuses a misspelt field and names the right one, with all findings in one response', async () => {
    const { status, message, causes } = await create('HTTPServer', 'web', { port: 80, ruels: [], hotss: 1 });
    expect(status).toBe(422);
    expect(message).toContain('admission webhook "objects.easegress.megaease.com" denied the request');
    expect(causes.map(({ field }) => field)).toEqual(['spec.hotss', 'spec.ruels']);
    expect(causes[1]?.message).toContain(`HTTPServer ${gateway.namespace.name}/web: there is no field \`ruels\` here`);
    expect(causes[1]?.message).toContain('did you mean `rules`?');
  });

  it.each<[string, string, unknown, string]>([
    ['an unknown filter', 'Pipeline', { filters: [{ name: 'p', kind: 'Proxi' }] }, 'did you mean `Proxy`?'],
    ['a field of a filter', 'Filter', { kind: 'Mock', rules: [], ruels: [] }, 'did you mean `rules`?'],
    [
      'an expression that RE2 has not',
      'HTTPServer',
      { port: 80, rules: [{ paths: [{ pathRegexp: '(?=a)' }] }] },
      'RE2',
    ],
    [
      'a flow that leads nowhere',
      'Pipeline',
      { flow: [{ filter: 'x' }], filters: [{ name: 'm', kind: 'Mock', rules: [] }] },
      'x',
    ],
    [
      'a pipeline of a GlobalFilter',
      'GlobalFilter',
      { beforePipeline: { filters: [{ name: 'p', kind: 'Prox' }] } },
      'Proxy',
    ],
  ])('refuses %s', async (_, kind, spec, remedy) => {
    const { status, causes } = await create(kind, 'wrong', spec);
    expect(status).toBe(422);
    expect(causes.map(({ message }) => message).join('\n')).toContain(remedy);
  });

  it.each<[string, object, string]>([
    ['a wrong type', { kind: 'CORSAdaptor', allowedOrigins: 5 }, 'allowedOrigins'],
    ['a wrong type in a list', { kind: 'Mock', rules: [{ match: {}, code: 'ok' }] }, 'rules[0].code'],
    ['a number out of range', { kind: 'Fallback', mockCode: 9999 }, 'mockCode'],
    ['an unknown value', { kind: 'RequestAdaptor', compress: 'zip' }, 'compress'],
    ['exclusive fields', { kind: 'Validator', basicAuth: { users: 'a:b', etcdPrefix: 'c' } }, 'basicAuth.etcdPrefix'],
    ['a broken template', { kind: 'ResponseBuilder', template: '{{ if }}' }, 'template'],
    [
      'a missing policy',
      { kind: 'RateLimiter', policies: [{ name: 'a' }], urls: [{ url: { prefix: '/' }, policyRef: 'b' }] },
      'urls[0].policyRef',
    ],
  ])('refuses a filter with %s, in a Pipeline and as a Filter', async (_, filter, path) => {
    for (const [kind, spec, field] of [
      ['Pipeline', { filters: [{ name: 'f', ...filter }] }, `spec.filters[0].${path}`],
      ['Filter', filter, `spec.${path}`],
    ] as const) {
      const { status, causes } = await create(kind, 'wrong', spec);
      expect(status).toBe(422);
      expect(causes.map((cause) => cause.field)).toContain(field);
    }
  });

  it('admits a malformed user, so that the edit can remove others, and warns without showing the line', async () => {
    const { status, warnings } = await create('Filter', 'users', { kind: 'Validator', basicAuth: { users: 'canary' } });
    expect([status, String(warnings)]).toEqual([201, expect.stringMatching(/^(?!.*canary).*basicAuth\.users/s)]);
  });

  it('admits settings that cannot work, and warns in the response and the console', async () => {
    const servers = [95, 5].map((weight) => ({ url: `http://127.0.0.1:${9000 + weight}`, weight }));
    const filters = [
      { name: 'key', kind: 'RequestAdaptor', header: { set: { 'X-Api-Key': 'a{canary}' } } },
      { name: 'proxy', kind: 'Proxy', pools: [{ servers }] },
      { name: 'sorry', kind: 'Fallback', mockCode: 200 },
    ];
    const { status, warnings } = await create('Pipeline', 'slips', { filters });
    expect(status).toBe(201);
    const { token } = await (await clusterFromKubeconfig(inject('apiServer').kubeconfig, Date.now)).access();
    const object = { kind: 'Pipeline', namespace: gateway.namespace.name, name: 'slips' };
    const page = () => new ConsoleClient(`http://127.0.0.1:${consolePort}`, token).get('/api/object', object);
    await expect.poll(page, { timeout: 20_000 }).toBeDefined();
    for (const shown of [warnings, await page()].map((one) => JSON.stringify(one))) {
      for (const part of ['is sent as it is', 'different weights', 'every good response'])
        expect(shown).toContain(part);
      expect(shown).not.toContain('canary');
    }
  });

  it('admits what is valid but suspicious, with warnings', async () => {
    const rules = [{ paths: [{ pathPrefix: '/', backend: 'nobody' }] }];
    const { status, warnings } = await create('HTTPServer', 'suspicious', { port: 81, rules });
    expect(status).toBe(201);
    expect(warnings.join('\n')).toContain('port 81');
    expect(warnings.join('\n')).toContain(`Pipeline ${gateway.namespace.name}/nobody does not exist yet`);
  });

  it('never refuses an Ingress, and warns about annotations of other controllers', async () => {
    const path = { path: '/', pathType: 'Prefix', backend: { service: { name: 'shop', port: { number: 80 } } } };
    const rules = [{ host: 'a.test', http: { paths: [path] } }];
    const annotations = { 'higress.io/auth-url': 'https://auth.test' };
    const ours = await create('Ingress', 'ours', { ingressClassName: 'easegress', rules }, { annotations });
    expect(ours.status).toBe(201);
    expect(ours.warnings.join('\n')).toContain('higress.io/auth-url');
    const theirs = await create('Ingress', 'theirs', { ingressClassName: 'nginx', rules }, { annotations });
    expect([theirs.status, theirs.warnings]).toEqual([201, []]);
  });

  it('allows edits to an object that is already invalid, but refuses edits that make it worse', async () => {
    const labels = { unjudged: 'yes' };
    expect((await create('HTTPServer', 'old', { port: 80, ruels: [] }, { labels })).status).toBe(201);
    const labelled = await patch('HTTPServer', 'old', { metadata: { labels: { unjudged: null } } });
    expect([labelled.status, labelled.warnings]).toEqual([200, []]);
    const edited = await patch('HTTPServer', 'old', { spec: { maxConnections: 5 } });
    expect(edited.status).toBe(200);
    expect(edited.warnings.join('\n')).toContain('there is no field `ruels` here');
    const worse = await patch('HTTPServer', 'old', { spec: { hotss: [] } });
    expect(worse.status).toBe(422);
    expect(worse.causes.map(({ field }) => field)).toEqual(['spec.hotss']);
    expect((await ask('DELETE', `${pathOf('HTTPServer')}/old`, {})).status).toBe(200);
  });

  it('validates an object without a name, but not an object of another class', async () => {
    const generated = await create('HTTPServer', '', { port: 80, ruels: [] }, { generateName: 'web-' });
    expect(generated.status).toBe(422);
    expect((await create('HTTPServer', 'other', { port: 80, className: 'other', ruels: [] })).status).toBe(201);
  });

  it('does not prevent objects from being applied while it is down', async () => {
    expect(await gateway.fleet.stop(operator)).toBe(0);
    expect((await create('HTTPServer', 'meanwhile', { port: 80, ruels: [] })).status).toBe(201);
    operator = await gateway.fleet.startOperator();
    await until(
      'it is asked again',
      async () => (await create('HTTPServer', 'again', { port: 1, ruels: [] })).status === 422,
    );
  });
});

describe('the CA in the configuration', () => {
  it('is written only by the leader, and follows changes of the CA', async () => {
    const name = `${release}-other`;
    const { client } = gateway.namespace;
    const webhooks = ['a', 'b'].map((each) => ({
      name: `${each}.test.easegress.io`,
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
      clientConfig: { url: 'https://127.0.0.1:1/validate' },
      namespaceSelector: { matchLabels: { nobody: 'here' } },
      rules: [{ operations: ['CREATE'], apiGroups: [ownGroup], apiVersions: ['*'], resources: ['*'] }],
    }));
    const kind = 'ValidatingWebhookConfiguration';
    const body = { apiVersion: 'admissionregistration.k8s.io/v1', kind, metadata: { name }, webhooks };
    await client.request({ method: 'POST', path: webhookConfigurations, body });
    let leads = false;
    const listeners = new Set<(leading: boolean) => void>();
    const leadership: Leadership = {
      get leading() {
        return leads;
      },
      mayWrite: () => leads,
      onChange: (listener) => {
        listeners.add(listener);
        return () => void listeners.delete(listener);
      },
    };
    const authorities = [testAuthority('one').ca, testAuthority('two').ca];
    let current = 0;
    const seen = Promise.withResolvers<void>();
    using bundle = keepCaBundle({
      client: {
        ...client,
        request: (asked) => client.request(asked),
        // Once it starts to watch, it has seen everything that it would act on.
        stream: (...asked) => {
          seen.resolve();
          return client.stream(...asked);
        },
      },
      name,
      certificate: () => authorities[current] ?? '',
      proof: () => 'proof',
      leadership,
      clock: systemClock,
      random: () => 0.5,
      log: logTo(() => undefined),
    });
    await seen.promise;
    bundle.look();
    expect(await bundleIs(name, authorities[0] ?? '')).toBe(false);
    expect(bundle.written).toBe(0);
    leads = true;
    for (const listener of listeners) listener(true);
    await until('both have the first', () => bundleIs(name, authorities[0] ?? ''));
    current = 1;
    bundle.look();
    await until('both have the second', () => bundleIs(name, authorities[1] ?? ''));
    // The API server shows a change before its author has received the response.
    await until('both answers have come', () => bundle.written >= 2);
    expect(bundle.written).toBe(2);
    await client.request({ method: 'DELETE', path: `${webhookConfigurations}/${name}` });
  });
});

describe('a webhook behind a Service', () => {
  it('is called at its secret path, with the name of the Service in its certificate', async () => {
    await using run = new AsyncDisposableStack();
    const { client, name: namespace } = gateway.namespace;
    const service = 'behind';
    const folder = run.use(await mkdtempDisposable(join(tmpdir(), 'easegress-webhook-')));
    const authority = await openAuthority(folder.path);
    const asked: boolean[] = [];
    const webhook = run.use(
      await startWebhook({
        address: { host: '127.0.0.1', port: 0 },
        certificate: () => authority.issue([`${service}.${namespace}.svc`]),
        validateAdmission: (_, proven) => {
          asked.push(proven);
          return { errors: [{ field: '', message: 'asked by a Service', reason: 'InvalidField' }], warnings: [] };
        },
        proof: () => authority.derive('admission'),
        clock: systemClock,
        log: logTo(() => undefined),
      }),
    );
    // A standalone API server has neither Pods nor a Service proxy, so an ExternalName stands in for both.
    await client.request({
      method: 'POST',
      path: `/api/v1/namespaces/${namespace}/services`,
      body: { metadata: { name: service }, spec: { type: 'ExternalName', externalName: 'localhost' } },
    });
    const name = `${release}-behind`;
    run.defer(async () => {
      await client.request({ method: 'DELETE', path: `${webhookConfigurations}/${name}` });
    });
    const apiVersion = 'admissionregistration.k8s.io/v1';
    await client.request({
      method: 'POST',
      path: webhookConfigurations,
      body: {
        apiVersion,
        kind: 'ValidatingWebhookConfiguration',
        metadata: { name },
        webhooks: [
          {
            name: 'behind.easegress.megaease.com',
            admissionReviewVersions: ['v1'],
            sideEffects: 'None',
            timeoutSeconds: 2,
            failurePolicy: 'Ignore',
            clientConfig: { service: { name: service, namespace, port: webhook.port } },
            namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
            objectSelector: { matchLabels: { behind: 'yes' } },
            rules: [{ operations: ['CREATE'], apiGroups: [ownGroup], apiVersions: ['*'], resources: ['*'] }],
          },
        ],
      },
    });
    run.use(
      keepCaBundle({
        client,
        name,
        certificate: () => authority.certificate,
        proof: () => authority.derive('admission'),
        leadership: { leading: true, mayWrite: () => true, onChange: () => () => undefined },
        clock: systemClock,
        random: () => 0.5,
        log: logTo(() => undefined),
      }),
    );
    const labels = { behind: 'yes', unjudged: 'yes' };
    await until('it is asked', async () => {
      const { message } = await create('HTTPServer', '', { port: 80 }, { generateName: 'behind-', labels });
      return message.includes('asked by a Service');
    });
    expect(new Set(asked)).toEqual(new Set([true]));
  });
});

/** Whether every webhook in the configuration has this certificate. */
async function bundleIs(name: string, certificate: string): Promise<boolean> {
  const object = await configuration(name);
  const wanted = Buffer.from(certificate).toString('base64');
  return object.webhooks.every(({ clientConfig }) => clientConfig.caBundle === wanted);
}
