// Decides which functions this gateway runs. Any other function gets no route, so it cannot take a host from other
// objects.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { podFaults } from '../resources/pod-policy.ts';
import type { FunctionRuntime } from '../resources/template.ts';
import type { ParseResult } from '#operator/resources/validation/parse-object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { InputKind } from '#operator/compile/engine/graph.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';

export interface FunctionOptions {
  /** `all` means a folder of manifests. */
  readonly namespaces: readonly string[] | 'all';
  readonly runtimes: readonly FunctionRuntime[];
  readonly serviceAccounts: readonly string[];
  /** Prefix of the runners' Service. */
  readonly release: string;
  /** `X-FaaS-Func-Name` may omit this namespace. */
  readonly homeNamespace: string;
}

export const functionsOfFiles: FunctionOptions = {
  namespaces: 'all',
  runtimes: ['inline'],
  serviceAccounts: [],
  release: 'easegress',
  homeNamespace: 'default',
};

/** Key: ``. */
export const functionOptions: InputKind<FunctionOptions> = {
  name: 'function-options',
  level: 0,
  absent: functionsOfFiles,
};

type Gateway = Pick<CompilerOptions, 'functions' | 'tenancy' | 'knativeClass'>;

/** Drops a function that may not run here, and refuses one whose Pod settings are not allowed. */
export function allowedFunction(parsed: ParseResult, gateway: Gateway): ParseResult {
  const { functions: options = functionsOfFiles } = gateway;
  const { value } = parsed;
  if (value?.kind !== 'FunctionSpec') return parsed;
  const { kind, namespace, name, spec } = value;
  const origin = { kind, namespace, name };
  const unsupported = runtimeFinding(value, gateway);
  if (unsupported !== null) return { value: null, diagnostics: [...parsed.diagnostics, unsupported] };
  const faults = spec.runtime === 'inline' ? [] : podFaults(spec, options.serviceAccounts);
  if (faults.length === 0) return parsed;
  const found = faults.map(({ path, message }) => diagnostic('InvalidField', origin, path, message));
  return { value: { ...value, spec: { ...spec, refused: true } }, diagnostics: [...parsed.diagnostics, ...found] };
}

function runtimeFinding(
  { kind, namespace, name, spec: { runtime, knative } }: TypedObject<'FunctionSpec'>,
  { functions: { namespaces, runtimes } = functionsOfFiles, tenancy, knativeClass }: Gateway,
): Diagnostic | null {
  const origin = { kind, namespace, name };
  const refused = (path: string, message: string) => diagnostic('UnsupportedRuntime', origin, path, message);
  if (namespaces !== 'all' && !namespaces.includes(namespace)) {
    const message = `functions are not enabled in namespace ${namespace}; add it to \`functions.namespaces\` in the values of the chart`;
    return refused('metadata.namespace', message);
  }
  if (namespaces === 'all' && !runtimes.includes(runtime)) {
    const message = `\`runtime: ${runtime}\` needs a cluster, so the function is not served from a folder; apply it to a cluster, or use \`runtime: inline\``;
    return diagnostic('RuntimeNeedsCluster', origin, 'spec.runtime', message);
  }
  if (!runtimes.includes(runtime)) {
    return refused(
      'spec.runtime',
      `the runtime ${runtime} is not enabled; add it to \`functions.runtimes\` in the values of the chart`,
    );
  }
  if (runtime !== 'knative' || tenancy !== 'strict') return null;
  if (typeof knativeClass === 'string' && [knativeClass, ''].includes(knative.ingressClass ?? '')) return null;
  const message =
    'with `tenancy: strict`, this gateway must be the ingress of Knative; set `knative.enabled` in the values of the chart and name no other `knative.ingressClass`, or use `runtime: container`';
  return refused('spec.runtime', message);
}
