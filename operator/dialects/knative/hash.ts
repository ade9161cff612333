// The hash by which Knative's probes tell versions of an Ingress apart: SHA-256 of the spec as Go's encoding/json writes
// it, followed by namespace and name. Others compute it from the same object, so every byte counts: the order of the fields
// is that of Knative's Go types, and empty values are left out where those types say `omitempty`.

import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import type { KnativeIngressSpec, KnativePathSpec, KnativeSplitSpec } from './resource.ts';

export function probeHash(spec: KnativeIngressSpec, namespace: string, name: string): string {
  return sha256Hex(specJson(spec) + namespace + name);
}

function specJson({ tls, rules, httpOption }: KnativeIngressSpec): string {
  return struct({
    tls: list(tls, ({ hosts, secretName, secretNamespace }) =>
      struct({ hosts: list(hosts, quoted), secretName: text(secretName), secretNamespace: text(secretNamespace) }),
    ),
    rules: list(rules, ({ hosts, visibility, http }) =>
      struct({
        hosts: list(hosts, quoted),
        visibility: text(visibility),
        http: http === undefined ? null : struct({ paths: requiredList(http.paths, pathJson) }),
      }),
    ),
    httpOption: text(httpOption),
  });
}

function pathJson({ path, rewriteHost, headers, splits, appendHeaders }: KnativePathSpec): string {
  return struct({
    path: text(path),
    rewriteHost: text(rewriteHost),
    headers: map(headers, ({ exact }) => struct({ exact: quoted(exact) })),
    splits: requiredList(splits, splitJson),
    appendHeaders: map(appendHeaders, quoted),
  });
}

function splitJson({ serviceNamespace, serviceName, servicePort, percent, appendHeaders }: KnativeSplitSpec): string {
  return struct({
    serviceNamespace: quoted(serviceNamespace),
    serviceName: quoted(serviceName),
    servicePort: typeof servicePort === 'string' ? quoted(servicePort) : String(servicePort),
    percent: percent === 0 ? null : String(percent),
    appendHeaders: map(appendHeaders, quoted),
  });
}

/** JSON, or null for a field that is left out. */
type Field = string | null;

function struct(fields: Readonly<Record<string, Field>>): string {
  const written = Object.entries(fields).flatMap(([name, json]) => (json === null ? [] : [`"${name}":${json}`]));
  return `{${written.join(',')}}`;
}

function list<T>(items: readonly T[], json: (item: T) => string): Field {
  return items.length === 0 ? null : requiredList(items, json);
}

function requiredList<T>(items: readonly T[] | undefined, json: (item: T) => string): string {
  return items === undefined ? 'null' : `[${items.map((item) => json(item)).join(',')}]`;
}

/** Go sorts keys by their bytes in UTF-8. */
function map<T>(members: Readonly<Record<string, T>>, json: (member: T) => string): Field {
  const sorted = Object.entries(members).toSorted(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  return sorted.length === 0 ? null : `{${sorted.map(([key, member]) => `${quoted(key)}:${json(member)}`).join(',')}}`;
}

function text(value: string): Field {
  return value === '' ? null : quoted(value);
}

/** Go also escapes the characters that are special in HTML and in scripts. */
function quoted(value: string): string {
  return JSON.stringify(value).replaceAll(
    /[<>&\u2028\u2029]/g,
    (special) => `\\u${special.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
