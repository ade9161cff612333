// Compiles the templates of a step, so that no value can leave its place: a segment of the path, a parameter of the
// query or form, a header, or one value of the JSON body. The operator compiles them too, to report mistakes. Nothing here
// does I/O.

import { stepLimits, type StepLoop, type StepRequest } from '#proxy/common/contract/units/flow.ts';
import { isMapping, listOf } from '#proxy/common/primitives/mapping.ts';
import { escapeUrl } from '#proxy/common/primitives/paths/request-path.ts';
import { controlCharacter } from '#proxy/toolkit/fields/header-schema.ts';
import { bytesOfText } from '#proxy/toolkit/template/bytes.ts';
import { FieldFault, TemplateError, TypeFault } from '#proxy/toolkit/template/errors.ts';
import { jsonString, toJson } from '#proxy/toolkit/template/formats/json.ts';
import { percentEncoded } from '#proxy/toolkit/template/functions/builtin.ts';
import { maxDepth, spendText } from '#proxy/toolkit/template/limits.ts';
import {
  compileText,
  compileValue,
  type Convert,
  functionOf,
  isCollection,
  parseStrict,
  scalarText,
  soleAction,
  ValueFault,
} from '#proxy/toolkit/template/strict.ts';
import type { Node, Tree } from '#proxy/toolkit/template/tree.ts';
import { fieldsOf, type FieldUse } from '#proxy/toolkit/template/uses.ts';

/** A field of a step has a mistake, or cannot use the data of a request. */
export class StepFieldError extends Error {
  /** Such as `request.body.amount`. */
  readonly field: string;
  /** A value that the client should send is missing, or does not fit its place. */
  readonly blamesClient: boolean;

  constructor(field: string, reason: string, { cause, blamesClient = false }: ErrorOptions & Blame = {}) {
    super(reason, { cause });
    this.field = field;
    this.blamesClient = blamesClient;
  }
}

interface Blame {
  readonly blamesClient?: boolean;
}

/** What the templates have printed for one call. */
export interface PrintedRequest {
  readonly target: string;
  /** The values have one character per byte. */
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly body: Buffer | null;
  readonly size: number;
}

/** A template reads the response of an earlier node. */
export interface ResponseRead {
  readonly field: string;
  /** The namespace of the response. Undefined if it is only known at run time, as with `index .responses "NAME"`. */
  readonly source: string | undefined;
}

type Print<T = string> = (data: unknown) => T;

export class RequestTemplate {
  /** The syntax tree of each template, by the path of its field. */
  readonly trees = new Map<string, Tree>();
  readonly responseReads: ResponseRead[] = [];
  /** The items of `each`, or null for a step without a loop. Throws StepFieldError. */
  readonly items: Print<readonly unknown[]> | null;
  /** The value of `if`, or null for a step without a condition. Throws StepFieldError. */
  readonly condition: Print<boolean> | null;
  /** The names of the data that come from the client. */
  private readonly clientData = new Set(['req', 'params']);
  private readonly path: Print;
  private readonly query: Print;
  private readonly headers: readonly (readonly [name: string, value: Print])[];
  private readonly body: Print | null;

  /** Throws StepFieldError for the first mistake. */
  constructor(
    { path, query = {}, headers = {}, body, form }: StepRequest,
    each: StepLoop | undefined,
    condition?: string,
  ) {
    this.condition = condition === undefined ? null : this.compileExpression('if', condition, asBoolean);
    this.items = each === undefined ? null : this.compileList(each);
    this.path = this.compile('request.path', path, compilePath);
    this.query = this.compileParameters('request.query', query);
    this.headers = Object.entries(headers).flatMap(([name, source]) => {
      if (typeof source !== 'string') return [];
      const check = headerCheck(name, source.trim());
      return [[name, this.compile(`request.headers.${name}`, source, (tree) => compileText(tree, check))] as const];
    });
    if (form !== undefined) this.body = this.compileParameters('request.form', form);
    else this.body = body === undefined ? null : this.compileJson('request.body', body, 0);
  }

  /** Throws StepFieldError. The caller has begun a run of the template engine. */
  print(data: unknown): PrintedRequest {
    const path = this.path(data);
    const query = this.query(data);
    const target = query === '' ? path : `${path}?${query}`;
    const headers = this.headers.map(([name, value]) => [name, headerBytes(value(data))] as const);
    const size = headers.reduce((sum, [, value]) => sum + value.length, target.length);
    if (size > stepLimits.headBytes) {
      const blamesClient = [...this.trees.values()].some((tree) => this.readsClient(tree));
      throw new StepFieldError('request', `path, query and headers exceed ${stepLimits.headBytes} bytes`, {
        blamesClient,
      });
    }
    const body = this.body === null ? null : Buffer.from(this.body(data));
    return { target, headers, body, size: size + (body?.length ?? 0) };
  }

  /** Adds the field to the errors of compiling and of printing. */
  private compile<T>(field: string, source: string, compile: (tree: Tree) => Print<T>): Print<T> {
    let tree: Tree;
    let print: Print<T>;
    try {
      tree = parseStrict(source);
      this.trees.set(field, tree);
      for (const { names } of fieldsOf(tree))
        if (names[0] === 'responses') this.responseReads.push({ field, source: names[1] });
      print = compile(tree);
    } catch (error) {
      throw error instanceof TemplateError ? new StepFieldError(field, error.message, { cause: error.cause }) : error;
    }
    return (data) => {
      try {
        return print(data);
      } catch (error) {
        if (!(error instanceof TemplateError)) throw error;
        throw new StepFieldError(field, error.message, { cause: error.cause, blamesClient: this.blames(tree, error) });
      }
    };
  }

  /** Whether the client has caused the error. A missing group of `.params` is a mistake of the route instead. */
  private blames(tree: Tree, { cause, offset }: TemplateError): boolean {
    const fields = fieldsAround(tree, offset);
    if (cause instanceof ValueFault && !cause.isMissing)
      return fields.some(({ names }) => this.clientData.has(names[0] ?? ''));
    if (!(cause instanceof ValueFault || cause instanceof FieldFault || cause instanceof TypeFault)) return false;
    const chosen = cause instanceof TypeFault ? typedByClient : sentByClient;
    const isSent = ({ names }: FieldUse): boolean =>
      names[0] === 'item' ? this.clientData.has('item') : chosen.test(names.join('.'));
    return fields.length > 0 && fields.every(isSent);
  }

  private readsClient(tree: Tree): boolean {
    return fieldsOf(tree).some(({ names: [first = ''], fromRoot }) => fromRoot && this.clientData.has(first));
  }

  private compileExpression<T>(
    field: keyof typeof examples,
    expression: string,
    convert: Convert<unknown, T>,
  ): Print<T> {
    const mistake = `expected one expression without braces, such as \`${examples[field]}\``;
    if (expression.trimStart().startsWith('{{')) throw new StepFieldError(field, mistake);
    return this.compile(field, `{{${expression}}}`, (tree) => {
      const action = soleAction(tree);
      if (action === null) throw new StepFieldError(field, mistake);
      if (field === 'each.in' && this.readsClient(tree)) this.clientData.add('item');
      return compileValue(tree, action, convert);
    });
  }

  private compileList({ in: expression, limit }: StepLoop): Print<readonly unknown[]> {
    return this.compileExpression('each.in', expression, (list, name): readonly unknown[] => {
      if (!Array.isArray(list)) throw new ValueFault(`${name} is not a list`);
      if (list.length > limit) throw new ValueFault(`${name} has ${list.length} items, but \`limit\` is ${limit}`);
      return list;
    });
  }

  /** Prints `a=1&b=2`. The parameters with a `valueFrom` are left out, because they are only added when a call is sent. */
  private compileParameters(field: string, parameters: NonNullable<StepRequest['query']>): Print {
    const pairs = Object.entries(parameters).flatMap(([name, value]) => {
      const compile = (tree: Tree): Print => compileParameter(`&${escapeComponent(name)}=`, tree);
      if (typeof value === 'string') return this.compile(`${field}.${name}`, value, compile);
      return Array.isArray(value)
        ? value.map((item, index) => this.compile(`${field}.${name}[${index}]`, item, compile))
        : [];
    });
    return (data) => {
      let text = '';
      for (const print of pairs) text += print(data);
      return text.slice(1);
    };
  }

  private compileJson(field: string, value: unknown, depth: number): Print {
    if (depth > maxDepth) throw new StepFieldError(field, `the body is nested more than ${maxDepth} levels deep`);
    if (typeof value === 'string' && value.includes('{{')) return this.compile(field, value, compileJsonValue);
    if (Array.isArray(value)) {
      const items = value.map((item, index) => this.compileJson(`${field}[${index}]`, item, depth + 1));
      return (data) => `[${items.map((item) => item(data)).join(',')}]`;
    }
    if (!isMapping(value)) {
      const text = JSON.stringify(value);
      return () => text;
    }
    const members = Object.entries(value).map(([name, member]): Print => {
      if (name.includes('{{')) {
        const reason = 'the name of a member is no template; build the object with `dict`, as in `{{ dict .key 1 }}`';
        throw new StepFieldError(field, reason);
      }
      const start = `${JSON.stringify(name)}:`;
      const print = this.compileJson(`${field}.${name}`, member, depth + 1);
      return (data) => start + print(data);
    });
    return (data) => `{${members.map((member) => member(data)).join(',')}}`;
  }
}

const asPrinted = (text: string): string => text;

const examples = { if: 'eq .responses.order.JSONBody.state "open"', 'each.in': '.responses.order.JSONBody.lines' };

/** The text `false` and the number 0 of a body would count as true in a template's own `if`. */
function asBoolean(value: unknown, name: string): boolean {
  if (typeof value === 'boolean') return value;
  throw new ValueFault(`${name} is neither true nor false; compare it with \`eq\`, or test it with \`empty\``);
}

const sentByClient = /^(?:req|requests\.DEFAULT)\.(?:JSONBody|YAMLBody|Header|FormValue|URL\.Query)\b/;
/** Headers and parameters are always text, so a wrong type there is a mistake of the template. */
const typedByClient = /^(?:req|requests\.DEFAULT)\.(?:JSONBody|YAMLBody)\b/;

/**
 * The fields from which the value at `offset` may come: the field at that offset, or else those of its action. Inside
 * `with` or `range`, the origin is unknown, so all fields of the template count.
 */
function fieldsAround(tree: Tree, offset: number): FieldUse[] {
  const all = fieldsOf(tree).filter(({ fromRoot }) => fromRoot);
  const [start, end] = [tree.source.lastIndexOf('{{', offset), tree.source.indexOf('}}', offset)];
  const nearby = [all.filter(({ at }) => at === offset), all.filter(({ at }) => at > start && at < end)];
  return nearby.find(({ length }) => length > 0) ?? all;
}

// ── path, query and form ──

function compilePath(tree: Tree): Print {
  const [first] = tree.root;
  if (first?.kind !== 'text' || !first.text.startsWith('/')) {
    const reason = 'the path must start with `/`; the scheme and host are those of the pool';
    throw new TemplateError(reason, tree.source, 0);
  }
  const escaped = (nodes: readonly Node[]): Node[] =>
    nodes.map((node) => {
      if ('body' in node)
        return { ...node, body: { nodes: escaped(node.body.nodes), otherwise: escaped(node.body.otherwise) } };
      return node.kind === 'text' ? { ...node, text: literalPath(node, tree.source) } : node;
    });
  const defined = new Map(Array.from(tree.defined, ([name, nodes]) => [name, escaped(nodes)]));
  return compileText({ ...tree, root: escaped(tree.root), defined }, escapeSegment);
}

const pathMistakes: Readonly<Record<string, string>> = {
  '?': 'the path cannot have a `?`; put the parameters into `query`',
  '#': 'the path cannot have a `#`; write `%23`',
  '%': 'the path has an incomplete escape; write `%25` for a percent sign',
};

function literalPath({ text, at }: Extract<Node, { kind: 'text' }>, source: string): string {
  const found = /[?#]|%(?![\da-f]{2})/i.exec(text);
  if (found !== null) throw new TemplateError(pathMistakes[found[0]] ?? '', source, at + found.index);
  return escapeUrl(text);
}

/** Many servers decode a path before they split it, and some ignore what follows a `;`, so escaping is not enough. */
function escapeSegment(text: string, name: string): string {
  if (text === '') throw new ValueFault(`${name} is empty, which would change the path`);
  if (/[/\\]/.test(text)) throw new ValueFault(`${name} has a slash or backslash, which would change the path`);
  if (/^\.{0,2}(?:;|$)/.test(text)) throw new ValueFault(`${name} is a dot segment, which would change the path`);
  return escapeComponent(text);
}

const buildsList =
  /^(?:must)?(?:list|tuple|concat|compact|uniq|without|append|push|prepend|rest|initial|reverse|slice|splitList|regexSplit|regexFindAll|toStrings|sortAlpha|keys|values|pluck)$/i;

/** `start` is `&name=`. A client that sends a list instead of one ID must not repeat the name, unless the template says so. */
function compileParameter(start: string, tree: Tree): Print {
  const action = soleAction(tree);
  if (action === null || !buildsList.test(functionOf(action.commands.at(-1)))) {
    const print = compileText(tree, asPrinted);
    return (data) => start + escapeComponent(print(data));
  }
  return compileValue(tree, action, (list, name) => {
    const pairs = listOf(list).map((item) => {
      const pair = start + escapeComponent(scalarText(item, `an item of ${name}`));
      spendText(pair.length);
      return pair;
    });
    return pairs.join('');
  });
}

export function escapeComponent(text: string): string {
  return /^[\w.~-]*$/.test(text) ? text : percentEncoded(text, /[\w.~-]/, '%20');
}

// ── headers ──

/** Characters that would end a value within these headers. */
const delimiters: Readonly<Record<string, RegExp>> = { cookie: /[;,"\s]/, host: /[^\w.:[\]-]/ };

/** Servers remove spaces around a header's value (RFC 9110 5.5), which would turn the name `admin ` into `admin`. */
function headerCheck(header: string, template: string): Convert<string, string> {
  const lower = header.toLowerCase();
  const delimiter = Object.hasOwn(delimiters, lower) ? delimiters[lower] : undefined;
  return (text, name) => {
    if (controlCharacter.test(text)) throw new ValueFault(`${name} has a line break or another control character`);
    if (delimiter?.test(text) === true) throw new ValueFault(`${name} has a character that ends a value of ${header}`);
    if ((template.startsWith('{{') && isBlank(text[0])) || (template.endsWith('}}') && isBlank(text.at(-1))))
      throw new ValueFault(`${name} starts or ends with a space, which a server would remove; add \`| trim\``);
    return text;
  };
}

function isBlank(char: string | undefined): boolean {
  return char === ' ' || char === '\t' || char === '\n' || char === '\r';
}

/** String.trim() would also remove characters such as U+00A0, which belong to the value. */
function headerBytes(text: string): string {
  let [start, end] = [0, text.length];
  while (isBlank(text[start])) start++;
  while (end > start && isBlank(text[end - 1])) end--;
  const trimmed = text.slice(start, end);
  return /^[ -~]*$/.test(trimmed) ? trimmed : bytesOfText(trimmed).toString('latin1');
}

// ── body ──

const rawJson = { escapesHtml: false, indent: '' };
const printsJson = /^(?:to|mustTo)(?:Pretty|Raw)?Json$/;
const buildsCollection = /^(?:dict|list|pick|omit)$/;

/** A client that sends `{"$ne": null}` instead of an ID must not reach the server with it, unless the template says so. */
function compileJsonValue(tree: Tree): Print {
  const action = soleAction(tree);
  if (action === null) {
    const print = compileText(tree, asPrinted);
    return (data) => jsonString(print(data), false);
  }
  const called = functionOf(action.commands.at(-1));
  if (printsJson.test(called)) {
    return compileValue(tree, action, (json, name) => {
      if (typeof json !== 'string' || json === '') throw new ValueFault(`${name} is not JSON`, true);
      return json;
    });
  }
  const mayBeCollection = buildsCollection.test(called);
  return compileValue(tree, action, (value, name) => {
    if (!mayBeCollection && isCollection(value))
      throw new ValueFault(`${name} is a list or an object; add \`| toJson\` to send it as one`);
    return toJson(value, rawJson);
  });
}
