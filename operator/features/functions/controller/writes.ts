// The API requests that bring revisions and workloads into the wanted state. Pure. Objects are created with POST and changed
// only with their uid, so an object of the same name that belongs to someone else is never taken over.

import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { backupLabel, backupLabels } from '#operator/kubernetes/backup-label.ts';
import type { ApiRequest } from '#operator/kubernetes/client/client.ts';
import { collectionPath, objectPath } from '#operator/kubernetes/client/collection.ts';
import { functionRevisionKind, lastRevisionAnnotation, readyLabel, revisionNumber } from '../resources/revision.ts';
import { functionKind } from '../resources/spec.ts';
import { ingressClassAnnotation, type Manifest } from './manifests.ts';
import { hashLabel, workloadKinds, workloadsPath, type Workload, type WorkloadKind } from './read-workload.ts';
import type { RevisionStep } from './revisions.ts';
import type { KnownFunction, Revision } from './table.ts';

/** The label with the function's uid. It tells revisions apart from those of a deleted function with the same name. */
const ownerLabel = `${functionKind.group}/function-uid`;

export interface Owner {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

export interface Write {
  readonly kind: WorkloadKind | 'ControllerRevision' | 'FunctionSpec';
  readonly name: string;
  readonly request: ApiRequest;
}

export function revisionWrite(step: RevisionStep, owner: Owner): Write {
  const { kind } = functionRevisionKind;
  const { name } = step.revision;
  if (step.type === 'create') {
    const labels = { ...step.revision.labels, ...backupLabels, [ownerLabel]: owner.uid };
    const body = { apiVersion: 'apps/v1', kind, metadata: { name, labels, ...ownedBy(owner) }, ...step.revision.body };
    return {
      kind,
      name,
      request: { method: 'POST', path: collectionPath(functionRevisionKind, owner.namespace), body },
    };
  }
  const path = objectPath(functionRevisionKind, owner.namespace, name);
  if (step.type === 'delete') return { kind, name, request: { method: 'DELETE', path } };
  return { kind, name, request: metadataPatch(path, { labels: { [readyLabel]: 'true' } }) };
}

/**
 * Whether the revision belongs to a deleted function of the same name. A restored revision also has an old uid, but no
 * owner.
 */
export function belongsToPredecessor({ raw, template }: Revision, { spec }: KnownFunction, { uid }: Owner): boolean {
  const creator = raw.labels[ownerLabel];
  const isOtherRuntime = template !== null && template.runtime !== spec?.runtime;
  return creator !== uid && (raw.owned === true || creator === undefined || isOtherRuntime);
}

/** Adopts restored revisions, and writes what the next restore needs: their label, and the highest number. */
export function historyWrites({ revisions, lastRevision }: KnownFunction, owner: Owner): Write[] {
  const { namespace, name, uid } = owner;
  const metadata = { labels: { ...backupLabels, [ownerLabel]: uid }, ...ownedBy(owner) };
  const adoptions = revisions
    .filter(({ raw }) => raw.owned !== true || !(backupLabel in raw.labels))
    .map((each): Write => {
      const request = metadataPatch(objectPath(functionRevisionKind, namespace, each.name), metadata);
      return { kind: functionRevisionKind.kind, name: each.name, request };
    });
  const newest = revisions[0]?.number ?? 0;
  if (newest <= lastRevision) return adoptions;
  const annotations = { [lastRevisionAnnotation]: String(newest) };
  const request = metadataPatch(objectPath(functionKind, namespace, name), { uid, annotations });
  return [...adoptions, { kind: functionKind.kind, name, request }];
}

/** Adopts restored workloads: those without any owner that have both the labels and the name that the operator gives. */
export function workloadAdoptions(labelled: readonly Workload[], runtime: string, owner: Owner): Write[] {
  const hasOurName = ({ kind, name, revision }: Workload): boolean =>
    revisionNumber(owner.name, revision) > 0 && name === (kind === 'KnativeService' ? owner.name : revision);
  return labelled
    .filter(({ kind }) => kind !== 'Pod' && workloadKinds[kind].runtime === runtime)
    .filter((each) => each.isOrphan && !each.terminating && each.hash !== '' && hasOurName(each))
    .map((each) => {
      const request = metadataPatch(pathOf(each), { uid: each.uid, resourceVersion: each.version, ...ownedBy(owner) });
      return { kind: each.kind, name: each.name, request };
    });
}

function metadataPatch(path: string, metadata: object): ApiRequest {
  return { method: 'PATCH', path, contentType: 'application/merge-patch+json', body: { metadata } };
}

/** `present`: workloads with the function's label that a FunctionSpec owns. */
export function workloadWrites(wanted: readonly Manifest[], present: readonly Workload[], owner: Owner): Write[] {
  const same = (a: Pick<Manifest, 'kind' | 'name'>, b: Workload): boolean => a.kind === b.kind && a.name === b.name;
  const changes = wanted.flatMap((manifest) => {
    const found = present.find((each) => same(manifest, each));
    if (found === undefined) return creation(manifest, owner);
    return found.terminating || found.owner !== owner.uid ? [] : (update(manifest, found) ?? []);
  });
  const surplus = present.filter(
    (each) => !each.terminating && (each.owner !== owner.uid || !wanted.some((manifest) => same(manifest, each))),
  );
  return [...changes, ...surplus.map(deletion)];
}

function creation(manifest: Manifest, owner: Owner): Write {
  const { kind, name, spec, replicas, annotations } = manifest;
  const { apiVersion, kind: apiKind } = workloadKinds[kind];
  const metadata = { name, labels: labelsOf(manifest), annotations, ...ownedBy(owner) };
  const body = { apiVersion, kind: apiKind, metadata, spec: { ...spec, replicas } };
  return { kind, name, request: { method: 'POST', path: workloadsPath(kind, owner.namespace), body } };
}

function update(manifest: Manifest, present: Workload): Write | null {
  const { kind, name, spec, replicas, annotations } = manifest;
  const labels = labelsOf(manifest);
  const changes: object[] = [];
  if (labels[hashLabel] !== present.hash) {
    changes.push({ op: 'add', path: '/metadata/labels', value: labels });
    changes.push({ op: 'add', path: '/spec', value: { ...spec, replicas } });
    if (annotations !== undefined) changes.push(...classChange(annotations[ingressClassAnnotation], present));
  } else if (replicas !== undefined && replicas !== present.scale) {
    changes.push({ op: 'add', path: '/spec/replicas', value: replicas });
  }
  if (changes.length === 0) return null;
  const body = [{ op: 'test', path: '/metadata/uid', value: present.uid }, ...changes];
  return {
    kind,
    name,
    request: { method: 'PATCH', path: pathOf(present), contentType: 'application/json-patch+json', body },
  };
}

/** Knative refuses changes to its own annotations, so they cannot be replaced as a whole. */
function classChange(value: string | undefined, { annotations }: Workload): object[] {
  const path = `/metadata/annotations/${ingressClassAnnotation.replace('/', '~1')}`;
  if (value === undefined) return annotations.includes(ingressClassAnnotation) ? [{ op: 'remove', path }] : [];
  if (annotations.length > 0) return [{ op: 'add', path, value }];
  return [{ op: 'add', path: '/metadata/annotations', value: { [ingressClassAnnotation]: value } }];
}

function deletion(present: Workload): Write {
  const { kind, name, uid } = present;
  const body = { preconditions: { uid }, propagationPolicy: 'Background' };
  return { kind, name, request: { method: 'DELETE', path: pathOf(present), body } };
}

function labelsOf(manifest: Manifest): Readonly<Record<string, string>> {
  return { ...manifest.labels, [hashLabel]: hashOf(manifest) };
}

export function hashOf({ labels, annotations, spec }: Manifest): string {
  // Normalize to what is sent, which has no undefined fields.
  const sent: unknown = JSON.parse(JSON.stringify({ labels, annotations, spec }));
  return shortDigest(canonicalJson(sent));
}

/** Kubernetes deletes the object together with its function. */
function ownedBy({ name, uid }: Owner): object {
  const { group, version, kind } = functionKind;
  return { ownerReferences: [{ apiVersion: `${group}/${version}`, kind, name, uid, controller: true }] };
}

function pathOf({ kind, namespace, name }: Workload): string {
  return `${workloadsPath(kind, namespace)}/${name}`;
}
