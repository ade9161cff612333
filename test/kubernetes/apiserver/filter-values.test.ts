// Values that a filter takes from a Secret of any type, with an operator that has its default permissions.

import { describe, expect, it } from 'vitest';
import { createAuthority, issueServer } from '#proxy/common/primitives/crypto/certificate.ts';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import { accessRules } from '#test/support/extensions.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { validFor } from '#test/support/fixtures/tls.ts';
import { conditionOf } from '#test/support/kubernetes/written-status.ts';
import { until } from '#test/support/until.ts';

const rights = (feature?: string) =>
  accessRules
    .filter((rule) => rule.scope === 'watched' && (rule.feature === undefined || rule.feature === feature))
    .map(({ group, resources, verbs }) => ({ apiGroups: [group], resources, verbs }));

describe('a value of a Secret', () => {
  it('causes 503 before it exists and after it is deleted, and appears in no condition', async () => {
    const host = `10.77.${process.env['VITEST_POOL_ID'] ?? '0'}.200`;
    const [authority, other] = ['a', 'b'].map((name) => createAuthority(name, validFor(9)));
    if (authority === undefined || other === undefined) throw new Error('two were made');
    const { certificate: cert, key } = issueServer(authority, 'a', [host], validFor(9));
    await using origin = await startRawOrigin((client) => client.onRequest(() => client.send(answer('in'))), {
      tls: { cert, key },
      host,
    });
    await using gateway = await Gateway.create({ limited: true });
    const { namespace, fleet } = gateway;
    const secret = (text: string) => ({
      apiVersion: 'v1',
      kind: 'Secret',
      type: 'example.com/anything',
      metadata: { name: 'authorities' },
      stringData: { 'ours.crt': text },
    });
    const mtls = { rootCertBase64: { valueFrom: { secretKeyRef: { name: 'authorities', key: 'ours.crt' } } } };
    const pools = [{ servers: [{ url: `https://${host}:${origin.port}` }] }];
    await namespace.put('Pipeline', 'hello', { filters: [{ name: 'proxy', kind: 'Proxy', pools, mtls }] });
    await gateway.listen();
    await namespace.grant(rights());
    await fleet.startOperator();
    await fleet.startProxy(1);
    const resolved = async () => conditionOf(await namespace.get('Pipeline', 'hello'), 'ResolvedRefs');
    await gateway.answers('503 ');
    await until('the reason is told', async () => (await resolved())?.reason === 'ValueNotFound');
    await namespace.apply(secret(authority.certificate));
    await gateway.answers('200 in');
    await namespace.apply(secret(other.certificate));
    await gateway.answers('502 ');
    await namespace.apply(secret('canary, no certificate'));
    await until('it is rejected', async () => {
      return conditionOf(await namespace.get('Pipeline', 'hello'), 'Programmed')?.status === 'False';
    });
    expect(JSON.stringify(await namespace.get('Pipeline', 'hello'))).not.toContain('canary');
    await namespace.remove('Secret', 'authorities');
    await gateway.answers('503 ');
  });
});

describe('a value of a ConfigMap', () => {
  it('is used and followed where the operator reads ConfigMaps', async () => {
    await using gateway = await Gateway.create({ limited: true, flags: ['--config-maps=true'] });
    const { namespace, fleet } = gateway;
    const body = { valueFrom: { configMapKeyRef: { name: 'pages', key: 'hello' } } };
    const rules = [{ match: {}, code: 200, body }];
    await namespace.put('Pipeline', 'hello', { filters: [{ name: 'mock', kind: 'Mock', rules }] });
    await gateway.listen();
    await namespace.grant(rights('configMaps'));
    await fleet.startOperator();
    await fleet.startProxy(1);
    await gateway.answers('503 ');
    for (const hello of ['Hello', 'Good evening', 'a'.repeat(100_000)]) {
      await namespace.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'pages' }, data: { hello } });
      await gateway.answers(`200 ${hello}`);
    }
  });
});

describe('a module in a ConfigMap', () => {
  it('runs and follows edits, but only from the allowed namespace', async () => {
    const flags = ['--config-maps=true', '--custom-filters-from={namespace}'];
    await using gateway = await Gateway.create({ limited: true, flags });
    const { namespace, fleet } = gateway;
    const use = (from: string) => {
      const module = { valueFrom: { configMapKeyRef: { namespace: from, name: 'filters', key: 'own.ts' } } };
      return namespace.put('Pipeline', 'hello', { filters: [{ name: 'own', kind: 'Custom', module }] });
    };
    const install = (body: string) => {
      const text = `const body: string = ${body};\nexport default { create: () => ({ handle: (ctx) => ctx.respond({ body }) }) };`;
      return namespace.apply({
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: 'filters' },
        data: { 'own.ts': text },
      });
    };
    const reports = (text: string) =>
      until(text, async () => JSON.stringify(await namespace.get('Pipeline', 'hello')).includes(text));
    await use('');
    await gateway.listen();
    await namespace.grant(rights('configMaps'));
    await fleet.startOperator();
    await fleet.startProxy(1);
    for (const body of ['Hello', 'Hi']) {
      await install(`'${body}'`);
      await gateway.answers(`200 ${body}`);
    }
    await install('unknown');
    await reports('filters/own.ts:1: unknown is not defined');
    await gateway.answers('200 Hi');
    await use('tenant');
    await reports('ConfigMap tenant/filters may not contain code');
    await gateway.answers('503 ');
  });
});
