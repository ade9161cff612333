// The interfaces that the exchange contract suite needs from an adapter and its client.

import type { ExchangeHandler } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

export interface ContractRequest {
  readonly method?: string;
  readonly target?: string;
  readonly headers?: HeaderList;
  /** The length of a body that follows through send() and finish(); -1 = unknown; absent = no body. */
  readonly bodyLength?: number;
  readonly acceptsTrailers?: boolean;
  readonly upgrade?: boolean;
  /** The client half-closes after the request and keeps reading. */
  readonly halfClose?: boolean;
}

export interface ContractClient {
  readonly informs: readonly { status: number; headers: HeaderList }[];
  /** 0 while there is no final head. */
  readonly status: number;
  readonly headers: HeaderList;
  readonly text: string;
  readonly trailers: HeaderList | null;
  readonly ending: 'open' | 'clean' | 'broken';
  /** False while what was sent backs up on the client's side. */
  readonly writable: boolean;
  send(data: Buffer): void;
  finish(trailers?: HeaderList | null): void;
  reset(): void;
  pause(): void;
  resume(): void;
  until(condition: () => boolean): Promise<void>;
}

export interface ContractServer {
  request(request: ContractRequest): ContractClient;
  close(): Promise<void>;
}

export interface ContractAdapter {
  readonly name: string;
  /** Whether the protocol supports half-closed connections and upgrades. */
  readonly connections: boolean;
  /** Go's HTTP/2 server in between drops undeclared trailers, and ends a request with its response. */
  readonly isBridged?: boolean;
  serve(handler: ExchangeHandler): Promise<ContractServer>;
}

/** Conditions that are checked again after every change. */
export class Changes {
  private watchers: (() => void)[] = [];

  notify(): void {
    for (const watcher of this.watchers.splice(0)) watcher();
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => this.watchers.push(resolve));
  }
}
