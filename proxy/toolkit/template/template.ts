// Go's text/template with the sprig functions that Easegress offers. A template is compiled to closures once, when the
// pipeline is built.
//
//   text ─▶ tokens ─▶ tree ─▶ closures ─▶ render(data) × n
//            mistakes, with line and column    │ unsuitable data, exceeded limits
//                                              ▼
//                                         TemplateError

import { EffortError } from '#proxy/common/primitives/text/regexp.ts';
import { Fault, TemplateError, TypeFault } from './errors.ts';
import { type Eval, Evaluator, type Run } from './evaluate.ts';
import { missingValuesPrinted, printed, sprint } from './formats/format.ts';
import { functionProblem, functions } from './functions/index.ts';
import { type Host, beginRun, host as currentHost, maxDepth, maxText, spend, spendText } from './limits.ts';
import { parse } from './parse.ts';
import { resetResponseUse, responseUse } from './response-use.ts';
import type { Body, Command, Node, Operand, Pipeline, Tree } from './tree.ts';
import { Int, isTrue, kindOf, sortedEntries, typeOf } from './values.ts';
import type { Inserted } from './formats/yaml-places.ts';

export interface TemplateOptions {
  /** `` means `{{`. */
  readonly leftDelim?: string | undefined;
  readonly rightDelim?: string | undefined;
}

/** How to escape the text of some commands' results, and of some arguments of functions. */
export type Escapes = ReadonlyMap<Command | Operand, (text: string) => string>;

export interface Template {
  readonly tree: Tree;
  /** Throws TemplateError. */
  render(data: unknown, host: Host): Output;
}

export interface Output {
  readonly text: string;
  /** Values with characters that have a meaning in YAML; see yaml.ts. */
  readonly inserted: readonly Inserted[];
  /** The output without its parts that depend on a response. Absent if it has none, or if the host does not track them. */
  readonly withoutResponses?: Output;
}

/** Throws TemplateError. */
export function compileTemplate(
  source: string,
  { leftDelim, rightDelim }: TemplateOptions = {},
  escapesOf?: (tree: Tree) => Escapes,
): Template {
  const tree = parse(source, { left: leftDelim || '{{', right: rightDelim || '}}', functionProblem });
  const evaluator = escapesOf ? new EscapingEvaluator(source, escapesOf(tree)) : new Evaluator(source, functions);
  const execute = compileTree(tree, evaluator, (pipeline) => {
    const value = evaluator.pipeline(pipeline);
    return (run) => printed(value(run));
  });
  return {
    tree,
    render(data, host) {
      beginRun(host);
      return runOn(data, tree, (run) => {
        execute(run);
        const { out: text, inserted, withoutResponses: rest } = run;
        if (rest === null || rest.out.length === text.length) return { text, inserted };
        return { text, inserted, withoutResponses: { text: rest.out, inserted: rest.inserted } };
      });
    },
  };
}

class EscapingEvaluator extends Evaluator {
  private readonly escapes: Escapes;

  constructor(source: string, escapes: Escapes) {
    super(source, functions);
    this.escapes = escapes;
  }

  protected override resultOf(command: Command, evaluate: Eval, next: Command | undefined): Eval {
    return this.escaped(command, super.resultOf(command, evaluate, next));
  }

  protected override passedTo(called: string, operand: Operand): Eval {
    return this.escaped(operand, super.passedTo(called, operand));
  }

  /** A value that needs no escape keeps its type. */
  private escaped(part: Command | Operand, evaluate: Eval): Eval {
    const escape = this.escapes.get(part);
    if (escape === undefined) return evaluate;
    return (run) => {
      const value = evaluate(run);
      const text = sprint(value ?? null);
      const escaped = escape(text);
      return escaped === text ? value : escaped;
    };
  }
}

/** Compiles an action to a function that returns its text. */
type CompileAction = (pipeline: Pipeline) => (run: Run) => string;

export function compileTree(tree: Tree, evaluator: Evaluator, compileAction: CompileAction): (run: Run) => unknown {
  return new Compiler(tree, evaluator, compileAction).run();
}

/** Runs compiled parts of `tree` with `data` as the dot. Throws TemplateError. */
export function runOn<T>(data: unknown, tree: Tree, execute: (run: Run) => T): T {
  const withoutResponses = currentHost().tracksResponses === true ? { out: '', inserted: [] } : null;
  const run: Run = {
    dot: data,
    variables: [data],
    out: '',
    inserted: [],
    withoutResponses,
    slotsFromResponses: null,
    growing: null,
    depth: 0,
    at: 0,
  };
  resetResponseUse();
  try {
    return execute(run);
  } catch (error) {
    throw placed(error, tree.source, run.at);
  } finally {
    responseUse.data = null;
  }
}

function placed(error: unknown, source: string, at: number): unknown {
  if (error instanceof Fault) return new TemplateError(error.message, source, at, { cause: error });
  if (error instanceof EffortError) {
    return new TemplateError('the strings are too long to match against these regular expressions', source, at);
  }
  if (!(error instanceof RangeError)) return error;
  // A string that is too long for the engine, or recursion that is too deep.
  const isDeep = error.message.startsWith('Maximum call stack');
  return new TemplateError(isDeep ? 'maps and lists are nested too deeply' : 'a string is too long', source, at);
}

/** How execution continues after a node. */
type Signal = typeof onward | typeof breaks | typeof continues;
const onward = 0;
const breaks = 1;
const continues = 2;

type Execute = (run: Run) => Signal;

class Compiler {
  private readonly tree: Tree;
  private readonly evaluator: Evaluator;
  private readonly compileAction: CompileAction;
  /** Filled after all are compiled, because they may call each other. */
  private readonly defined = new Map<string, { execute: Execute }>();
  /** By slot: characters of the constants that went into the variable. */
  private readonly written: string[] = [];

  constructor(tree: Tree, evaluator: Evaluator, compileAction: CompileAction) {
    this.tree = tree;
    this.evaluator = evaluator;
    this.compileAction = compileAction;
  }

  run(): Execute {
    const nothing: Execute = () => onward;
    for (const name of this.tree.defined.keys()) this.defined.set(name, { execute: nothing });
    for (const [name, nodes] of this.tree.defined) {
      const entry = this.defined.get(name);
      if (entry !== undefined) entry.execute = this.list(nodes);
    }
    return this.list(this.tree.root);
  }

  private list(nodes: readonly Node[]): Execute {
    const all = nodes.map((node) => this.node(node));
    const decidesRest = nodes.map(mayEndTurn);
    return (run) => {
      // In a block whose condition has read a response, all nodes depend on that response. So do the nodes that such a
      // block can skip with `break` or `continue`.
      let { isActive } = responseUse;
      for (let i = 0; i < all.length; i++) {
        const signal = (all[i] as Execute)(run);
        if (decidesRest[i] === true || responseUse.hasChangedMap) isActive = responseUse.isActive;
        else responseUse.isActive = isActive;
        if (signal !== onward) return signal;
      }
      return onward;
    };
  }

  private node(node: Node): Execute {
    switch (node.kind) {
      case 'text': {
        const { text } = node;
        return (run) => emit(run, text);
      }
      case 'action':
        return this.action(node);
      case 'if':
        return this.condition(node.pipeline, node.body, false);
      case 'with':
        return this.condition(node.pipeline, node.body, true);
      case 'range':
        return this.range(node);
      case 'break':
        return () => breaks;
      case 'continue':
        return () => continues;
      case 'template':
        return this.call(node);
    }
  }

  private action(node: Extract<Node, { kind: 'action' }>): Execute {
    const { pipeline } = node;
    const authored = this.constantsOf(pipeline);
    const text = pipeline.variables.length === 0 ? this.compileAction(pipeline) : null;
    const assign = text === null ? this.evaluator.assignment(pipeline) : null;
    return (run) => {
      const missing = missingValuesPrinted();
      assign?.(run);
      if (text !== null) insert(run, text(run), authored);
      else spend(1);
      if (missingValuesPrinted() !== missing) currentHost().onMissing?.(node);
      return onward;
    };
  }

  /** Characters of the constants in a pipeline, including those of its variables. */
  private constantsOf({ commands, variables }: Pipeline): string {
    const texts = commands.flatMap(({ operands }) => operands.map((operand) => this.constantsIn(operand)));
    const all = [...new Set(texts.join(''))].join('');
    for (const slot of variables) this.written[slot] = all;
    return all;
  }

  private constantsIn(operand: Operand): string {
    if (operand.kind === 'constant') return String(operand.value);
    if (operand.kind === 'variable') return this.written[operand.slot] ?? '';
    if (operand.kind === 'chain') return this.constantsIn(operand.base);
    return operand.kind === 'pipeline' ? this.constantsOf(operand.pipeline) : '';
  }

  private condition(pipeline: Pipeline, { nodes, otherwise }: Body, isWith: boolean): Execute {
    this.constantsOf(pipeline);
    const value = this.evaluator.pipeline(pipeline);
    const body = this.list(nodes);
    const other = this.list(otherwise);
    return (run) => {
      const found = value(run);
      if (!isTrue(found)) return other(run);
      if (!isWith) return body(run);
      const { dot } = run;
      run.dot = found;
      const signal = body(run);
      run.dot = dot;
      return signal;
    };
  }

  private range({ pipeline, body, at }: Extract<Node, { kind: 'range' }>): Execute {
    this.constantsOf(pipeline);
    const value: Eval = this.evaluator.pipeline({ ...pipeline, variables: [] });
    const nodes = this.list(body.nodes);
    const otherwise = this.list(body.otherwise);
    const [first = -1, second = -1] = pipeline.variables;
    const keySlot = second === -1 ? -1 : first;
    const itemSlot = second === -1 ? first : second;
    return (run) => {
      const found = value(run);
      run.at = at;
      const { dot } = run;
      let turns = 0;
      for (const [key, item] of itemsOf(found, keySlot !== -1)) {
        spend(1);
        turns++;
        if (itemSlot !== -1) run.variables[itemSlot] = item;
        if (keySlot !== -1) run.variables[keySlot] = key;
        run.dot = item;
        if (nodes(run) === breaks) break;
      }
      run.dot = dot;
      return turns === 0 ? otherwise(run) : onward;
    };
  }

  private call({ name, pipeline, at }: Extract<Node, { kind: 'template' }>): Execute {
    const value = pipeline === null ? null : this.evaluator.pipeline(pipeline);
    const target = this.defined.get(name);
    return (run) => {
      const argument = value?.(run);
      run.at = at;
      if (run.depth === maxDepth) throw new Fault(`template calls are nested more than ${maxDepth} levels deep`);
      spend(1);
      const { dot, variables } = run;
      run.dot = argument;
      run.variables = [argument];
      run.depth++;
      target?.execute(run);
      run.dot = dot;
      run.variables = variables;
      run.depth--;
      return onward;
    };
  }
}

/** Whether the node contains a `break` or `continue` of the loop around the node. */
function mayEndTurn(node: Node): boolean {
  if (!('body' in node)) return node.kind === 'break' || node.kind === 'continue';
  return (node.kind !== 'range' && node.body.nodes.some(mayEndTurn)) || node.body.otherwise.some(mayEndTurn);
}

function emit(run: Run, text: string): Signal {
  run.out += text;
  if (run.withoutResponses !== null && !responseUse.isActive) run.withoutResponses.out += text;
  spend(1);
  if (run.out.length > maxText) spendText(run.out.length);
  return onward;
}

/** Characters that can end a YAML string or start a key. */
// oxlint-disable-next-line no-control-regex -- they are no YAML at all
const special = /["'\\:\0-\x1f\x7f]/;

function insert(run: Run, text: string, authored: string): Signal {
  emit(run, text);
  if (!special.test(text)) return onward;
  for (const output of [run, responseUse.isActive ? null : run.withoutResponses])
    output?.inserted.push({ start: output.out.length - text.length, end: output.out.length, authored });
  return onward;
}

/** Items that `range` iterates over, with keys only if requested. */
function* itemsOf(value: unknown, withKeys: boolean): Generator<readonly [key: unknown, item: unknown]> {
  if (value === undefined || value === null) return;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) yield [withKeys ? BigInt(i) : undefined, value[i] ?? null];
  } else if (value instanceof Uint8Array) {
    for (const [i, byte] of value.entries()) yield [BigInt(i), new Int('uint8', BigInt(byte))];
  } else if (kindOf(value) === 'map') {
    const entries = sortedEntries(value);
    // Charge for sorting up front, because the loop may end early.
    spend(entries.length / 2);
    yield* entries;
  } else if ((typeof value === 'bigint' || value instanceof Int) && !withKeys) {
    const end = typeof value === 'bigint' ? value : value.value;
    for (let i = 0n; i < end; i++) yield [undefined, typeof value === 'bigint' ? i : new Int(value.type, i)];
  } else {
    const types = withKeys ? 'a list or map when it has two variables' : 'a list, a map or an integer';
    throw new TypeFault(`\`range\` needs ${types}, not a value of type ${typeOf(value)}`);
  }
}
