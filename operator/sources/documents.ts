// A document of a file to an object. Two forms mean the same:
//
//   custom resource               Easegress's own
//   apiVersion, kind              kind
//   metadata: {name, …}           name
//   spec: {fields}                fields at top level
//
// Only what is needed to name the object is judged here; fields are judged when it is parsed.

import type { DiagnosticCode } from '#proxy/contract/diagnostics.ts';
import { isMapping, type Mapping } from '#proxy/primitives/mapping.ts';
import { isObjectName } from '#proxy/primitives/names.ts';
import { nearest } from '#proxy/primitives/nearest.ts';
import { metaOf } from '#proxy/primitives/shape.ts';
import { gatewayGroup } from '#operator/resources/gateway/shared.ts';
import { kindStated, ownGroup, resourceKinds, resourceKindsByName } from '#operator/resources/index.ts';
import { easegressKind, isServerConfiguration } from '#operator/resources/easegress-documents.ts';
import { translatedFields } from '#operator/resources/easegress-fields.ts';
import type { FieldPath } from '#operator/resources/finding.ts';
import { easegressFunctionHint } from '#operator/resources/function/easegress-function.ts';
import { functionLabel } from '#operator/resources/function/revision.ts';
import { httpServerOf } from '#operator/resources/grpc-server.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { isEasegressRegistry, serviceRegistryOf } from '#operator/resources/registry/easegress-registries.ts';
import { withoutZeroValues } from '#operator/resources/zero-values.ts';

export interface DocumentFinding {
  readonly code: DiagnosticCode;
  readonly message: string;
  /** What the document calls itself, as far as it can be read. */
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** The field, from the top of the document. */
  readonly path: FieldPath;
}

export interface DocumentReading {
  readonly objects: readonly RawObject[];
  /** For a list: where each of `objects` is in the document. */
  readonly items?: readonly FieldPath[];
  readonly findings: readonly DocumentFinding[];
}

const statedKinds = [
  ...new Set(resourceKinds.flatMap(({ kind, apiKind, label }) => (label === undefined ? [apiKind ?? kind] : []))),
];
const customResourceFields = new Set(['apiVersion', 'kind', 'metadata', 'spec', 'status']);
const easegressFields = new Set(['kind', 'name', 'namespace', 'version', 'labels', 'createdAt']);

export function readDocument(value: unknown, location: string): DocumentReading {
  // As `egctl get all -o yaml` prints the objects of Easegress.
  if (Array.isArray(value) && value.length > 0 && value.every(hasKind)) return readAll(value, location, []);
  if (!isMapping(value))
    return refuse('NotAnObject', `the document is ${nameOfType(value)}; expected a mapping with \`kind\` and a name`);
  const { kind } = value;
  if (typeof kind !== 'string' || kind === '') {
    if (isServerConfiguration(value)) {
      const message =
        'the document configures an Easegress server; it is ignored, and `easegress help run` lists the settings here';
      return refuse('ForeignKind', message);
    }
    const hint = easegressFunctionHint(value);
    return refuse('NotAnObject', hint ?? 'the document has no `kind`; add one, such as `kind: HTTPServer`');
  }
  const items = itemsOf(kind, value);
  if (items !== null) {
    return readAll(items, location, ['items']);
  }
  if (kind === 'GRPCServer' && value['apiVersion'] === undefined) return readGrpcServer(value, location);
  if (isEasegressRegistry(kind)) return readDocument(serviceRegistryOf(kind, value), location);
  if (isOthersKind(kind, value['apiVersion'])) return foreignKind(kind, String(value['apiVersion']));
  const known = kindStated(kind, value['apiVersion']);
  if (known === undefined || !isSelected(known, value)) {
    const listed = kind.endsWith('List') && (kind === 'List' || resourceKindsByName.has(kind.slice(0, -'List'.length)));
    if (listed) return refuse('NotAnObject', `the ${kind} has no \`items\`; add its objects there, as a list`, kind);
    return about('kind', unknownKind(kind, value['apiVersion']));
  }
  return isMapping(value['metadata']) || value['apiVersion'] !== undefined
    ? readCustomResource(known, value, value['metadata'], location)
    : readEasegress(known, value, location);
}

function isSelected({ label }: ResourceKind, { metadata }: Mapping): boolean {
  return label === undefined || (isMapping(metadata) && texts(metadata['labels'])[label] !== undefined);
}

function readAll(items: readonly unknown[], location: string, at: FieldPath): DocumentReading {
  const read = items.map((item) => readDocument(item, location));
  return {
    objects: read.flatMap((one) => one.objects),
    items: read.flatMap((one, index) => one.objects.map((_, inner) => [...at, index, ...(one.items?.[inner] ?? [])])),
    findings: read.flatMap((one, index) =>
      one.findings.map((each) => ({ ...each, path: [...at, index, ...each.path] })),
    ),
  };
}

function hasKind(value: unknown): boolean {
  return isMapping(value) && typeof value['kind'] === 'string';
}

/** Of a `List`, or of one of a kind, such as `IngressList`, whose entries need not say what they are. Null = it is none. */
function itemsOf(kind: string, { apiVersion, items }: Mapping): readonly unknown[] | null {
  if (!kind.endsWith('List') || !(Array.isArray(items) || items === null)) return null;
  const entryKind = kind.slice(0, -'List'.length);
  // An empty list is written as null by programs in Go.
  if (items === null || entryKind === '') return items ?? [];
  const shared = apiVersion === undefined ? { kind: entryKind } : { apiVersion, kind: entryKind };
  return items.map((item: unknown) => (isMapping(item) ? { ...shared, ...item } : item));
}

/** Istio and Linkerd use names of the Gateway API in their own groups, and its TCPRoute resembles HTTPRoute. */
function isOthersKind(kind: string, apiVersion: unknown): boolean {
  if (typeof apiVersion !== 'string' || !apiVersion.includes('/') || apiVersion.startsWith(`${ownGroup}/`))
    return false;
  if (apiVersion.startsWith(`${gatewayGroup}/`)) return /^(?:TCP|UDP|TLS)Route$/.test(kind);
  const similar = resourceKindsByName.has(kind) ? kind : nearest(kind, statedKinds);
  return resourceKindsByName.get(similar ?? '')?.feature === 'gatewayAPI';
}

function foreignKind(kind: string, apiVersion: string): DocumentReading {
  const message = `${kind.slice(0, 80)} of ${apiVersion.slice(0, 80)} is not a kind that this gateway reads; it is ignored`;
  return refuse('ForeignKind', message, kind);
}

/** Kinds of other programs, such as Deployment, are ignored. A misspelt kind of ours is an error. */
function unknownKind(kind: string, apiVersion: unknown): DocumentReading {
  const called = kind.slice(0, 80);
  if (apiVersion === undefined || (typeof apiVersion === 'string' && apiVersion.startsWith(`${ownGroup}/`))) {
    const counterpart = easegressKind(kind);
    if (counterpart !== null) return refuse(counterpart.code, counterpart.message, kind);
  }
  const near = nearest(kind, statedKinds);
  if (near === null && typeof apiVersion === 'string' && !apiVersion.startsWith(`${ownGroup}/`)) {
    return foreignKind(kind, apiVersion);
  }
  const hint = near === null ? `expected one of ${statedKinds.join(', ')}` : `did you mean \`${near}\`?`;
  return refuse('UnknownKind', `there is no kind ${JSON.stringify(called)}; ${hint}`, kind);
}

function readGrpcServer(value: Mapping, location: string): DocumentReading {
  const { document, idle } = httpServerOf(value);
  const { objects, findings } = readDocument(document, location);
  const [object] = objects;
  if (idle.length === 0 || object === undefined) return { objects, findings };
  const fields = idle.map((field) => `\`${field}\``).join(', ');
  const message = `${fields} of the GRPCServer ${idle.length === 1 ? 'has' : 'have'} no effect; \`maxConnectionIdle\` closes idle connections`;
  const { kind, namespace, name } = object;
  return {
    objects,
    findings: [...findings, { code: 'NotYetActive', message, kind, namespace, name, path: idle.slice(0, 1) }],
  };
}

function readCustomResource(kind: ResourceKind, value: Mapping, metadata: unknown, location: string): DocumentReading {
  const meta = isMapping(metadata) ? metadata : {};
  const expected = kind.group === '' ? kind.version : `${kind.group}/${kind.version}`;
  const accepted: unknown[] = [
    undefined,
    expected,
    ...(kind.otherVersions ?? []).map((each) => `${kind.group}/${each}`),
  ];
  if (!accepted.includes(value['apiVersion'])) {
    const stated = JSON.stringify(value['apiVersion'])?.slice(0, 80);
    const message = `\`apiVersion\` of the ${kind.kind} is ${stated}; expected \`${expected}\``;
    return about('apiVersion', refuse('UnknownKind', message, kind.kind));
  }
  if (kind.feature === 'functions' && texts(meta['labels'])[functionLabel] === undefined) {
    return refuse('ForeignKind', `the ${kind.kind} does not belong to a function; it is ignored`, kind.kind);
  }
  const stray = strayFields(kind, value);
  const findings = stray.findings.map((finding) => ({ ...finding, ...identity(meta) }));
  if (stray.refused) return { objects: [], findings };
  const named = readName(kind, meta, 'metadata.name');
  if ('code' in named) return { objects: [], findings: [...findings, named] };
  let body: unknown = value['spec'] ?? {};
  if (kind.body === 'whole') {
    const { apiVersion: _version, kind: _kind, metadata: _metadata, ...rest } = value;
    body = rest;
  }
  if (!isMapping(body)) {
    const message = `\`spec\` is ${nameOfType(body)}; expected a mapping`;
    return about('spec', refuse('NotAnObject', message, kind.kind, named.name));
  }
  return { objects: [makeObject(kind, named, meta, { body, location, imported: false })], findings };
}

function readEasegress(kind: ResourceKind, value: Mapping, location: string): DocumentReading {
  if (kind.group !== ownGroup) {
    return refuse('NotAnObject', `the ${kind.kind} has no \`apiVersion\` and \`metadata.name\`; add both`, kind.kind);
  }
  if (isMapping(value['spec'])) {
    return refuse('NotAnObject', 'the document has a `spec` but no `metadata`; add `metadata: {name: …}`', kind.kind);
  }
  const named = readName(kind, value, 'name');
  if ('code' in named) return { objects: [], findings: [named] };
  const fields = Object.fromEntries(Object.entries(value).filter(([field]) => !easegressFields.has(field)));
  const translated = translatedFields(kind.schema, fields);
  const body = withoutZeroValues(kind.schema, kind.fromEasegress?.(translated) ?? translated);
  return { objects: [makeObject(kind, named, value, { body, location, imported: true })], findings: [] };
}

/** Fields beside `spec` that mean nothing. One that would protect inside `spec` makes the document refused. */
function strayFields(kind: ResourceKind, value: Mapping): { findings: DocumentFinding[]; refused: boolean } {
  if (kind.body === 'whole' || kind.group !== ownGroup) return { findings: [], refused: false };
  let refused = false;
  const findings = Object.keys(value).flatMap((field): DocumentFinding[] => {
    if (customResourceFields.has(field)) return [];
    const near = nearest(field, [...customResourceFields, ...Object.keys(kind.schema.shape)]);
    const schema = near === null ? undefined : kind.schema.shape[near];
    const protects = schema !== undefined && metaOf(schema).protects;
    refused ||= protects;
    const hint =
      schema !== undefined
        ? `put \`${near}\` below \`spec\``
        : field === 'name' || field === 'namespace'
          ? `put it below \`metadata\``
          : near === null
            ? 'remove it'
            : `did you mean \`${near}\`?`;
    const restricts = schema !== undefined && metaOf(schema).restricts === true;
    const code = protects ? 'UnknownProtectingField' : restricts ? 'MisspeltRestriction' : 'UnknownField';
    return [
      {
        code,
        message: `there is no field \`${field.slice(0, 80)}\` here; ${hint}`,
        kind: kind.kind,
        namespace: '',
        name: '',
        path: [field],
      },
    ];
  });
  return { findings, refused };
}

interface Named {
  readonly name: string;
  readonly namespace: string;
}

function readName(kind: ResourceKind, from: Mapping, field: string): Named | DocumentFinding {
  const { name, namespace } = from;
  const path = field.split('.');
  const stated = { kind: kind.kind, ...identity(from), path };
  if (name === undefined || name === null || name === '') {
    return { ...stated, code: 'NotAnObject', message: `the ${kind.kind} has no name; set \`${field}\`` };
  }
  const wrong = (what: string, value: unknown): DocumentFinding => ({
    ...stated,
    code: 'InvalidName',
    message: `\`${what}\` is ${JSON.stringify(value)?.slice(0, 120)}; expected at most 253 letters, digits, \`-\`, \`_\`, \`.\` and \`~\``,
  });
  if (typeof name !== 'string' || !isObjectName(name)) return wrong(field, name);
  if (kind.scope === 'Cluster') return { name, namespace: '' };
  if (namespace === undefined || namespace === null || namespace === '') return { name, namespace: 'default' };
  if (typeof namespace !== 'string' || !isObjectName(namespace))
    return { ...wrong('namespace', namespace), path: path.with(-1, 'namespace') };
  return { name, namespace };
}

interface Contents {
  readonly body: Mapping;
  readonly location: string;
  readonly imported: boolean;
}

function makeObject(kind: ResourceKind, named: Named, meta: Mapping, contents: Contents): RawObject {
  return {
    kind: kind.kind,
    namespace: named.namespace,
    name: named.name,
    createdAt: createdAt(meta['creationTimestamp']),
    generation: 0,
    labels: texts(meta['labels']),
    annotations: texts(meta['annotations']),
    // A copy, because an alias can give several objects the same one, and positions are kept by it.
    spec: { ...contents.body },
    location: contents.location,
    imported: contents.imported,
  };
}

/** What was taken out of a cluster says when it was made there, and age settles who has a host. */
function createdAt(value: unknown): string {
  return typeof value === 'string' && /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/.test(value) ? value : '';
}

/** Labels and annotations: what is no text cannot be compared with one, so plain values become texts. */
function texts(value: unknown): Record<string, string> {
  if (!isMapping(value)) return {};
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, member]) =>
      typeof member === 'string' || typeof member === 'number' || typeof member === 'boolean'
        ? [[key, String(member)]]
        : [],
    ),
  );
}

function refuse(code: DiagnosticCode, message: string, kind = '', name = ''): DocumentReading {
  return { objects: [], findings: [{ code, message, kind, namespace: 'default', name, path: [] }] };
}

function about(field: string, { objects, findings }: DocumentReading): DocumentReading {
  return { objects, findings: findings.map((finding) => ({ ...finding, path: [field] })) };
}

function identity(from: Mapping): { namespace: string; name: string } {
  return { namespace: textOf(from['namespace']) || 'default', name: textOf(from['name']) };
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value.slice(0, 253) : '';
}

function nameOfType(value: unknown): string {
  if (value === null) return 'empty';
  return Array.isArray(value) ? 'a list' : `a ${typeof value}`;
}
