// Turns an OpenAPI document into the rules that proxies apply (proxy/common/contract/api-rules.ts). Responses, callbacks
// and webhooks are never read, so their faults do not matter.

import { mediaTypeOf } from '#proxy/common/primitives/media-type.ts';
import {
  anything,
  type ApiRules,
  isJsonType,
  type OperationRules,
  type ParameterRules,
  pointerStep,
  relatedSchemas,
  type SchemaId,
} from '#proxy/common/contract/api-rules.ts';
import {
  isMapping,
  listOf,
  type Mapping,
  mappingOf,
  mappingsIn,
  memberOf,
  textOf,
} from '#proxy/common/primitives/mapping.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { quoted } from '#proxy/common/primitives/text/wording.ts';
import { ApiDocument, ConvertibleError, DocumentError } from './document.ts';
import { isMarkedMultiSegment, readTemplate } from './multi-segment.ts';
import { type SchemaOptions, SchemaTable } from './schemas.ts';

export interface ApiOptions extends SchemaOptions {
  readonly basePath?: string | undefined;
  readonly multiSegmentParameters?: readonly string[] | undefined;
}

export interface Api {
  readonly rules: ApiRules;
  readonly document: ApiDocument;
}

const methods = ['get', 'put', 'post', 'delete', 'options', 'head', 'patch', 'trace'];
/** The styles for Swagger 2's `collectionFormat`, which paths and headers have too. OpenAPI 3 lacks `tabDelimited`. */
export const delimitedStyles = { ssv: 'spaceDelimited', pipes: 'pipeDelimited', tsv: 'tabDelimited' } as const;
const delimited = Object.values(delimitedStyles);
/** By location, the default first. */
const styles = {
  path: ['simple', 'label', 'matrix', ...delimited],
  query: ['form', 'deepObject', ...delimited],
  header: ['simple', ...delimited],
  cookie: ['form'],
} as const;
const locations = ['path', 'query', 'header', 'cookie'] as const;
/** OpenAPI ignores parameters for these headers. */
const describedElsewhere: ReadonlySet<string> = new Set(['accept', 'authorization', 'content-type']);
const restrictingFields = ['security', 'parameters', 'requestBody'];
const maxPathLength = 1024;
const maxBasePaths = 32;

export function readApi(
  text: string,
  options: ApiOptions,
): Api | { readonly fault: string; readonly isConvertible?: boolean } {
  try {
    const document = new ApiDocument(text);
    return { rules: new RulesReader(document, options).read(), document };
  } catch (error) {
    if (error instanceof DocumentError)
      return { fault: error.message, isConvertible: error instanceof ConvertibleError };
    if (error instanceof RangeError) return { fault: 'the document is nested too deeply; use references' };
    // String() throws for a mapping with a member called `toString`.
    if (error instanceof TypeError)
      return { fault: `a field of the document has the wrong type (${error.message}); check it with a linter` };
    throw error;
  }
}

class RulesReader {
  private readonly document: ApiDocument;
  private readonly options: ApiOptions;
  private readonly table: SchemaTable;
  private readonly spellChecked = new Set<Mapping>();
  private readonly markedMultiSegment = new Set<ParameterRules>();
  private readonly basePaths = new Map<Mapping, string[]>();
  /** Where API keys are sent, such as `header x-key`. ConsumerAuth removes them, so they are never required parameters. */
  private readonly keyPlaces: ReadonlySet<string>;

  constructor(document: ApiDocument, options: ApiOptions) {
    this.document = document;
    this.options = options;
    this.table = new SchemaTable(document, options);
    const schemes = Object.values(mappingOf(memberOf(document.root['components'], 'securitySchemes'))).map(mappingOf);
    for (const scheme of schemes) document.used.add(scheme);
    this.keyPlaces = new Set(schemes.map((one) => `${textOf(one['in'])} ${textOf(one['name'])}`.toLowerCase()));
  }

  read(): ApiRules {
    const { document } = this;
    this.noteMisspellings(document.root, '#');
    const operations = new Map<string, OperationRules>();
    for (const [path, configured] of Object.entries(mappingOf(document.root['paths']))) {
      if (path.startsWith('x-')) continue;
      const [item, at] = document.resolve(configured ?? {}, `#/paths${pointerStep(path)}`);
      if (!path.startsWith('/') || path.length > maxPathLength)
        throw new DocumentError(
          at,
          `expected a path that begins with \`/\` and has at most ${maxPathLength} characters`,
        );
      this.noteMisspellings(item, at);
      if ('security' in item)
        document.noteUnchecked(at, 'OpenAPI ignores `security` on a path; move it into each operation');
      for (const method of methods.filter((one) => one in item)) {
        const operation = this.operation(item, at, { path, method });
        const shape = `${method} ${operation.paths.join().replace(/\{[^{}]*\}/g, '{}')} ${operation.multiSegment?.pattern}`;
        if (operations.has(shape))
          document.noteUnchecked(
            `${at}/${method}`,
            'an earlier operation has the same method and path, and its rules apply',
          );
        else operations.set(shape, operation);
      }
    }
    if (operations.size === 0)
      throw new DocumentError('#/paths', 'there is no operation, so every request would get 404; add one');
    return { version: 1, operations: [...operations.values()], schemas: this.table.finish() };
  }

  private operation(item: Mapping, itemAt: string, { path, method }: { path: string; method: string }): OperationRules {
    const { document } = this;
    const [operation, at] = document.resolve(item[method] ?? {}, `${itemAt}/${method}`);
    this.noteMisspellings(operation, at);
    const configured = [...this.parameters(item, itemAt), ...this.parameters(operation, at)];
    const marked = configured.filter((one) => this.markedMultiSegment.has(one)).map(({ name }) => name);
    const {
      template,
      multiSegment: [multiSegment, second],
    } = readTemplate(path.replace(/[?#].*/s, ''), configured, {
      named: [...marked, ...(this.options.multiSegmentParameters ?? [])],
      schemas: this.table.schemas,
    });
    if (second !== undefined)
      document.noteUnchecked(
        at,
        'several parameters of the path can hold slashes; clients must escape them in all but the first',
      );
    const parameters = [...new Map(configured.map((one) => [`${one.in} ${one.name}`, one])).values()].filter((one) => {
      const isStray = one.in === 'path' && ![path, template].some((text) => text.includes(`{${one.name}}`));
      if (isStray) document.noteUnchecked(at, 'a path parameter that is not in the path is ignored; correct its name');
      return !isStray && !(one.in === 'header' && describedElsewhere.has(one.name));
    });
    const servers = [operation, item, document.root]
      .map((one) => mappingsIn(one['servers']))
      .find(({ length }) => length > 0);
    const bases =
      this.options.basePath === undefined
        ? (servers ?? [{}]).flatMap((server) =>
            this.basePaths
              .getOrInsertComputed(document.counted(server), () => basePathsOf(server))
              .map((one) => document.counted(one)),
          )
        : [this.options.basePath];
    const paths = bases.map((base) => document.counted(base.replace(/\/$/, '') + template));
    // Each segment becomes a node in the proxies' trees.
    document.count(3 * paths.join().split('/').length);
    return {
      id: (textOf(operation['operationId']) || `${method.toUpperCase()} ${path}`).slice(0, 256),
      method: method.toUpperCase(),
      paths: [...new Set(paths)],
      ...(multiSegment !== undefined && { multiSegment: document.counted(multiSegment) }),
      parameters,
      ...(operation['requestBody'] !== undefined && { body: this.body(operation['requestBody'], `${at}/requestBody`) }),
      security: this.security(document.counted(operation['security'] ?? document.root['security'] ?? []), at),
    };
  }

  /** Unknown fields are ignored, so a typo in `security` would leave operations open without notice. */
  private noteMisspellings(holder: Mapping, at: string): void {
    if (this.spellChecked.has(holder)) return;
    this.spellChecked.add(holder);
    for (const name of Object.keys(holder)) {
      const meant = name.startsWith('x-') || restrictingFields.includes(name) ? null : nearest(name, restrictingFields);
      if (meant !== null)
        this.document.noteUnchecked(at, `the field ${quoted(name)} is ignored; did you mean \`${meant}\`?`);
    }
  }

  private parameters(holder: Mapping, holderAt: string): ParameterRules[] {
    const list = holder['parameters'] ?? [];
    if (!Array.isArray(list)) throw new DocumentError(`${holderAt}/parameters`, 'expected a list');
    return list.map((configured, index) => {
      const [parameter, at] = this.document.resolve(configured, `${holderAt}/parameters/${index}`);
      const name = textOf(parameter['name']);
      const location = locations.find((one) => one === parameter['in']);
      if (name === '' || location === undefined)
        throw new DocumentError(at, `a parameter needs \`name\`, and \`in\` with one of ${locations.join(', ')}`);
      const style = textOf(parameter['style']) || styles[location][0];
      const rules = this.document.counted({
        name: location === 'header' ? name.toLowerCase() : name,
        in: location,
        required: parameter['required'] === true && !this.keyPlaces.has(`${location} ${name}`.toLowerCase()),
        explode: (parameter['explode'] ?? style === 'form') === true,
        ...(parameter['allowEmptyValue'] === true && { allowsEmpty: true as const }),
        ...this.parameterValue(parameter, at, styles[location].some((one) => one === style) ? style : ''),
      });
      if (location === 'path' && isMarkedMultiSegment(parameter)) this.markedMultiSegment.add(rules);
      return rules;
    });
  }

  /** `style` is empty if the location has no such style. */
  private parameterValue(
    parameter: Mapping,
    at: string,
    style: string,
  ): Pick<ParameterRules, 'style' | 'schema'> & { required?: false } {
    const [content] = this.content(parameter, at);
    if (content !== undefined) return { style: isJsonType(content[0]) ? 'json' : style, schema: content[1] };
    const schema = this.table.add(parameter['schema'], `${at}/schema`);
    if (style !== '' && !this.isNested(schema, style)) return { style, schema };
    this.document.noteUnchecked(
      at,
      "OpenAPI defines no form for this parameter's style and type, so its value is not checked",
    );
    // The serialization is undefined, so the parameter cannot be found in a request, and must not be required.
    return { style, schema: anything, required: false };
  }

  private isNested(schema: SchemaId, style: string): boolean {
    const related = (id: SchemaId) =>
      relatedSchemas(this.table.schemas, id).map((one) => this.document.counted(this.table.schemas[one] ?? {}));
    const hasType = (id: SchemaId, ...types: string[]): boolean =>
      related(id).some(({ type = [] }) => type.some((one) => types.includes(one)));
    if (style === 'deepObject' && hasType(schema, 'array')) return true;
    return related(schema).some(({ items = anything, additionalProperties = anything, properties = [] }) =>
      [items, additionalProperties, ...properties.map(([, id]) => id)].some(
        (id) => id !== anything && hasType(id, 'array', 'object'),
      ),
    );
  }

  private body(configured: unknown, from: string): NonNullable<OperationRules['body']> {
    const [body, at] = this.document.resolve(configured, from);
    const content = this.content(body, at);
    return { required: body['required'] === true, content: content.length === 0 ? [['*/*', anything]] : content };
  }

  private content(holder: Mapping, holderAt: string): (readonly [string, SchemaId])[] {
    return Object.entries(mappingOf(holder['content'])).map(([configured, value]) => {
      const [{ schema }, at] = this.document.resolve(value ?? {}, `${holderAt}/content${pointerStep(configured)}`);
      const type = this.document.counted(mediaTypeOf(configured));
      if (!isJsonType(type) && schema !== undefined && memberOf(schema, 'format') !== 'binary')
        this.document.noteUnchecked(
          at,
          `content of the type ${quoted(type)} passes unchecked, because only JSON is checked`,
        );
      return [type, isJsonType(type) || type.endsWith('*') ? this.table.add(schema, `${at}/schema`) : anything];
    });
  }

  private security(configured: unknown, at: string): OperationRules['security'] {
    if (!Array.isArray(configured) || !configured.every(isMapping))
      throw new DocumentError(at, '`security` must be a list of mappings, such as `[{ apiKey: [] }]`');
    if (configured.some((schemes) => Object.keys(schemes).length === 0)) return [];
    return configured.map((schemes) =>
      Object.fromEntries(Object.entries(schemes).map(([name, scopes]) => [name, listOf(scopes).map(String)])),
    );
  }
}

/** The path of a server's URL, for each value of its variables. */
function basePathsOf({ url, variables }: Mapping): string[] {
  let urls = [textOf(url).slice(0, maxPathLength)];
  // Variables are expanded from the right, so that those in the host cannot use up `maxBasePaths`.
  for (const [placeholder, name = ''] of [...(urls[0] ?? '').matchAll(/\{([^{}]*)\}/g)].slice(0, 8).toReversed()) {
    const variable = mappingOf(memberOf(variables, name));
    const values = [...new Set([variable['default'] ?? placeholder, ...listOf(variable['enum'])])]
      .slice(0, Math.ceil(maxBasePaths / urls.length))
      .map((value) => String(value).slice(0, maxPathLength));
    urls = values.flatMap((value) => urls.map((one) => one.replace(placeholder, () => value))).slice(0, maxBasePaths);
  }
  // People also write a host without its scheme.
  const origin = /^(?:[^/]*\/\/[^/]*|[^/.:]*[.:][^/]*)?\/?/;
  return [...new Set(urls.map((one) => one.slice(0, maxPathLength).replace(origin, '/')))];
}
