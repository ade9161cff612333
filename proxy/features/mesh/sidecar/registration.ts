// The status that the application has reported to the emulated registry. It is in service until it reports otherwise,
// because most applications never register.
//
//   in service ─ deregisters, or reports a status other than UP ─▶ out of service ─ registers, or reports UP ─▶ in service

import type { ExchangeHandler } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { maxKept } from '#proxy/protocols/exchange/repeatable-body.ts';
import { markUndelivered } from '#proxy/protocols/exchange/undelivered.ts';

export const withdrawals = {
  deregistered: 'the application has deregistered',
  status: 'the application has told the registry that it is out of service',
  check: 'the application has told the registry that its check fails',
} as const;

type Withdrawal = keyof typeof withdrawals;

export class Registration {
  /** Null while the application is in service. */
  withdrawal: Withdrawal | null = null;
  /** Consul names instances by ID only. Undefined before any registration; null if all were of other services. */
  consulId: string | null | undefined;
  onChange: () => void = () => {};
  private readonly service: string;

  constructor(service: string) {
    this.service = service;
  }

  /** An application may also register other names, such as that of its management port. */
  isOwn(name: string): boolean {
    return name.toLowerCase() === this.service;
  }

  set(withdrawal: Withdrawal | null): void {
    if (withdrawal === this.withdrawal) return;
    this.withdrawal = withdrawal;
    this.onChange();
  }
}

/**
 * Callers learn of a withdrawal through readiness or the operator, which takes time. Until then their calls are returned,
 * so that they go to another instance. A call whose body the caller may not have kept still goes to the application.
 */
export function unlessWithdrawn(registration: Registration, next: ExchangeHandler): ExchangeHandler {
  return (exchange) => {
    const length = exchange.body?.length ?? 0;
    if (registration.withdrawal === null || length < 0 || length > maxKept) return next(exchange);
    const headers = new HeaderList();
    markUndelivered(headers, exchange.peer);
    exchange.respond({ status: 503, reason: '', headers }, null);
  };
}
