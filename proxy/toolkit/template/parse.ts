// Parses templates with the grammar of Go's text/template. Unknown functions and variables are reported here, before any
// request arrives.

import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { characterConstant, numberConstant, unquote } from './constants.ts';
import { Fault, TemplateError } from './errors.ts';
import { maxDepth } from './limits.ts';
import { type Delimiters, type Token, tokenize } from './tokens.ts';
import type { Body, Command, Node, Operand, Pipeline, Tree } from './tree.ts';

export interface ParseOptions extends Delimiters {
  /** Explains why a function is not available; null if it is. */
  readonly functionProblem: (name: string) => string | null;
  /** Integers may have more than 64 bits. */
  readonly allowsLongIntegers?: boolean;
}

/** Throws TemplateError. */
export function parse(source: string, options: ParseOptions): Tree {
  return new Parser(source, options).run();
}

/** What ended a list of nodes. */
type End = 'end' | 'else';

class Parser {
  private readonly source: string;
  private readonly options: ParseOptions;
  private readonly tokens: readonly Token[];
  private at = 0;
  private depth = 0;
  private loops = 0;
  /** Names of the variables in scope, by slot. */
  private variables = ['$'];
  private slots = 1;
  private readonly defined = new Map<string, readonly Node[]>();
  private readonly calls: { readonly name: string; readonly at: number }[] = [];

  constructor(source: string, options: ParseOptions) {
    this.source = source;
    this.options = options;
    this.tokens = tokenize(source, options);
  }

  run(): Tree {
    const root: Node[] = [];
    while (this.peek().kind !== 'end of the template') {
      if (this.isDefinition()) this.definition();
      else {
        const node = this.node();
        if (typeof node === 'string') this.fail(`\`${node}\` without a matching \`if\`, \`with\` or \`range\``, -1);
        root.push(node);
      }
    }
    for (const { name, at } of this.calls) {
      if (!this.defined.has(name)) this.failAt(`template ${JSON.stringify(name)} is not defined`, at);
    }
    return { source: this.source, root, defined: this.defined, slots: this.slots };
  }

  // ── tokens ──

  private peek(): Token {
    return this.tokens[this.at] as Token;
  }

  private next(): Token {
    const token = this.peek();
    if (token.kind !== 'end of the template') this.at++;
    return token;
  }

  private skipSpace(): Token {
    if (this.peek().kind === 'space') this.at++;
    return this.peek();
  }

  private is(text: string): boolean {
    const { kind, text: found } = this.peek();
    return found === text && (kind === 'operator' || kind === 'keyword');
  }

  private failAt(reason: string, at: number): never {
    throw new TemplateError(reason, this.source, at);
  }

  /** Reports the next token, or an earlier one. */
  private fail(reason: string, back = 0): never {
    this.failAt(reason, (this.tokens[this.at + back] ?? this.peek()).at);
  }

  private unexpected(context: string): never {
    const { kind, text } = this.peek();
    const found = kind === 'right' ? `\`${text}\`` : text === '' ? `the ${kind}` : `${kind} \`${text.slice(0, 40)}\``;
    this.fail(`unexpected ${found} ${context}`);
  }

  /** Adds the position to faults thrown by `read`. */
  private reading<T>(at: number, read: () => T): T {
    try {
      return read();
    } catch (error) {
      if (error instanceof Fault) this.failAt(error.message, at);
      throw error;
    }
  }

  private nested<T>(read: () => T): T {
    if (++this.depth > maxDepth) this.fail(`blocks and parentheses are nested more than ${maxDepth} levels deep`);
    const result = read();
    this.depth--;
    return result;
  }

  private closeAction(context: string): void {
    if (this.skipSpace().kind !== 'right') this.unexpected(context);
    this.at++;
  }

  // ── text and actions ──

  private node(): Node | End {
    const token = this.next();
    if (token.kind === 'text') return { kind: 'text', text: token.text, at: token.at };
    const first = this.skipSpace();
    if (first.kind !== 'keyword') {
      const pipeline = this.pipeline('in an action');
      this.closeAction('in an action');
      return { kind: 'action', pipeline, at: pipeline.at };
    }
    this.at++;
    return this.control(first);
  }

  private control({ text, at }: Token): Node | End {
    switch (text) {
      case 'if':
      case 'with':
      case 'range':
        return this.nested(() => this.block(text, at));
      case 'break':
      case 'continue':
        this.closeAction(`after \`${text}\``);
        if (this.loops === 0) this.failAt(`\`${text}\` outside of a \`range\``, at);
        return { kind: text, at };
      case 'end':
        this.closeAction('after `end`');
        return 'end';
      case 'else':
        this.skipSpace();
        if (!this.is('if') && !this.is('with')) this.closeAction('after `else`');
        return 'else';
      case 'template':
        return this.call(at);
      case 'block':
        return this.nested(() => this.defineAndCall(at));
      default:
        return this.failAt('`define` is only allowed at the top level of a template', at);
    }
  }

  /** Up to `end` or `else`. */
  private list(opened: number): { nodes: readonly Node[]; end: End } {
    const nodes: Node[] = [];
    while (this.peek().kind !== 'end of the template') {
      const node = this.node();
      if (typeof node === 'string') return { nodes, end: node };
      nodes.push(node);
    }
    return this.failAt('this block is not closed; add an `end`', opened);
  }

  private block(kind: 'if' | 'with' | 'range', at: number): Node {
    const visible = this.variables.slice();
    const pipeline = this.pipeline(`in \`${kind}\``, kind === 'range');
    this.closeAction(`in \`${kind}\``);
    if (kind === 'range') this.loops++;
    const { nodes, end } = this.list(at);
    if (kind === 'range') this.loops--;
    const otherwise = end === 'else' ? this.otherwise(kind, at) : [];
    this.variables = visible;
    const body: Body = { nodes, otherwise };
    return { kind, pipeline, body, at };
  }

  private otherwise(kind: 'if' | 'with' | 'range', at: number): readonly Node[] {
    if (this.is('if') || this.is('with')) {
      const chained = this.next();
      if (chained.text !== kind) this.failAt(`\`else ${chained.text}\` cannot follow \`${kind}\``, chained.at);
      return [this.nested(() => this.block(kind, chained.at))];
    }
    const { nodes, end } = this.list(at);
    if (end === 'else') this.fail('this block already has an `else`', -1);
    return nodes;
  }

  // ── templates within the template ──

  private isDefinition(): boolean {
    if (this.peek().kind !== 'left') return false;
    const after = this.tokens[this.at + 1];
    const first = after?.kind === 'space' ? this.tokens[this.at + 2] : after;
    return first?.kind === 'keyword' && first.text === 'define';
  }

  private definition(): void {
    const { at } = this.next();
    this.skipSpace();
    this.at++;
    const name = this.templateName();
    this.closeAction('after the name of a template');
    this.define(name, at);
  }

  private define(name: string, at: number): void {
    const { variables, loops } = this;
    this.variables = ['$'];
    this.loops = 0;
    const { nodes, end } = this.list(at);
    if (end === 'else') this.fail('`else` without a matching `if`, `with` or `range`', -1);
    this.variables = variables;
    this.loops = loops;
    const former = this.defined.get(name);
    if (former === undefined || isBlank(former)) this.defined.set(name, nodes);
    else if (!isBlank(nodes)) this.failAt(`template ${JSON.stringify(name)} is defined twice`, at);
  }

  private templateName(): string {
    const token = this.skipSpace();
    if (token.kind !== 'string') this.fail('expected the name of a template in quotes');
    this.at++;
    return this.reading(token.at, () => unquote(token.text));
  }

  private call(at: number): Node {
    const name = this.templateName();
    this.calls.push({ name, at });
    const pipeline = this.skipSpace().kind === 'right' ? null : this.pipeline('in `template`');
    this.closeAction('in `template`');
    return { kind: 'template', name, pipeline, at };
  }

  private defineAndCall(at: number): Node {
    const name = this.templateName();
    const pipeline = this.pipeline('in `block`');
    this.closeAction('in `block`');
    this.define(name, at);
    return { kind: 'template', name, pipeline, at };
  }

  // ── pipelines ──

  private pipeline(context: string, isRange = false): Pipeline {
    const { at } = this.skipSpace();
    const variables = this.declarations(isRange);
    const commands: Command[] = [];
    do {
      if (commands.length > 0) {
        this.at++;
        // Go ignores a trailing pipe.
        if (this.skipSpace().kind === 'right' || this.is(')')) break;
      }
      const command = this.command(context);
      const first = command.operands[0]?.kind;
      if (commands.length > 0 && (first === 'constant' || first === 'number' || first === 'dot' || first === 'nil')) {
        this.failAt('expected a function after `|`; it receives the value before it', command.at);
      }
      commands.push(command);
      this.skipSpace();
    } while (this.is('|'));
    return { commands, variables, at };
  }

  /** `$x :=`, `$x =` and, for `range`, `$i, $x :=`. */
  private declarations(isRange: boolean): number[] {
    const start = this.at;
    const names: Token[] = [];
    while (this.skipSpace().kind === 'variable') {
      names.push(this.next());
      this.skipSpace();
      if (!this.is(',')) break;
      if (!isRange || names.length === 2) this.fail('only `range` can declare two variables');
      this.at++;
    }
    if (names.length > 0 && this.is(':=')) {
      this.at++;
      return names.map(({ text }) => this.newVariable(text));
    }
    if (names.length > 0 && this.is('=')) {
      this.at++;
      return names.map(({ text, at }) => this.slotOf(text, at));
    }
    if (names.length > 1) this.fail('expected `:=` after the variables of `range`');
    this.at = start;
    return [];
  }

  private newVariable(name: string): number {
    this.variables.push(name);
    this.slots = Math.max(this.slots, this.variables.length);
    return this.variables.length - 1;
  }

  private slotOf(name: string, at: number): number {
    const slot = this.variables.lastIndexOf(name);
    if (slot !== -1) return slot;
    const near = nearest(name, this.variables.slice(1));
    return this.failAt(
      near === null
        ? `undefined variable \`${name}\`; declare it with \`${name} := …\``
        : `undefined variable \`${name}\`; did you mean \`${near}\`?`,
      at,
    );
  }

  private command(context: string): Command {
    const { at } = this.skipSpace();
    const operands: Operand[] = [];
    for (;;) {
      const operand = this.operand();
      if (operand === null) break;
      operands.push(operand);
      if (this.peek().kind !== 'space') break;
      this.at++;
    }
    const { kind } = this.peek();
    if (operands.length === 0) {
      if (kind === 'right' || this.is('|') || this.is(')')) this.fail('expected a value or a function');
      this.unexpected(context);
    }
    if (kind !== 'right' && !this.is('|') && !this.is(')')) {
      if (this.tokens[this.at - 1]?.kind !== 'space') this.fail('expected a space');
      this.unexpected(context);
    }
    return { operands, at };
  }

  private operand(): Operand | null {
    const term = this.term();
    if (term === null || this.peek().kind !== 'field') return term;
    const names: string[] = [];
    while (this.peek().kind === 'field') names.push(this.next().text);
    switch (term.kind) {
      case 'field':
      case 'variable':
        return { ...term, names: [...term.names, ...names] };
      case 'function':
      case 'pipeline':
      case 'chain':
        return { kind: 'chain', base: term, names, at: term.at };
      case 'constant':
      case 'number':
      case 'dot':
      case 'nil':
        return this.failAt(`a constant has no field \`${names[0]}\``, term.at);
    }
  }

  /** Null if the next token does not start a term. */
  private term(): Operand | null {
    const token = this.peek();
    const { kind, text, at } = token;
    if (kind === 'operator' && text === '(') {
      this.at++;
      return this.nested(() => this.brackets(at));
    }
    this.at++;
    switch (kind) {
      case 'dot':
      case 'nil':
        return { kind, at };
      case 'bool':
        return { kind: 'constant', value: text === 'true', at };
      case 'string':
        return { kind: 'constant', value: this.reading(at, () => unquote(text)), at };
      case 'number':
        return this.reading(at, () => numberConstant(text, at, this.options.allowsLongIntegers));
      case 'character':
        return this.reading(at, () => characterConstant(text, at));
      case 'field':
        return { kind: 'field', names: [text], at };
      case 'variable':
        return { kind: 'variable', slot: this.slotOf(text, at), names: [], at };
      case 'identifier': {
        const problem = this.options.functionProblem(text);
        return problem === null ? { kind: 'function', name: text, at } : this.failAt(problem, at);
      }
      case 'text':
      case 'left':
      case 'right':
      case 'space':
      case 'operator':
      case 'keyword':
      case 'end of the template':
        this.at--;
        return null;
    }
  }

  private brackets(at: number): Operand {
    const pipeline = this.pipeline('in parentheses');
    this.skipSpace();
    if (!this.is(')')) this.unexpected('in parentheses');
    this.at++;
    return { kind: 'pipeline', pipeline, at };
  }
}

/** Blank templates may be redefined. */
function isBlank(nodes: readonly Node[]): boolean {
  return nodes.every((node) => node.kind === 'text' && /^\s*$/.test(node.text));
}
