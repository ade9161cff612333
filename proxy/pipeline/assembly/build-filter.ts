// Builds one filter of a pipeline from its spec, upstreams and referenced values, or reuses the previous pipeline's
// instance if none of them changed.

import type { PipelineContent, Unit } from '#proxy/common/contract/units/units.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { withoutValue } from '#proxy/common/primitives/schema/redact.ts';
import { SharedTexts, TextTable } from '#proxy/common/primitives/text/shared-texts.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import { maxPreparationMs, PipelineBuildError, PreparationTimeout, TransientBuildError } from './build-error.ts';
import { BuiltScope, type FilterValues, type ScopeDeps } from './built-scope.ts';
import type { FilterDefinition, FilterInstance } from '../filter.ts';
import { HeldFilter, type UpstreamsByPath } from '../held-filter.ts';
import type { PipelineInstance } from '../instance.ts';
import type { CreateStep } from './create-step.ts';

export interface PipelineDeps extends ScopeDeps {
  readonly filters: ReadonlyMap<string, FilterDefinition>;
  /** The upstream unit of that name. Throws when there is none. */
  upstream(unitName: string): Upstream;
  value?(unitName: string): Buffer | undefined;
  readonly createStep?: CreateStep;
  /** The running pipeline of this name, whose filters are reused or inherited from. */
  readonly previous: PipelineInstance | null;
  /** Filters that were built ahead of the change, and are used if they match. */
  readonly prebuilt?: readonly HeldFilter[] | undefined;
}

type FilterContent = PipelineContent['filters'][number];

export interface FilterPlace {
  readonly unit: Unit<'pipeline'>;
  readonly deps: PipelineDeps;
  /** The filter's path in the unit's content. */
  readonly path: string;
}

/** The caller must release() the result once. It is a promise only if the filter is created asynchronously. */
export function buildFilter(content: FilterContent, place: FilterPlace): HeldFilter | Promise<HeldFilter> {
  const { deps, path, unit } = place;
  const definition = deps.filters.get(content.kind);
  if (definition === undefined) {
    throw new PipelineBuildError(`${path}.kind`, `filter kind ${content.kind} is not supported`, { unsupported: true });
  }
  const upstreams = upstreamsOf(content, place);
  const text = specTexts.shared(textOf(content));
  const former = deps.previous?.filters.find(({ name }) => name === content.name);
  // A built filter counts its events under the identity of its pipeline.
  const hasMoved = deps.previous?.identity !== unit.content.identity;
  if (!hasMoved && former?.matches(content.kind, text, upstreams) === true) return former.retain();
  const prebuilt = deps.prebuilt?.find(({ name }) => name === content.name);
  if (prebuilt?.matches(content.kind, text, upstreams) === true) return prebuilt.retain();

  const spec = sharedSpec(definition, text, () => parseSpec(definition, content, path));
  const values = valuesOf(content, place);
  const ofKind = former?.kind === content.kind ? former : undefined;
  const { events = noEvents, counts } = definition.schema;
  const scope = new BuiltScope(content, values, {
    unit,
    deps,
    upstreams,
    former: ofKind?.backgrounds ?? null,
    formerLease: ofKind?.lease ?? null,
    events: counts?.(spec) === false ? noEvents : events,
  });
  const hold = (instance: FilterInstance): HeldFilter => {
    if (ofKind !== undefined) instance.inherit?.(ofKind.instance);
    scope.close();
    const { name, kind } = content;
    scope.filter = new HeldFilter({
      name,
      kind,
      instance,
      spec: text,
      upstreams,
      backgrounds: scope.backgrounds,
      failingCalls: scope.failingCalls,
      lease: scope.lease,
      buildLease: scope.buildLease,
    });
    return scope.filter;
  };
  const fail = (error: unknown): never => {
    scope.dispose();
    // A module's source is not secret, and its error messages need to quote it. The filter redacts its own Secrets.
    const secrets = (definition.schema.runsModule ?? definition.schema.hasBinaryValues) === true ? noValues : values;
    throw new PipelineBuildError(`${path}.spec`, messageWithout(secrets, error), {
      ...causeOf(secrets, error),
      isTransient: error instanceof TransientBuildError,
    });
  };
  try {
    const made = definition.create(spec, scope);
    return made instanceof Promise ? inTime(made, deps).then(hold).catch(fail) : hold(made);
  } catch (error) {
    return fail(error);
  }
}

const noEvents: readonly string[] = [];

async function inTime(made: Promise<FilterInstance>, { timer }: ScopeDeps): Promise<FilterInstance> {
  const { promise: late, reject } = Promise.withResolvers<never>();
  let isLate = false;
  const cancel = timer(maxPreparationMs, () => {
    isLate = true;
    reject(new PreparationTimeout());
  });
  // An instance that arrives after the timeout has no owner, so dispose of it.
  made.then((instance) => isLate && instance.dispose?.()).catch(() => undefined);
  try {
    return await Promise.race([made, late]);
  } finally {
    cancel();
  }
}

function upstreamsOf(content: FilterContent, { deps, path }: FilterPlace): UpstreamsByPath {
  return Object.fromEntries(
    Object.entries(content.upstreams).map(([pool, name]): [string, Upstream] => {
      try {
        return [pool, deps.upstream(name)];
      } catch (error) {
        throw new PipelineBuildError(`${path}.upstreams.${pool}`, messageOf(error), { cause: error });
      }
    }),
  );
}

/** Interned, because thousands of routes share a few specs. */
const specTexts = new SharedTexts();

/** Everything a filter is built from, except its upstreams. A different text requires a new instance. */
function textOf({ spec, values, sharedValues, inside, retry, ownPaths, isCopy }: FilterContent): string {
  const extras = [inside, retry, ownPaths, isCopy].map((extra) => extra ?? null);
  const text = canonicalJson(extras.every((extra) => extra === null) ? spec : [spec, ...extras]);
  if (values === undefined && sharedValues === undefined) return text;
  // The names of shared values include a digest of their content.
  return `${text} ${sha256Hex(canonicalJson([values ?? {}, sharedValues ?? {}]))}`;
}

type Spec = Record<string, unknown>;

const recentSpecs = new Map<FilterDefinition, TextTable<Spec>>();
const maxRecentSpecs = 256;
const maxRecentSpecLength = 8192;

/** Filters never change their spec, so equal ones are parsed once. */
function sharedSpec(definition: FilterDefinition, text: string, parse: () => Spec): Spec {
  if (text.length > maxRecentSpecLength || definition.schema.runsModule === true) return parse();
  return recentSpecs.getOrInsertComputed(definition, () => new TextTable(maxRecentSpecs)).getOrInsert(text, parse);
}

/** Validates again, because this proxy may be older than its operator and must not ignore an unknown field. */
function parseSpec(definition: FilterDefinition, content: FilterContent, path: string): Record<string, unknown> {
  const parsed = definition.schema.spec.safeParse(content.spec);
  if (parsed.success) return parsed.data;
  const issue = parsed.error.issues[0];
  const inner = (issue?.path ?? []).map((key) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`)).join('');
  throw new PipelineBuildError(`${path}.spec${inner}`, issue?.message ?? 'invalid', { unsupported: true });
}

const noValues: FilterValues = new Map();

function valuesOf({ values, sharedValues }: FilterContent, { deps, path }: FilterPlace): FilterValues {
  if (values === undefined && sharedValues === undefined) return noValues;
  const found = new Map<string, Buffer>();
  for (const [id, value] of Object.entries(values ?? {})) found.set(id, Buffer.from(value, 'base64'));
  for (const [id, name] of Object.entries(sharedValues ?? {})) {
    const value = deps.value?.(name);
    if (value === undefined) throw new PipelineBuildError(`${path}.sharedValues`, `there is no unit ${name}`);
    found.set(id, value);
  }
  return found;
}

/** Parser errors often quote their input, which may be secret. */
function messageWithout(values: FilterValues, error: unknown): string {
  let message = messageOf(error);
  for (const value of values.values()) message = withoutValue(message, value.toString());
  return message;
}

/** Logging an error also logs its cause. */
function causeOf(values: FilterValues, error: unknown): { readonly cause?: unknown } {
  return values.size === 0 ? { cause: error } : {};
}
