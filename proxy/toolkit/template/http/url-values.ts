// Finds the values from requests and responses that a template prints into the field `url` of its output. Their `?` and `#`
// are escaped, so that an ID such as `8#` cannot cut off the rest of the URL, and so are `&` and `+` in the value of a
// parameter. Their slashes stay, because a value may be a path on purpose, and only get a warning.

import { isCredentialName } from '#proxy/common/primitives/text/credential-names.ts';
import { positionOf } from '../errors.ts';
import type { Escapes } from '../template.ts';
import type { Command, Node, Operand, Pipeline, Tree } from '../tree.ts';

const untrustedRoots = new Set(['req', 'requests', 'resp', 'responses', 'params', 'claims', 'data', 'operation']);
/** These fields are escaped already, or can only hold characters that are harmless in a URL. */
const harmlessFields = new Set(
  'URL RawQuery RawPath EscapedPath RequestURI String Encode SentTarget TraceID Host Method StatusCode ContentLength'.split(
    ' ',
  ),
);
const decodedPaths = new Set(['Path', 'NormalizedPath']);
/** These functions take a path apart, so that a single segment becomes a value. */
const splitters = /^(?:base|osBase|split|splitn|splitList)$/;
/** These functions write a space as `+`. */
const queryEscapers = /^(?:urlquery|urlQueryEscape)$/;
/** These functions escape their argument, or return a number or a digest. */
const cleaners =
  /^(?:urlJoin|len|int|int64|atoi|float64|add1?|sub|mul|div|mod|m(?:ax|in)|eq|ne|not|empty|b32enc|\w+sum|date\w*)$/;
/** These functions copy their constant arguments into the result. */
const printers = /^(?:printf?|join|replace|(?:mustR|r)egexReplaceAll\w*|default|ternary)$/;
/** Template functions that keep the `?`, `&` and `=` of their argument. An empty name means no function. */
const keepsUrlText = /^(?:|printf?|s?quote|toJson|toString|trim\w*|lower|upper)$/;
const regexFunctions = /^(?:mustR|r)egex/;

/** Also matches the backslash of `\x23`, which YAML would turn into `#` inside double quotes. */
const endsPath = /[?#]|\\(?=(?:x|u00|U000000)(?:23|3f))/gi;
const endsParameter = /[&#]|\\(?=(?:x|u00|U000000)(?:23|26))/gi;
/** Servers read a `+` in a query as a space. */
const changesParameter = new RegExp(String.raw`${endsParameter.source}|\+|\\(?=(?:x|u00|U000000)2b)`, 'gi');
/** The URL ends in the value of a parameter. After an action, it may not, because that action may print `&`. */
const inParameterValue = /[?&][^?&=]*=(?:[^&]*[^&\0])?$/;

/** Templates of `define` may call each other without end. */
const maxFollowedCalls = 200;

type Call = Extract<Node, { kind: 'template' }>;
/** Null for a harmless value. */
type Origin = {
  readonly field: string;
  /**
   * A `path` is the decoded path of a request. In a `chosen` value, the template's author has decided about slashes. An
   * `escaped` value is harmless.
   */
  readonly form: 'value' | 'path' | 'chosen' | 'escaped';
  /** The template has put `+` into the value, as in `replace " " "+"`, so that sign stands for a space. */
  readonly hasOwnPlus?: boolean;
  /** Set if the template has joined values with constant parts of a URL, as in `printf "/users/%s" .id`. */
  readonly parts?: readonly (Command | Operand)[];
  /** Set if the template has joined values with constant parts of a query, as in `printf "q=%s&n=1" .q`. */
  readonly joined?: readonly JoinedValue[] | undefined;
} | null;

interface JoinedValue {
  readonly input: Command | Operand;
  /** What `print` or `printf` has written before this value. `\0` stands for each earlier value. */
  readonly before: string;
  readonly hasOwnPlus: boolean;
}

/** An operand of a command, or the result of the previous command. */
interface Argument {
  readonly input: Command | Operand;
  readonly origin: Origin;
}

const escaped: Origin = { field: '', form: 'escaped', hasOwnPlus: true };

/** Where `.` comes from; `root` is the data of the template. */
type Dot = Origin | 'root';

interface PrintedValue {
  readonly origin: NonNullable<Origin>;
  readonly action: Pipeline;
  readonly at: number;
  /** The URL up to the value, with `\0` for each earlier action. */
  readonly before: string;
  /** The template continues the path after the value. */
  readonly isFollowed: boolean;
}

export function urlEscapes(tree: Tree): Escapes {
  const escapes = new Map<Command | Operand, (text: string) => string>();
  const add = (part: Command | Operand, outer: Escape): void => {
    const inner = escapes.get(part);
    escapes.set(part, inner === undefined ? outer : (text) => outer(inner(text)));
  };
  for (const { origin, action, before, isFollowed } of new ValueTracker(tree).valuesIn(tree.root, 'root', '')) {
    const { parts, joined, hasOwnPlus = false } = origin;
    const last = action.commands.at(-1);
    if (last === undefined) continue;
    for (const part of parts ?? []) add(part, pathEscape);
    for (const value of joined ?? []) add(value.input, queryEscape(before + value.before, value.hasOwnPlus));
    if (before.includes('?')) {
      // The template's own `&` separates parameters, unless the joined text is one value, as in `?filter={{ … }}`.
      const isOneValue = joined === undefined || (parts === undefined && before.endsWith('='));
      add(last, queryEscape(isOneValue ? before : '', hasOwnPlus));
    } else if (parts !== undefined) {
      continue;
    } else if (isFollowed || before.endsWith('/') || origin.form === 'path') {
      add(last, pathEscape);
    } else if (before !== '') {
      // A link to the next page, as in `/api{{ .next }}`, brings its own query. So does a value that is the whole URL.
      add(last, (text) => (/^[/?]/.test(text) ? text : pathEscape(text)));
    }
  }
  return escapes;
}

type Escape = (text: string) => string;

function pathEscape(text: string): string {
  return text.replace(endsPath, encodeURIComponent);
}

/** Returns the function that escapes a value in a query. `before` is the text of the URL that precedes the value. */
function queryEscape(before: string, hasOwnPlus: boolean): Escape {
  const special = hasOwnPlus ? endsParameter : changesParameter;
  const isInValue = inParameterValue.test(before);
  const startsValue = /[?&].*=$/s.test(before);
  // After a value, as in `?limit=10{{ $more }}`, text that starts with `&` adds parameters on purpose.
  return (text) =>
    text.replace(startsValue || (isInValue && !text.startsWith('&')) ? special : /#/g, encodeURIComponent);
}

/** Returns a warning about the first value that can add segments to the path, or null if there is none. */
export function unescapedUrlValue(tree: Tree): string | null {
  const { source } = tree;
  for (const { origin, before, at } of new ValueTracker(tree).valuesIn(tree.root, 'root', '')) {
    if (origin.form !== 'value' || !before.includes('/') || before.includes('?')) continue;
    const { line, column } = positionOf(source, at);
    const step = `{ filter: PROXY, namespace: NAME, request: ${requestOf(source, source.split('\n')[line - 1] ?? '')} }`;
    return `line ${line}, column ${column}: \`${origin.field}\` goes into \`url\` unescaped, so a value with \`/\` adds segments to the path; add \`| urlquery\`, or replace this filter and its Proxy in \`flow\` with the step \`${step}\``;
  }
  return null;
}

/** Follows values from the fields of messages through pipelines and variables to the actions that print them. */
class ValueTracker {
  /** The origin of each template variable, by its slot. */
  private variables: Origin[] = [];
  /** Where `$` comes from. In a `define`, that is the argument of the call. */
  private dollar: Dot = 'root';
  private callsLeft = maxFollowedCalls;
  private readonly defined: Tree['defined'];

  constructor({ defined }: Tree) {
    this.defined = defined;
  }

  /** `printed` is the constant text that precedes `nodes`. Returns it with the text of `nodes`. */
  *valuesIn(nodes: readonly Node[], dot: Dot, start: string, following?: Node): Generator<PrintedValue, string> {
    let printed = start;
    for (const [index, node] of nodes.entries()) {
      if (node.kind === 'text') printed = lastField(printed + node.text);
      const next = nodes[index + 1] ?? following;
      if (node.kind === 'template') printed = yield* this.valuesInCall(node, dot, printed, next);
      if (node.kind !== 'action' && !('body' in node)) continue;
      const { pipeline: action, at } = node;
      const origin = this.ofPipeline(action, dot);
      for (const slot of action.variables) this.variables[slot] = origin;
      if (node.kind !== 'action') {
        const body = yield* this.valuesIn(node.body.nodes, node.kind === 'if' ? dot : origin, printed, next);
        const otherwise = yield* this.valuesIn(node.body.otherwise, dot, printed, next);
        // A query that only one branch begins may be absent, and then the next value is in the path.
        printed = urlIn(body)?.includes('?') === true && urlIn(otherwise)?.includes('?') === false ? otherwise : body;
      } else if (action.variables.length === 0) {
        const before = urlIn(printed);
        const isFollowed = next?.kind === 'text' && /^[^\s"'&,}]/.test(next.text);
        if (origin !== null && origin.form !== 'escaped' && before !== undefined)
          yield { origin, action, at, before, isFollowed };
        printed += '\0';
      }
    }
    return printed;
  }

  private *valuesInCall(
    { name, pipeline }: Call,
    dot: Dot,
    start: string,
    following?: Node,
  ): Generator<PrintedValue, string> {
    if (this.callsLeft-- <= 0) return start;
    const { variables, dollar } = this;
    const argument = pipeline && this.ofArgument(pipeline, dot);
    [this.variables, this.dollar] = [[], argument];
    const printed = yield* this.valuesIn(this.defined.get(name) ?? [], argument, start, following);
    [this.variables, this.dollar] = [variables, dollar];
    return printed;
  }

  /** Like ofPipeline(), but `.` and `$` may hand all data of the template on. */
  private ofArgument(pipeline: Pipeline, dot: Dot): Dot {
    const [only, ...others] = pipeline.commands.flatMap(({ operands }) => operands);
    if (others.length === 0 && only?.kind === 'dot') return dot;
    const isDollar = others.length === 0 && only?.kind === 'variable' && only.slot === 0 && only.names.length === 0;
    return isDollar ? this.dollar : this.ofPipeline(pipeline, dot);
  }

  private ofPipeline({ commands }: Pipeline, dot: Dot): Origin {
    return commands.reduce<Origin>((piped, { operands }, index) => {
      const [first] = operands;
      const name = first?.kind === 'function' ? first.name : '';
      const previous = commands[index - 1];
      const given: Argument[] = operands.map((input) => ({ input, origin: this.ofOperand(input, dot) }));
      if (previous !== undefined) given.push({ input: previous, origin: piped });
      const all = given.flatMap(({ input, origin }) => (origin === null ? [] : [{ input, origin }]));
      if (queryEscapers.test(name)) return escaped;
      if (cleaners.test(name)) return null;
      const hasOwnPlus = all.some((one) => one.origin.hasOwnPlus) || printsConstant(name, operands, /\+/);
      const inputs = all.filter((one) => one.origin.form !== 'escaped');
      if (inputs[0] === undefined) return hasOwnPlus ? escaped : null;
      const origin = { ...inputs[0].origin, hasOwnPlus, joined: joinedValues(name, given) };
      if (splitters.test(name)) return origin.form === 'path' ? { ...origin, form: 'value' } : origin;
      const form = regexFunctions.test(name) && origin.form === 'value' ? 'chosen' : origin.form;
      return printsUrlText(name, operands)
        ? { ...origin, form, parts: inputs.flatMap((one) => one.origin.parts ?? one.input) }
        : { ...origin, form };
    }, null);
  }

  private ofOperand(operand: Operand, dot: Dot): Origin {
    if (operand.kind === 'dot') return fieldIn(dot, []);
    if (operand.kind === 'field') return fieldIn(dot, operand.names);
    if (operand.kind === 'pipeline') return this.ofPipeline(operand.pipeline, dot);
    if (operand.kind === 'chain') return fieldIn(this.ofOperand(operand.base, dot), operand.names);
    if (operand.kind !== 'variable') return null;
    return fieldIn(operand.slot === 0 ? this.dollar : (this.variables[operand.slot] ?? null), operand.names);
  }
}

/**
 * Finds the values that a template command puts into a query, such as `.q` in `printf "q=%s&n=1" .q`. Returns undefined
 * if the command builds no query. `given` has the function `name`, and then its arguments.
 */
function joinedValues(name: string, given: readonly Argument[]): readonly JoinedValue[] | undefined {
  if (!keepsUrlText.test(name)) return undefined;
  if (!/^printf?$/.test(name)) return given.find(({ origin }) => origin?.joined !== undefined)?.origin?.joined;
  const pieces = name === 'print' ? given.slice(1) : piecesOfFormat(given.slice(1));
  const joined: JoinedValue[] = [];
  let before = '';
  for (const piece of pieces) {
    const { input, origin } = typeof piece === 'string' ? { input: null, origin: null } : piece;
    if (input !== null && origin !== null && origin.form !== 'escaped') {
      const values = origin.joined ?? [{ input, before: '', hasOwnPlus: origin.hasOwnPlus === true }];
      joined.push(...values.map((value) => ({ ...value, before: before + value.before })));
    }
    before += typeof piece === 'string' ? piece : (constantText(piece) ?? '\0');
  }
  return /[?&=]/.test(before) || given.some(({ origin }) => origin?.joined !== undefined) ? joined : undefined;
}

/** The texts and arguments that `printf` prints, in order. An argument that is not printed as text counts as `\0`. */
function piecesOfFormat([format, ...values]: readonly Argument[]): (string | Argument)[] {
  let next = 0;
  return ((format && constantText(format)) ?? '').split(/(%[^a-z%]*[a-z%])/i).map((piece, index) => {
    if (index % 2 === 0 || piece === '%%') return piece;
    next = Number(/\[(\d+)\]/.exec(piece)?.[1] ?? next + 1);
    return (/^%[^.]*[svq]$/.test(piece) ? values[next - 1] : undefined) ?? '\0';
  });
}

function constantText({ input }: Argument): string | undefined {
  return 'kind' in input && input.kind === 'constant' ? String(input.value) : undefined;
}

/** Whether the result of a function contains a path or a query that the template has written. */
function printsUrlText(name: string, operands: readonly Operand[]): boolean {
  return name !== 'join' && printsConstant(name, operands, /^printf?$/.test(name) ? /[/?]/ : /\?/);
}

function printsConstant(name: string, operands: readonly Operand[], pattern: RegExp): boolean {
  if (!printers.test(name)) return false;
  // The first argument of a replacement is the text to find.
  const printed = operands.slice(/replace/i.test(name) ? 2 : 1);
  return printed.some((one) => one.kind === 'constant' && pattern.test(String(one.value)));
}

function fieldIn(base: Dot, names: readonly string[]): Origin {
  if (base === null || (base === 'root' && !untrustedRoots.has(names[0] ?? ''))) return null;
  if (base !== 'root' && (names.length === 0 || base.form === 'escaped')) return base;
  const field = [base === 'root' ? '' : base.field, ...names].join('.');
  if (field.startsWith('.data')) return field.startsWith('.data.PIPELINE') ? null : { field, form: 'chosen' };
  // The members of a body or a token may have any name.
  const own = /Body\.|^\.(?:claims|params)\./.test(field) ? '' : (names.at(-1) ?? '');
  return harmlessFields.has(own) ? null : { field, form: decodedPaths.has(own) ? 'path' : 'value' };
}

/** The last field at the top level of the YAML, with its indentation. A `url` inside `body` is not such a field. */
function lastField(yaml: string): string {
  const [, indent] = /^( *)[^\s#]/m.exec(yaml) ?? [];
  return indent === undefined ? yaml : (yaml.split(new RegExp(`^(?=${indent}[^\\s#])`, 'm')).at(-1) ?? '');
}

/** The beginning of the URL, if `field` ends inside the value of `url`. The output may also be one map in braces. */
function urlIn(field: string): string | undefined {
  return /^\s*(?:\{(?:[^{}]*,)?\s*)?["']?url["']?:\s*(?:[|>][-+]?\s+)?["']?([^\s"']*)$/.exec(field)?.[1];
}

/** The `request` of a step that asks for the URL in this line of the template. */
function requestOf(source: string, line: string): string {
  const url = line
    .replace(/^\s*url:\s*(["']?)(.*)\1\s*$/, '$2')
    .replace(/^https?:\/\/[^/?]*/, '')
    .replace(/ *\| *(?:urlquery|urlQueryEscape)/g, '');
  const [path = '', ...pairs] = url.split(/[?&]/);
  const query = pairs.map((pair) => {
    const [name = '', value = ''] = pair.split(/=(.*)/);
    return `${name}: ${quoted(isCredentialName(name) && !value.includes('{{') ? '...' : value)}`;
  });
  const [, method] = /^\s*method: *["']?(\w+)/m.exec(source) ?? [];
  const fields = [
    ...(method === undefined ? [] : [`method: ${method.toUpperCase()}`]),
    `path: ${quoted(path || '/')}`,
    ...(query.length === 0 ? [] : [`query: { ${query.join(', ')} }`]),
  ];
  return `{ ${fields.join(', ')} }`;
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}
