// What the operator makes of an OpenAPI document, and the filter OpenAPIValidator applies. It has only what concerns requests,
// with references resolved and the differences between 3.0 and 3.1 removed, so proxies never read a tenant's document.

export interface ApiRules {
  /** A proxy rejects the rules if this is not its own version. */
  readonly version: 1;
  readonly operations: readonly OperationRules[];
  readonly schemas: readonly SchemaRules[];
}

/** A position in `schemas`. */
export type SchemaId = number;
/** The first two schemas are `true` and `false`. */
export const anything: SchemaId = 0;
export const nothing: SchemaId = 1;

export interface OperationRules {
  readonly id: string;
  readonly method: string;
  /** Templates such as `/v1/pets/{id}`, one for each base path. */
  readonly paths: readonly string[];
  /** The path parameter that can hold slashes. `pattern` is in the syntax of RE2, and must match its whole value. */
  readonly multiSegment?: { readonly name: string; readonly pattern?: string };
  readonly parameters: readonly ParameterRules[];
  /** `content` is by media type or range, in lower case. */
  readonly body?: { readonly required: boolean; readonly content: readonly (readonly [string, SchemaId])[] };
  /** Alternatives, each with the scopes of its schemes. Empty if the operation is open. */
  readonly security: readonly Readonly<Record<string, readonly string[]>>[];
}

export interface ParameterRules {
  readonly name: string;
  readonly in: 'path' | 'query' | 'header' | 'cookie';
  readonly required: boolean;
  /** A parameter style of OpenAPI, or `json` for a parameter with JSON as its `content`. */
  readonly style: string;
  readonly explode: boolean;
  readonly allowsEmpty?: true;
  readonly schema: SchemaId;
}

/** The keywords of JSON Schema 2020-12, by the type of their value. */
export const keywords = {
  number: [
    'minimum',
    'maximum',
    'exclusiveMinimum',
    'exclusiveMaximum',
    'multipleOf',
    'minLength',
    'maxLength',
    'minItems',
    'maxItems',
    'minContains',
    'maxContains',
    'minProperties',
    'maxProperties',
  ],
  flag: ['uniqueItems', 'readOnly', 'nullable'],
  schema: [
    'not',
    'if',
    'then',
    'else',
    'items',
    'contains',
    'unevaluatedItems',
    'additionalProperties',
    'propertyNames',
    'unevaluatedProperties',
  ],
  schemaList: ['allOf', 'anyOf', 'oneOf', 'prefixItems'],
  schemaMap: ['properties', 'patternProperties', 'dependentSchemas'],
} as const;

type Keywords<Kind extends keyof typeof keywords, Value> = { [name in (typeof keywords)[Kind][number]]?: Value };

/** `$ref`, `const` and `dependentRequired` are expressed by other keywords. Patterns have the syntax of RE2. */
export interface SchemaRules
  extends
    Keywords<'number', number>,
    Keywords<'flag', boolean>,
    Keywords<'schema', SchemaId>,
    Keywords<'schemaList', readonly SchemaId[]>,
    Keywords<'schemaMap', readonly (readonly [string, SchemaId])[]> {
  type?: readonly string[];
  enum?: readonly unknown[];
  required?: readonly string[];
  /** The pattern for RE2, and its original form for error messages. */
  pattern?: readonly [string, string];
  format?: CheckedFormat;
  /** The alternative of `oneOf`, or else of `anyOf`, that each value of a property selects. */
  discriminator?: { readonly property: string; readonly mapping: readonly (readonly [string, SchemaId])[] };
}

export const checkedFormats = [
  'byte',
  'date',
  'date-time',
  'duration',
  'email',
  'hostname',
  'int32',
  'int64',
  'ipv4',
  'ipv6',
  'time',
  'uri',
  'uri-reference',
  'uuid',
] as const;
export type CheckedFormat = (typeof checkedFormats)[number];

export const jsonTypes = ['null', 'boolean', 'integer', 'number', 'string', 'array', 'object'];

const maxRelated = 64;

/** A schema and those that describe the same value. With `always`, it leaves out the alternatives. */
export function relatedSchemas(schemas: readonly SchemaRules[], id: SchemaId, always = false): SchemaId[] {
  const found = new Set([id]);
  for (const one of found) {
    const { allOf = [], anyOf = [], oneOf = [] } = schemas[one] ?? {};
    for (const list of always ? [allOf] : [allOf, anyOf, oneOf])
      for (const other of list.slice(0, maxRelated - found.size)) found.add(other);
  }
  return [...found];
}

export function isJsonType(mediaType: string): boolean {
  return mediaType.endsWith('/json') || mediaType.endsWith('+json');
}

/** Splits a part of a path template. Texts are at the even positions, and names of parameters at the odd ones. */
export function templateParts(template: string): string[] {
  return template.split(/\{([^{}]*)\}/);
}

/** Ranks a segment of a path template. If two segments match a request, the higher rank wins. */
export function specificity(segment: string): number {
  const parts = templateParts(segment);
  return parts.length === 1 ? Number.MAX_SAFE_INTEGER : parts.filter((_, at) => at % 2 === 0).join('').length;
}

/**
 * The specificity of each segment of a template. The segment with the parameter `multiSegment` ranks below an ordinary
 * parameter.
 */
export function ranksOf(template: string, multiSegment: string | undefined): number[] {
  return template
    .split('/')
    .map(
      (segment) =>
        specificity(segment) - (multiSegment !== undefined && segment.includes(`{${multiSegment}}`) ? 0.5 : 0),
    );
}

/** Sorts templates by their ranksOf(): the first segment that differs decides, and then the longer template is first. */
export function compareRanks(a: readonly number[], b: readonly number[]): number {
  return a.map((rank, at) => (b[at] ?? rank) - rank).find(Boolean) ?? b.length - a.length;
}

/** One step of a JSON Pointer (RFC 6901). */
export function pointerStep(name: string | number): string {
  return `/${String(name).replaceAll('~', '~0').replaceAll('/', '~1')}`;
}
