// The sidecar's response when it cannot deliver a call: the cause in a header, and a text with the remedy. Only members
// of the mesh get these details. Responses to the gateway reach the public, so they stay empty.

import { isIP } from 'node:net';
import { gatewayId } from '#proxy/common/contract/mesh-identity.ts';
import type { MeshServiceName } from '#proxy/common/contract/sidecar.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import { encodeMessage, isGrpc } from '#proxy/protocols/exchange/grpc.ts';
import { markUndelivered } from '#proxy/protocols/exchange/undelivered.ts';
import type { DescribeFailure, OwnFailure } from '#proxy/runtime/request/listener-runtime.ts';
import { hostOf } from '#proxy/router/hosts/host.ts';

const errorHeader = 'X-Mesh-Error';

/** `uncertified` returns why the sidecar has no valid certificate, or null. */
export function outgoingFailures(own: MeshServiceName, uncertified: () => string | null): DescribeFailure {
  return (head, failure) => described(head, failure, outgoingText(own, failure, uncertified()));
}

export function incomingFailures(own: MeshServiceName, { intercepts = false } = {}): DescribeFailure {
  return (head, failure) => {
    const { code, peer } = failure;
    if (code === 'ConnectFailed' || code === 'ConnectTimeout') markUndelivered(head.headers, peer);
    const caller = peer.tls?.meshId;
    if (caller === undefined || caller === gatewayId) return null;
    return described(head, failure, incomingText(`${own.namespace}/${own.name}`, failure, { caller, intercepts }));
  };
}

function described({ headers }: ResponseHead, { code }: OwnFailure, text: string): Body | null {
  headers.set(errorHeader, code);
  if (isGrpc(headers)) {
    headers.set('grpc-message', encodeMessage(text));
    return null;
  }
  headers.set('Content-Type', 'text/plain; charset=utf-8');
  return new BufferBody(Buffer.from(`${text}\n`));
}

function outgoingText(own: MeshServiceName, failure: OwnFailure, uncertified: string | null): string {
  const { code, authority, pipelineTitle, endpoint } = failure;
  const cause = causeOf(failure);
  const called = pipelineTitle === '' ? authority : pipelineTitle;
  if (code === 'NoRoute' || code === 'MethodNotImplemented') return unknownHost(own, hostOf(authority) ?? '');
  if (code === 'NoEndpoint') {
    return `Service ${called} has no ready instance for this request. Check that its applications run and have sidecars. Instances of a canary only get requests that are marked for it.`;
  }
  const isUnreachable = code === 'ConnectFailed' || code === 'ConnectTimeout';
  if (uncertified !== null && (isUnreachable || code === 'TlsFailed' || code === 'UpstreamReset')) {
    return `The sidecar of ${own.namespace}/${own.name} cannot call ${called}: ${uncertified}.`;
  }
  if (isUnreachable) {
    // The endpoint need not be a sidecar: the called Pod may have none, or a Pod may be calling its own Service.
    return `Service ${called} at ${endpoint} cannot be reached (${cause}). Check that its application listens at this address, that any sidecar runs, and that no NetworkPolicy or firewall blocks its port.`;
  }
  if (code === 'TlsFailed') {
    return `Mutual TLS with the sidecar of ${called} at ${endpoint} has failed (${cause}). Check its /readyz and its log. A sidecar asks for a new certificate when it restarts.`;
  }
  return `The call to ${called} has failed: ${cause}.`;
}

/** The text is the same whether or not the service exists, so that tenants cannot probe each other. */
function unknownHost({ namespace, name }: MeshServiceName, host: string): string {
  if (host === 'localhost' || isIP(host) !== 0) {
    return `The request names ${host} instead of a service. Name the service in the header Host or X-Mesh-Rpc-Service, or list ${host} in no_proxy.`;
  }
  if (/^[^.]+\.[^.]+\.[^.]+\.svc(?:\.|$)/.test(host)) {
    return `${host} names a single Pod, but the mesh only calls services. Call its service, or list the host in no_proxy.`;
  }
  if (host === name) return `${namespace}/${name} can only call itself if its \`calls\` has its own name.`;
  return `${namespace}/${name} cannot call ${host}. A ServiceMesh must list that service, it must admit ${name}, and \`calls\` of ${name} must cover it. List hosts outside the mesh in no_proxy.`;
}

function incomingText(
  service: string,
  failure: OwnFailure,
  { caller, intercepts }: { readonly caller: string; readonly intercepts: boolean },
): string {
  const { code, endpoint } = failure;
  const cause = causeOf(failure);
  if (code === 'NoRoute') return `Service ${service} does not admit ${caller}. Add the caller to its \`allow\`.`;
  if (code === 'ConnectFailed' || code === 'ConnectTimeout') {
    return `The application of ${service} does not accept connections at ${endpoint} (${cause}). Check that it runs and listens at this address.`;
  }
  if (code === 'UpstreamProtocol' || code === 'UpstreamReset') {
    const remedy = intercepts
      ? 'If the port does not speak standard HTTP, give it `appProtocol: tcp` in its Service'
      : 'For gRPC, the service needs `protocol: http2`';
    return `The application of ${service} has sent no valid response (${cause}). Check its log. ${remedy}.`;
  }
  return `The sidecar of ${service} cannot serve the call: ${cause}.`;
}

function causeOf({ code, detail }: OwnFailure): string {
  return detail === '' ? code : detail;
}
