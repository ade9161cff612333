// The routing result for one request. The caller reuses one per connection or thread, and each lookup overwrites all
// fields.

import type { OwnerContent } from '#proxy/common/contract/units/units.ts';
import type { Captures } from './captures.ts';
import type { CompiledPath, CompiledRule } from './rule.ts';
import type { RewritePart } from './pattern.ts';
import type { PipelineSlot } from './pipeline-slot.ts';

/** The part of the owner that is needed after routing. */
interface MatchedOwner {
  readonly name: string;
  readonly content: Omit<OwnerContent, 'rules' | 'certificates' | 'precedence'>;
}

export class RouteMatch<T = unknown> {
  owner: MatchedOwner | null = null;
  /** Null if no rule matched. */
  rule: CompiledRule<T> | null = null;
  path: CompiledPath<T> | null = null;
  /** The path's pipeline; null results in 503. */
  slot: PipelineSlot<T> | null = null;
  /** The decoded path that was compared. */
  text = '';
  /** The normalised target, if servers could take the original for the path of another route. Otherwise null. */
  target: string | null = null;
  /** RadixTree semantics: what the pattern captured, and the parts of its rewrite target. */
  captures: Captures | null = null;
  rewrite: readonly RewritePart[] | null = null;

  /** Clears the previous result. */
  reset(owner: MatchedOwner | null, text: string): void {
    this.owner = owner;
    this.rule = null;
    this.path = null;
    this.slot = null;
    this.captures = null;
    this.rewrite = null;
    this.text = text;
    this.target = null;
  }
}
