// A loopback HTTP server that answers each request with the next step of a script, for API server behaviour that the
// real one cannot be made to show. It implements no Kubernetes logic.

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Cluster } from '#operator/kubernetes/client/cluster.ts';
import { listen } from '#test/support/ports.ts';
import { plainCluster } from './plain-cluster.ts';

export type ScriptStep = (response: ServerResponse, request: IncomingMessage) => void;

export class ScriptedApi implements AsyncDisposable {
  /** Path and query of each request. */
  readonly asked: string[] = [];
  private readonly steps: ScriptStep[];
  private readonly server: Server;
  private waiting: (() => void)[] = [];

  private constructor(steps: readonly ScriptStep[]) {
    this.steps = [...steps];
    this.server = createServer((request, response) => {
      this.asked.push(request.url ?? '');
      const step = this.steps.shift();
      if (step !== undefined) step(response, request);
      for (const wake of this.waiting.splice(0)) wake();
      // With no step left, the request stays open, like a watch without events.
    });
  }

  static async start(...steps: readonly ScriptStep[]): Promise<ScriptedApi> {
    const api = new ScriptedApi(steps);
    await listen(api.server);
    return api;
  }

  get cluster(): Cluster {
    return plainCluster(this.server);
  }

  /** Resolves with the n-th request, counted from 1. */
  async request(count: number): Promise<URL> {
    while (this.asked.length < count) await new Promise<void>((resolve) => this.waiting.push(resolve));
    return new URL(this.asked[count - 1] ?? '', 'http://api.test');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.server.closeAllConnections();
    await new Promise((resolve) => this.server.close(resolve));
  }
}

export function listOf(version: string, items: readonly unknown[], next = ''): ScriptStep {
  const body = { metadata: { resourceVersion: version, ...(next === '' ? {} : { continue: next }) }, items };
  return (response) => void response.end(JSON.stringify(body));
}

export function refuses(status: number, message = '', headers: Readonly<Record<string, string>> = {}): ScriptStep {
  return (response) => void response.writeHead(status, headers).end(JSON.stringify({ message }));
}

/** A watch that sends these lines and then ends, is cut, or stays open. */
export function watchOf(lines: readonly (string | object)[], then: 'end' | 'cut' | 'stay' = 'stay'): ScriptStep {
  return (response) => {
    response.writeHead(200);
    response.flushHeaders();
    const text = lines.map((line) => `${typeof line === 'string' ? line : JSON.stringify(line)}\n`).join('');
    const after = (): void => {
      if (then === 'end') response.end();
      if (then === 'cut') response.destroy();
    };
    if (text === '') after();
    else response.write(text, after);
  };
}

export function apiObject(name: string, version: string, more: Readonly<Record<string, unknown>> = {}): object {
  return { metadata: { name, namespace: 'default', resourceVersion: version }, ...more };
}
