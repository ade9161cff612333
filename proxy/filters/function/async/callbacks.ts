// Posts the result of an asynchronous call to a receiver, with the headers that OpenFaaS uses.

import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { AsyncResult } from './async-run.ts';
import type { Gate } from '../gate.ts';

const timeoutMs = 10_000;
/** The delay before each attempt. */
const pausesMs = [0, 1000, 5000];

export interface Delivery {
  readonly id: string;
  readonly result: AsyncResult;
  /** Start (Unix time in milliseconds) and duration of the last attempt. */
  readonly startedAt: number;
  readonly durationMs: number;
  readonly attempts: number;
}

/** Never rejects: a receiver that cannot be reached is counted and logged. */
export async function deliver(gate: Gate, url: string, delivery: Delivery): Promise<void> {
  const { scope, state } = gate;
  const headers = headersOf(gate, delivery);
  let reason = '';
  for (const ms of pausesMs) {
    if (ms > 0) await new Promise<void>((resolve) => scope.timer(ms, resolve));
    const call = { url, headers, body: delivery.result.body, signal: AbortSignal.timeout(timeoutMs) };
    const outcome = await scope.outbound.ask(call).then(
      ({ status }) => status,
      (error: unknown) => (call.signal.aborted ? `no response within ${timeoutMs / 1000} s` : messageOf(error)),
    );
    if (typeof outcome === 'number' && outcome < 300) return;
    reason = typeof outcome === 'number' ? `status ${outcome}` : outcome;
    if (typeof outcome === 'number' && !mayPass(outcome)) break;
  }
  gate.count('callback_failed');
  // Paths and queries of callbacks often carry tokens.
  state.troubles.note(
    'losing results',
    `${new URL(url).origin} did not take the result of call ${delivery.id}: ${reason}`,
  );
}

/** Whether another attempt may get a different status. */
export function mayPass(status: number): boolean {
  return status >= 500 || status === 429 || status === 408;
}

function headersOf(gate: Gate, { id, result, startedAt, durationMs, attempts }: Delivery): Record<string, string> {
  return {
    Accept: '*/*',
    ...result.headers,
    'X-Call-Id': id,
    'X-Function-Name': encodeURIComponent(gate.spec.function),
    'X-Function-Namespace': encodeURIComponent(gate.state.namespace),
    'X-Function-Status': String(result.status),
    'X-Function-Attempts': String(attempts),
    ...(result.fault === '' ? {} : { 'X-Function-Error': result.fault }),
    'X-Duration-Seconds': (durationMs / 1000).toFixed(6),
    'X-Start-Time': `${Math.round(startedAt)}000000`,
  };
}
