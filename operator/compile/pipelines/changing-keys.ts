// Warns about a header that joins the key of a cache and has another value for each request, so that the cache never hits.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { allNodes, type NodeContent } from '#proxy/common/contract/units/flow.ts';
import { commandsOf, fieldsOf, functionOf, keyedHeadersOf, type Tree, treeOf } from '#proxy/filters/schemas.ts';
import type { Place } from '../engine/inputs.ts';
import type { KnownFilter } from './flow-walk.ts';
import type { FlowContent } from './flow.ts';
import { stepTemplates } from './steps.ts';

const changingFunction = /^(?:now|ago|uuidv4|shuffle|rand[A-Z]\w*)$/;
const changingHeader =
  /^(?:x-request-id|traceparent|tracestate|baggage|b3|x-b3-\w+id|x-correlation-id|x-amzn-trace-id|x-cloud-trace-context|sentry-trace|uber-trace-id|idempotency-key)$/i;
const otherField = /^\s*(?:url|path|body|replace|addPrefix):/;

/** `names` are those in `filters`, in order. */
export function changingKeys(
  flow: FlowContent,
  names: readonly string[],
  filters: ReadonlyMap<string, KnownFilter>,
  { object, path }: Place,
): Diagnostic[] {
  const nodes = allNodes(flow);
  return nodes.flatMap((node, position) => {
    const filter = filters.get(node.filter);
    const users =
      node.request === undefined ? nodes.slice(position + 1).filter((later) => sendsRequestOf(node, later)) : [node];
    const cached = users.find((user) => hasCache(filters.get(user.filter)));
    if (cached === undefined || filter === undefined) return [];
    const cause = node.request === undefined ? causeInFilter(filter, nodes) : causeInStep(node, nodes);
    if (cause === undefined) return [];
    const where = node.request === undefined ? `filter ${node.filter}` : `the step in namespace ${node.namespace}`;
    const message = `this cache may never hit, because its key has a header of ${where} that changes with each request: ${cause}`;
    return diagnostic('SuspiciousValue', object, `${path}.filters[${names.indexOf(cached.filter)}]`, message);
  });
}

function sendsRequestOf(builder: NodeContent, later: NodeContent): boolean {
  return later.request === undefined && later.namespace === builder.namespace;
}

function hasCache(filter: KnownFilter | undefined): boolean {
  return filter?.schema.pools?.(filter.spec).some(({ pool }) => pool['memoryCache'] !== undefined) === true;
}

function causeInStep(step: NodeContent, nodes: readonly NodeContent[]): string | undefined {
  const trees = stepTemplates(step);
  const causes = (step.request === undefined ? [] : keyedHeadersOf(step.request)).flatMap((name) => {
    const tree = trees.get(`request.headers.${name}`);
    if (tree === undefined) return changingHeader.test(name) ? `${name}; remove it from \`copyHeaders\`` : [];
    return changingValues(tree, nodes).map(({ remedy }) => `${name}; ${remedy}`);
  });
  return causes[0];
}

/** Only a header that is filled from a response joins the key, so the same field must read a response too. */
function causeInFilter({ schema, spec }: KnownFilter, nodes: readonly NodeContent[]): string | undefined {
  const tree = schema.printsRequestHeaders === true ? treeOf(spec) : null;
  if (tree === null) return undefined;
  // The text without its actions, in which each line or each entry of a `{ … }` map stands for one field.
  const text = tree.source.replaceAll(/\{\{.*?\}\}/gs, (action) => ' '.repeat(action.length));
  const entriesUpTo = (at: number): string[] => text.slice(0, at).split(/\n|,(?=\s*["']?[\w-]+["']?:)/);
  const withResponse = fieldsOf(tree).flatMap(({ names, at }) =>
    names[0] === 'responses' ? entriesUpTo(at).length : [],
  );
  const found = changingValues(tree, nodes).find(({ at }) => {
    const entries = entriesUpTo(at);
    return withResponse.includes(entries.length) && !otherField.test(entries.at(-1) ?? '');
  });
  return found && `line ${tree.source.slice(0, found.at).split('\n').length} of its template; ${found.remedy}`;
}

/** The places at which a template reads a value that differs for each request. */
function changingValues(tree: Tree, nodes: readonly NodeContent[]): { readonly at: number; readonly remedy: string }[] {
  const calls = commandsOf(tree).flatMap((command) => {
    const last = command.operands.at(-1);
    const readsHeader = last?.kind === 'constant' && changingHeader.test(String(last.value));
    const isChanging =
      readsHeader ||
      command.operands.some((operand) => changingFunction.test(functionOf({ ...command, operands: [operand] })));
    return isChanging ? { at: command.at, remedy: 'leave out the time, random value or ID' } : [];
  });
  const fields = fieldsOf(tree).flatMap(({ names, at }) => {
    if (/^req(?:uests\.[^.]+)?\.TraceID$/.test(names.join('.'))) return { at, remedy: 'leave out the trace ID' };
    const source = names[0] === 'responses' ? nodes.findLast(({ namespace }) => namespace === names[1]) : undefined;
    const isFresh =
      source !== undefined && source.reuse === undefined && /^(?:access_?)?token$/i.test(names.at(-1) ?? '');
    return isFresh ? { at, remedy: 'fetch the token in a step with `reuse`' } : [];
  });
  return [...calls, ...fields];
}
