// The syntax tree of a template.

/** `at` is always the offset in the source. */
export type Node =
  | { readonly kind: 'text'; readonly text: string; readonly at: number }
  | { readonly kind: 'action'; readonly pipeline: Pipeline; readonly at: number }
  | { readonly kind: 'if' | 'with'; readonly pipeline: Pipeline; readonly body: Body; readonly at: number }
  | { readonly kind: 'range'; readonly pipeline: Pipeline; readonly body: Body; readonly at: number }
  | { readonly kind: 'break' | 'continue'; readonly at: number }
  | { readonly kind: 'template'; readonly name: string; readonly pipeline: Pipeline | null; readonly at: number };

export interface Body {
  readonly nodes: readonly Node[];
  readonly otherwise: readonly Node[];
}

/** Each command receives the value of the previous one as its last argument. */
export interface Pipeline {
  readonly commands: readonly Command[];
  /** Slots of the variables that it declares or assigns. `range` may have two, the index first. */
  readonly variables: readonly number[];
  readonly at: number;
}

export interface Command {
  /** At least one; the first may be a function. */
  readonly operands: readonly Operand[];
  readonly at: number;
}

export type Operand =
  | { readonly kind: 'dot'; readonly at: number }
  | { readonly kind: 'nil'; readonly at: number }
  | { readonly kind: 'constant'; readonly value: string | boolean; readonly at: number }
  | NumberConstant
  | { readonly kind: 'field'; readonly names: readonly string[]; readonly at: number }
  /** Slot 0 is `$`. */
  | { readonly kind: 'variable'; readonly slot: number; readonly names: readonly string[]; readonly at: number }
  | { readonly kind: 'function'; readonly name: string; readonly at: number }
  | { readonly kind: 'pipeline'; readonly pipeline: Pipeline; readonly at: number }
  /** Fields of the result of a function or of a pipeline in parentheses. */
  | { readonly kind: 'chain'; readonly base: Operand; readonly names: readonly string[]; readonly at: number };

/** An untyped constant, which takes the type of its parameter if it can. */
export interface NumberConstant {
  readonly kind: 'number';
  readonly text: string;
  readonly int: bigint | null;
  readonly float: number;
  /** Value for parameters of any type. It is a JsonNumber where the digits must be kept. */
  readonly ideal: bigint | number | { readonly text: string };
  readonly at: number;
}

export interface Tree {
  readonly source: string;
  readonly root: readonly Node[];
  readonly defined: ReadonlyMap<string, readonly Node[]>;
  readonly slots: number;
}
