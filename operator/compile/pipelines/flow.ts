// The flow of a pipeline: every node names a filter, every jump a declared result and exactly one later node. Without
// `flow` all filters run once, in the order in which they are defined.

import { diagnostic, type Diagnostic, type DiagnosticCode } from '#proxy/common/contract/diagnostics.ts';
import type { FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { type NodeContent, stepResults } from '#proxy/common/contract/units/flow.ts';
import type { PipelineContent } from '#proxy/common/contract/units/units.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import type { BranchNode, FlowNode } from '#operator/resources/pipeline/pipeline.ts';
import type { Place } from '../engine/inputs.ts';

export type FlowContent = PipelineContent['flow'];

const end = 'END';

/** Limits the output for a flow with many errors. More findings appear once these are fixed. */
const maxFindings = 64;

export type DeclaredResults = Pick<FilterSchema, 'results' | 'unavailable'>;

type ResultsByFilter = ReadonlyMap<string, DeclaredResults | null>;

type Results = readonly string[] | undefined;

type StepValues = ReadonlyMap<object, NodeContent['values']>;

/**
 * `results`: declared results by filter name. Null if the filter itself has errors, which are reported elsewhere.
 * `values`: what the requests of steps refer to, by node.
 */
export function compileFlow(
  flow: readonly FlowNode[],
  results: ResultsByFilter,
  { values, ...place }: Place & { readonly values: StepValues },
): { readonly flow: FlowContent; readonly diagnostics: readonly Diagnostic[] } {
  if (flow.length === 0) {
    const nodes = [...results.keys()].map((filter) => ({ filter, alias: '', namespace: 'DEFAULT', jumpIf: {} }));
    return { flow: nodes, diagnostics: [] };
  }
  const check = new FlowCheck(results, place);
  check.nodes(flow, '');
  return { flow: flow.map((node) => contentOf(node, values, results)), diagnostics: check.found };
}

function contentOf(node: FlowNode, values: StepValues, results: ResultsByFilter): NodeContent {
  const { parallel } = node;
  // `path` has no effect outside a branch.
  const { path: _, ...own } = plainNode(node, values, results);
  if (parallel === undefined) return own;
  const branches = parallel.branches.map((branch) => branch.map((inner) => plainNode(inner, values, results)));
  const timeout = durationMs(parallel.timeout);
  return { ...own, parallel: timeout === 0 ? { branches } : { branches, timeout } };
}

function plainNode(node: BranchNode, ofSteps: StepValues, results: ResultsByFilter): NodeContent {
  const { filter, alias, namespace, jumpIf, path, request, each, accept } = node;
  const values = ofSteps.get(node);
  const reuse = Math.ceil(durationMs(node.reuse ?? '0s'));
  return {
    filter,
    alias,
    namespace,
    jumpIf: expandUnavailable(jumpIf, results.get(filter)?.unavailable),
    ...(path !== undefined && { path }),
    ...(request && { request }),
    ...(node.if !== undefined && { if: node.if }),
    ...(reuse > 0 && { reuse }),
    ...(each && { each }),
    ...(accept && { accept }),
    ...(values && { values }),
  };
}

/** A result that `jumpIf` names keeps its own target. For other filters, `unavailable` may be an ordinary result. */
function expandUnavailable(jumpIf: NodeContent['jumpIf'], abbreviated?: readonly string[]): NodeContent['jumpIf'] {
  const { unavailable: target, ...named } = jumpIf;
  if (target === undefined || abbreviated === undefined) return jumpIf;
  return { ...Object.fromEntries(abbreviated.map((result) => [result, target])), ...named };
}

class FlowCheck {
  readonly found: Diagnostic[] = [];
  private readonly results: ResultsByFilter;
  private readonly place: Place;
  private readonly hint = hinting();

  constructor(results: ResultsByFilter, place: Place) {
    this.results = results;
    this.place = place;
  }

  /** `at`: the position of the list in the flow. `around`: the flow that the branch belongs to. */
  nodes(nodes: readonly FlowNode[], at: string, around: readonly FlowNode[] = []): void {
    for (const [index, node] of nodes.entries()) {
      this.node(node, `${at}[${index}]`);
      for (const [result, target] of Object.entries(node.jumpIf)) {
        if (this.full) return;
        this.result(node, result, `${at}[${index}]`);
        const problem = targetProblem(nodes, index, { target, around, hint: this.hint });
        if (problem !== null) this.add('InvalidJumpTarget', `${at}[${index}].jumpIf.${result}`, problem);
      }
      if (node.parallel !== undefined) this.branches(node.parallel.branches, `${at}[${index}].parallel`, nodes);
      if (this.full) return;
    }
  }

  private get full(): boolean {
    return this.found.length >= maxFindings;
  }

  private node({ filter, alias, namespace, parallel }: FlowNode, at: string): void {
    if (parallel !== undefined) {
      if (namespace === 'DEFAULT') return;
      this.add(
        'InvalidField',
        `${at}.namespace`,
        '`namespace` has no effect with `parallel`; set it for the nodes of the branches',
      );
    } else if (filter !== end && !this.results.has(filter)) {
      const near = this.hint(filter, this.results.keys());
      this.add('UnknownFlowFilter', `${at}.filter`, `this pipeline has no filter ${filter}${near}`);
    }
    if (alias === end)
      this.add('InvalidJumpTarget', `${at}.alias`, 'END is reserved for the end of the flow; choose another alias');
  }

  private result(node: FlowNode, result: string, at: string): void {
    const declared = this.resultsOf(node);
    // Unknown filters and filters with errors have their own finding.
    if (declared === undefined || result === '' || declared.includes(result)) return;
    const known = declared.length === 0 ? 'it has no results' : `possible results: ${declared.join(', ')}`;
    const name = node.parallel === undefined ? node.filter : 'parallel';
    this.add('UnknownResult', `${at}.jumpIf.${result}`, `${name} has no result ${result}; ${known}`);
  }

  private resultsOf({ filter, parallel, request }: FlowNode): Results {
    if (parallel !== undefined) return ['branchFailed'];
    const declared = filter === end ? { results: [] } : this.results.get(filter);
    const ofFilter = declared?.unavailable === undefined ? declared?.results : [...declared.results, 'unavailable'];
    return request === undefined ? ofFilter : ofFilter && [...stepResults, ...ofFilter];
  }

  private branches(branches: readonly (readonly BranchNode[])[], at: string, around: readonly FlowNode[]): void {
    const owners = new Map<string, number>();
    for (const [number, branch] of branches.entries()) {
      const path = `${at}.branches[${number}]`;
      this.nodes(branch, path, around);
      for (const [index, { namespace }] of branch.entries()) {
        const owner = owners.get(namespace) ?? number;
        if (owner !== number && !this.full) {
          const message = `the nodes of branches[${owner}] also use namespace ${namespace}; use another \`namespace\``;
          this.add('SharedNamespace', `${path}[${index}].namespace`, message);
        }
        owners.set(namespace, owner);
      }
    }
  }

  private add(code: DiagnosticCode, path: string, message: string): void {
    this.found.push(diagnostic(code, this.place.object, `${this.place.path}${path}`, message));
  }
}

interface Jump {
  readonly target: string;
  readonly around: readonly FlowNode[];
  readonly hint: Hint;
}

function targetProblem(flow: readonly FlowNode[], from: number, { target, around, hint }: Jump): string | null {
  if (target === end) return null;
  const places = flow.flatMap((node, index) => (nameOf(node) === target ? [index] : []));
  const later = places.filter((index) => index > from);
  if (later.length === 1) return null;
  if (later.length > 1) return `${later.length} later nodes are called ${target}; give the intended one a unique alias`;
  if (places.length > 0) return `${target} does not come after this node; jumps can only go forward`;
  if (around.some((node) => nameOf(node) === target)) {
    return `${target} is not in this branch; leave the result unmapped, and set \`jumpIf: {branchFailed: ${target}}\` next to \`parallel\``;
  }
  return `there is no later node ${target}${hint(target, flow.slice(from + 1).map(nameOf))}`;
}

export function nameOf({ alias, filter, parallel }: FlowNode | FlowContent[number]): string {
  return alias !== '' ? alias : parallel === undefined ? filter : 'parallel';
}

type Hint = (name: string, known: Iterable<string>) => string;

/** Finding a similar name among hundreds takes milliseconds, so only the first errors get a hint. */
function hinting(): Hint {
  let left = 8;
  return (name, known) => {
    const near = left-- > 0 ? nearest(name, known) : null;
    return near === null ? '' : `; did you mean ${near}?`;
  };
}
