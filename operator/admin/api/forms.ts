// How the admin API presents objects and reads them back. Secrets are shown as `<redacted>`. An object that is sent
// back with that text keeps the stored secret, so that scripts can read, modify and write it.

import { isMapping, type Mapping } from '#proxy/common/primitives/mapping.ts';
import { redactedText } from '#proxy/common/primitives/schema/redact.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { grpcFieldsOf } from '#operator/resources/http-server/grpc-server.ts';
import { ownGroup } from '#operator/resources/index.ts';
import { apiVersionOf, type Kinds } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { redactedObject } from '#operator/resources/redacted.ts';

export function isOwnKind(kind: string, kinds: Kinds): boolean {
  return kinds.get(kind)?.group === ownGroup;
}

/** Our kinds use Easegress's format; all others use the Kubernetes format. */
export function shownForm(object: RawObject, createdAt: string, kinds: Kinds): Mapping {
  const shown = redacted(object, kinds);
  if (!isOwnKind(object.kind, kinds)) return manifestOf(shown, kinds);
  const { name, kind, namespace, labels, spec } = asWritten(shown);
  return {
    name,
    kind,
    version: `${ownGroup}/v2`,
    ...(namespace === 'default' ? {} : { namespace }),
    ...(Object.keys(labels).length === 0 ? {} : { labels }),
    ...(createdAt === '' ? {} : { createdAt }),
    ...spec,
  };
}

/** The document that defines the object in a file, with its secrets. */
export function storedForm(object: RawObject, kinds: Kinds): Mapping {
  if (!object.imported) return manifestOf(object, kinds);
  const { name, kind, namespace, labels, spec } = asWritten(object);
  return { name, kind, ...withoutEmpty({ namespace: namespace === 'default' ? '' : namespace, labels }), ...spec };
}

export function withStoredSecrets(sent: RawObject, known: RawObject, kinds: Kinds): RawObject {
  const shown = redacted(known, kinds);
  return {
    ...sent,
    // Restoring keeps the type of a mapping.
    spec: restored(sent.spec, shown.spec, known.spec) as RawObject['spec'],
    annotations: restored(sent.annotations, shown.annotations, known.annotations) as RawObject['annotations'],
  };
}

export function placeholderIn(value: unknown, path = ''): string | null {
  if (typeof value === 'string') return value.includes(redactedText) ? path : null;
  if (typeof value !== 'object' || value === null) return null;
  for (const [key, member] of Object.entries(value)) {
    const found = placeholderIn(
      member,
      Array.isArray(value) ? `${path}[${key}]` : path === '' ? key : `${path}.${key}`,
    );
    if (found !== null) return found;
  }
  return null;
}

function asWritten(object: RawObject): RawObject {
  return object.writtenAs === undefined
    ? object
    : { ...object, kind: object.writtenAs, spec: grpcFieldsOf(object.spec) };
}

function redacted(object: RawObject, kinds: Kinds): RawObject {
  // The redacted copy has the same fields as the object.
  return redactedObject(object, kinds) as RawObject;
}

function manifestOf({ kind, namespace, name, labels, annotations, createdAt, spec }: RawObject, kinds: Kinds): Mapping {
  const { group = '', version = '', apiKind = kind, body } = kinds.get(kind) ?? {};
  return {
    apiVersion: apiVersionOf({ group, version }),
    kind: apiKind,
    metadata: withoutEmpty({ name, namespace, labels, annotations, creationTimestamp: createdAt }),
    ...(body === 'whole' ? spec : { spec }),
  };
}

function withoutEmpty(fields: Readonly<Record<string, string | Mapping>>): Mapping {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => Object.keys(value).length > 0));
}

function restored(sent: unknown, shown: unknown, stored: unknown): unknown {
  if (Array.isArray(sent) && Array.isArray(shown) && Array.isArray(stored)) {
    return sent.map((item: unknown, index) => {
      const from = counterpart(item, index, { sent, shown });
      return from === -1 ? item : restored(item, shown[from], stored[from]);
    });
  }
  if (isMapping(sent) && isMapping(shown) && isMapping(stored)) {
    return Object.fromEntries(
      Object.entries(sent).map(([key, member]) => [
        key,
        Object.hasOwn(stored, key) ? restored(member, shown[key], stored[key]) : member,
      ]),
    );
  }
  return sameValue(sent, shown) ? stored : sent;
}

/** Named items are matched by name. Unnamed items keep their secrets only if the length of the list is unchanged. */
function counterpart(
  item: unknown,
  index: number,
  { sent, shown }: Record<'sent' | 'shown', readonly unknown[]>,
): number {
  const name = isMapping(item) ? item['name'] : undefined;
  if (typeof name === 'string') return shown.findIndex((other) => isMapping(other) && other['name'] === name);
  const equal = shown.flatMap((other, at) => (sameValue(other, item) ? [at] : []));
  if (equal.length === 1) return equal[0] ?? -1;
  return sent.length === shown.length ? index : -1;
}
