// A release labels a Secret and renames the Pipeline with the login, while the operator may not fetch Secrets.

import { expect, it } from 'vitest';
import { ask, get } from '#test/support/clients/answers.ts';
import { accessRules } from '#test/support/extensions.ts';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import { conditionOf } from '#test/support/kubernetes/written-status.ts';
import { until } from '#test/support/until.ts';

const rightsWithout = (denied: string) =>
  accessRules
    .filter(({ scope, feature }) => scope === 'watched' && feature === undefined)
    .map(({ group, resources, verbs }) => ({
      apiGroups: [group],
      resources,
      verbs: verbs.filter((verb) => verb !== denied),
    }));

it('keeps the route closed while the new Pipeline waits, and the status tells of the wait', async () => {
  await using gateway = await Gateway.create({ limited: true });
  const { namespace, fleet, port } = gateway;
  let version = 0;
  const labelSecret = async (): Promise<void> => {
    const metadata = { name: 'staff', labels: { release: String(version++) } };
    await namespace.apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData: { users: 'ann:{PLAIN}word' } });
  };
  const putPipeline = async (name: string): Promise<void> => {
    const basicAuth = { users: { valueFrom: { secretKeyRef: { name: 'staff', key: 'users' } } } };
    const reply = { name: 'reply', kind: 'Mock', rules: [{ match: {}, code: 200, body: name }] };
    await namespace.put('Pipeline', name, { filters: [{ name: 'login', kind: 'Validator', basicAuth }, reply] });
  };
  const routeTo = (backend: string) =>
    namespace.put('HTTPServer', 'web', { address: '127.0.0.1', port, rules: [{ paths: [{ backend }] }] });
  const answers = new Set<string>();
  const call = async (): Promise<string> => {
    const { status, body } = await ask(port, get('/', 'web', `Authorization: Basic ${btoa('ann:word')}`));
    const answer = status === 200 ? body : String(status);
    answers.add(answer);
    expect((await ask(port, get('/', 'web'))).status).toBeOneOf([401, 503]);
    return answer;
  };
  await namespace.grant(rightsWithout(''));
  await labelSecret();
  await putPipeline('old');
  await routeTo('old');
  await fleet.startOperator();
  await fleet.startProxy(1);
  await gateway.answers('401 ');

  await namespace.grant(rightsWithout('get'));
  await until('a read has failed', async () => {
    await labelSecret();
    return (await gateway.log('operator')).includes('cannot read a Secret');
  });
  await putPipeline('new');
  await until('the new Pipeline waits', async () => {
    await call();
    return conditionOf(await namespace.get('Pipeline', 'new'), 'Accepted')?.reason === 'InputPending';
  });
  // An edit that replaces a protection does not wait for other objects, so the route has no Pipeline for the time being.
  await routeTo('new');
  await namespace.remove('Pipeline', 'old');
  await until('the route is closed', async () => (await call()) === '503');
  await namespace.grant(rightsWithout(''));
  await until('the new Pipeline serves', async () => (await call()) === 'new');
  expect([...answers]).toEqual(['old', '503', 'new']);
});
