// Warns about calls that run after the client's response exists. If such a call fails and `jumpIf` does not handle the
// failure, the flow ends and the client gets that earlier response: a failed payment then answers 201.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Place } from '../engine/inputs.ts';
import { type KnownFilter, successPath } from './flow-walk.ts';
import { type FlowContent, nameOf } from './flow.ts';

type Filters = ReadonlyMap<string, KnownFilter>;
type Node = FlowContent[number];

/** Follows only the path on which every node succeeds, because a jump usually leads to the handling of an error. */
export function lateFailures(flow: FlowContent, filters: Filters, { object, path }: Place): Diagnostic[] {
  const found: Diagnostic[] = [];
  /** A copy of a request is a mirror, whose failure is not meant to reach the client. */
  const mirrors = new Set<string>();
  let responder = '';
  for (const node of successPath(flow)) {
    const filter = filters.get(node.filter);
    const index = flow.indexOf(node);
    if (node.parallel === undefined && node.namespace === 'DEFAULT') {
      if (alwaysResponds(filter)) responder = nameOf(node);
      continue;
    }
    if ((filter?.spec['sourceNamespace'] ?? '') !== '') mirrors.add(node.namespace);
    const results = failuresOf(node, flow[index + 1], filters);
    const isHandled = results.length === 0 || results.some((result) => Object.hasOwn(node.jumpIf, result));
    if (responder === '' || isHandled || mirrors.has(node.namespace)) continue;
    const [subject, step] =
      node.parallel === undefined
        ? [nameOf(node), 'make this node a step with `request`, which responds with the failure, or ']
        : ['a branch', ''];
    const advised = filter?.schema.unavailable === undefined ? results : ['unavailable'];
    const jumps = advised.map((result) => `${result}: NODE`).join(', ');
    const message = `if ${subject} fails, the flow ends and the client still gets the response of ${responder}; ${step}add \`jumpIf: { ${jumps} }\`, where NODE builds an error response, or is END if the failure does not matter`;
    found.push(diagnostic('SuspiciousValue', object, `${path}.flow[${index}]`, message));
  }
  return found;
}

/** The results by which a failed call at this node would end the flow without changing the client's response. */
function failuresOf(node: Node, next: Node | undefined, filters: Filters): string[] {
  if (node.parallel === undefined)
    return isCall(filters.get(node.filter)) && node.request === undefined
      ? ['failureCode', 'serverError', 'timeout']
      : [];
  // A branch that begins with its call mirrors the client's request, and a step responds with its own failure. A filter
  // that joins branches sees their failures.
  const calls = node.parallel.branches.some((branch) =>
    branch.some((one, at) => isCall(filters.get(one.filter)) && at > 0 && one.request === undefined),
  );
  return calls && filters.get(next?.filter ?? '')?.schema.results.includes('partFailed') !== true
    ? ['branchFailed']
    : [];
}

function isCall(filter: KnownFilter | undefined): boolean {
  return filter?.schema.role === 'forwarder' && filter.schema.results.includes('failureCode');
}

/** Responders that do not build from namespaces, such as a Mock, only let a request continue if they did not respond. */
function alwaysResponds(filter: KnownFilter | undefined): boolean {
  return isCall(filter) || (filter?.schema.role === 'responder' && filter.schema.namespacesRead !== undefined);
}
