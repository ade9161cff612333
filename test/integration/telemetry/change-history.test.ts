// The history with a real compiler and the proxies' real counters, on a fake clock and without sockets.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { type CompileChange, createCompiler } from '#operator/compile/compile.ts';
import { digest } from '#operator/compile/engine/emit.ts';
import type { AskFleet, MissingAnswer } from '#operator/fleet/publish/ask-fleet.ts';
import { keyOf, noMetadata } from '#operator/resources/object.ts';
import { compilerOptionsOf } from '#operator/startup/settings/compiler.ts';
import { readOperatorSettings } from '#operator/startup/settings/settings.ts';
import { hostTrafficQuery } from '#proxy/common/contract/reports/host-traffic.ts';
import { logTo } from '#proxy/common/process/log.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { HostTrafficTable } from '#proxy/telemetry/traffic/host-traffic.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { attaching, edge, edgeGateway, edgeRoute, globalFilter, keyCheck } from '#test/support/fixtures/attached.ts';
import { hostRoute } from '#test/support/fixtures/envoy-manifests.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { fc } from '#test/support/property.ts';
import type { Change } from '#operator/control/changes/change.ts';
import { ChangeHistory, historyLimits } from '#operator/control/changes/history.ts';
import { eventText, verdictText } from '#operator/control/changes/verdict-text.ts';

type Fields = Readonly<Record<string, unknown>>;

const services = ['app', 'next'].flatMap((name, index) => service(name, 3000 + index));
const site = (paths: Record<string, string> = { '/': 'app' }, meta = {}, host = 'shop.example') =>
  ingress('web', { rules: [hostRule(host, paths)] }, meta);
const openListener = { name: 'one', port: 8080, protocol: 'HTTP', allowedRoutes: { namespaces: { from: 'All' } } };
const swapped = site({ '/': 'next' });

function gateway(...initial: Fields[]) {
  const clock = new FakeClock();
  const now = (): number => clock.now() / 1000;
  const table = new HostTrafficTable({ now, timer: clock.timer, maxHosts: 100, dropped: () => {} });
  const proxy = { proxy: 'a', session: 'a', replica: '', build: '', protocol: '1.22' };
  const missing: MissingAnswer[] = [];
  const askFleet: AskFleet = (_, input) => {
    const value = { hosts: table.answer(hostTrafficQuery.parse(input)), isPartial: false };
    return Promise.resolve({ answers: [{ ...proxy, value }], missing });
  };
  const compiling = compilerOptionsOf(readOperatorSettings(['--files=.', '--nginx-class=nginx', '--acme'], {}));
  const compiler = createCompiler(compiling);
  const log = logTo((_, { err }) => expect.unreachable(String(err)));
  const history = new ChangeHistory({ compiler, kinds: compiling.kinds, askFleet, clock, log, onBad: () => {} });
  const update = (changes: CompileChange[]) => {
    history.compiling(changes);
    const delta = compiler.update(changes);
    history.published(delta);
    return delta;
  };
  let keys: string[] = [];
  const apply = (...objects: Fields[]): void => {
    const all = objectsFromYaml(manifest(...objects, ...services));
    const gone = keys.filter((key) => !all.some((object) => keyOf(object) === key));
    const changes: CompileChange[] = [
      ...all.map((object) => ({ type: 'upsert', object }) as const),
      ...gone.map((key) => ({ type: 'delete', key }) as const),
    ];
    keys = all.map(keyOf);
    update(changes);
  };
  apply(...initial);
  history.start();
  const latest = (): Change => history.list()[0] as Change;
  const on = { listener: 'listener/default/*:8080', owner: 'owner/Ingress/http/shop.example', durationMs: 0 };
  return {
    history,
    proxy,
    missing,
    apply,
    update,
    latest,
    text: (change = latest()) => verdictText(change, clock.now()),
    /** Sends `rate` requests a second to shop.example. `fails` gets the number of a request within its second. */
    run: async (
      seconds: number,
      fails: (index: number) => boolean = () => false,
      rate = 50,
      more: Partial<RequestRecord> = {},
    ) => {
      const [good, bad] = [200, 500].map((status) => requestTo('shop', { ...on, ...more, status }));
      for (let second = 0; second < seconds; second++) {
        for (let index = 0; index < rate; index++) {
          const isError = fails(index);
          table.add((isError ? bad : good) as RequestRecord, now(), Number(isError));
        }
        clock.advance(1_000);
        await nextTurn();
      }
    },
  };
}

const all = (): boolean => true;

describe('the decision', () => {
  it('calls at most two of 200 harmless changes bad, with a steady 0.2 % of errors', async () => {
    const { apply, run, history } = gateway(site());
    // Errors fall on random requests, which makes the gaps between them geometric.
    const draws = fc.sample(fc.noBias(fc.integer({ min: 1, max: 1e9 })), { seed: 1, numRuns: 4_000 });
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
    ['a tenth of 50 requests a second', (index: number) => index % 10 === 0, 50, 2],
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
    apply(site({ '/': 'app', '/docs': 'app' }));
    await run(6);
    apply(site({ '/': 'next', '/docs': 'app' }));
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

  it('cannot clear a change while a proxy is too old, but can still blame one', async () => {
    const { apply, run, latest, text, missing, proxy } = gateway(site());
    missing.push({ who: 'proxy b', reason: 'unknown question', proxy: { ...proxy, protocol: '1.21' } });
    await run(10);
    apply(swapped);
    await run(60);
    expect([latest().verdict, text()]).toEqual(['unknown', expect.stringContaining('too old')]);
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

describe('a change', () => {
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
    expect(history.list().map(({ namespace, active }) => [namespace, active.size])).toEqual([['default', 1]]);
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
      history
        .list()
        .map(({ namespace, edits, watches }) => [namespace, [...edits.keys()], [...watches.keys()].toSorted()]),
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
    expect([...latest().watches.keys()]).toEqual(['new.example']);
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
