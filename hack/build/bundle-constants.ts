// Lets V8 treat the top-level constants and functions of a chunk as constants, so that it folds them into compiled code.
// esbuild declares them with `var`, and V8 assumes that any `var`, function, import or export of a module may change.
// Inside a block, V8 sees which names are never assigned:
//
//   import{a}from"./a.js";var b=a+1;export{b};
//   import{a as a$}from"./a.js";var b$;{const a=a$;let b=a+1;b$=b}export{b$ as b};
//
// The code in the block keeps its length, so the source map only has to be shifted by the text before the block.

import { parse } from '@babel/parser';

type Program = ReturnType<typeof parse>['program'];
type Statement = Program['body'][number];

/** A chunk whose exports never change after it has run, so that other chunks may copy them. */
export interface ConstantChunk {
  readonly code: string;
  readonly imports: readonly Extract<Statement, { type: 'ImportDeclaration' }>[];
  readonly body: readonly Statement[];
  readonly exports: readonly { readonly local: string; readonly exported: string }[];
}

/** Null if the chunk may assign to one of its exports, or has statements between its imports. */
export function readConstantChunk(code: string): ConstantChunk | null {
  const statements = parse(code, { sourceType: 'module' }).program.body;
  const imports = statements.filter((each) => each.type === 'ImportDeclaration');
  const last = statements.at(-1);
  if (last?.type !== 'ExportNamedDeclaration') return null;
  const body = statements.slice(imports.length, -1);
  if (body.length === 0 || body.some(({ type }) => /^(Import|Export)/.test(type))) return null;
  const exports = last.specifiers.map((specifier) => {
    const [local = '', exported = local] = textOf(code, specifier).split(' as ');
    return { local, exported };
  });
  const assigned = new Set(assignedNames(body));
  return exports.some(({ local }) => assigned.has(local)) ? null : { code, imports, body, exports };
}

/** `shift` is the number of characters by which the chunk's own code has moved to the right. */
export function withConstants(
  { code, imports, body, exports }: ConstantChunk,
  isConstant: (importPath: string) => boolean,
): { code: string; shift: number } {
  // New names get this suffix. It grows until no name in the chunk contains it, so that names cannot collide.
  let mark = '$';
  while (new RegExp(`\\w[$]{${mark.length}}`).test(code)) mark += '$';
  const copies: string[] = [];
  const importTexts = imports.map((statement) => {
    if (statement.specifiers.length === 0 || !isConstant(statement.source.value)) return textOf(code, statement);
    const names = statement.specifiers.map((specifier) => {
      const [imported = '', local = imported] = textOf(code, specifier).split(' as ');
      copies.push(`const ${local}=${local}${mark};`);
      return `${imported} as ${local}${mark}`;
    });
    return `import{${names.join(',')}}from${textOf(code, statement.source)};`;
  });
  const [start, end] = [body[0]?.start ?? 0, body.at(-1)?.end ?? 0];
  let block = code.slice(start, end);
  for (const statement of body) {
    const at = (statement.start ?? 0) - start;
    if (statement.type === 'VariableDeclaration' && statement.kind === 'var')
      block = `${block.slice(0, at)}let${block.slice(at + 'var'.length)}`;
  }
  const outer = exports.map((_, index) => `export${index}${mark}`);
  const before = code.slice(0, imports[0]?.start ?? start) + importTexts.join('');
  const opening = `${before}${outer.map((name) => `var ${name};`).join('')}{${copies.join('')}`;
  const assignments = exports.map(({ local }, index) => `;${outer[index]}=${local}`).join('');
  const exported = exports.map((each, index) => `${outer[index]} as ${each.exported}`).join(',');
  return { code: `${opening}${block}${assignments}}export{${exported}};\n`, shift: opening.length - start };
}

function textOf(code: string, { start, end }: { start?: number | null; end?: number | null }): string {
  return code.slice(start ?? 0, end ?? 0);
}

/** The fields of syntax nodes that hold the target of an assignment. */
const targets: Readonly<Record<string, string>> = {
  AssignmentExpression: 'left',
  UpdateExpression: 'argument',
  ForInStatement: 'left',
  ForOfStatement: 'left',
};

/** Yields the names that are assigned below `node`. Scopes are ignored, so there may be too many names, but never too few. */
function* assignedNames(node: unknown, isTarget = false): Generator<string> {
  if (typeof node !== 'object' || node === null) return;
  const { type = '', name = '' } = node as { type?: string; name?: string };
  if (type === 'Identifier' && isTarget) yield name;
  const passesOn = isTarget && type !== 'MemberExpression' && type !== 'VariableDeclaration';
  for (const [field, child] of Object.entries(node))
    if (field !== 'loc') yield* assignedNames(child, passesOn || targets[type] === field);
}
