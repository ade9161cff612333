// Compiles the filters of a listener (GEP-5224) into pipelines, and into an owner unit without rules that lists those
// pipelines. The rules of the listener's routes only name that owner, so editing the filters recompiles no route. The
// proxy runs the pipelines before it chooses a route (proxy/router/hosts/listener-filters.ts).
//
// A listener whose filters cannot run stays in the routing table and responds with 503.

import { diagnostic, type Diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import type { OwnerContent } from '#proxy/common/contract/units/units.ts';
import { emit, type Output } from '#operator/compile/engine/emit.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import type { Parsed } from '#operator/compile/engine/inputs.ts';
import { attachedNamed } from '#operator/compile/pipelines/attached.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { ownerContent } from '#operator/compile/routes/owner-content.ts';
import { isStrict } from '#operator/compile/tenancy/hosts.ts';
import { operatorNamespace } from '#operator/compile/tenancy/options.ts';
import { keyOf } from '#operator/resources/object.ts';
import { pipelineKind } from '#operator/resources/pipeline/pipeline.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import type { ListenerFilter } from '../../resources/listener-filters.ts';
import type { ExternalAuthFilter } from '../../resources/route-filters.ts';
import type { GatewayFacts, ListenerFacts, ListenerSetFacts } from '../facts.ts';
import { hostMatchOf } from '../hostnames.ts';
import type { ServedListener } from '../routes/attachment.ts';
import { backendOf } from '../routes/backends.ts';
import { externalAuthFault, externalAuthStep } from '../routes/external-auth.ts';
import { RulePipelines } from '../routes/rule-pipelines.ts';
import { backendIdentity } from './client-certificate.ts';
import type { ListenerState } from './gateways.ts';
import { lostHostname } from './listener-facts.ts';
import { hostnamesTakenBelow } from './set-rivals.ts';

/** The output of a Gateway or ListenerSet. */
type HolderOutput = Output & { readonly facts: GatewayFacts | ListenerSetFacts };

interface Compiling {
  readonly read: Reader;
  readonly holder: Parsed;
  readonly pipelines: RulePipelines;
  readonly diagnostics: Diagnostic[];
}

/** The unit of a filter's pipeline, or why the filter cannot run. */
type Compiled = { readonly pipeline: string } | Pick<ListenerFacts, 'refused' | 'unresolved'>;

/** The name of the owner unit that lists the pipelines of the listener's filters. */
export function listenerFiltersOwner({ gateway, name }: ServedListener): string {
  return unitName('owner', 'Gateway', gateway, 'filters', name);
}

/**
 * Adds the units, findings and faults of the listeners' filters to `output`. `states` are in the order of
 * `output.facts.listeners`.
 */
export function withListenerFilters(
  read: Reader,
  holder: Parsed,
  states: readonly ListenerState[],
  output: HolderOutput,
): Output {
  if (states.every(({ spec }) => spec.filters === undefined)) return output;
  const compiling: Compiling = { read, holder, pipelines: new RulePipelines(read, holder.source), diagnostics: [] };
  const owners: CompiledUnit[] = [];
  const listeners = output.facts.listeners.map((facts, index) => {
    const state = states[index];
    if (state === undefined) return facts;
    const compiled = (state.spec.filters?.requests ?? []).map((filter, at) =>
      compileFilter(compiling, state, filter, `spec.listeners[${index}].filters.requests[${at}]`),
    );
    const pipelines = compiled.flatMap((each) => ('pipeline' in each ? each.pipeline : []));
    const faults = compiled.flatMap((each) => ('pipeline' in each ? [] : each));
    if (state.served?.hasFilters === true) {
      owners.push(ownerOf(compiling, { state, served: state.served, index }, faults.length === 0 ? pipelines : null));
    }
    return {
      ...facts,
      refused: facts.refused ?? faults.find(({ refused }) => refused)?.refused,
      unresolved: facts.unresolved ?? faults.find(({ unresolved }) => unresolved)?.unresolved,
      unit: faults.length === 0 ? facts.unit : null,
    };
  });
  const { pipelines, diagnostics } = compiling;
  return {
    units: [...output.units, ...owners, ...(owners.length === 0 ? [] : pipelines.units)],
    diagnostics: [...output.diagnostics, ...diagnostics, ...pipelines.diagnostics],
    facts: { ...output.facts, listeners },
  };
}

function compileFilter(compiling: Compiling, state: ListenerState, filter: ListenerFilter, path: string): Compiled {
  if (filter.type === 'ExternalAuth')
    return externalAuth(compiling, state, filter.externalAuth, `${path}.externalAuth`);
  const { read, holder, diagnostics } = compiling;
  const { origin } = holder.source;
  const { group, kind, name } = filter.extensionRef;
  if (group !== pipelineKind.group || (kind !== 'Pipeline' && kind !== 'Filter')) {
    const message = `kind ${JSON.stringify(kind)} of group ${JSON.stringify(group)} is not a filter; use \`kind: Pipeline\` or \`kind: Filter\` with \`group: ${pipelineKind.group}\``;
    return unresolved(compiling, `${path}.extensionRef.kind`, message);
  }
  const found = attachedNamed(read, { kind, name }, { object: origin, path: `${path}.extensionRef.name` });
  if ('fault' in found) return unresolved(compiling, `${path}.extensionRef.name`, found.fault);
  diagnostics.push(...found.findings);
  return { pipeline: found.unit };
}

function externalAuth(compiling: Compiling, state: ListenerState, filter: ExternalAuthFilter, path: string): Compiled {
  const { read, holder, pipelines, diagnostics } = compiling;
  const { origin } = holder.source;
  const fault = externalAuthFault(read, filter, path);
  if (fault !== null) return invalid(compiling, fault.path, fault.message);
  const gateway = state.served === null ? '' : backendIdentity(read, state.served.gateway);
  const server = backendOf(read, filter.backendRef, { route: origin, path: `${path}.backendRef`, gateway });
  if (server.type === 'invalid') {
    const [found] = server.diagnostics;
    return unresolved(compiling, found?.path ?? path, found ?? '', server.unresolved?.reason === 'RefNotPermitted');
  }
  if (server.type !== 'pool') {
    return unresolved(compiling, `${path}.backendRef.kind`, 'the authorization server must be a Service; use one');
  }
  const { step, warnings } = externalAuthStep(read, filter, server, { origin, path });
  diagnostics.push(...warnings);
  const title = `${origin.namespace}/${origin.name}#${state.spec.name}`;
  const made = pipelines.of({ steps: [step], policies: [], title });
  return 'fault' in made ? invalid(compiling, made.fault.path, made.fault.message) : { pipeline: made.name };
}

function unresolved(
  { holder, diagnostics }: Compiling,
  path: string,
  what: string | Statement,
  lacksGrant = false,
): Compiled {
  const finding = diagnostic('ListenerReferenceInvalid', holder.source.origin, path, what);
  diagnostics.push(finding);
  const reason = lacksGrant ? 'RefNotPermitted' : 'InvalidListenerFilterRef';
  return { unresolved: { reason, message: conditionMessage(path, finding.message) } };
}

function invalid({ holder, diagnostics }: Compiling, path: string, message: string): Compiled {
  diagnostics.push(diagnostic('ListenerNotAccepted', holder.source.origin, path, message));
  return { refused: { reason: 'InvalidListenerFilter', message: conditionMessage(path, message) } };
}

/** The specification asks that the message names the filter by its position. */
function conditionMessage(path: string, message: string): string {
  return `${path.replace(/^spec\.listeners\[\d+\]\./, '')}: ${message}`;
}

interface PlacedListener {
  readonly state: ListenerState;
  readonly served: ServedListener;
  readonly index: number;
}

function ownerOf({ read, holder }: Compiling, listener: PlacedListener, pipelines: string[] | null): CompiledUnit {
  const { served } = listener;
  const { source, object } = holder;
  const hostnames = coversHostsWithoutRoute(read, holder, listener) ? [served.hostname] : [];
  const exceptHostnames = hostnames.flatMap((hostname) => hostnamesTakenBelow(read, served, hostname));
  const precedence = { rank: 1, createdAt: object?.createdAt ?? '', key: keyOf(source.origin) };
  const content: OwnerContent = {
    ...ownerContent(served.unit, precedence, []),
    listenerFilters: { pipelines, hostnames, exceptHostnames },
  };
  return emit('owner', listenerFiltersOwner(served), content, [source]);
}

/** With `tenancy: strict`, a tenant's filters must not see the requests for hosts that the tenant does not hold. */
function coversHostsWithoutRoute(read: Reader, holder: Parsed, { state, served, index }: PlacedListener): boolean {
  if (!isStrict(read) || served.placement.kind !== 'shared') return true;
  if (lostHostname(read, holder, state, index) !== null) return false;
  const isOfOperator = holder.source.origin.namespace === read.get(operatorNamespace, '');
  return isOfOperator || hostMatchOf(served.hostname)?.kind === 'exact';
}
