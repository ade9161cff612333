// Compiles pipelines to closures. Functions are looked up, arguments counted and constants converted only once, so mistakes
// in them are reported when the template is compiled.

import { isRoundedByDouble } from '#proxy/common/primitives/decimal.ts';
import { TemplateError, Fault } from './errors.ts';
import type { Func, Functions } from './functions/define.ts';
import { growing, type GrowingRun, growthIn, onlyInspects } from './growing-lists.ts';
import { spend, spendText } from './limits.ts';
import type { Inserted } from './formats/yaml-places.ts';
import { noteChangedMap, responseUse } from './response-use.ts';
import type { Command, NumberConstant, Operand, Pipeline } from './tree.ts';
import {
  JsonNumber,
  type Param,
  fieldOf,
  isTrue,
  methodOf,
  noField,
  toParam,
  typeNames,
  wrongCount,
} from './values.ts';

export interface Run extends GrowingRun {
  dot: unknown;
  /** Slot 0 is `$`. */
  variables: unknown[];
  out: string;
  /** Printed values with characters that have a meaning in YAML. */
  readonly inserted: Inserted[];
  /** The output without the parts that depend on a response. Null unless the host asks for it. */
  readonly withoutResponses: Pick<Run, 'out' | 'inserted'> | null;
  /** The slots of the variables whose values depend on a response (response-use.ts). */
  slotsFromResponses: Set<number> | null;
  depth: number;
}

export type Eval = (run: Run) => unknown;

export class Evaluator {
  protected readonly source: string;
  private readonly functions: Functions;

  constructor(source: string, functions: Functions) {
    this.source = source;
    this.functions = functions;
  }

  /** The value of the last command. */
  pipeline({ commands, variables }: Pipeline): Eval {
    let value: Eval | null = null;
    for (const [index, command] of commands.entries())
      value = this.resultOf(command, this.command(command, value), commands[index + 1]);
    return assigning(variables[0], value as Eval);
  }

  /** For an action that only assigns, so that nothing else gets the value. */
  assignment(pipeline: Pipeline): Eval {
    const growth = growthIn(pipeline);
    if (growth === null) return this.pipeline(pipeline);
    const { list, name, added } = growth;
    return assigning(list.slot, growing(growth, variable(list.slot, false), this.argument(name, added, 'any')));
  }

  /** What a command hands to the `next` one. Null becomes undefined, because Go does not distinguish them here. */
  protected resultOf(_command: Command, evaluate: Eval, _next: Command | undefined): Eval {
    return (run) => evaluate(run) ?? undefined;
  }

  /** What the function `called` gets for an operand. */
  protected passedTo(called: string, operand: Operand): Eval {
    const isInspected = operand.kind === 'variable' && operand.names.length === 0 && onlyInspects.test(called);
    return isInspected ? variable(operand.slot, false) : this.operand(operand);
  }

  private fail(reason: string, at: number): never {
    throw new TemplateError(reason, this.source, at);
  }

  private command({ operands, at }: Command, piped: Eval | null): Eval {
    const [first, ...args] = operands as [Operand, ...Operand[]];
    if (first.kind === 'function') return this.call(first.name, args, { piped, at });
    if (args.length === 0 && piped === null) {
      if (first.kind === 'nil') this.fail('`nil` can only be an argument', first.at);
      return this.operand(first);
    }
    const names = 'names' in first ? first.names : [];
    const method = names.at(-1);
    if (method === undefined) this.fail('this is not a function, so it takes no arguments', first.at);
    return this.methodCall(this.operand({ ...first, names: names.slice(0, -1) } as Operand), method, args, {
      piped,
      at,
    });
  }

  private operand(operand: Operand): Eval {
    switch (operand.kind) {
      case 'constant': {
        const { value } = operand;
        return () => value;
      }
      case 'number': {
        const { ideal } = operand;
        return () => ideal;
      }
      case 'nil':
        return () => null;
      case 'dot':
        return (run) => run.dot;
      case 'field':
        return path((run) => run.dot, operand.names, operand.at);
      case 'variable':
        return path(variable(operand.slot, true), operand.names, operand.at);
      case 'function':
        return this.call(operand.name, [], { piped: null, at: operand.at });
      case 'pipeline':
        return this.pipeline(operand.pipeline);
      case 'chain':
        return path(this.operand(operand.base), operand.names, operand.at);
    }
  }

  /** Converts an operand to the type of a parameter. */
  private argument(called: string, operand: Operand, param: Param): Eval {
    if (operand.kind === 'constant' || operand.kind === 'number' || operand.kind === 'nil') {
      const value = exactOperand(called, operand) ?? constantFor(operand, param);
      if (value === undefined) {
        const found = operand.kind === 'constant' ? JSON.stringify(operand.value) : describeConstant(operand);
        this.fail(`expected ${typeNames[param]}, found ${found}`, operand.at);
      }
      return () => value;
    }
    return converted(this.passedTo(called, operand), param, operand.at);
  }

  private call(name: string, args: readonly Operand[], { piped, at }: { piped: Eval | null; at: number }): Eval {
    if (name === 'and' || name === 'or') return this.logic(name, args, { piped, at });
    const definition = this.functions[name];
    if (definition === undefined) throw new Error(`the parser accepted the unknown function ${name}`);
    const { params, rest } = definition;
    const count = args.length + (piped === null ? 0 : 1);
    if (rest === null ? count !== params.length : count < params.length) {
      const expected = rest === null ? params.length : `at least ${params.length}`;
      this.fail(wrongCount(name, expected, count).message, at);
    }
    const paramOf = (index: number): Param => params[index] ?? (rest as Param);
    const values = args.map((operand, index) => this.argument(name, operand, paramOf(index)));
    if (piped !== null) values.push(converted(piped, paramOf(args.length), at));
    const result = invoke(definition, values, { isPiped: piped !== null, at });
    if (!changesMap.test(name)) return result;
    return (run) => {
      const map = result(run);
      noteChangedMap();
      return map;
    };
  }

  /** Returns the first decisive value and does not evaluate the others. */
  private logic(name: 'and' | 'or', args: readonly Operand[], { piped, at }: { piped: Eval | null; at: number }): Eval {
    const values = args.map((operand) => this.argument(name, operand, 'any'));
    if (values.length === 0 && piped === null) this.fail(wrongCount(name, 'at least 1', 0).message, at);
    const decisive = name === 'or';
    return (run) => {
      const last = piped?.(run);
      let value: unknown;
      for (const evaluate of values) {
        value = evaluate(run);
        if (isTrue(value) === decisive) return value;
      }
      return piped === null ? value : last;
    };
  }

  private methodCall(
    receiver: Eval,
    name: string,
    args: readonly Operand[],
    { piped, at }: { piped: Eval | null; at: number },
  ): Eval {
    // The receiver's type, and therefore the method's parameters, are only known at run time.
    const values = args.map((operand) => ({ operand, value: this.operand(operand) }));
    return (run) => {
      const last = piped?.(run);
      const object = receiver(run);
      run.at = at;
      const member = methodOf(object, name);
      if (member === undefined) {
        if (object === undefined) return undefined;
        if (typeof object === 'object') fieldOf(object, name);
        throw typeof object === 'object' && object !== null
          ? new Fault(`\`${name}\` is not a method, so it takes no arguments`)
          : noField(object, name);
      }
      const params = member.params ?? [];
      const count = values.length + (piped === null ? 0 : 1);
      if (count !== params.length) throw wrongCount(name, params.length, count);
      const converted = values.map(({ operand, value }, index) => {
        const param = params[index] as Param;
        const constant = operand.kind === 'number' ? constantFor(operand, param) : undefined;
        return constant ?? toParam(value(run), param);
      });
      if (piped !== null) converted.push(toParam(last, params[count - 1] as Param));
      return member.read(object as never, ...(converted as never[]));
    };
  }
}

function assigning(slot: number | undefined, value: Eval): Eval {
  if (slot === undefined) return value;
  return (run) => {
    const assigned = (run.variables[slot] = value(run));
    if (responseUse.isActive) (run.slotsFromResponses ??= new Set()).add(slot);
    return assigned;
  };
}

/** `mayBeKept`: the reader may keep a reference to the value. */
function variable(slot: number, mayBeKept: boolean): Eval {
  return (run) => {
    responseUse.isActive ||= run.slotsFromResponses?.has(slot) === true;
    if (mayBeKept && run.growing !== null) run.growing[slot] = undefined;
    return run.variables[slot];
  };
}

/** These functions change the map that is their first argument. */
const changesMap = /^(?:set|unset|(?:mustM|m)erge\w*)$/;

function path(base: Eval, names: readonly string[], at: number): Eval {
  const [first, second, ...others] = names;
  if (first === undefined) return base;
  if (second === undefined) {
    return (run) => {
      const receiver = base(run);
      run.at = at;
      return fieldOf(receiver, first);
    };
  }
  const inner: Eval = (run) => {
    const receiver = base(run);
    run.at = at;
    return fieldOf(fieldOf(receiver, first), second);
  };
  return path(inner, others, at);
}

function converted(evaluate: Eval, param: Param, at: number): Eval {
  if (param === 'any') return (run) => scanned(evaluate(run)) ?? null;
  return (run) => {
    const value = scanned(evaluate(run));
    run.at = at;
    return toParam(value, param);
  };
}

/** Charges for a string's length, because a function may read all of it, whatever it returns. */
function scanned(value: unknown): unknown {
  if (typeof value === 'string' && value.length > 1024) spend(value.length / 1024);
  return value;
}

type Constant = NumberConstant | Extract<Operand, { kind: 'constant' | 'nil' }>;

/** A comparison gets all digits of a long fraction. Undefined for any other operand or function. */
function exactOperand(called: string, operand: Constant): JsonNumber | undefined {
  const isCompared =
    operand.kind === 'number' && typeof operand.ideal === 'number' && /^(?:eq|ne|[lg][te])$/.test(called);
  return isCompared && isRoundedByDouble(operand.text) ? new JsonNumber(operand.text) : undefined;
}

/** Undefined if the constant does not fit the parameter. */
function constantFor(operand: Constant, param: Param): unknown {
  switch (operand.kind) {
    case 'nil':
      return param === 'any' || param === 'map' ? null : undefined;
    case 'constant':
      return param === 'any' || param === (typeof operand.value === 'string' ? 'string' : 'bool')
        ? operand.value
        : undefined;
    case 'number':
      if (param === 'any') return operand.ideal;
      if (param === 'float64') return operand.float;
      return param === 'int' && operand.int !== null ? Number(operand.int) : undefined;
  }
}

function describeConstant(operand: Constant): string {
  return operand.kind === 'number' ? operand.text : operand.kind;
}

function invoke({ call }: Func, values: readonly Eval[], { isPiped, at }: { isPiped: boolean; at: number }): Eval {
  const [first, second] = values;
  if (first === undefined) return (run) => finish(run, at, call());
  if (second === undefined) {
    return (run) => {
      const value = first(run);
      run.at = at;
      return finish(run, at, call(value));
    };
  }
  return (run) => {
    // The piped value is evaluated before the other arguments.
    const last = isPiped ? values[values.length - 1]?.(run) : undefined;
    const args: unknown[] = [];
    const own = isPiped ? values.length - 1 : values.length;
    for (let i = 0; i < own; i++) args.push((values[i] as Eval)(run));
    if (isPiped) args.push(last);
    run.at = at;
    return finish(run, at, call(...args));
  };
}

function finish(run: Run, at: number, value: unknown): unknown {
  run.at = at;
  if (typeof value === 'string' && value.length > 64) spendText(value.length);
  else spend(1);
  return value;
}
