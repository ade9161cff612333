// Finds values from a request or response that a template prints into `url` without escaping them. A value such as `8#`
// or `8/private?` then chooses which resource the gateway asks for.

import { isCredentialName } from '#proxy/common/primitives/text/credential-names.ts';
import { positionOf } from '#proxy/toolkit/template/errors.ts';
import type { Node, Operand, Pipeline, Tree } from '#proxy/toolkit/template/tree.ts';

const messageRoots = new Set(['req', 'requests', 'resp', 'responses', 'params', 'claims']);
/** These fields are escaped already, or can only hold characters that are harmless in a URL. */
const harmlessFields = new Set(
  'URL RawQuery RawPath EscapedPath RequestURI String Encode SentTarget TraceID Host Method StatusCode ContentLength'.split(
    ' ',
  ),
);
const wholePaths = new Set(['Path', 'NormalizedPath']);
/** These functions take a path apart, so that a single segment becomes a value. */
const splitters = /^(?:base|osBase|split|splitn|splitList)$/;
/** These functions escape their argument, return a number or a digest, or show that the author restricts the value. */
const cleaners =
  /^(?:urlquery|urlQueryEscape|urlJoin|len|int|int64|atoi|float64|add1?|sub|mul|div|mod|m(?:ax|in)|eq|ne|not|empty|b32enc|\w+sum|date\w*|(?:mustR|r)egex\w+)$/;

/** The field that a value comes from, or null for a harmless value. A whole path is passed on deliberately, slashes included. */
type Origin = { readonly field: string; readonly isWholePath: boolean } | null;

/** Where `.` comes from; `root` is the data of the template. */
type Dot = Origin | 'root';

/** Returns a warning about the first value that `url` prints unescaped, or null if there is none. */
export function unescapedUrlValue(tree: Tree): string | null {
  const { source } = tree;
  for (const { field, at } of new ValueTracker(source).valuesIn(tree.root, 'root')) {
    const { line, column } = positionOf(source, at);
    const step = `{ filter: PROXY, namespace: NAME, request: ${requestOf(source, source.split('\n')[line - 1] ?? '')} }`;
    return `line ${line}, column ${column}: \`${field}\` goes into \`url\` unescaped, so a value with \`/\`, \`?\`, \`&\` or \`#\` changes the URL; add \`| urlquery\`, or replace this filter and its Proxy in \`flow\` with the step \`${step}\``;
  }
  return null;
}

/** Follows values from the fields of messages through pipelines and variables to the actions that print them. */
class ValueTracker {
  private readonly source: string;
  /** The origin of each template variable, by its slot. */
  private readonly variables: Origin[] = [];

  constructor(source: string) {
    this.source = source;
  }

  *valuesIn(nodes: readonly Node[], dot: Dot): Generator<{ readonly field: string; readonly at: number }> {
    for (const node of nodes) {
      if (node.kind !== 'action' && !('body' in node)) continue;
      const origin = this.ofPipeline(node.pipeline, dot);
      for (const slot of node.pipeline.variables) this.variables[slot] = origin;
      if (node.kind !== 'action') {
        yield* this.valuesIn(node.body.nodes, node.kind === 'if' ? dot : origin);
        yield* this.valuesIn(node.body.otherwise, dot);
      } else if (origin?.isWholePath === false && node.pipeline.variables.length === 0 && this.isInUrl(node.at)) {
        yield { field: origin.field, at: node.at };
      }
    }
  }

  /** An action at the start of `url` is meant to print a whole URL, so a slash or a question mark must come first. */
  private isInUrl(at: number): boolean {
    return /^\s*url:.*[/?]/.test(this.source.slice(this.source.lastIndexOf('\n', at) + 1, at));
  }

  private ofPipeline({ commands }: Pipeline, dot: Dot): Origin {
    return commands.reduce<Origin>((piped, { operands }) => {
      const [first] = operands;
      const name = first?.kind === 'function' ? first.name : '';
      const origin = operands.map((one) => this.ofOperand(one, dot)).find((one) => one !== null) ?? piped;
      if (origin === null || cleaners.test(name)) return null;
      return splitters.test(name) ? { ...origin, isWholePath: false } : origin;
    }, null);
  }

  private ofOperand(operand: Operand, dot: Dot): Origin {
    if (operand.kind === 'dot') return fieldIn(dot, []);
    if (operand.kind === 'field') return fieldIn(dot, operand.names);
    if (operand.kind === 'pipeline') return this.ofPipeline(operand.pipeline, dot);
    if (operand.kind === 'chain') return fieldIn(this.ofOperand(operand.base, dot), operand.names);
    if (operand.kind !== 'variable') return null;
    return fieldIn(operand.slot === 0 ? 'root' : (this.variables[operand.slot] ?? null), operand.names);
  }
}

function fieldIn(base: Dot, names: readonly string[]): Origin {
  if (base === null || (base === 'root' && !messageRoots.has(names[0] ?? ''))) return null;
  if (base !== 'root' && names.length === 0) return base;
  const field = [base === 'root' ? '' : base.field, ...names].join('.');
  // The members of a body or a token may have any name.
  const own = /Body\.|^\.(?:claims|params)\./.test(field) ? '' : (names.at(-1) ?? '');
  return harmlessFields.has(own) ? null : { field, isWholePath: wholePaths.has(own) };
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
