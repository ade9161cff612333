// Reports the actions of a template that print `<no value>`. Go's templates print that text for a missing field and
// continue, so a misspelt name would otherwise reach a server unnoticed.

import type { LiveState } from '#proxy/common/contract/reports/live-state.ts';
import type { FilterScope, RequestContext } from '#proxy/pipeline/filter.ts';
import { RecentStates } from '#proxy/pipeline/recent-states.ts';
import { positionOf } from '../errors.ts';
import type { Node, Tree } from '../tree.ts';
import { fieldsOf } from '../uses.ts';

interface Report {
  readonly subject: string;
  readonly reason: string;
  /** Logs at most once a minute. */
  readonly log: (reason: string) => void;
}

const stateMs = 60_000;

export class MissingValues {
  private readonly tree: Tree;
  private readonly scope: FilterScope;
  private readonly recent: RecentStates;
  private readonly reports = new Map<Node, Report>();

  constructor(tree: Tree, scope: FilterScope) {
    this.tree = tree;
    this.scope = scope;
    this.recent = new RecentStates('template', stateMs, () => scope.now());
  }

  note(ctx: RequestContext, action: Node): void {
    const report = this.reports.get(action) ?? this.reportOf(action);
    this.reports.set(action, report);
    const { subject, reason, log } = report;
    log(reason);
    ctx.addTag(`filter ${this.scope.name}: ${reason}`);
    this.recent.note({ subject, state: 'missing', reason });
  }

  states(): Iterable<LiveState> {
    return this.recent.states();
  }

  /** Names only fields, because the constants of an action may be secrets. */
  private reportOf(action: Node): Report {
    const uses = fieldsOf({ ...this.tree, root: [action], defined: new Map() }).filter(({ names }) => names.length > 0);
    const field = uses.map(({ names }) => `.${names.join('.')}`).join(' or ') || 'a value';
    const { line, column } = positionOf(this.tree.source, action.at);
    return {
      subject: `${field} in filter ${this.scope.name}`,
      reason: `line ${line}, column ${column} printed <no value> for ${field}; correct the name, or add \`| default ""\``,
      log: this.scope.trouble(field, 'a template printed a missing value'),
    };
  }
}
