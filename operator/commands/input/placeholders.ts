// A repository seldom has the Secrets and Services that its routes refer to. Without them the routes answer 503, which would
// hide every edit of them, so this makes up those that are missing.

import type { ReadOptions } from '#operator/resources/kind.ts';
import { keyOf, noMetadata, type RawObject } from '#operator/resources/object.ts';
import { referencesOf } from '#operator/resources/references.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { isMapping, type Mapping, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';

/** The kind that a field of this name refers to. */
const referred = new Map([
  ['service', 'Service'],
  ['backendRef', 'Service'],
  ['backendRefs', 'Service'],
  ['secretKeyRef', 'Secret'],
  ['configMapKeyRef', 'ConfigMap'],
]);

export function placeholdersFor(objects: readonly RawObject[], options: ReadOptions): RawObject[] {
  /** Ports or keys, by object. */
  const wanted = new Map<string, Set<unknown>>();
  const present = new Set(objects.map(keyOf));
  const want = (key: string, part: unknown): void => {
    if (!present.has(key) && part !== undefined) wanted.getOrInsertComputed(key, () => new Set()).add(part);
  };
  const visit = (value: unknown, field: string, home: string): void => {
    if (Array.isArray(value)) for (const item of value) visit(item, field, home);
    if (!isMapping(value)) return;
    const { kind = referred.get(field), name, namespace, key, port } = value;
    if (typeof kind === 'string' && kind === referred.get(field) && typeof name === 'string')
      want(
        keyOf({ kind, name, namespace: textOf(namespace) || home }),
        key ?? memberOf(port, 'number') ?? memberOf(port, 'name') ?? port,
      );
    for (const [inner, member] of Object.entries(value)) visit(member, inner, home);
  };
  for (const object of objects) {
    visit(object.spec, '', object.namespace);
    // ingress-nginx reads the users for basic authentication from the key `auth`.
    for (const key of referencesOf(object, options)) if (key.startsWith('Secret/')) want(key, 'auth');
  }
  return Array.from(wanted, ([key, parts]) => {
    const [kind = '', namespace = '', name = ''] = key.split('/');
    return { kind, namespace, name, spec: specOf(key, [...parts]), ...noMetadata };
  });
}

function specOf(key: string, parts: readonly unknown[]): Mapping {
  if (key.startsWith('Service/'))
    return {
      ports: parts.map((part, at) =>
        typeof part === 'number' ? { name: `p${part}`, port: part } : { name: part, port: 65_535 - at },
      ),
    };
  const values = parts.map(textOf).map((part) => [part, `user:{PLAIN}${shortDigest(key + part)}`] as const);
  return { [key.startsWith('Secret/') ? 'stringData' : 'data']: Object.fromEntries(values) };
}
