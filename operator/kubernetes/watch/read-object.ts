// Reduces an object from the API server to the fields that some stage reads. Objects dominate memory use, and most of
// an object is managedFields, the last-applied copy and status.

import { Compactor } from '#proxy/common/primitives/compact.ts';
import { isMapping, listOf, type Mapping, mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { compareText } from '#proxy/common/primitives/text/wording.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';
import type { ApiObject } from './watch-lines.ts';

/** Prefix of the field managers that apply status, one per class. */
export const managerPrefix = 'easegress/';

export interface KeptObject {
  readonly raw: RawObject;
  /** The state that the status writer needs; null for kinds whose status we do not write. */
  readonly observed: Observed | null;
}

export interface Observed {
  readonly uid: string;
  readonly version: string;
  /** Set if the cluster serves the kind only in one of its `otherVersions`. Writes must use that version. */
  readonly servedVersion?: string;
  readonly status: Mapping;
  /** Our field managers (`easegress/…`) that own part of the object's status. */
  readonly managers: readonly string[];
}

const compactor = new Compactor();

export function readKept(kind: ResourceKind, object: ApiObject): KeptObject {
  const { metadata } = object;
  const kept: KeptObject = {
    raw: {
      kind: kind.kind,
      namespace: metadata.namespace ?? '',
      name: metadata.name,
      createdAt: textOf(metadata['creationTimestamp']),
      generation: typeof metadata['generation'] === 'number' ? metadata['generation'] : 0,
      ...marks(kind, metadata),
      spec: bodyOf(kind, object),
      location: '',
      imported: false,
      ...(kind.live !== true && lastWrite(metadata['managedFields'])),
      ...(kind.label !== undefined && metadata['ownerReferences'] !== undefined && { owned: true }),
    },
    observed:
      kind.status !== undefined
        ? {
            uid: textOf(metadata['uid']),
            version: metadata.resourceVersion,
            ...servedVersionOf(kind, object),
            status: mappingOf(object['status']),
            managers: statusManagers(metadata['managedFields']),
          }
        : null,
  };
  return kind.numerous ? compactor.compact(kind.kind, kept) : kept;
}

/** For an object on which readKept() has hit a bug. Runs none of the kind's own code, and sets `hitBug`. */
export function readAfterBug(kind: ResourceKind, object: ApiObject): KeptObject {
  const { project: _project, trim: _trim, numerous: _numerous, ...plainKind } = kind;
  const { raw, observed } = readKept(plainKind, object);
  return { raw: { ...raw, hitBug: true }, observed };
}

function servedVersionOf({ group, otherVersions }: ResourceKind, object: ApiObject): Pick<Observed, 'servedVersion'> {
  const servedVersion = otherVersions?.find((version) => object['apiVersion'] === `${group}/${version}`);
  return servedVersion === undefined ? {} : { servedVersion };
}

const noTexts: Readonly<Record<string, string>> = Object.freeze({});

function marks(kind: ResourceKind, metadata: Mapping): Pick<RawObject, 'labels' | 'annotations'> {
  const labels = textsOf(metadata['labels']);
  if (kind.annotations === 'unused') return { labels, annotations: noTexts };
  const declared = textsOf(metadata['annotations']);
  if (declared[lastApplied] === undefined) return { labels, annotations: declared };
  const { [lastApplied]: _copy, ...annotations } = declared;
  return { labels, annotations };
}

const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';

/** Most objects have none. */
function textsOf(value: unknown): Readonly<Record<string, string>> {
  return isMapping(value) ? (value as Record<string, string>) : noTexts;
}

/** Our schemas are a few levels deep, but the API server allows ten thousand, and objects are read recursively. */
const deepest = 256;

/** Replaces values below the depth limit with null. Compile then reports an error for this object only. */
function bodyOf(kind: ResourceKind, object: ApiObject): Mapping {
  const body = wholeBodyOf(kind, object);
  return isDeeper(body, deepest) ? (cut(body, deepest) as Mapping) : body;
}

function isDeeper(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levels === 0 || Object.values(value).some((member) => isDeeper(member, levels - 1));
}

function cut(value: unknown, levels: number): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (levels === 0) return null;
  if (Array.isArray(value)) return value.map((item) => cut(item, levels - 1));
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, cut(member, levels - 1)]));
}

function wholeBodyOf(kind: ResourceKind, object: ApiObject): Mapping {
  if (kind.fetch === 'metadata') return {};
  if (kind.project !== undefined) return kind.project(object);
  // A value that is not a mapping has no fields. Compile then reports the missing fields for this object only.
  if (kind.body === 'spec') return mappingOf(object['spec']);
  const { apiVersion: _version, kind: _kind, metadata: _metadata, status: _status, ...body } = object;
  return kind.trim === undefined ? body : kind.trim(body);
}

/** Timestamps have whole seconds, so the manager is unknown if two managers wrote within the same second. */
function lastWrite(managedFields: unknown): Pick<RawObject, 'lastWrite'> {
  const [last, previous] = listOf(managedFields)
    .filter(isMapping)
    .filter(({ subresource }) => subresource === undefined)
    .toSorted((a, b) => compareText(textOf(b['time']), textOf(a['time'])));
  if (last === undefined) return {};
  const isTie = previous !== undefined && previous['time'] === last['time'] && previous['manager'] !== last['manager'];
  return { lastWrite: { manager: isTie ? '' : textOf(last['manager']), time: textOf(last['time']) } };
}

const noManagers: readonly string[] = Object.freeze([]);

function statusManagers(managedFields: unknown): readonly string[] {
  if (!Array.isArray(managedFields)) return noManagers;
  const ours = managedFields.filter(isMapping).flatMap(({ manager, subresource, operation }) => {
    const applied = subresource === 'status' && operation === 'Apply';
    return applied && typeof manager === 'string' && manager.startsWith(managerPrefix) ? [manager] : [];
  });
  return ours.length === 0 ? noManagers : ours;
}
