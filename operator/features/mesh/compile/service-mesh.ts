// The findings of a ServiceMesh that depend on other objects. Its units come from its services, one by one:
//
//   ServiceMesh ─▶ claims.ts ─┬─▶ directory.ts ─▶ sidecar.ts, security.ts      for the sidecars of one service
//                             └─▶ members.ts ─▶ target.ts ─▶ rules.ts          shared by all of its callers
//   HTTPRoute ─▶ routes.ts ──────────────────────────────────┘

import {
  diagnostic,
  type Diagnostic,
  type DiagnosticCode,
  type Statement,
} from '#proxy/common/contract/diagnostics.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import {
  globalTenant,
  meshBounds,
  type MeshCanary,
  type MeshService,
  referredService,
} from '../resources/service-mesh.ts';
import { type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { objects, type Parsed } from '#operator/compile/engine/inputs.ts';
import { about } from '#operator/compile/tenancy/references.ts';
import { canariesOf, meshService } from './claims.ts';
import { admits, directoryCell, servicesNamed } from './directory.ts';
import { missingSidecarCell } from './pods.ts';
import { meshRuleCell } from './rules.ts';
import { targetCell } from './target.ts';
import { bypassesCell } from './bypasses.ts';

type Found = readonly [code: DiagnosticCode, field: string, what: string | Statement];

interface Checking {
  readonly read: Reader;
  readonly namespace: string;
  readonly object: string;
}

/** Key: the object key. */
export const serviceMeshCell: CellKind<Output> = {
  name: 'service-mesh',
  level: levels.sidecars,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<'ServiceMesh'> | null;
    if (parsed === null || parsed.object === null) return { units: [], diagnostics: parsed?.diagnostics ?? [] };
    const { origin } = parsed.source;
    const { services, canaries } = parsed.object.spec;
    const checking = { read, namespace: origin.namespace, object: origin.name };
    const placed = (path: string, found: Iterable<Found>): Diagnostic[] =>
      Array.from(found, ([code, field, what]) => diagnostic(code, origin, `${path}${field}`, what));
    const found = [
      ...services.flatMap((service, index) => placed(`spec.services[${index}]`, serviceFindings(checking, service))),
      ...canaries.flatMap((canary, index) => placed(`spec.canaries[${index}]`, canaryFindings(checking, canary))),
    ];
    return { units: [], diagnostics: [...parsed.diagnostics, ...found] };
  },
};

function* serviceFindings(checking: Checking, { name, tenant, calls = [], allow }: MeshService): Generator<Found> {
  const { read, namespace, object } = checking;
  const holder = meshService(read, namespace, name)?.source.origin.name;
  const [own] = servicesNamed(read, name, namespace);
  if (holder !== object || own === undefined) {
    yield conflict(`${namespace}/${holder}`, `service ${name}`);
    return;
  }
  for (const one of read.get(targetCell, `${namespace}/${name}`).findings) yield [one.code, '', one];
  const missing = read.get(missingSidecarCell, `${namespace}/${name}`);
  if (missing !== null) yield ['SidecarMissing', '', missing];
  for (const message of read.get(bypassesCell, `${namespace}/${name}`) ?? [])
    yield ['MeshBypassed', '', about(`Service/${namespace}/${name}`, message)];
  if (
    own.hasFixedAccounts !== true &&
    own.accounts.includes('default') &&
    ![globalTenant, 'default'].includes(tenant)
  ) {
    const message = `Pods of ${name} run as the ServiceAccount \`default\`, so every Pod with that account counts as tenant ${tenant}; give them an account of their own`;
    yield ['SuspiciousValue', '.tenant', message];
  }
  const { excess } = read.get(meshRuleCell, `${namespace}/${name}/local`);
  if (excess !== undefined) yield [excess.code, '', excess.message];
  for (const [index, reference] of calls.entries()) {
    if (reference.endsWith('*')) continue;
    const [called] = servicesNamed(read, reference, namespace);
    if (called !== undefined && admits(called, own)) continue;
    // The same text for both cases, so that the services of other namespaces cannot be probed.
    const message = `${reference} is not in the mesh or does not admit ${name}, so calls to it get 404; correct the name, or add ${namespace}/${name} to its \`allow\``;
    yield ['MeshServiceUnknown', `.calls[${index}]`, message];
  }
  if (tenant === globalTenant && allow.length > 0) {
    const message = `\`allow\` has no effect, because every service may call those of tenant \`${globalTenant}\`; choose another tenant to limit the callers`;
    yield ['SuspiciousValue', '.allow', message];
  }
  for (const [index, { from }] of allow.entries()) {
    for (const [at, reference] of from.entries()) {
      const guest = referredService(reference, namespace);
      if (guest.namespace === namespace && guest.name !== '*')
        yield* unknown(checking, guest.name, `.allow[${index}].from[${at}]`);
    }
  }
}

function* canaryFindings(checking: Checking, { name, selector }: MeshCanary): Generator<Found> {
  const { read, namespace, object } = checking;
  const holder = canariesOf(read, namespace).find(({ canary }) => canary.name === name)?.source.origin.name;
  if (holder === undefined) {
    const message = `namespace ${namespace} has more than ${meshBounds.canaries} canaries, so this one has no effect; remove some`;
    yield ['InvalidField', '', message];
  } else if (holder !== object) yield conflict(`${namespace}/${holder}`, `canary ${name}`);
  for (const [index, service] of selector.matchServices.entries()) {
    yield* unknown(checking, service, `.selector.matchServices[${index}]`);
  }
}

function conflict(holder: string, what: string): Found {
  return [
    'MeshNameTaken',
    '.name',
    `ServiceMesh ${holder} also has ${what} and takes precedence; keep it in only one of them`,
  ];
}

function* unknown({ read, namespace }: Checking, name: string, field: string): Generator<Found> {
  const directory = read.get(directoryCell, namespace);
  if (directory.has(name)) return;
  const near = nearest(name, [...directory.keys()]);
  const remedy = near === null ? 'add it to `services` or correct the name' : `did you mean \`${near}\`?`;
  yield ['MeshServiceUnknown', field, `namespace ${namespace} has no mesh service ${name}; ${remedy}`];
}
