// Closes a route whose login or Validator trusts a provider that anybody can join, such as Google or GitHub Actions, unless
// a condition on a claim keeps strangers out. The condition may be in another pipeline of the route. The error therefore
// belongs to the route, and other routes keep using the same login.

import type { OpenProvider } from '#proxy/common/contract/authentication.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { keyOfUnit, unitName } from '#proxy/common/contract/units/names.ts';
import type { PathContent, Unit } from '#proxy/common/contract/units/units.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type CellKind, levels, type Reader } from '../engine/graph.ts';
import type { Place } from '../engine/inputs.ts';
import { filterCell } from '../pipelines/attached.ts';
import { type FlowFilter, flowFiltersOf } from '../pipelines/flow-filters.ts';
import { globalFilterCell, pipelineCell } from '../pipelines/pipelines.ts';

/** At Entra ID, a stranger can open a tenant, and can then give these claims any value. */
const claimsOfTenants: ReadonlySet<string> = new Set(['roles', 'wids', 'email', 'preferred_username', 'idtyp']);
/** The condition that an error suggests for admitting only one repository, by the host of the issuer. */
const ownerConditions: Readonly<Record<string, string>> = {
  'token.actions.githubusercontent.com': 'repository: { values: [OWNER/NAME] }',
  'gitlab.com': 'project_path: { values: [GROUP/NAME] }',
};

/** The errors of a route whose requests pass these pipeline units in order. A route with such an error must be closed. */
export function strangerErrors(read: Reader, pipelines: readonly (string | null)[], place: Place): Diagnostic[] {
  const written = pipelines.filter((name) => name !== null).filter(isWritten);
  if (!written.some((name) => read.get(trustsOpenProviderCell, name))) return [];
  return read
    .get(strangersCell, written.join(' '))
    .map((message) => diagnostic('AnyAccountAdmitted', place.object, place.path, message));
}

interface RouteCheck {
  /** The pipelines that run before those of the path. */
  readonly outer?: readonly (string | null)[];
  readonly place: Place;
  /** Gets the errors that it does not have yet. */
  readonly found: Diagnostic[];
}

/** Returns the same path, or one that answers 503 if it would admit strangers. */
export function closedToStrangers<P extends Pick<PathContent, 'pipeline' | 'through'>>(
  read: Reader,
  path: P,
  { outer = [], place, found }: RouteCheck,
): P {
  if (path.pipeline === null) return path;
  const errors = strangerErrors(read, [...outer, ...(path.through ?? []), path.pipeline], place);
  found.push(...errors.filter((error) => !found.some((known) => sameValue(known, error))));
  return errors.length === 0 ? path : { ...path, pipeline: null };
}

/** False for a pipeline that a route has generated, whose name begins with the route's kind. It judges no claims. */
function isWritten(unit: string): boolean {
  return /^pipeline\/(?:[^A-Z]|Filter\/)/.test(unit);
}

/** Key: the name of a pipeline unit. */
const trustsOpenProviderCell: CellKind<boolean> = {
  name: 'trusts-open-provider',
  level: levels.holders,
  same: Object.is,
  compute: (name, read) => filtersIn(read, name).some(({ openProviders = [] }) => openProviders.length > 0),
};

/** Routes with the same pipelines share these messages. Key: the names of the units, separated by spaces. */
const strangersCell: CellKind<readonly string[]> = {
  name: 'admitted-strangers',
  level: levels.hosts,
  same: sameValue,
  compute(key, read) {
    const all = key.split(' ').flatMap((name) => filtersIn(read, name));
    return all.flatMap((filter) => unrestrictedProviders(filter, all).map((provider) => describe(provider, filter)));
  },
};

function filtersIn(read: Reader, name: string): FlowFilter[] {
  const unit = pipelineNamed(read, name);
  return unit === undefined ? [] : flowFiltersOf(unit);
}

/** The unit of a Filter, of a Pipeline, or of one side of a GlobalFilter. */
function pipelineNamed(read: Reader, unit: string): Unit<'pipeline'> | undefined {
  const [namespace = '', name = '', side] = keyOfUnit(unit).split('/');
  const units = unit.startsWith(unitName('pipeline', 'Filter', ''))
    ? read.get(filterCell, unit).units
    : side === undefined
      ? read.get(pipelineCell, `Pipeline/${namespace}/${name}`).units
      : read.get(globalFilterCell, `GlobalFilter/${namespace}/${name}`).pipelines;
  const found = units.find((one) => one.unit.name === unit)?.unit;
  return found?.kind === 'pipeline' ? found : undefined;
}

function unrestrictedProviders(filter: FlowFilter, all: readonly FlowFilter[]): readonly OpenProvider[] {
  const { openProviders = [], hasOwnClaimNames = false } = filter;
  if (openProviders.length === 0) return [];
  const index = all.indexOf(filter);
  // The conditions of the Validator that a login runs for tokens do not apply to sessions.
  const later = all.slice(index + 1).filter(({ isBearer }) => !isBearer);
  if (later.some(mayJudgeUsers)) return [];
  // If the flow can jump over `filter`, an earlier filter may be an alternative to `filter`, so its conditions do not count.
  const earlier = filter.mayBeSkipped ? [] : all.slice(0, index).filter(({ isBearer }) => !isBearer);
  // Without OpenID Connect, each provider has its own name for the subject.
  const open = [filter, ...later].flatMap(({ openClaims = [] }) => openClaims);
  if (open.some((claim) => claim === 'sub' || hasOwnClaimNames)) return [];
  const claims = [...earlier, filter, ...later].flatMap((one) => one.restrictingClaims?.() ?? []);
  return openProviders.filter(
    ({ hasTenants }) => !claims.some((claim) => hasTenants !== true || !claimsOfTenants.has(claim)),
  );
}

/** Policies and users' own code may check anything, and a Consumer is somebody whom the owner has listed. */
function mayJudgeUsers({ schema, usesConsumers }: FlowFilter): boolean {
  return usesConsumers || schema.regoField !== undefined || (schema.role === undefined && schema.identifies === true);
}

function describe({ field, host, hasTenants }: OpenProvider, filter: FlowFilter): string {
  const { object, path, tokens, hasOwnClaimNames } = filter;
  const source = `\`${path}.${field}\` of ${object.kind} ${object.namespace}/${object.name}`;
  const [subject, example] = hasOwnClaimNames === true ? ['id', "id: { values: ['1234'] }"] : ['sub', ofAddress];
  const [problem, remedy] =
    hasTenants === true
      ? [
          `the keys of ${host} sign the tokens of all tenants, and anybody can open a tenant`,
          'set `issuer` to the issuer of your tenant, or add a condition on `tid` to `claims`',
        ]
      : tokens === undefined
        ? [
            `anybody can get an account at ${host}`,
            `add a Validator after the login, with a condition such as \`claims: { ${example} }\``,
          ]
        : [
            `anybody can get a token from ${host}, also one for your audience`,
            `name your own accounts, as in \`claims: { ${ownerConditions[host] ?? 'sub: { values: [SUBJECT] }'} }\``,
          ];
  return `${problem}, and no condition keeps strangers out, so requests are refused (${source}); ${remedy}; to admit everybody, write \`claims: { ${subject}: { regexp: '.*' } }\``;
}

const ofAddress = 'email: { values: [ada@example.com] }';
