// The base class of policies that sit between a caller and its call. It forwards everything that they do not override.

import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body, ResponseHead } from '#proxy/protocols/exchange/exchange.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { BodyAccount } from '#proxy/protocols/exchange/memory-budget.ts';
import type { CallEnd } from '#proxy/protocols/exchange/outcome.ts';
import type { ClientLink, FailedAttempt, RelayedClient, UpstreamCall, UpstreamCallbacks } from './upstream.ts';

export abstract class CallbackRelay implements UpstreamCallbacks {
  protected readonly callbacks: UpstreamCallbacks;
  protected call: UpstreamCall | null = null;

  constructor(callbacks: UpstreamCallbacks) {
    this.callbacks = callbacks;
  }

  abstract head(head: ResponseHead, body: Body | null): void;
  abstract error(cause: ProxyError): void;

  get endpoint(): string {
    return this.call?.endpoint ?? '';
  }

  get uploadedAt(): number | null {
    return this.call?.uploadedAt ?? null;
  }

  get link(): ClientLink | null {
    return this.callbacks.link ?? null;
  }

  get client(): RelayedClient | undefined {
    return this.callbacks.client;
  }

  get account(): BodyAccount | null {
    return this.callbacks.account ?? null;
  }

  get dueAt(): number {
    return this.callbacks.dueAt ?? 0;
  }

  get hasStandby(): boolean {
    return this.callbacks.hasStandby === true;
  }

  sent(): void {
    this.callbacks.sent?.();
  }

  inform(status: number, headers: HeaderList): void {
    this.callbacks.inform(status, headers);
  }

  settled(end: CallEnd): void {
    this.callbacks.settled?.(end);
  }

  readDiscarded(head: ResponseHead, body: Body): boolean {
    return this.callbacks.readDiscarded?.(head, body) === true;
  }

  repeated(attempt: FailedAttempt): void {
    this.callbacks.repeated?.(attempt);
  }
}
