// The units come from the compiler. runtime.test.ts has the cases in which only a data thread finds the rejection.

import { describe, expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { UnitOperator, UnitProxy } from '#test/support/harness/unit-gateway.ts';

type Fields = Record<string, unknown>;

const users = { valueFrom: { secretKeyRef: { name: 'staff', key: 'users' } } };
const login = { name: 'login', kind: 'Validator', basicAuth: { users } };
const broken = { name: 'policy', kind: 'OPAFilter', policy: 'broken' };
const banner = (text = '1') => ({ name: 'banner', kind: 'ResponseAdaptor', finalHeader: { set: { 'X-A': text } } });
const staff = rawObject('Secret', 'staff', { stringData: { users: 'ann:{PLAIN}word' } }, { version: '1' });
const outdated = (object: RawObject): RawObject => ({ ...object, outdated: true });
const pipeline = (name: string, ...filters: Fields[]) => rawObject('Pipeline', name, { filters });
const globalFilter = (...filters: Fields[]) => rawObject('GlobalFilter', 'all', { beforePipeline: { filters } });
const office = { blockByDefault: true, allowIPs: ['192.0.2.0/24'] };
const admin = { path: '/admin', backend: 'app', ipFilter: office };
const home = { path: '/', backend: 'app' };
const server = (paths: Fields[], more: Fields = {}, ...earlierRules: Fields[]) =>
  rawObject('HTTPServer', 'web', { port: 8000, globalFilter: 'all', rules: [...earlierRules, { paths }], ...more });

class World {
  readonly operator = new UnitOperator();
  readonly proxy = new UnitProxy();

  put(...objects: RawObject[]): this {
    this.proxy.follow(this.compile(...objects));
    return this;
  }

  compile(...objects: RawObject[]): WireUnit[] {
    return this.operator.update(objects.map((object) => ({ type: 'upsert', object }))).units();
  }
}

const site = () => new World().put(staff, globalFilter(banner()), pipeline('app', login), server([admin, home]));

function closedPaths({ running }: UnitProxy): string[] {
  const paths = [...running.values()].flatMap((unit) => (unit.kind === 'rule' ? unit.content.paths : []));
  return paths.flatMap(({ path, pipeline: name }) => (name === null ? path : []));
}

describe.each([
  ['a rejected edit', pipeline('app', login, broken), pipeline('app', login), 'PipelineOutdated'],
  ['an outdated Secret', outdated(staff), { ...staff, version: '2' }, 'InputUnread'],
])('a pipeline with %s', (_, fault, repair, code) => {
  const opened = server([{ ...admin, ipFilter: undefined }, home]);

  it.each<[string, string[], RawObject]>([
    ['an address list is removed', ['/admin'], opened],
    ['a match changes', ['/admin'], server([{ ...admin, methods: ['GET'] }, home])],
    ['a path is new', ['/new'], server([{ path: '/new', backend: 'app' }, admin, home])],
    ['a filter on its way changes', ['/admin', '/'], globalFilter(banner('2'))],
    ['its server loses a filter', ['/admin', '/'], server([admin, home], { globalFilter: undefined })],
    ['its server moves to another port', ['/admin', '/'], server([admin, home], { port: 8001 })],
    ['a sibling path is removed', [], server([home])],
    [
      'a rule is inserted before it',
      [],
      server([admin, home], {}, { host: 'a.test', paths: [{ backendPool: { servers: [{ url: 'http://b.test' }] } }] }),
    ],
    ['the access log changes', [], server([admin, home], { accessLogFormat: '{{Method}}' })],
  ])('if %s, closes %j until it is current', (_edit, closed, edit) => {
    for (const world of [site().put(fault).put(edit), site().put(fault, edit)]) {
      expect(closedPaths(world.proxy)).toEqual(closed);
      expect(closedPaths(world.put(pipeline('unused', banner())).proxy)).toEqual(closed);
      expect([closedPaths(world.put(repair).proxy), world.proxy.former.rejections]).toEqual([[], []]);
    }
  });

  it('closes nothing for an edit that came first', () => {
    expect(closedPaths(site().put(opened).put(fault).proxy)).toEqual([]);
  });

  it('keeps a route closed through further edits, and opens it once it leads elsewhere', () => {
    const world = site()
      .put(fault)
      .put(opened)
      .put(server([{ ...admin, ipFilter: undefined }]));
    expect(closedPaths(world.proxy)).toEqual(['/admin']);
    expect(closedPaths(world.put(pipeline('other', banner()), server([{ ...admin, backend: 'other' }])).proxy)).toEqual(
      [],
    );
  });

  it('gives the object of a closed route a finding that names the Pipeline', () => {
    expect(site().put(fault, opened).proxy.former.rejections).toMatchObject([
      { diagnostics: [{ code, object: { name: 'web' }, message: expect.stringContaining('Pipeline default/app') }] },
    ]);
  });

  it('keeps its routes when another release of the operator writes their other filters differently', () => {
    const world = site().put(fault);
    const rewritten = world.compile(globalFilter(banner('2')));
    expect(closedPaths(world.proxy.follow(rewritten, '2'))).toEqual([]);
    expect(closedPaths(world.proxy.follow(world.compile(opened), '3'))).toEqual(['/admin']);
  });

  describe('behind an MQTT broker', () => {
    const broker = (more: Fields = {}) =>
      rawObject('MQTTProxy', 'mqtt', {
        port: 1883,
        anonymous: true,
        aclFile: 'topic read a',
        rules: [{ when: { packetType: 'Publish' }, pipeline: 'app' }],
        ...more,
      });
    const serviceOf = ({ proxy }: World) =>
      (proxy.running.get('broker/default/mqtt') as Extract<AnyUnit, { kind: 'broker' }>).content.service;

    it('refuses new clients and the packets for that pipeline once the ACL changes', () => {
      const world = site()
        .put(broker())
        .put(fault)
        .put(broker({ maxAllowedConnection: 5 }));
      expect([serviceOf(world)?.refusesNewClients, serviceOf(world)?.maxConnections]).toEqual([undefined, 5]);
      const closed = serviceOf(world.put(broker({ aclFile: 'topic #' })));
      expect([
        closed?.refusesNewClients,
        world.proxy.running.has(closed?.pipelines.Publish ?? 'broker/default/mqtt'),
      ]).toEqual([true, false]);
      const current = serviceOf(world.put(repair));
      expect([current?.refusesNewClients, current?.pipelines]).toEqual([
        undefined,
        { Publish: 'pipeline/default/app' },
      ]);
    });
  });
});

it('lets a former build serve changed routes of a folder', () => {
  const world = site();
  const units = world.compile(pipeline('app', login, broken), server([{ ...admin, ipFilter: undefined }]));
  expect(closedPaths(world.proxy.follow(units, null))).toEqual([]);
});

it('closes the routes with an outdated Secret in a new proxy, which cannot know whether they have changed', () => {
  const proxy = new UnitProxy().follow(site().compile(outdated(staff)));
  expect([closedPaths(proxy), proxy.former.closedKeys.length]).toEqual([['/admin', '/'], 1]);
});

it('counts the Secret of a Filter and of a Consumer, but takes another Consumer for no change', () => {
  const filter = rawObject('Filter', 'login', { kind: 'Validator', basicAuth: { users } });
  const consumer = (name: string, key: unknown) => rawObject('Consumer', name, { keys: [key] });
  for (const objects of [
    [filter, pipeline('app', { name: 'login', filterRef: { name: 'login' } })],
    [consumer('ann', users), pipeline('app', { name: 'who', kind: 'ConsumerAuth' })],
  ]) {
    const world = site()
      .put(...objects)
      .put(outdated(staff))
      .put(consumer('bob', { sha256: 'a'.repeat(64) }));
    expect(closedPaths(world.proxy)).toEqual([]);
    expect(closedPaths(world.put(server([{ ...admin, ipFilter: undefined }, home])).proxy)).toEqual(['/admin']);
  }
});
