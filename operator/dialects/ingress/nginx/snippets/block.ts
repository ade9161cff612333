// A block of directives that have been checked against the table, with nginx's rules of inheritance.

import { blockDirectives, harmless, type Level, scriptDirectives, syntaxes, noOpDirectives } from './directives.ts';
import type { Directive } from './parser.ts';
import type { Reader } from './reader.ts';

export class Block {
  readonly reader: Reader;
  /** Unique among the blocks of a route. */
  readonly id: string;
  readonly level: Level;
  readonly parent: Block | null;
  readonly directives: readonly Directive[];
  /** Keyed by the directive that opens each block. */
  readonly children = new Map<Directive, Block>();

  constructor(parent: Block | Reader, { id, level }: Pick<Block, 'id' | 'level'>, directives: readonly Directive[]) {
    this.reader = parent instanceof Block ? parent.reader : parent;
    this.parent = parent instanceof Block ? parent : null;
    this.id = id;
    this.level = level;
    this.directives = directives.filter((directive) => this.accepts(directive));
    for (const directive of this.directives) {
      const { name, block } = directive;
      if (block === null) continue;
      const inner = name === 'location' || name === 'limit_except' ? name : level === 'server' ? 'server-if' : 'if';
      this.children.set(directive, new Block(this, { id: `${id}-${this.children.size}`, level: inner }, block));
    }
  }

  get hasSettings(): boolean {
    return this.directives.some(({ name }) => !scriptDirectives.has(name));
  }

  own(...names: string[]): Directive[] {
    return this.directives.filter(({ name }) => names.includes(name));
  }

  /** A block that has one of these directives inherits none of them. */
  nearest(...names: string[]): Directive[] {
    const own = this.own(...names);
    return own.length > 0 ? own : (this.parent?.nearest(...names) ?? []);
  }

  /** For directives that add to those of the outer blocks. */
  accumulated(...names: string[]): Directive[] {
    return [...(this.parent?.accumulated(...names) ?? []), ...this.own(...names)];
  }

  setting(...names: string[]): Directive | undefined {
    return this.nearest(...names).at(-1);
  }

  is(name: string, value: string): boolean {
    return this.setting(name)?.args[0]?.toLowerCase() === value;
  }

  blocks(name: string): [Directive, Block][] {
    return [...this.children].filter(([directive]) => directive.name === name);
  }

  private accepts(directive: Directive): boolean {
    const { reader, level } = this;
    const { name, args, block } = directive;
    const syntax = syntaxes.get(name);
    const remedy = harmless.get(name);
    if (syntax === undefined && remedy === undefined && !noOpDirectives.has(name)) {
      reader.unsupported(directive, 'is not a supported directive; use an annotation or a Pipeline for it');
    } else if (blockDirectives.has(name) !== (block !== null)) {
      reader.invalid(directive, block === null ? 'needs a block in braces' : 'takes no block; end it with `;`');
    } else if (syntax === undefined) {
      // Without its semicolon, it would swallow the next directive.
      if (args.some((arg) => syntaxes.has(arg))) reader.invalid(directive, 'does not end; add `;`');
      else if (remedy !== undefined) reader.skipped(directive, remedy);
    } else if (!syntax.levels.includes(level)) {
      reader.unsupported(directive, `cannot be used in this \`${level.replace('server-', '')}\` block; move it`);
    } else if (args.length < syntax.least || args.length > syntax.maxArgs) {
      const expected = syntax.least === syntax.maxArgs ? syntax.least : `${syntax.least} to ${syntax.maxArgs}`;
      reader.invalid(directive, `has ${args.length} arguments; expected ${expected}`);
    } else return true;
    return false;
  }
}
