// A whole gateway on a real API server: operator and proxy are real processes, and objects are applied as users apply
// them.

import { describe, expect, it } from 'vitest';
import { ask, get } from '#test/support/clients/answers.ts';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import { debugPage } from '#test/support/gateway/fleet.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';
import { until } from '#test/support/until.ts';

describe('a gateway over an API server', () => {
  it('serves what is applied, an update, and what an operator finds when it comes back', async () => {
    await using gateway = await Gateway.create();
    await gateway.serve('one');
    await gateway.listen();
    const operator = await gateway.fleet.startOperator();
    await gateway.fleet.startProxy(1);
    await gateway.answers('200 one');

    await gateway.serve('two');
    await gateway.answers('200 two');

    await gateway.fleet.stop(operator, 'SIGKILL');
    expect((await ask(gateway.port, get('/'))).body).toBe('two');
    await gateway.serve('three');
    expect((await ask(gateway.port, get('/'))).body).toBe('two');
    await gateway.fleet.startOperator();
    await gateway.answers('200 three');

    await gateway.namespace.remove('Pipeline', 'hello');
    await until('the path has no pipeline', async () => (await ask(gateway.port, get('/'))).status === 503);
  });

  it('serves nothing while it may not read a kind, logs which kind in one line, and then continues', async () => {
    allowLoggedError('cannot be read: not allowed (403)');
    await using gateway = await Gateway.create({ limited: true });
    await gateway.serve('one');
    await gateway.listen();
    const starting = gateway.fleet.startOperator();
    await until('it says what it lacks', async () =>
      (await gateway.log('operator').catch(() => '')).includes('services in namespace'),
    );
    const lines = (await gateway.log('operator')).split('\n').filter((line) => line.includes('"services in namespace'));
    expect(lines).toHaveLength(1);
    expect(lines[0]).toContain(`grant \`list and watch\` on services in namespace ${gateway.namespace.name}`);

    await gateway.namespace.grant(everythingRead);
    const operator = await starting;
    await gateway.fleet.startProxy(1);
    await gateway.answers('200 one');
    const read = (await debugPage<{ namespace: string }[]>(operator, 'objects')).filter(
      ({ namespace }) => namespace === gateway.namespace.name,
    );
    expect(read).toHaveLength(2);

    // From here on, a revoked permission does not affect what is served.
    await gateway.namespace.grant([]);
    await gateway.serve('two');
    expect((await ask(gateway.port, get('/'))).status).toBe(200);
    await gateway.namespace.grant(everythingRead);
    await gateway.answers('200 two');
  });

  it('shuts down cleanly on request while it still waits for its objects', async () => {
    allowLoggedError('cannot be read: not allowed (403)');
    await using gateway = await Gateway.create({ limited: true });
    const operator = await gateway.fleet.launchOperator();
    await until('it waits', async () => (await gateway.log('operator').catch(() => '')).includes('cannot be read'));
    expect(await gateway.fleet.stop(operator)).toBe(0);
  });
});

const everythingRead = [
  {
    apiGroups: ['', 'discovery.k8s.io', 'networking.k8s.io', 'gateway.networking.k8s.io', 'easegress.megaease.com'],
    resources: ['*'],
    verbs: ['get', 'list', 'watch'],
  },
];
