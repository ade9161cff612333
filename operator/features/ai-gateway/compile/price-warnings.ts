// Warns of the targets without a price that a budget in dollars can reach. Proxies skip those targets, so that calls which
// were meant for one's own server may all go to a paid fallback.

import { calcPrice, findProvider } from '@pydantic/genai-prices';
import { type CellKind, type InputKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { objects, type Parsed, type Place, withMetadata } from '#operator/compile/engine/inputs.ts';
import { keyOf } from '#operator/resources/object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { budgetLimits } from '#proxy/common/contract/units/consumers-unit.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { isSelected, matchesModel, priceListSelector } from '#proxy/filters/schemas.ts';
import type { ControllerSpec } from '../resources/controller.ts';

type Controller = TypedObject<'AIGatewayController'>;

/** The object keys of the Consumers that have a budget. Key: the namespace. */
export const budgetedConsumers: InputKind<Group<string> | null> = {
  name: 'budgeted-consumers',
  level: 0,
  absent: null,
};

/** Compile reads no clock. At this time, the latest entry of each model in the list applies. */
const timestamp = new Date('2100-01-01');

/** Findings for the targets and fallbacks of a controller. */
export function unpricedTargets(read: Reader, controller: Controller, object: Place['object']): Diagnostic[] {
  const { spec } = controller;
  const requested = requestsByModel(read, controller);
  return spec.models.flatMap((model, index) =>
    (['targets', 'fallback'] as const).flatMap((field) =>
      model[field].flatMap(({ provider, model: renamed, price }, at) => {
        const names = price === undefined ? requested.get(model.name) : undefined;
        const fault = names && priceFault(spec, provider, renamed === undefined ? names : [renamed]);
        if (fault === undefined) return [];
        const message = `${fault.text} consumers with a budget in dollars skip this target, and get another target or 403; set \`price.input\` and \`price.output\` in dollars per million tokens, to 0 only if calls are free`;
        const path = `spec.models[${index}].${field}[${at}]`;
        return { ...diagnostic('ModelNotPriced', object, path, message), severity: fault.severity };
      }),
    ),
  );
}

/** The finding for `providerName` of a filter, which gets the models that the controller does not list. */
export function unpricedDefault(read: Reader, controller: Controller, provider: string, place: Place): Diagnostic[] {
  const fault = priceFault(controller.spec, provider, requestsByModel(read, controller).get('*') ?? []);
  if (fault === undefined) return [];
  const message = `${fault.text} consumers with a budget in dollars get 403; list the models in \`models\` of the controller, each target with a \`price\`, and remove \`providerName\``;
  return [
    { ...diagnostic('ModelNotPriced', place.object, `${place.path}.providerName`, message), severity: fault.severity },
  ];
}

/** The names and patterns of the models that consumers with a budget in dollars may use. Key: the controller's object key. */
const allowedModelsCell: CellKind<readonly string[]> = {
  name: 'ai-models-for-dollars',
  level: levels.lookups,
  same: sameValue,
  compute(key, read) {
    const controller = (read.get(objects, key) as Parsed<'AIGatewayController'> | null)?.object;
    if (controller == null) return [];
    const { consumers = [], consumerSelector: selector } = controller.spec;
    const candidates = selector && read.get(budgetedConsumers, controller.namespace);
    const selected = [...(candidates?.entries() ?? [])].flatMap(([, consumerKey]) => {
      const { spec, labels } = (withMetadata(read, consumerKey) as Parsed<'Consumer'> | null)?.object ?? {};
      return spec && spec.disabled !== true && isSelected({ plan: spec.plan, labels }, selector) ? spec : [];
    });
    const paying = [...consumers, ...selected].filter(({ budget }) => budgetLimits(budget).usd !== undefined);
    return [...new Set(paying.flatMap(({ models = ['*'] }) => models))].toSorted();
  },
};

/** The names and patterns that a budget in dollars can reach, by the entry of `models` that serves them, or else `*`. */
function requestsByModel(read: Reader, controller: Controller): Map<string, string[]> {
  const allowed = read.get(allowedModelsCell, keyOf(controller));
  const listed = controller.spec.models.map(({ name }) => name).toSorted((a, b) => b.length - a.length);
  const covered = listed.filter((name) => allowed.some((pattern) => matchesModel(pattern, name)));
  return Map.groupBy([...allowed, ...covered], (name) =>
    listed.includes(name) ? name : (listed.find((pattern) => matchesModel(pattern, name)) ?? '*'),
  );
}

/**
 * Starts the message about the first model without a list price. A pattern at a provider with list prices is only a
 * note, because every model that clients really request may have a price.
 */
function priceFault(
  { providers }: ControllerSpec,
  providerName: string,
  models: readonly string[],
): { text: string; severity: Diagnostic['severity'] } | undefined {
  const provider = providers.find(({ name }) => name === providerName);
  const seller = provider && priceListSelector(provider);
  const unpriced = models.find((model) => {
    if (!seller) return true;
    if (model.endsWith('*')) return findProvider(seller) === undefined;
    return calcPrice({}, model, { ...seller, timestamp })?.model_price['input_mtok'] === undefined;
  });
  const named = (model: string): string => `${JSON.stringify(model)} at provider "${providerName}"`;
  if (unpriced !== undefined)
    return { text: `the price of model ${named(unpriced)} is unknown, so`, severity: 'warning' };
  const pattern = models.find((model) => model.endsWith('*'));
  if (pattern === undefined) return undefined;
  return { text: `${named(pattern)} may match models that the price list lacks, for which`, severity: 'info' };
}
