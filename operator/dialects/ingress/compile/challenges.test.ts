import { describe, expect, it } from 'vitest';
import type { RawObject } from '#operator/resources/object.ts';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { ingressOfFiles } from './options.ts';
import { createCompiler } from '#test/support/extensions.ts';

const backend = { service: { name: 's', port: { number: 80 } } };

/** A smaller `age` means an older object. */
function of(namespace: string, age: number): { namespace: string; createdAt: string } {
  return { namespace, createdAt: `2026-01-0${age}T00:00:00Z` };
}

function ingress(namespace: string, age: number, host: string, name = 'web'): RawObject {
  const paths = [{ path: `/${namespace}`, pathType: 'Prefix', backend }];
  return rawObject('Ingress', name, { rules: [{ host, http: { paths } }] }, of(namespace, age));
}

function server(namespace: string, age: number, host: string, port: number): RawObject {
  const https = port === 8443 ? { https: true, certBase64: '', keyBase64: '' } : {};
  return rawObject('HTTPServer', 'web', { port, ...https, rules: [{ host, paths: [] }] }, of(namespace, age));
}

/** A solver as cert-manager creates it: in the namespace of the Certificate, and newer than all other objects. */
function solver(namespace: string): RawObject {
  const path = { path: '/.well-known/acme-challenge/token', pathType: 'ImplementationSpecific', backend };
  return rawObject('Ingress', 'solver', { rules: [{ host: 'a.io', http: { paths: [path] } }] }, of(namespace, 9));
}

function answering(...objects: readonly RawObject[]): readonly string[] {
  const compiler = createCompiler({ portMode: 'files', ingress: ingressOfFiles });
  const all = [...objects, solver('team'), solver('evil')];
  compiler.update(all.map((object) => ({ type: 'upsert', object }) as const));
  const rules = [...compiler.units().keys()].filter((name) => name.endsWith('/challenges') && name.startsWith('rule/'));
  return rules.map((name) => name.split('/')[2] ?? '').toSorted();
}

describe('challenges for a host', () => {
  it.each<[string, readonly RawObject[], readonly string[]]>([
    [
      'of an Ingress, though another shares it by a path',
      [ingress('team', 1, 'a.io'), ingress('evil', 2, 'a.io')],
      ['team'],
    ],
    ['of the older Ingress, whoever it is', [ingress('team', 2, 'a.io'), ingress('evil', 1, 'a.io')], ['evil']],
    ['of a HTTPServer in the clear', [server('team', 2, 'a.io', 8080), ingress('evil', 1, 'a.io')], ['team']],
    ['of a HTTPServer over TLS alone', [server('team', 1, 'a.io', 8443)], ['team']],
    [
      'of a HTTPServer over TLS, before an Ingress that came later',
      [server('team', 1, 'a.io', 8443), ingress('evil', 2, 'a.io')],
      ['team'],
    ],
    [
      'of an Ingress, before a HTTPServer over TLS that came later',
      [ingress('team', 1, 'a.io'), server('evil', 2, 'a.io', 8443)],
      ['team'],
    ],
    ['of the nearest wildcard', [server('team', 1, '*.io', 8443)], ['team']],
    ['that nobody has by name', [ingress('team', 1, 'b.io')], ['evil', 'team']],
  ])('%s are answered from its namespace', (_, objects, namespaces) => {
    expect(answering(...objects)).toEqual(namespaces);
  });
});
