// Compiles AIGatewayControllers. A controller has no units of its own: its fields are copied into each AIGatewayProxy
// filter that uses it, together with a pool for each provider.

import { type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import { type CellKind, type InputKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { find, objects, type Parsed, type Place } from '#operator/compile/engine/inputs.ts';
import type { FilterExpansion } from '#operator/compile/hooks.ts';
import { type FilterValues, optionalText, takeValues } from '#operator/compile/pipelines/values.ts';
import { refusal } from '#operator/compile/tenancy/grants.ts';
import { operatorNamespace } from '#operator/compile/tenancy/options.ts';
import { sharedObjectHint } from '#operator/compile/tenancy/shared-objects.ts';
import { takePools } from '#operator/compile/upstreams/upstreams.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { budgetLimits, type ConsumerContent } from '#proxy/common/contract/units/consumers-unit.ts';
import { textOf } from '#proxy/common/primitives/mapping.ts';
import { type SourcedText, sourceId } from '#proxy/common/primitives/schema/sourced-text.ts';
import { tryFileText } from '#proxy/common/primitives/text/file-text.ts';
import { aiGatewayProxySchema } from '#proxy/filters/schemas.ts';
import { withOtherEffect } from '#operator/resources/validation/finding.ts';
import { about } from '#operator/compile/tenancy/references.ts';
import { isInvalid, providerFault } from '../resources/controller.ts';
import { unpricedDefault, unpricedTargets } from './price-warnings.ts';

const kind = 'AIGatewayController';

/** The names of a namespace's controllers, oldest first. Key: the namespace. */
export const controllers: InputKind<Group<string> | null> = { name: 'ai-controllers', level: 0, absent: null };

export interface BudgetFacts {
  /** Absent while the controller has errors. */
  readonly budgets?: readonly Pick<ConsumerContent, 'name' | 'tokens' | 'usd'>[];
}

/** Validates a controller, and publishes its budgets as facts. Key: the object key. */
export const controllerCell: CellKind<Output> = {
  name: 'ai-controller',
  level: levels.pipelines,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<typeof kind> | null;
    const schema = aiGatewayProxySchema.expandsTo;
    if (parsed?.object == null || parsed.object.spec.providers.length === 0 || schema === undefined)
      return { units: [], diagnostics: parsed?.diagnostics ?? [], facts: parsed?.object == null ? undefined : {} };
    const {
      source,
      object: { spec },
    } = parsed;
    const filter = { schema, spec, place: { object: source.origin, path: 'spec' } };
    const { values, missing } = takeValues(read, { ...filter, source });
    const pools = takePools(read, {
      ...filter,
      values,
      name: '',
      pipeline: key,
      policies: spec.resilience,
      sources: [source],
      imported: false,
    });
    const budgets = (spec.consumers ?? []).map(({ name, budget }) => ({ name, ...budgetLimits(budget) }));
    const facts: BudgetFacts = { budgets };
    const shared = findDuplicateKeys(spec.consumers ?? [], values ?? {}, source.origin);
    return {
      units: [],
      diagnostics: [
        ...parsed.diagnostics,
        ...missing.map(rewordMissingKey),
        ...pools.diagnostics,
        ...shared,
        ...unpricedTargets(read, parsed.object, source.origin),
      ],
      facts,
    };
  },
};

/** Corrects the message for a missing consumer key: only that key stops working, and the pipeline keeps serving. */
function rewordMissingKey(found: Diagnostic): Diagnostic {
  if (!found.path.startsWith('spec.consumers')) return found;
  return withOtherEffect(found, ', so this key does not work');
}

function findDuplicateKeys(
  consumers: readonly { readonly name: string; readonly keys: readonly SourcedText[] }[],
  values: FilterValues,
  object: Place['object'],
): Diagnostic[] {
  const holders = new Map<string, string>();
  return consumers.flatMap(({ name, keys }, index) =>
    keys.flatMap((key, at) => {
      if (typeof key !== 'string' && values[sourceId(key.valueFrom)]?.placeholder !== undefined) return [];
      const text =
        typeof key === 'string'
          ? key
          : tryFileText(Buffer.from(values[sourceId(key.valueFrom)]?.base64 ?? '', 'base64'));
      if (typeof text !== 'string') return [];
      const holder = holders.getOrInsertComputed(text.trim(), () => name);
      if (holder === name || text === '') return [];
      const message = `consumer "${holder}" has the same key, and gets its calls; give "${name}" a key of its own`;
      return diagnostic('ConsumerKeyShared', object, `spec.consumers[${index}].keys[${at}]`, message);
    }),
  );
}

export const expansion: FilterExpansion = {
  kind: aiGatewayProxySchema.kind,
  expand(read, fields, place) {
    const { controller: configured, middlewares: _, ...own } = fields;
    const found = controllerFor(read, textOf(configured), { ...place, path: `${place.path}.controller` });
    if ('code' in found) return { missing: found };
    const { source, object } = found;
    const controller = `${source.origin.namespace}/${source.origin.name}`;
    const missing = (field: string, message: string) => ({
      missing: diagnostic(
        'ControllerNotFound',
        place.object,
        `${place.path}.${field}`,
        about(`${kind}/${controller}`, `${kind} ${controller}${message}`),
      ),
    });
    if (object === null || isInvalid(object.spec))
      return missing('controller', ' has errors, so the pipeline answers 503; correct them');
    if (object.spec.providers.length === 0)
      return missing('controller', ' has no `providers`, so the pipeline answers 503; add one');
    const { providers, models, identityClaim, consumerSelector, mtls, resilience } = object.spec;
    const fault = own['providerName'] === undefined ? '' : providerFault(object.spec, textOf(own['providerName']));
    if (fault !== '') return missing('providerName', `: ${fault}`);
    if (own['providerName'] === undefined && models.length === 0)
      return missing('providerName', ' has no `models`; add some, or set `providerName`');
    // The Validator of another tenant could vouch for anyone.
    const isOwn = object.namespace === place.object.namespace;
    const consumers = object.spec.consumers?.map((one) => ({
      ...one,
      keys: one.keys.filter((key) => {
        const text = optionalText(read, key, source.origin);
        return typeof text === 'string' || text.placeholder !== undefined;
      }),
      identities: isOwn ? one.identities : [],
    }));
    const spec = {
      ...own,
      controller,
      providers,
      models,
      identityClaim,
      ...(consumers && { consumers }),
      ...(consumerSelector && { consumerSelector, keysOnly: !isOwn }),
      ...(mtls && { mtls }),
    };
    const findings =
      own['providerName'] === undefined ? [] : unpricedDefault(read, object, textOf(own['providerName']), place);
    return { spec, source, policies: resilience, findings };
  },
};

/** A controller serves its own namespace, and one in the operator's namespace serves all. Others need a ReferenceGrant. */
function controllerFor(read: Reader, configured: string, place: Place): Parsed<typeof kind> | Diagnostic {
  const { object, path } = place;
  const shared = read.get(operatorNamespace, '');
  const [name = '', namespace] = configured.split('/', 2).toReversed();
  const refused =
    namespace === undefined || namespace === shared ? null : refusal(read, object, { kind, namespace, name }, place);
  if (refused !== null) return refused;
  for (const each of namespace === undefined ? [object.namespace, shared] : [namespace]) {
    const found = find(read, kind, each, name || (read.get(controllers, each)?.first()?.value ?? ''));
    if (found !== null) return found;
  }
  const which = `${kind} ${configured || `in namespace ${object.namespace}`}`;
  const chart = sharedObjectHint(read, 'aiGateway.enabled');
  return diagnostic(
    'ControllerNotFound',
    object,
    path,
    `there is no ${which}, so the pipeline answers 503; create one${chart}`,
  );
}
