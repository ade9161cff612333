// The history with a real compiler and the proxies' real counters, on a fake clock and without sockets.

import { describe, expect, it, vi } from 'vitest';
import { digest } from '#operator/compile/engine/emit.ts';
import { noMetadata } from '#operator/resources/object.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { attaching, edge, edgeGateway, edgeRoute, globalFilter, keyCheck } from '#test/support/fixtures/attached.ts';
import { hostRoute } from '#test/support/fixtures/envoy-manifests.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { BegunRequest, judgedGateway as gateway } from '#test/support/harness/judged-gateway.ts';
import { fc } from '#test/support/property.ts';
import type { Change } from '#operator/control/changes/change.ts';
import { historyLimits } from '#operator/control/changes/history.ts';
import { eventText } from '#operator/control/changes/verdict-text.ts';

type Fields = Readonly<Record<string, unknown>>;

const site = (paths: Record<string, string> = { '/': 'app' }, meta = {}, host = 'shop.example') =>
  ingress('web', { rules: [hostRule(host, paths)] }, meta);
const openListener = { name: 'one', port: 8080, protocol: 'HTTP', allowedRoutes: { namespaces: { from: 'All' } } };
const swapped = site({ '/': 'next' });

const hostsOf = (watches: Change['watches']): string[] =>
  [...new Set(Array.from(watches.values(), ({ effect }) => effect.name))].toSorted();
const all = (): boolean => true;

describe('the decision', () => {
  it('calls at most two of 200 harmless changes bad, with a steady 0.2 % of errors', async () => {
    const { apply, run, history } = gateway(site());
    // Errors fall on random requests, which makes the gaps between them geometric.
    const draws = await fc.sample(fc.noBias(fc.integer({ min: 1, max: 1e9 })), { seed: 1, numRuns: 4_000 });
    const gaps = draws.map((draw) => Math.ceil(Math.log(draw / 1e9) / Math.log(1 - 0.002)));
    let [left, errors] = [gaps[0] ?? 0, 0];
    const fails = (): boolean => {
      if (--left > 0) return false;
      left = gaps[++errors] ?? Infinity;
      return true;
    };
    await run(300, fails);
    for (let count = 0; count < 200; count++) {
      apply(count % 2 === 0 ? swapped : site());
      await run(61, fails);
    }
    expect(errors / ((300 + 200 * 61) * 50)).toBeCloseTo(0.002, 3);
    expect(history.counts.bad).toBeLessThanOrEqual(2);
    expect(history.counts.good).toBeGreaterThanOrEqual(198);
    expect(history.list()).toHaveLength(historyLimits.changesPerNamespace);
    const dropped = (history.list().at(-1)?.editedAt ?? 0) - 61_000;
    expect(['default', '', 'other'].map((namespace) => history.droppedUntil(namespace))).toEqual([
      dropped,
      dropped,
      null,
    ]);
  });

  it('gives no good verdict if some hosts of the change could not be watched', async () => {
    const { apply, run, latest, text } = gateway(site());
    await run(30);
    const rules = Array.from({ length: historyLimits.watchesPerNamespace + 10 }, (_, index) =>
      hostRule(`www${index}.example`, { '/': 'app' }),
    );
    apply(swapped, ingress('zoo', { rules }));
    await run(62);
    expect(latest().verdict).toBe('unknown');
    expect(text()).toContain('there was no room to watch 11 of its 511 hosts. Errors did not rise on the others.');
  });

  it.each([
    ['all of 50 requests a second', all, 50, 2],
    ['all of one request a second', all, 1, 6],
    ['a tenth of 50 requests a second', (index: number) => index % 10 === 0, 50, 20],
  ])('finds that %s fail', async (_, fails, rate, seconds) => {
    const { apply, run, latest } = gateway(site());
    await run(300, undefined, rate);
    apply(swapped);
    await run(seconds, fails, rate);
    expect(latest().verdict).toBe('bad');
  });

  it('neither blames nor clears a change for errors that begin half a minute later', async () => {
    const { apply, run, latest, text } = gateway(site());
    await run(300);
    apply(swapped);
    await run(30);
    await run(30, all);
    expect([latest().verdict, text()]).toEqual(['unknown', expect.stringContaining('not certain')]);
  });

  it('does not blame a change for errors that began before it', async () => {
    const { apply, run, latest, text } = gateway(site());
    await run(300);
    await run(6, all);
    apply(swapped);
    await run(60, all);
    expect([latest().verdict, text()]).toEqual(['unknown', expect.stringContaining('already failed')]);
  });

  it('is not blinded by an outage that ended before the change', async () => {
    const { apply, run, latest, text } = gateway(site());
    await run(200);
    await run(60, all);
    await run(40);
    apply(swapped);
    await run(61, (index) => index % 5 === 0);
    expect([latest().verdict, text()]).toEqual(['bad', expect.stringContaining('before, 0 %')]);
  });

  it.each([
    ['bad', (index: number) => index === 0],
    ['good', undefined],
  ])('calls a second attempt %s on a quiet host, after the first was rolled back', async (verdict, fails) => {
    const { apply, run, latest, text } = gateway(site());
    await run(300, undefined, 5);
    apply(swapped);
    await run(60, all, 5);
    apply(site());
    await run(70, undefined, 5);
    apply(swapped);
    await run(61, fails, 5);
    expect([latest().verdict, text()]).toEqual([verdict, expect.stringContaining('before, 0 %')]);
  });

  it('does not blame an earlier change for a later one', async () => {
    const { apply, run, history } = gateway(site());
    await run(300);
    apply(swapped);
    await run(6);
    apply(site());
    await run(3, all);
    expect(history.list().map(({ verdict }) => verdict)).toEqual(['bad', 'good']);
  });

  it('does not call a change good if the requests stop arriving', async () => {
    const { apply, run, latest, text } = gateway(site());
    await run(300);
    apply(swapped);
    await run(2);
    await run(58, undefined, 0);
    expect([latest().verdict, text()]).toEqual(['unknown', expect.stringContaining('nearly stopped')]);
  });

  it('cannot clear a change while a proxy is silent, but can still blame one', async () => {
    const { apply, run, latest, text, missing, proxy } = gateway(site());
    missing.push({ who: 'proxy b', reason: 'no answer', proxy });
    await run(10);
    apply(swapped);
    await run(60);
    expect([latest().verdict, text()]).toEqual(['unknown', expect.stringContaining('not all proxies')]);
    apply(site());
    await run(2, all);
    expect(latest().verdict).toBe('bad');
  });

  it("does not count another owner's host for a wildcard that matches it", async () => {
    const wildcard = (to: string) => site({ '/': to }, {}, '*.example');
    const { apply, run, latest } = gateway(wildcard('app'));
    await run(10);
    apply(wildcard('next'));
    await run(60, all);
    expect(latest().summary).toMatchObject({ outcome: 'tooFew', watch: { after: { requests: 0 } } });
  });

  it("names no other namespace's host in the text of an Event", async () => {
    const routed = (to: string) => [
      { ...edgeGateway(8080), spec: { gatewayClassName: 'easegress', listeners: [openListener] } },
      globalFilter('key', [edge], { ...keyCheck, headers: { 'X-Key': { values: [to] } } }),
      hostRoute('shop.example', { parentRefs: [{ name: 'edge', namespace: 'default' }] }, { namespace: 'team' }),
      ...service('app', 3000, { namespace: 'team' }),
    ];
    const { apply, run, latest, text } = gateway(...routed('a'));
    await run(10);
    apply(...routed('b'));
    await run(2, all);
    expect(text()).toContain('100 % of shop.example');
    expect(eventText(latest(), 0)).toMatch(/GlobalFilter default\/key.*100 % of the requests to a host/);
  });

  it('ends a problem after 15 minutes', async () => {
    const { apply, run, latest } = gateway(site());
    await run(10);
    apply(swapped);
    await run(899, all, 5);
    expect(latest().isProblem).toBe(true);
    await run(1, all, 5);
    expect(latest().isProblem).toBe(false);
  });
});

describe('the evidence', () => {
  const routes = (pay: string) => site({ '/': 'app', '/pay': pay });
  /** Edits the route /pay, which gets two of the host's 82 requests a second. Returns after the verdict. */
  async function editPay(after: Partial<RequestRecord> | null, before: Partial<RequestRecord> = {}, seconds = 0) {
    const made = gateway(routes('app'));
    const { apply, each, send, request, table, clock } = made;
    const [page, usual, edited] = [request('/'), request('/pay', before), request('/pay', after ?? {})];
    await each(120, () => [send(page, 80), send(usual, 2)]);
    apply(routes('next'));
    const open: BegunRequest[] = [];
    await each(61, () => {
      send(page, 80);
      while ((open[0]?.exchange.startedAt ?? Infinity) <= clock.now() - seconds * 1000)
        open.shift()?.end(table, clock.now());
      if (seconds === 0) return send(edited, after === null ? 0 : 2);
      open.push(...[1, 2].map(() => new BegunRequest(table, edited, clock.now(), edited.responseHeaders !== null)));
    });
    return made;
  }
  const call = (status: number, upstream = 'a') => ({
    upstream,
    title: '',
    endpoint: '',
    status,
    durationMs: 1,
    error: null,
  });
  const responseHeaders = new HeaderList();

  it.each<[string, Partial<RequestRecord> | null, number, string, string]>([
    ['succeeds', {}, 0, 'good', '0 % of the requests to the route /pay of shop.example'],
    ['fails', { status: 500 }, 0, 'bad', '100 % of the requests to the route /pay of shop.example get status 500'],
    ['gets no requests', null, 0, 'unknown', '0 on the busiest edited route'],
    ['has long polls', {}, 25, 'good', 'did not rise'],
    ['has WebSockets', { status: 101, responseHeaders }, 600, 'good', 'did not rise'],
    ['has streams that end badly', { grpcStatus: 14, responseHeaders }, 10, 'good', 'did not rise'],
    ['hangs', {}, 600, 'unknown', '100 % of the requests to the route /pay of shop.example got no response'],
    ['hangs until clients leave', { status: 499, error: 'ClientAbort' }, 5, 'unknown', 'got no response'],
    ['hangs until a timeout', { status: 504, error: 'UpstreamTimeout' }, 30, 'bad', 'status 504'],
    ['lacks the gRPC method', { grpcStatus: 12 }, 0, 'bad', 'a gRPC error'],
    ['has a failed optional call', { upstreams: [call(500), call(200, 'b')] }, 0, 'bad', 'unnoticed by the clients'],
    ['succeeds after a retry', { upstreams: [call(503), call(200)] }, 0, 'good', 'did not rise'],
    ['is served by a cache', { upstreams: [], tags: ['cache_hit'] }, 0, 'unknown', 'from a cache do not count'],
  ])('of a small edited route that %s', async (_, after, seconds, ...[verdict, words]) => {
    const { latest, text } = await editPay(after, {}, seconds);
    expect([latest().verdict, text()]).toEqual([verdict, expect.stringContaining(words)]);
    expect(latest()).toMatchObject({ isLasting: verdict === 'bad', hostCount: 1 });
  });

  it('of a small route counts apart from the routes that other objects give its host', async () => {
    const objects = (backend: string) => {
      const rules = [{ matches: [{ path: { value: '/pay' } }], backendRefs: [{ name: backend, port: 80 }] }];
      const open = { ...edgeGateway(8080), spec: { gatewayClassName: 'easegress', listeners: [openListener] } };
      return [open, hostRoute('shop.example'), hostRoute('shop.example', { rules }, { name: 'pay' })];
    };
    const { apply, each, send, request, text } = gateway(...objects('app'));
    await each(60, () => [send(request('/'), 80), send(request('/pay'), 2)]);
    apply(...objects('next'));
    await each(6, () => [send(request('/'), 80), send(request('/pay', { status: 500 }), 2)]);
    expect(text()).toContain('100 % of the requests to the route /pay of shop.example get status 500');
  });

  it('of a route is compared with the past of that route', async () => {
    const { latest, text } = await editPay({ status: 402 }, { status: 402 });
    expect([latest().verdict, text()]).toEqual(['unknown', expect.stringContaining('already failed')]);
  });

  it('of a scanner, whose requests come on top of the usual ones, blames nothing', async () => {
    const { apply, run, each, send, request, latest } = gateway(site());
    await run(120, undefined, 2);
    apply(swapped);
    await each(61, () => [send(request('/'), 2), send(request('/', { status: 404 }), 40)]);
    expect(latest().verdict).toBe('unknown');
  });

  it.each([
    [10, 0, false],
    [20, 0, true],
    [20, 20, false],
    [60, 20, true],
  ])('of errors for %i s, after an earlier burst of %i s, lasts: %s', async (seconds, burst, isLasting) => {
    const { apply, run, latest } = gateway(site());
    await run(100);
    await run(burst, all);
    await run(100);
    apply(swapped);
    await run(seconds, all);
    expect(latest()).toMatchObject({ verdict: 'bad', isLasting });
    await run(4);
    expect(latest()).toMatchObject({ isProblem: false, isLasting: false });
  });
});

describe('a change', () => {
  it('that cannot be examined is unknown, and so is a harmless edit just before it', async () => {
    const { apply, run, latest, text, log, compiler } = gateway(site());
    await run(30);
    apply(swapped);
    await run(3);
    log.error = vi.fn();
    vi.spyOn(compiler, 'units').mockImplementationOnce(() => expect.unreachable('a bug'));
    apply(swapped, ingress('blog', { rules: [hostRule('blog.example', { '/': 'app' })] }));
    await run(61);
    expect(log.error).toHaveBeenCalledOnce();
    expect([latest().verdict, text()]).toEqual(['unknown', expect.stringContaining('could not be examined')]);
    expect([...latest().edits.keys()]).toEqual(['Ingress/default/web', 'Ingress/default/blog']);
  });

  it.each([
    ['sets a field', '10:00:05', { 'limit-rps': '9' }, 'helm'],
    ['leaves the time as it was', '10:00:00', { 'limit-rps': '9' }, ''],
    ['only removes a field', '10:00:05', {}, ''],
  ])('names the manager of a write that %s', (_, time, keys, manager) => {
    const { update, latest } = gateway();
    const write = (at: string, annotations: Record<string, string>) => {
      const [made] = objectsFromYaml(manifest(nginxIngress('web', annotations)));
      const lastWrite = { manager: 'helm', time: `2026-03-02T${at}Z` };
      update(made === undefined ? [] : [{ type: 'upsert', object: { ...made, lastWrite } }]);
    };
    write('10:00:00', { 'limit-rps': '5' });
    latest().edits.clear();
    write(time, keys);
    expect([...latest().edits.values()]).toMatchObject([{ action: 'changed', manager }]);
  });

  const login = (values: string[]) =>
    pipeline('login', [{ name: 'key', ...keyCheck, headers: { 'X-Key': { values } } }]);
  const guarded = (to: string) => site({ '/': to }, attaching('Pipeline/login'));
  const web = (more: Fields = {}) => server('web', 10_080, [route('/', 'app', more)]);
  const app = proxying('app', 3000);
  const routed = (name: string) => [
    edgeGateway(10_080),
    {
      ...edgeRoute('web'),
      spec: { parentRefs: [{ name: 'edge', sectionName: 'one' }], rules: [{ backendRefs: [{ name, port: 80 }] }] },
    },
  ];
  const filtered = (to: string, ...names: string[]) => {
    const requests = names.map((name) => ({
      type: 'ExtensionRef',
      extensionRef: { group: 'easegress.megaease.com', kind: 'Pipeline', name },
    }));
    const listeners = [{ ...openListener, filters: { requests } }];
    return [{ ...edgeGateway(8080), spec: { gatewayClassName: 'easegress', listeners } }, ...routed(to).slice(1)];
  };
  const key = login(['a']);
  const headers = ['A', 'B'].map((name) => ({ key: name, values: ['1'] }));
  const nginx = (keys: Record<string, string>, to = 'app') => nginxIngress('web', keys, { paths: { '/': to } });
  const removing = (del: string[]) => pipeline('login', [{ name: 'strip', kind: 'RequestAdaptor', header: { del } }]);

  const workflow = (...steps: Fields[]) => {
    const calls = steps.map((step) => ({ filter: 'call', namespace: 'check', request: { path: '/allowed' }, ...step }));
    const filters = [{ name: 'call', kind: 'Proxy', pools: [{ servers: [{ url: 'http://127.0.0.1:3000' }] }] }];
    return [web(), object('Pipeline', 'app', { flow: [...calls, { filter: 'call' }], filters })];
  };
  const metadata = { name: 'edge', annotations: { 'easegress.megaease.com/match-order': 'envoy-gateway' } };
  const inEnvoyOrder = [{ ...edgeGateway(10_080), metadata }, ...routed('app').slice(1)];

  it.each<[string, boolean, Fields[], Fields[]]>([
    ['another Service', false, [site()], [swapped]],
    ['another Service behind the same guard', false, [guarded('app'), login(['a'])], [guarded('next'), login(['a'])]],
    ['another server and a timeout', false, [web(), app], [web(), proxying('app', 3001, { timeout: '1s' })]],
    ['a misspelt Pipeline as the backend', false, [web(), app], [web({ backend: 'ap' }), app]],
    ['a new path', false, [site()], [site({ '/': 'app', '/docs': 'next' })]],
    ['a removed path', true, [site({ '/': 'app', '/docs': 'next' })], [site()]],
    ['a new guard', true, [site(), login(['a'])], [guarded('app'), login(['a'])]],
    ['a guard that does not exist', true, [site()], [guarded('app')]],
    ['a removed guard', true, [guarded('app'), login(['a'])], [site(), login(['a'])]],
    ['a withdrawn key', true, [guarded('app'), login(['a', 'b'])], [guarded('app'), login(['a'])]],
    [
      'a header that is now removed',
      true,
      [guarded('app'), removing(['A'])],
      [guarded('app'), removing(['A', 'X-User'])],
    ],
    ['a list of addresses', true, [web(), app], [web({ ipFilter: { blockIPs: ['10.0.0.1'] } }), app]],
    ['a new MQTT broker', true, [site()], [swapped, object('MQTTProxy', 'broker', { port: 11_883 })]],
    ['another backend of an HTTPRoute', false, routed('app'), routed('next')],
    [
      'a Validator on a listener of a Gateway',
      true,
      routed('app'),
      [...routed('app'), globalFilter('key', [{ ...edge, sectionName: 'one' }])],
    ],
    ['a new filter of a listener', true, [...filtered('app'), key], [...filtered('app', 'login'), key]],
    ['a removed filter of a listener', true, [...filtered('app', 'login'), key], [...filtered('app'), key]],
    ['a missing filter of a listener', true, filtered('app'), filtered('app', 'login')],
    [
      "a new key in a listener's filter",
      true,
      [...filtered('app', 'login'), key],
      [...filtered('app', 'login'), login(['b'])],
    ],
    [
      "another backend behind a listener's filter",
      false,
      [...filtered('app', 'login'), key],
      [...filtered('next', 'login'), key],
    ],
    ['a limit of the body', true, [web(), app], [web({ clientMaxBodySize: 10 }), app]],
    ['a match that needs all headers', true, [web({ headers }), app], [web({ headers, matchAllHeader: true }), app]],
    ['another backend of the class nginx', false, [nginx({})], [nginx({}, 'next')]],
    ['a rewrite of the class nginx', false, [nginx({})], [nginx({ 'rewrite-target': '/v2' })]],
    ['a limit of the class nginx', true, [nginx({})], [nginx({ 'limit-rps': '5' })]],
    ['an allow list of the class nginx', true, [nginx({})], [nginx({ 'whitelist-source-range': '10.0.0.0/8' })]],
    ['a new step', true, workflow(), workflow({})],
    ['a step that loses its condition', true, workflow({ if: 'eq .req.Method "POST"' }), workflow({})],
    ['a step that no longer accepts 403', true, workflow({ accept: [403] }), workflow({})],
    ['another path in a step', false, workflow({}), workflow({ request: { path: '/v2/allowed' } })],
    ['another order of matches', true, routed('app'), inEnvoyOrder],
    ['a deleted backend', true, [web(), app], [web()]],
  ])('with %s is protective: %s', (_, isProtective, before, after) => {
    const { apply, latest } = gateway(...before);
    apply(...after);
    expect(latest()).toMatchObject({ isProtective, hostCount: 1 });
  });

  it('is not recorded if nothing that the gateway reads has changed', () => {
    const { apply, history } = gateway(site());
    apply(site(undefined, { annotations: { 'example.com/build': '7' } }));
    expect(history.list()).toEqual([]);
  });

  it('is still watched after ACME has issued the certificate that it asked for', async () => {
    const manager = object('AutoCertManager', 'ca', { email: 'admin@shop.example' });
    const rules = [{ host: 'shop.example', paths: [route('/', 'app')] }];
    const { apply, update, run, history } = gateway(manager, app);
    apply(manager, app, server('web', 10_443, [], { https: true, autoCert: true, rules }));
    await run(6);
    const { certificate, key } = testAuthority('ca').server('shop.example');
    const name = `acme-${digest(['AutoCertManager/default/ca', 'shop.example', ''])}`;
    const spec = { type: 'kubernetes.io/tls', stringData: { 'tls.crt': certificate, 'tls.key': key } };
    const secret = { kind: 'Secret', namespace: '', name, ...noMetadata, spec };
    const { upserts } = update([{ type: 'upsert', object: secret }]);
    expect(upserts.map(({ unit }) => unit.kind)).toEqual(['certificate']);
    expect(history.list().map(({ namespace, active }) => [namespace, active.size])).toEqual([['default', 2]]);
  });

  it('has the edits of five seconds, and only those of its namespace', async () => {
    const other = (host: string) => [
      site(undefined, { namespace: 'team' }, host),
      ...service('app', 3000, { namespace: 'team' }),
    ];
    const { apply, run, history } = gateway(site(), ...other('a.example'));
    apply(swapped, ...other('b.example'));
    await run(5);
    apply(site({ '/docs': 'next' }), ...other('b.example'));
    await run(6);
    apply(site(), ...other('b.example'));
    expect(
      history.list().map(({ namespace, edits, watches }) => [namespace, [...edits.keys()], hostsOf(watches)]),
    ).toEqual([
      ['default', ['Ingress/default/web'], ['shop.example']],
      ['default', ['Ingress/default/web'], ['shop.example']],
      ['team', ['Ingress/team/web'], ['a.example', 'b.example']],
    ]);
  });

  it('concerns only the edited hosts of an HTTPServer, although its other rules have moved', () => {
    const hosts = (...names: string[]) =>
      server('web', 10_080, [], { rules: names.map((host) => ({ host, paths: [route('/', 'app')] })) });
    const { apply, latest } = gateway(hosts('a.example', 'b.example'), app);
    apply(hosts('new.example', 'a.example', 'b.example'), app);
    expect(hostsOf(latest().watches)).toEqual(['new.example']);
  });

  it("includes a Service's new selector", () => {
    const [shop, slice] = service('shop', 3000) as [Fields, Fields];
    const selecting = (app: string) => ({ ...shop, spec: { ...(shop['spec'] as Fields), selector: { app } } });
    const { apply, latest } = gateway(site({ '/': 'shop' }), selecting('a'), slice);
    apply(site({ '/': 'shop' }), selecting('b'), slice);
    expect([...latest().edits.values()]).toMatchObject([{ kind: 'Service', fields: ['spec.selector.app'] }]);
    expect(latest()).toMatchObject({ hostCount: 1, isProtective: false });
  });

  it('does not keep the keys of a mapping of credentials that was emptied', () => {
    const signed = (accessKeys: Fields) =>
      pipeline('login', [{ name: 'it', kind: 'Validator', signature: { accessKeys } }]);
    const { apply, latest } = gateway(guarded('app'), signed({ canary: 'secret' }));
    apply(guarded('app'), signed({}));
    expect([...latest().edits.values()]).toMatchObject([{ fields: ['spec.filters[0].signature.accessKeys'] }]);
  });

  it('keeps only the names of Secrets and of fields with credentials', () => {
    const objects = (text: string) => [
      guarded('app'),
      { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'users' }, stringData: { auth: `ann:{PLAIN}${text}` } },
      pipeline('login', [
        {
          name: 'users',
          kind: 'Validator',
          basicAuth: { users: { valueFrom: { secretKeyRef: { name: 'users', key: 'auth' } } } },
        },
        { name: 'signed', kind: 'Validator', signature: { accessKeys: { [`${text}-id`]: text } } },
      ]),
    ];
    const { apply, latest } = gateway(...objects('canary'));
    apply(...objects('canary2'));
    const edits = [...latest().edits.values()].toSorted((a, b) => a.kind.localeCompare(b.kind));
    expect(edits).toMatchObject([{ kind: 'Pipeline' }, { kind: 'Secret', name: 'users', fields: [] }]);
    expect(JSON.stringify(edits)).not.toContain('canary');
    expect(latest().isProtective).toBe(true);
  });
});
