// Ingresses of the class nginx in a cluster, while ingress-nginx still writes their address and afterwards.

import { describe, expect, it } from 'vitest';
import { ask, get } from '#test/support/clients/answers.ts';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import { PodServer } from '#test/support/kubernetes/fakes/pod-server.ts';
import { applyEndpoints, applyIngress, applyService } from '#test/support/fixtures/shop.ts';
import {
  addressesOf,
  eventsIn,
  queueOf,
  statusManagers,
  writeStatus,
} from '#test/support/kubernetes/written-status.ts';
import { until } from '#test/support/until.ts';

const [ours, theirs] = ['203.0.113.7', '203.0.113.9'];
const flags = ['--nginx-class', '--config-maps', '--publish-status-address', ours];

async function start({ namespace, fleet }: Gateway, pod: PodServer) {
  await applyService(namespace);
  await applyEndpoints(namespace, [pod.address]);
  await namespace.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'own' }, data: { 'X-Own': '1' } });
  await namespace.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'all' }, data: { 'X-All': '2' } });
  const annotations = {
    'nginx.ingress.kubernetes.io/custom-headers': 'own',
    'nginx.ingress.kubernetes.io/proxy-buffer-size': '8k',
  };
  await applyIngress(namespace, { className: 'nginx', annotations });
  await writeStatus(namespace, 'Ingress', 'shop', { loadBalancer: { ingress: [{ ip: theirs }] } });
  const operator = await fleet.startOperator();
  await fleet.startProxy(1);
  return operator;
}

describe('an Ingress of the class nginx, which has no IngressClass', () => {
  it('is served with the ConfigMaps it needs, gets verdicts as Events, and keeps its address', async () => {
    await using pod = await PodServer.start('one');
    await using gateway = await Gateway.create({
      flags: [...flags, '--nginx-config={"add-headers":"{namespace}/all"}'],
    });
    const { namespace } = gateway;
    const operator = await start(gateway, pod);
    const { body, headers } = await ask(gateway.port, get('/', 'shop.test'));
    expect([body, headers.get('x-own'), headers.get('x-all')]).toEqual(['one', ['1'], ['2']]);
    await applyIngress(namespace, { name: 'moved' });
    await until('our own class has the address', async () => (await addressesOf(namespace, 'moved')) === ours);
    await until(
      'all is written',
      async () => (await eventsIn(namespace)).length >= 2 && (await queueOf(operator)) === 0,
    );
    expect(await statusManagers(namespace, 'Ingress', 'shop')).toEqual(['somebody-else']);
    expect((await eventsIn(namespace)).toSorted((a, b) => a.note.localeCompare(b.note))).toMatchObject([
      { type: 'Normal', note: 'metadata.annotations: custom-headers works as in ingress-nginx' },
      { type: 'Normal', note: expect.stringMatching(/^proxy-buffer-size: has no meaning here/) as unknown },
    ]);

    // While migrating back, an Ingress is never without an address.
    await applyIngress(namespace, { name: 'moved', className: 'nginx' });
    await until('it has the class nginx', async () =>
      (await ask(gateway.port, get('/', 'moved.test'))).headers.has('x-all'),
    );
    await until('all is written', async () => (await queueOf(operator)) === 0);
    expect(await addressesOf(namespace, 'moved')).toBe(ours);
  });

  it('gets our address with --nginx-publish, and again after ingress-nginx has cleared it on shutdown', async () => {
    await using pod = await PodServer.start('one');
    await using gateway = await Gateway.create({ flags: [...flags, '--nginx-publish'] });
    const { namespace } = gateway;
    await start(gateway, pod);
    await until('it has our address', async () => (await addressesOf(namespace, 'shop')) === ours);
    await writeStatus(namespace, 'Ingress', 'shop', { loadBalancer: { ingress: null } });
    await until('it has an address again', async () => (await addressesOf(namespace, 'shop')) !== '');
    expect(await addressesOf(namespace, 'shop')).toBe(ours);
  });
});
