// The parts of a kubeconfig that @kubernetes/client-node handles for us. Loading it takes time and memory, so only
// kubeconfig.ts imports this file, and only for a kubeconfig that needs it.

import { once } from 'node:events';
import type { ClientRequest } from 'node:http';
import type { Agent, RequestOptions } from 'node:https';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { type Cluster, KubeConfig } from '@kubernetes/client-node';
import { type Mapping, mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { ClusterError } from './cluster.ts';

/** Returns a function for the current token of an `auth-provider`. Like kubectl, the library only has `oidc`. */
export function providerToken(provider: Mapping): () => Promise<string> {
  const name = textOf(provider['name']);
  // The library does not write the kubeconfig, so a refresh would use up the token that kubectl needs.
  const { 'refresh-token': _, ...config } = mappingOf(provider['config']);
  const kubeconfig = configOf({}, { name, config });
  return async () => {
    const options: RequestOptions = {};
    // The error is dropped, because it may quote a credential.
    await kubeconfig.applyToHTTPSOptions(options).catch(() => undefined);
    const token = textOf(mappingOf(options.headers)['Authorization']).slice('Bearer '.length);
    if (token !== '' && token !== 'undefined') return token;
    const renew = name === 'oidc' ? 'run a kubectl command, which renews the token, or ' : '';
    const remedy = `${renew}switch to the exec plugin of your provider`;
    throw new ClusterError(`the kubeconfig's auth-provider ${JSON.stringify(name)} has no valid token; ${remedy}`);
  };
}

/** A request's own timeouts cannot end it while it waits for its socket. */
const handshakeMs = 10_000;

interface SocksAgent extends Agent {
  connect(request: ClientRequest, target: unknown): Promise<Socket>;
}

export async function socksAgent(proxy: string, tls: RequestOptions): Promise<Agent> {
  const options = { ...tls };
  // As in kubectl, the proxy resolves the name of the server.
  await configOf({ proxyUrl: proxy.replace(/^socks5:/i, 'socks5h:') }).applyToHTTPSOptions(options);
  // The library always sets an agent of socks-proxy-agent.
  const agent = options.agent as SocksAgent;
  const connect = agent.connect.bind(agent);
  // Node ends a request whose socket has unread bytes, and the server's part of a running TLS handshake counts as such.
  agent.connect = async (request, target) => {
    const socket = await connect(request, target);
    try {
      if (socket instanceof TLSSocket)
        await once(socket, 'secureConnect', { signal: AbortSignal.timeout(handshakeMs) });
      return socket;
    } catch (error) {
      socket.destroy();
      throw error;
    }
  };
  return agent;
}

function configOf(cluster: Partial<Cluster>, authProvider?: Mapping): KubeConfig {
  const config = new KubeConfig();
  const base = { name: 'cluster', server: 'https://unused', skipTLSVerify: false };
  config.loadFromClusterAndUser({ ...base, ...cluster }, { name: 'user', authProvider });
  return config;
}
