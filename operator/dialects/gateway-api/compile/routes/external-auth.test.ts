// What the version of the CRDs changes about ExternalAuth. test/integration/routing/external-auth.test.ts sends requests.

import { expect, it } from 'vitest';
import { compile } from '#test/support/extensions.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml, rawObject } from '#test/support/fixtures/objects.ts';
import { gatewayObject, gatewayWith } from '#test/support/fixtures/stream-manifests.ts';
import { crdVersionKind, type GatewayOptions } from '../options.ts';

function compiled(fields: object, version = '', options: Partial<GatewayOptions> = {}) {
  const backendRef = { name: 'auth', port: 80 };
  const filters = [{ type: 'ExternalAuth', externalAuth: { protocol: 'HTTP', backendRef, ...fields } }];
  const route = { parentRefs: [{ name: 'edge' }], rules: [{ filters, backendRefs: [backendRef] }] };
  const objects = manifest(
    gatewayWith([{ name: 'http', port: 80, protocol: 'HTTP' }]),
    gatewayObject('HTTPRoute', { name: 'shop' }, route),
    ...service('auth', 9000),
  );
  const { upserts, diagnostics } = compile(
    [...objectsFromYaml(objects), rawObject(crdVersionKind, 'httproutes', { version }, { namespace: '' })],
    { portMode: 'files', gateways: { servicesIn: null, ...options } },
  );
  const spec = upserts
    .map(({ unit }) => unit)
    .flatMap((unit) => (unit.kind === 'pipeline' ? unit.content.filters : []))
    .find(({ kind }) => kind === 'ForwardAuth')?.spec;
  const findings = diagnostics.get('HTTPRoute/default/shop') ?? [];
  return { spec, findings: findings.map(({ code, path }) => `${code} ${path.split('.externalAuth.')[1]}`) };
}

it.each([
  ['', {}, undefined],
  ['v1.6.3', {}, undefined],
  ['v1.7.0', {}, undefined],
  ['v0.0.0-dev', {}, undefined],
  ['v1.7.1', {}, true],
  ['v1.10.0-rc.1', {}, true],
  ['', { crdVersion: 'v1.7.1' }, true],
  ['v1.7.1', { copiesAllAuthHeaders: true }, undefined],
])('warns of an empty allowedResponseHeaders with the CRDs %j and %j', (version, options, removeOnly) => {
  const { spec, findings } = compiled({}, version, options);
  expect([spec?.['copyAllHeaders'], spec?.['removeOnly']]).toEqual([true, removeOnly]);
  expect(findings).toEqual(['SuspiciousValue http.allowedResponseHeaders']);
});

it('closes a rule that lists a control header, but only with CRDs that forbid it', () => {
  const http = { allowedResponseHeaders: ['X-User', 'Transfer-Encoding'] };
  expect(compiled({ http }, 'v1.7.0').findings).toEqual([]);
  const { spec, findings } = compiled({ http }, 'v1.7.1');
  expect([spec, findings]).toEqual([undefined, ['InvalidField http.allowedResponseHeaders']]);
});

it('lowers a maxSize that is too large, with a warning', () => {
  const { spec, findings } = compiled({ protocol: 'GRPC', forwardBody: { maxSize: 2 ** 31 - 1 } });
  expect(spec?.['forwardBody']).toEqual({ maxSize: 2 ** 24 });
  expect(findings).toEqual(['SuspiciousValue forwardBody.maxSize']);
});

it('passes on the protocol, the headers and the size of the body', () => {
  const grpc = { protocol: 'GRPC', grpc: { allowedHeaders: ['Cookie'] }, forwardBody: { maxSize: 9 } };
  expect(compiled(grpc).spec).toMatchObject({ protocol: 'grpc', sendHeaders: ['Cookie'], forwardBody: { maxSize: 9 } });
});
