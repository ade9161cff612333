// Finds the fields that a template reads, so that bodies are only read if a template uses them.

import type { Command, Node, Operand, Pipeline, Tree } from './tree.ts';

/** `.requests.a.Body` is `['requests', 'a', 'Body']`. */
export interface FieldUse {
  readonly names: readonly string[];
  /** False if the start of the path is only known at run time, as inside `range`. */
  readonly fromRoot: boolean;
  /** Offset in the source. */
  readonly at: number;
}

export function fieldsOf({ root, defined }: Tree): FieldUse[] {
  const uses: FieldUse[] = [];
  nodes(root, uses, { dot: true, dollar: true });
  for (const body of defined.values()) nodes(body, uses, { dot: false, dollar: false });
  return uses;
}

/** The fields that every successful run reads: those outside blocks, and outside actions with `and` or `or`. */
export function unconditionalFieldsOf({ root }: Tree): FieldUse[] {
  const mayShortCircuit = ({ operands: [first] }: Command): boolean =>
    first?.kind === 'function' && (first.name === 'and' || first.name === 'or');
  const uses: FieldUse[] = [];
  for (const node of root) {
    if ('pipeline' in node && node.pipeline !== null && !commandsIn(node.pipeline).some(mayShortCircuit))
      pipeline(node.pipeline, uses, { dot: true, dollar: true });
  }
  return uses;
}

/** The names below `.params` that the template reads without testing for them or giving them a default. */
export function requiredParams(tree: Tree): string[] {
  const paramsOf = (part: Tree): string[] =>
    fieldsOf(part).flatMap(({ names: [first, name], fromRoot }) =>
      fromRoot && first === 'params' ? (name ?? []) : [],
    );
  const optional = paramsOf({ ...tree, root: tree.root.flatMap(testsIn) });
  return paramsOf(tree).filter((name) => !optional.includes(name));
}

/**
 * The commands that read a header or parameter, and print empty text if it is absent. A name does not count if the
 * template gives it a fallback or tests it, or if `condition` tests it.
 */
export function uncheckedLookups(tree: Tree, condition: Tree | undefined): Command[] {
  const nameIn = ({ operands }: Command): string | null => {
    const name = operands.at(-1);
    return name?.kind === 'constant' ? String(name.value).toLowerCase() : null;
  };
  const isLookup = ({ operands: [first, ...given] }: Command): boolean => {
    if (first === undefined || given.length === 0) return false;
    if (first.kind === 'function') return first.name === 'header';
    return 'names' in first && /^(?:Get|Has|FormValue)$/.test(first.names.at(-1) ?? '');
  };
  const tests = [...tree.root.flatMap(testsIn), ...(condition?.root ?? [])];
  const tested = new Set(tests.flatMap(commandsInNode).filter(isLookup).map(nameIn));
  const printsText = ({ operands: [first] }: Command): boolean =>
    first?.kind !== 'field' || first.names.at(-1) !== 'Has';
  return commandsOf(tree).filter((command) => isLookup(command) && printsText(command) && !tested.has(nameIn(command)));
}

/** The conditions and the actions with a fallback in a node, each as an action. */
function testsIn(node: Node): Node[] {
  if ('body' in node) {
    const condition = { kind: 'action', pipeline: node.pipeline, at: node.at } as const;
    return [condition, ...[...node.body.nodes, ...node.body.otherwise].flatMap(testsIn)];
  }
  const hasFallback = commandsInNode(node).some(
    ({ operands: [first] }) =>
      first?.kind === 'function' && /^(?:default|coalesce|or|compact|eq|ne|not|empty)$/.test(first.name),
  );
  return hasFallback ? [node] : [];
}

/** All commands, including those in blocks and parentheses. */
export function commandsOf({ root, defined }: Tree): Command[] {
  return [root, ...defined.values()].flat().flatMap(commandsInNode);
}

function commandsInNode(node: Node): Command[] {
  const own = 'pipeline' in node && node.pipeline !== null ? commandsIn(node.pipeline) : [];
  return 'body' in node ? [...own, ...[...node.body.nodes, ...node.body.otherwise].flatMap(commandsInNode)] : own;
}

function commandsIn({ commands }: Pipeline): Command[] {
  const operands = commands
    .flatMap((command) => command.operands)
    .map((one) => (one.kind === 'chain' ? one.base : one));
  return [...commands, ...operands.flatMap((one) => (one.kind === 'pipeline' ? commandsIn(one.pipeline) : []))];
}

/** Whether `.` and `$` are the data that the template was called with. */
interface Place {
  readonly dot: boolean;
  readonly dollar: boolean;
}

function nodes(list: readonly Node[], uses: FieldUse[], place: Place): void {
  for (const node of list) {
    if ('pipeline' in node && node.pipeline !== null) pipeline(node.pipeline, uses, place);
    if (!('body' in node)) continue;
    nodes(node.body.nodes, uses, node.kind === 'if' ? place : { ...place, dot: false });
    nodes(node.body.otherwise, uses, place);
  }
}

function pipeline({ commands }: Pipeline, uses: FieldUse[], place: Place): void {
  for (const { operands } of commands) for (const one of operands) operand(one, uses, place);
}

function operand(one: Operand, uses: FieldUse[], place: Place): void {
  if (one.kind === 'pipeline') pipeline(one.pipeline, uses, place);
  if (one.kind === 'field') uses.push({ names: one.names, fromRoot: place.dot, at: one.at });
  if (one.kind === 'variable') uses.push({ names: one.names, fromRoot: one.slot === 0 && place.dollar, at: one.at });
  if (one.kind !== 'chain') return;
  uses.push({ names: one.names, fromRoot: false, at: one.at });
  operand(one.base, uses, place);
}
