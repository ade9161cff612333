// The conditions of a BackendTLSPolicy. test/integration/routing/gateway-backends.test.ts has its effect on requests.

import { describe, expect, it } from 'vitest';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { compile, createCompiler } from '#test/support/extensions.ts';
import { gatewayFactsIn } from './facts.ts';

const key = 'BackendTLSPolicy/default/p';
const ca = { group: '', kind: 'ConfigMap', name: 'ca' };
const authority = testAuthority('policies').ca;
const bundle = (text: string) => rawObject('ConfigMap', 'ca', { data: { 'ca.crt': text } });
const service = rawObject('Service', 'cart', { ports: [{ name: 'https', port: 443 }] });

function policy(validation: object = {}, target: object = {}, name = 'p') {
  return rawObject('BackendTLSPolicy', name, {
    targetRefs: [{ group: '', kind: 'Service', name: 'cart', ...target }],
    validation: { caCertificateRefs: [ca], hostname: 'cart.test', ...validation },
  });
}

function reasons(delta: ReturnType<typeof compile>): (string | undefined)[] {
  const found = new Map(gatewayFactsIn(delta)).get(key);
  if (found?.kind !== 'policy') throw new Error('the policy has no facts');
  return [found.refused?.reason, found.unresolved?.reason];
}

describe('a BackendTLSPolicy', () => {
  const absent = { ...ca, name: 'absent' };

  it.each([
    [{}, {}, undefined, undefined],
    [{ caCertificateRefs: [absent] }, {}, 'NoValidCACertificate', 'InvalidCACertificateRef'],
    [{ caCertificateRefs: [absent, ca] }, {}, undefined, 'InvalidCACertificateRef'],
    [{ caCertificateRefs: [{ ...ca, kind: 'Bundle' }] }, {}, 'NoValidCACertificate', 'InvalidKind'],
    [{ wellKnownCACertificates: 'System' }, {}, 'Invalid', undefined],
    [{ hostname: 7 }, {}, 'Invalid', undefined],
    [{}, { kind: 'Pod' }, 'Invalid', undefined],
    [{}, { name: 'absent' }, 'TargetNotFound', undefined],
    [{}, { sectionName: 'absent' }, 'TargetNotFound', undefined],
  ])('with %j and target %j has the reasons %s and %s', (validation, target, refused, unresolved) => {
    expect(reasons(compile([service, bundle(authority), policy(validation, target)]))).toEqual([refused, unresolved]);
  });

  it('follows changes to its ConfigMap and to competing policies', () => {
    const compiler = createCompiler();
    const update = (...objects: (typeof service)[]) =>
      compiler.update(objects.map((object) => ({ type: 'upsert', object })));
    expect(reasons(update(service, bundle(''), policy()))).toEqual(['NoValidCACertificate', 'InvalidCACertificateRef']);
    expect(reasons(update(bundle(authority)))).toEqual([undefined, undefined]);
    const contested = update(policy({}, {}, 'a'));
    expect(reasons(contested)).toEqual(['Conflicted', undefined]);
    expect(contested.diagnostics.get(key)).toMatchObject([{ code: 'BackendTlsPolicyInvalid' }]);
    const alone = compiler.update([{ type: 'delete', key: 'BackendTLSPolicy/default/a' }]);
    expect(reasons(alone)).toEqual([undefined, undefined]);
  });
});
