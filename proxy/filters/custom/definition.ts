// Validates the default export of a module, and `spec` against the fields that it declares. Modules are not type-checked,
// and may be JavaScript.

import { isMapping } from '#proxy/common/primitives/mapping.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import type { Definition, Field, Filter, Values } from './public-types.ts';

export type OwnDefinition = Definition<Readonly<Record<string, Field>>, string, string>;

const typeNames: Readonly<Record<Field['type'], string>> = {
  string: 'a text',
  number: 'a number',
  boolean: 'true or false',
  'string[]': 'a list of texts',
  object: 'a map',
};

export function readDefinition(value: unknown): OwnDefinition {
  // A package that was compiled to CommonJS has its default export one level down.
  const exported = isMapping(value) && value['create'] === undefined ? value['default'] : value;
  if (!isMapping(exported) || typeof exported['create'] !== 'function')
    throw new Error(
      'the module has no filter as its default export; write `export default defineFilter({ create … })`',
    );
  for (const key of ['results', 'metrics']) {
    if (exported[key] !== undefined && !isTexts(exported[key])) throw new Error(`\`${key}\` must be a list of texts`);
  }
  const wrong = ((exported['metrics'] ?? []) as readonly string[]).find(
    (event) => !/^[a-z0-9][a-z0-9_-]{0,63}$/.test(event),
  );
  if (wrong !== undefined) throw new Error(`${JSON.stringify(wrong)} in \`metrics\` must be lower case without spaces`);
  for (const [name, field] of Object.entries(isMapping(exported['spec']) ? exported['spec'] : {})) {
    const type = isMapping(field) ? field['type'] : undefined;
    if (typeof type === 'string' && Object.hasOwn(typeNames, type)) continue;
    const known = Object.keys(typeNames).join(', ');
    throw new Error(`field \`${name}\` has the type ${JSON.stringify(type) ?? 'undefined'}; known are ${known}`);
  }
  return exported as unknown as OwnDefinition;
}

export function isSecret(field: Field): boolean {
  return field.type === 'string' && field.secret === true;
}

/** `given` is the `spec` of the manifest, with the texts of its secret fields. `onFailure` is called if `create` fails. */
export async function createFilter(
  definition: OwnDefinition,
  given: Readonly<Record<string, unknown>>,
  scope: Pick<FilterScope, 'name' | 'counter'>,
  onFailure?: () => void,
): Promise<Filter> {
  const { metrics = [], spec: fields = {} } = definition;
  const counters = new Map(metrics.map((event) => [event, scope.counter(event)]));
  const count = (event: string): void => {
    const add = counters.get(event);
    if (add === undefined) throw new Error(`${JSON.stringify(event)} is not among \`metrics\``);
    add?.();
  };
  const values = readSpec(fields, given);
  let created: unknown;
  try {
    created = await definition.create(values, { name: scope.name, count });
  } catch (error) {
    onFailure?.();
    throw error;
  }
  return readFilter(created);
}

/** Checks what `handle` returned. */
export function readResult(result: unknown, results: readonly string[]): string {
  if (result === undefined || result === '') return '';
  if (typeof result === 'string' && results.includes(result)) return result;
  if (typeof result === 'object' && result !== null)
    throw new Error('`handle` returned an object; to respond, write `return ctx.respond({ status, body })`');
  throw new Error(`\`handle\` returned ${JSON.stringify(result)}, which is not among \`results\``);
}

function readFilter(created: unknown): Filter {
  if (isMapping(created) && typeof created['handle'] === 'function') return created as unknown as Filter;
  throw new Error('`create` returned no object with a function `handle`');
}

/** The configured values, with defaults. */
function readSpec(
  fields: Readonly<Record<string, Field>>,
  given: Readonly<Record<string, unknown>>,
): Values<Readonly<Record<string, Field>>> {
  for (const name of Object.keys(given)) {
    if (Object.hasOwn(fields, name)) continue;
    const near = nearest(name, Object.keys(fields));
    const hint = near === null ? 'remove it, or declare it in `spec` of the module' : `did you mean \`${near}\`?`;
    throw new Error(`the module has no field \`${name}\`; ${hint}`);
  }
  const values = Object.fromEntries(
    Object.entries(fields).map(([name, field]) => {
      const { type, default: otherwise } = field;
      const value = Object.hasOwn(given, name) ? given[name] : otherwise;
      if (value === undefined) throw new Error(`\`spec.${name}\` is missing; the module needs ${typeNames[type]}`);
      if (!isOfType(value, type))
        throw new Error(`\`spec.${name}\` must be ${typeNames[type]}${referenceHint(field, value)}`);
      return [name, value];
    }),
  );
  return values as Values<Readonly<Record<string, Field>>>;
}

function referenceHint(field: Field, value: unknown): string {
  if (!isMapping(value)) return '';
  if (!isSecret(field))
    return 'valueFrom' in value
      ? "; for `valueFrom`, the module must declare it as `{ type: 'string', secret: true }`"
      : '';
  return ', or `{ valueFrom: { secretKeyRef: { name: NAME, key: KEY } } }`; in a unit test, pass the content of the Secret';
}

function isOfType(value: unknown, type: Field['type']): boolean {
  if (type === 'string[]') return isTexts(value);
  return type === 'object' ? isMapping(value) : typeof value === type;
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}
