// Points the probes and HTTP hooks of a Pod at its sidecar (contract/sidecar-probes.ts). Otherwise `strict` would refuse the
// kubelet, and a `tcpSocket` probe would only reach the sidecar.

import type { PatchOperation } from '#operator/control/admission/review.ts';
import { type ForwardedProbes, forwardedProbes, parseProbes } from '#proxy/common/contract/sidecar-probes.ts';
import { probePort } from '#proxy/common/contract/sidecar.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { annotationPrefix, sidecarName } from '../resources/pod.ts';
import type { Pod } from './injection-options.ts';

const probesVariable = 'EASEGRESS_PROBES';
/**
 * The kubelet waits this much longer for a forwarded probe, and the sidecar applies the original timeout. Otherwise a
 * sidecar that is short of CPU would get a healthy application restarted.
 */
const sidecarDelaySeconds = 5;

type Container = NonNullable<Pod['spec']['containers']>[number];

/** `secret` makes the paths unguessable. The patch must come before any that inserts a container. */
export function forwardProbes(
  { spec }: Pod,
  secret: string,
): { patch: PatchOperation[]; warnings: string[]; variable: { name: string; value: string } } {
  // A Pod that passes the webhook again has the original definitions in its sidecar.
  const known = spec.initContainers
    ?.find(({ name }) => name === sidecarName)
    ?.env?.find(({ name }) => name === probesVariable);
  const probes: ForwardedProbes = parseProbes(known?.value ?? '{}') ?? {};
  const patch: PatchOperation[] = [];
  const warnings: string[] = [];
  for (const list of ['containers', 'initContainers'] as const) {
    for (const [index, container] of (spec[list] ?? []).entries()) {
      if (container.name === sidecarName) continue;
      for (const [field, handler] of Object.entries(handlersOf(container))) {
        const { httpGet, tcpSocket, grpc, ...rest } = mappingOf(handler);
        const [type, action] = Object.entries({ httpGet, tcpSocket, grpc }).find(([, one]) => one != null) ?? [];
        const { host = '', port: configured, ...details } = mappingOf(action);
        const port = container.ports?.find(({ name }) => name === configured)?.containerPort ?? Number(configured);
        const timeoutSeconds = field.startsWith('lifecycle') ? 0 : (rest['timeoutSeconds'] ?? 1);
        const probe = forwardedProbes.valueType.safeParse({ ...details, type, port, timeoutSeconds }).data;
        if (type === undefined || host !== '' || port === probePort || !Number.isInteger(port)) continue;
        // A later Kubernetes may add fields or values. The sidecar would ignore them and run a different probe, so the
        // probe is not forwarded.
        if (probe === undefined || Object.keys(details).some((name) => !(name in probe))) {
          warnings.push(
            `the sidecar does not know all settings of ${field} in container ${container.name}, so the kubelet runs it itself; if port ${port} is strict, list it in the annotation ${annotationPrefix}skip-incoming-ports`,
          );
          continue;
        }
        const path = `/${container.name}/${field}/${shortDigest(`${secret} ${container.name} ${field}`)}`;
        probes[path] = probe;
        const timeout = probe.timeoutSeconds > 0 && { timeoutSeconds: probe.timeoutSeconds + sidecarDelaySeconds };
        const value = { ...rest, ...timeout, httpGet: { path, port: probePort, scheme: 'HTTP' } };
        patch.push({ op: 'replace', path: `/spec/${list}/${index}/${field}`, value });
      }
    }
  }
  // Kubernetes would expand `$(NAME)` in the value.
  return {
    patch,
    warnings,
    variable: { name: probesVariable, value: JSON.stringify(probes).replaceAll('$', String.raw`\u0024`) },
  };
}

function handlersOf({ startupProbe, readinessProbe, livenessProbe, lifecycle }: Container): Record<string, unknown> {
  const hooks = { 'lifecycle/postStart': lifecycle?.['postStart'], 'lifecycle/preStop': lifecycle?.['preStop'] };
  return { startupProbe, readinessProbe, livenessProbe, ...hooks };
}
