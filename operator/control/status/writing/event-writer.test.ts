import { describe, expect, it } from 'vitest';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { WriterWorld } from '#test/support/kubernetes/fakes/writer-world.ts';
import { verdictBurst } from './finding-events.ts';

function ingress(name: string, annotations: Readonly<Record<string, string>>): RawObject {
  const backend = { service: { name: 'shop', port: { number: 80 } } };
  const rules = [{ host: `${name}.test`, http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }];
  return rawObject('Ingress', name, { ingressClassName: 'easegress', rules }, { annotations });
}

const service = rawObject('Service', 'shop', { ports: [{ port: 80 }] });
const foreign = { 'higress.io/proxy-body-size': '1m' };
const conflict = new ApiError(409, { reason: 'AlreadyExists' });

function reported({ events }: WriterWorld): string[] {
  return events.map(({ body }) => `${String(body['reason'])} ${String((body['regarding'] as { name: string }).name)}`);
}

describe('Events', () => {
  it('report an error in an Ingress once, with its location and message', async () => {
    using world = new WriterWorld([service, ingress('shop', foreign)]);
    world.ack();
    await world.settle(60_000);
    expect(reported(world)).toEqual(['ForeignAnnotation shop']);
    expect(world.events[0]).toMatchObject({
      path: '/apis/events.k8s.io/v1/namespaces/default/events',
      body: {
        type: 'Warning',
        action: 'Compile',
        reportingController: 'easegress.megaease.com/operator',
        reportingInstance: 'operator-1',
        regarding: {
          apiVersion: 'networking.k8s.io/v1',
          kind: 'Ingress',
          name: 'shop',
          uid: 'uid of Ingress/default/shop',
        },
      },
    });
    expect(world.events[0]?.body['note']).toContain('proxy-body-size of Higress has no effect here');
    expect(world.events[0]?.body['eventTime']).toMatch(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/);
    world.put(ingress('shop', {}));
    world.put(ingress('shop', { ...foreign, 'higress.io/ssl-ciphers': 'x' }));
    await world.settle();
    expect(reported(world)).toEqual(['ForeignAnnotation shop', 'ForeignAnnotation shop']);
  });

  it('are rate-limited for verdicts that need no action, but not for faults or later edits', async () => {
    const fine = { 'nginx.ingress.kubernetes.io/app-root': '/app' };
    const many = Array.from({ length: verdictBurst + 100 }, (_, n) => ingress(`a${n}`, fine));
    const faulty = ingress('z', { 'nginx.ingress.kubernetes.io/enable-owasp-core-rules': 'true' });
    using world = new WriterWorld([service, ...many, faulty]);
    await world.settle(60_000);
    world.ack();
    world.put(ingress('later', fine));
    for (let n = 0; n < 1000 && world.writer.events.waiting > 0; n++) await world.settle(100);
    expect(reported(world).slice(verdictBurst)).toEqual(['ForeignProtection z', 'AnnotationsWork later']);
  });

  it('are not suppressed in a small namespace because a large one has used up the rate limit', async () => {
    const fine = { 'nginx.ingress.kubernetes.io/app-root': '/app' };
    const many = Array.from({ length: verdictBurst + 10 }, (_, n) => ingress(`a${n}`, fine));
    using world = new WriterWorld([
      service,
      ...many,
      ...[service, ingress('z', fine)].map((one) => ({ ...one, namespace: 'small' })),
    ]);
    await world.settle(60_000);
    expect(reported(world)).toContain('AnnotationsWork z');
  });

  it('have the same name on every replica, and count as written if they already exist', async () => {
    using first = new WriterWorld([service, ingress('shop', foreign)]);
    await first.settle();
    using second = new WriterWorld([service, ingress('shop', foreign)]);
    second.refusals.push(conflict);
    await second.settle(60_000);
    expect([second.writer.counts.conflicts, second.writer.queued]).toEqual([0, 0]);
    second.lead(false);
    second.lead(true);
    await second.settle();
    expect(second.events.map(({ body }) => body.metadata['name'])).toEqual([first.events[0]?.body.metadata['name']]);
  });

  it.each([
    ['tell that a class does not exist', {}, ['IngressClassNotFound shop']],
    [
      'do not tell it where another gateway serves the Ingress',
      { loadBalancer: { ingress: [{ ip: '203.0.113.9' }] } },
      [],
    ],
  ])('%s', async (_, status, expected) => {
    const configured = ingress('shop', {});
    const spec = { ...configured.spec, ingressClassName: 'team' };
    using world = new WriterWorld([service, { ...configured, spec }], {}, { classByName: false });
    await world.settle(1_000);
    expect(reported(world)).toEqual([]);
    world.overwrite('Ingress/default/shop', status, []);
    await world.settle(60_000);
    expect(reported(world)).toEqual(expected);
  });

  it('are not retried in a terminating namespace', async () => {
    using world = new WriterWorld([service]);
    await world.settle();
    const message = 'forbidden: unable to create new content in namespace default because it is being terminated';
    world.refusals.push(new ApiError(403, { reason: 'Forbidden', message }));
    world.put(ingress('shop', foreign));
    await world.settle(60_000);
    expect([world.events, world.writer.queued, world.writer.counts.refused]).toEqual([[], 0, 0]);
  });

  it('report that a class has parameters, and its Ingresses lose their address', async () => {
    const className = (spec: Readonly<Record<string, unknown>>): RawObject =>
      rawObject(
        'IngressClass',
        'easegress',
        { controller: 'megaease.com/ingress-controller', ...spec },
        { namespace: '' },
      );
    const published = { loadBalancer: { ingress: [{ ip: '203.0.113.7' }] } };
    using world = new WriterWorld([service, className({}), ingress('shop', {})], { 'Ingress/default/shop': published });
    world.ack();
    await world.settle();
    expect([world.sent, world.events]).toEqual([[], []]);
    world.put(className({ parameters: { kind: 'X', name: 'x' } }));
    await world.settle();
    expect(reported(world)).toEqual(['ParametersNotSupported shop']);
    expect(world.sent.map(({ body }) => 'status' in body)).toEqual([false]);
  });

  it('are not created for our own kinds, which have a status for that', async () => {
    using world = new WriterWorld([rawObject('Pipeline', 'broken', { filters: [{ name: 'x', kind: 'Mokc' }] })]);
    await world.settle(60_000);
    expect(world.sent).toHaveLength(1);
    expect(world.events).toEqual([]);
  });

  it('report an unresponsive proxy on its Pod, once per Pod', async () => {
    using world = new WriterWorld([service]);
    world.quarantined = true;
    world.ack();
    world.ack();
    await world.settle();
    world.quarantined = false;
    world.ack();
    await world.settle();
    expect(reported(world)).toEqual(['NotAcknowledging proxy-1']);
    expect(world.events[0]?.body['regarding']).toMatchObject({ apiVersion: 'v1', kind: 'Pod', uid: 'uid-1' });
  });

  it('are dropped with their object, and are limited to ten per object', async () => {
    const many = Array.from({ length: 30 }, (_, i) => ({ name: `missing-${i}`, port: { number: 80 } }));
    const paths = many.map((each, i) => ({ path: `/${i}`, pathType: 'Prefix', backend: { service: each } }));
    const rules = [{ host: 'shop.test', http: { paths } }];
    const broken = rawObject('Ingress', 'broken', { ingressClassName: 'easegress', rules });
    using world = new WriterWorld([broken]);
    world.mayWrite = false;
    await world.settle();
    expect([world.writer.queued, world.writer.events.waiting]).toEqual([2, 10]);
    world.remove(broken);
    world.mayWrite = true;
    world.put(service);
    await world.settle(60_000);
    expect(world.events).toEqual([]);
    world.put(broken);
    await world.settle();
    expect(world.events).toHaveLength(10);
  });

  it('do not delay others if a quota refuses them or the API server will never accept them', async () => {
    using world = new WriterWorld([service]);
    await world.settle();
    const exhausted = new ApiError(403, { reason: 'Forbidden', message: 'exceeded quota: events' });
    const [invalid, fine] = [new ApiError(422, { reason: 'Invalid' }), { namespace: 'fine' }];
    world.refusals.push(exhausted, invalid);
    const other = (name: string, meta: { namespace: string }): RawObject => ({ ...ingress(name, foreign), ...meta });
    world.put(ingress('full', foreign), other('bad', fine), other('good', fine));
    await world.settle();
    expect(reported(world).filter((text) => text.startsWith('Foreign'))).toEqual(['ForeignAnnotation good']);
    await world.settle(60_000);
    expect(reported(world).filter((text) => text.endsWith('full'))).toHaveLength(1);
  });

  it.each([0, 1])('have notes that the API server accepts, whatever the object contains (%i)', async (shift) => {
    const name = `higress.io/${'x'.repeat(shift)}${'ü'.repeat(600)}`;
    using world = new WriterWorld([service, ingress('shop', { [name]: 'x' })]);
    await world.settle();
    const note = String(world.events[0]?.body['note']);
    expect(Buffer.byteLength(note)).toBeLessThanOrEqual(1_024);
    expect(note.slice(-2)).toBe('ü…');
  });
});
