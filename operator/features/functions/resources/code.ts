// Checks the code of an inline function without running it: its syntax, whether Node.js can run its TypeScript by removing
// the types, its default export, and its imports. Runners report everything else when they load the code.

import { isBuiltin } from 'node:module';
import { createContext, Script, type Context } from 'node:vm';
import { parse } from '@babel/parser';
import { LRUCache } from 'lru-cache';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';

/** Returns the first problem, starting with its line and column, or ``. */
export function codeFault(code: string): string {
  const key = shortDigest(code);
  let fault = known.get(key);
  if (fault === undefined) {
    // In the bundle, the first call loads the parser, which the timeout must not interrupt.
    parse('');
    fault = withinTime(() => faultOf(code));
    known.set(key, fault);
  }
  return fault;
}

/** The webhook, compile and the leader all check the same code. */
const known = new LRUCache<string, string>({ max: 10_000 });

const call = new Script('check()');
let context: Context | undefined;
const maxMs = 1000;

/** TypeScript is parsed with backtracking, so some nested code takes exponential time. Such code is left to the runner. */
function withinTime(check: () => string): string {
  context ??= createContext();
  context['check'] = check;
  try {
    return String(call.runInContext(context, { timeout: maxMs }));
  } catch (error) {
    if ((error as { code?: unknown }).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return '';
    throw error;
  }
}

interface Position {
  readonly line: number;
  /** Zero-based. */
  readonly column: number;
}

type Program = ReturnType<typeof parse>['program'];

function faultOf(code: string): string {
  try {
    const { program } = parse(code, { sourceType: 'module', plugins: ['typescript'], attachComment: false });
    return unsupported(program) || exportProblem(program, code);
  } catch (error) {
    if (error instanceof RangeError) return 'the code is nested too deeply; simplify it';
    if (!(error instanceof SyntaxError) || !('loc' in error)) throw error;
    // The parser gives each of its errors a position.
    const position = error.loc as Position;
    if (isJsx(code)) return at(position, 'JSX is not supported; compile it first, or use `source.file`');
    const reason = error.message
      .replace(/\.? \(\d+:\d+\)$/, '')
      .replace(/^This experimental syntax.*/s, 'Unsupported syntax');
    return at(position, reason.slice(0, 200));
  }
}

function isJsx(code: string): boolean {
  try {
    parse(code, { sourceType: 'module', plugins: ['typescript', 'jsx'], attachComment: false });
    return true;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof RangeError) return false;
    throw error;
  }
}

const usualForm = "`export default async (request, context) => new Response('hi')`";

/** How other platforms register a handler. */
const otherForms: readonly (readonly [RegExp, string])[] = [
  [/\b(?:module\.exports|exports\.\w+)\s*=/, 'CommonJS is not supported, so '],
  [/\b(?:Deno\.serve|Bun\.serve|createServer|\.listen)\(/, 'a function does not start a server, so '],
  [/\baddEventListener\(\s*['"]fetch/, 'there is no `fetch` event, so '],
];

/** A handler for Node's `http` or Express, as in `(req, res) => res.end()`, would load and then fail on every call. */
const writesResponse = /\b(res|response)\.(?:end|send|write|writeHead|setHeader|status|json)\(/g;

function exportProblem(program: Program, code: string): string {
  if (!hasDefaultExport(program)) {
    const why = otherForms.find(([form]) => form.test(code))?.[1] ?? '';
    return `the code has no default export; ${why}write ${usualForm}`;
  }
  const handler = program.body.find((statement) => statement.type === 'ExportDefaultDeclaration')?.declaration;
  if (handler?.loc === undefined || handler.loc === null) return '';
  if (handler.type === 'ClassDeclaration') {
    return at(handler.loc.start, `the default export is a class; export an instance of it, or write ${usualForm}`);
  }
  const second = 'params' in handler ? handler.params[1] : undefined;
  const name = second?.type === 'Identifier' ? second.name : '';
  if (![...code.matchAll(writesResponse)].some(([, receiver]) => receiver === name)) return '';
  return at(
    handler.loc.start,
    `handlers in the style of Node.js, which write to \`${name}\`, are not supported; return a Response, as in ${usualForm}`,
  );
}

function at({ line, column }: Position, problem: string): string {
  return `line ${line}, column ${column + 1}: ${problem}`;
}

function hasDefaultExport({ body }: Program): boolean {
  return body.some(
    (statement) =>
      statement.type === 'ExportDefaultDeclaration' ||
      (statement.type === 'ExportNamedDeclaration' &&
        statement.specifiers.some(
          ({ exported }) => ('name' in exported ? exported.name : exported.value) === 'default',
        )),
  );
}

interface SyntaxNode {
  readonly type?: string;
  readonly loc?: { readonly start: Position };
  readonly declare?: boolean;
  readonly importKind?: string;
  readonly exportKind?: string;
  readonly source?: { readonly value?: unknown } | null;
}

/** TypeScript syntax that cannot simply be erased and would have to be compiled. */
const notErasable: Readonly<Record<string, string>> = {
  TSEnumDeclaration: '`enum` is not supported; use an object with `as const`',
  TSParameterProperty: 'parameter properties are not supported; declare the field in the class',
  TSTypeAssertion: '`<Type>value` is not supported; write `value as Type`',
  TSExportAssignment: '`export =` is not supported; write `export default`',
};

function unsupported(value: unknown): string {
  if (typeof value !== 'object' || value === null) return '';
  const node: SyntaxNode = value;
  if (node.declare === true) return '';
  const problem = notErasable[node.type ?? ''] ?? importProblem(node);
  if (problem !== '' && node.loc !== undefined) return at(node.loc.start, problem);
  for (const [key, member] of Object.entries(value)) {
    const found = key === 'loc' ? '' : unsupported(member);
    if (found !== '') return found;
  }
  return '';
}

function importProblem({ type = '', source, importKind, exportKind }: SyntaxNode): string {
  const name = source?.value;
  if (!type.endsWith('Declaration') || typeof name !== 'string' || isBuiltin(name)) return '';
  if (importKind === 'type' || exportKind === 'type') return '';
  return `${JSON.stringify(name.slice(0, 80))} cannot be imported, because this code is a single file; move it into a file, and name that in \`source.file\``;
}
