// Judges the edits of ServiceMeshes field by field. Comparing the ports of sidecars is not enough, because manifests
// have no Pods, and the ports of an intercepting sidecar are only compiled for its Pod.

import { meshServiceAccess, serviceMeshAccess } from '#operator/features/mesh/resources/access.ts';
import { readServiceMesh } from '#operator/features/mesh/resources/read-service-mesh.ts';
import {
  type MeshService,
  serviceMeshKind,
  serviceMeshSchema,
  type ServiceMeshSpec,
  unlistedService,
} from '#operator/features/mesh/resources/service-mesh.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { ownValue } from '#proxy/common/primitives/mapping.ts';
import { type FieldChange, fieldChanges } from '#operator/compile/pipelines/field-changes.ts';
import { addSettings, type Difference, settingDifferences, type Settings } from './behaviour/settings.ts';
import type { State } from './behaviour/state.ts';
import { type Change, changeOf } from './change.ts';

const defaults = serviceMeshSchema.parse({});
const serviceSchema = serviceMeshSchema.shape.services.unwrap().element;

export function meshEdits(before: State, after: State): { changes: Change[]; undecided: string[] } {
  const changes: Change[] = [];
  const undecided: string[] = [];
  for (const [key, { kind }] of new Map([...before.objects, ...after.objects])) {
    if (kind !== serviceMeshKind.kind) continue;
    const [was, is] = [before, after].map((state) => (state.skipped.has(key) ? undefined : state.objects.get(key)));
    if (sameValue(was?.spec, is?.spec)) continue;
    const title = key.replace('/', ' ');
    const [old, now] = [was, is].map((object) => object && readServiceMesh(object.spec).value);
    if (now === undefined || now === null) {
      const fate = now === null ? 'has errors' : 'is no longer served';
      undecided.push(`${title} ${fate}, so its services lose their rules`);
    } else {
      // A ServiceMesh with errors had no effect, so correcting it is judged like adding it.
      const change = changeOf(meshDifferences(old ?? undefined, now), { example: title });
      if (change !== null) changes.push(change);
    }
  }
  return { changes, undecided };
}

function meshDifferences(before: ServiceMeshSpec | undefined, after: ServiceMeshSpec): Difference[] {
  const old = before ?? { ...defaults, className: after.className };
  const field = { schema: serviceMeshSchema, access: serviceMeshAccess, path: '' };
  const [oldServices, newServices] = [byName(old), byName(after)];
  const own = fieldChanges(field, [
    { ...old, services: [] },
    { ...after, services: [] },
  ]);
  return [
    ...own.map((change) => judged(change, 'the mesh', before === undefined)),
    ...Object.keys({ ...oldServices, ...newServices }).flatMap((name) =>
      serviceDifferences(name, ownValue(oldServices, name), ownValue(newServices, name)),
    ),
    ...settingDifferences(settingsOf(old), settingsOf(after)),
  ];
}

/** If only one state lists the service, it is compared with the defaults, which an unlisted service with intercepted Pods has. */
function serviceDifferences(name: string, before?: MeshService, after?: MeshService): Difference[] {
  // `serviceAccounts` only defines the identity of an added or removed service, so both sides get the same value.
  const old = before ?? { ...unlistedService(name), serviceAccounts: after?.serviceAccounts };
  const now = after ?? { ...unlistedService(name), serviceAccounts: before?.serviceAccounts };
  const isListedInBoth = before !== undefined && after !== undefined;
  return fieldChanges({ schema: serviceSchema, access: meshServiceAccess, path: '' }, [old, now]).map((change) =>
    judged(change, `service ${name}`, !isListedInBoth),
  );
}

/**
 * `isAgainstDefaults` means that one side of the comparison is only the defaults. These may never have been in effect, so a
 * weaker value is not reported as a lost protection.
 */
function judged({ path, direction }: FieldChange, title: string, isAgainstDefaults: boolean): Difference {
  if (direction === 'unknown' || isAgainstDefaults)
    return { kind: 'other-protection', text: `${title} has another ${path}` };
  const text = direction === 'lost' ? `lost: ${path} of ${title}` : `${title} protects less: ${path}`;
  return { kind: 'less-protected', text };
}

function byName({ services }: ServiceMeshSpec): Record<string, MeshService> {
  const named = Object.fromEntries(services.map((service) => [service.name, service]));
  return Object.setPrototypeOf(named, null) as typeof named;
}

function settingsOf(spec: ServiceMeshSpec): Settings {
  const settings: Settings = new Map();
  addSettings(settings, { kind: 'other-settings', name: '' }, { ...spec, services: byName(spec) });
  return settings;
}
