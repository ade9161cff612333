// The rows of the limits page for sidecars.

import { signingBounds } from '#operator/features/mesh/identity/signing-handler.ts';
import { sidecarShares } from '#operator/fleet/publish/sessions/sidecar-sessions.ts';
import { meshBounds } from '#operator/features/mesh/resources/service-mesh.ts';
import { instanceBounds } from '#operator/features/mesh/instances/instances.ts';
import { forgetPeerAfterMs, maxPeers } from '#proxy/features/mesh/sidecar/call-metrics.ts';
import { registryBounds } from '#proxy/features/mesh/sidecar/registry/bounds.ts';
import { maxDestinations } from '#proxy/common/contract/units/mesh-unit.ts';
import { resolveTimeoutMs } from '#proxy/features/mesh/interception/outgoing.ts';
import { keepAliveMs, listenerLimits } from '#operator/features/mesh/compile/sidecar.ts';
import { sidecarHttp2Limits } from '#proxy/protocols/http2/limits.ts';

export function sidecarRows(count: (value: number) => string): (readonly [string, string, string, string])[] {
  return [
    [
      'share of the sessions of an operator: all sidecars; those of one namespace',
      `${sidecarShares.all * 100} %; ${sidecarShares.namespace * 100} %`,
      'none',
      'the sidecar tries other replicas (`easegress_operator_push_failures_total`)',
    ],
    [
      'instances outside Kubernetes: of a service; of all',
      `${count(instanceBounds.perService)}; ${count(instanceBounds.all)}`,
      'none',
      'new ones get no calls (`easegress_operator_mesh_instances_refused_total`)',
    ],
    [
      'services of a ServiceMesh; canaries of a namespace; entries in `calls` and `allow` of a service',
      [meshBounds.services, meshBounds.canaries, meshBounds.calls, meshBounds.allow].map(count).join('; '),
      'none',
      '`InvalidField`: none of its services is served; a namespace may have several ServiceMeshes',
    ],
    [
      'requests for mesh certificates that an operator has open: all; those of one Pod',
      [signingBounds.requests, signingBounds.perPod].map(count).join('; '),
      'none',
      '503, and the sidecar tries again (`easegress_operator_mesh_certificates_total{outcome="busy"}`)',
    ],
    [
      'a request for a mesh certificate: size; time until it is signed',
      `${signingBounds.bytes / 1024} KiB; ${signingBounds.timeoutMs / 1000} s`,
      'none',
      'it is refused, and the sidecar tries again',
    ],
    [
      'addresses of the cluster that a sidecar follows; its wait for a new one',
      `${count(maxDestinations)}; ${resolveTimeoutMs / 1000} s`,
      'none',
      'it forgets the oldest without a connection (`easegress_mesh_destinations`), or else resets the new connection',
    ],
    [
      'HTTP through a sidecar: header fields of a request; a pause in sending or reading a body; an unused connection',
      `${count(listenerLimits.headerFields)}; ${listenerLimits.bodyTimeout / 60_000} min; ${keepAliveMs / 60_000} min`,
      'with interception, `appProtocol: tcp` lifts them',
      '431; 408 or an abort; closed',
    ],
    [
      'HTTP/2 through a sidecar: streams of a connection; its receive window; cancelled streams and pings',
      `${count(sidecarHttp2Limits.maxStreams)}; ${sidecarHttp2Limits.connectionWindow / 1024 / 1024} MiB; unlimited`,
      'with interception, `appProtocol: tcp` lifts them',
      'the client waits',
    ],
    [
      'callers with their own metrics in a sidecar; called services and canaries',
      `${count(maxPeers)} each; forgotten after ${forgetPeerAfterMs.usually / 3_600_000} h without a call, or ${forgetPeerAfterMs.whenFull / 60_000} min at the limit`,
      'none',
      'they count as `other` (`easegress_mesh_metrics_table_fill_ratio`)',
    ],
    [
      'the registry that a sidecar emulates: services; connections per port; Nacos subscriptions per connection',
      [registryBounds.services, registryBounds.connections, registryBounds.subscriptions].map(count).join('; '),
      'none',
      'not listed, with a warning (`easegress_mesh_registry_services`); closed; refused',
    ],
    [
      'a registration with that registry',
      `${registryBounds.bodyBytes / 1024 / 1024} MiB`,
      'none',
      'it is acknowledged, but its body is not read',
    ],
  ];
}
