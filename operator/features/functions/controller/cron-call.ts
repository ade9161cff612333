// One call of a cron trigger. It is a request with a token to the function's route on a proxy, so that it starts instances, is
// split between revisions and appears in logs and metrics like any other. It only ever connects to the gateway.

import { randomBytes } from 'node:crypto';
import type { OutgoingHttpHeaders } from 'node:http';
import { isIP } from 'node:net';
import { finished } from 'node:stream/promises';
import { cronEventType, cronTokenHeader, cronUserAgent } from '#proxy/common/contract/cron.ts';
import { tryJson } from '#proxy/common/primitives/mapping.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { Outbound, responseTo } from '#proxy/common/process/outbound.ts';
import { timeoutSignal } from '#proxy/common/process/timers.ts';
import { cronTokenOf } from '../compile/cron-guard.ts';
import { callTargetOf, type Gateway } from './addresses.ts';
import type { CronCall } from './cron.ts';

/** The proxy enforces the function's limits, and should be the one to report them. */
const marginMs = 10_000;

export interface Caller {
  readonly gateway: Gateway;
  readonly cronKey: { readonly value: string };
}

/** Resolves with the status once the response has ended. */
export async function callFunction(call: CronCall, { gateway, cronKey }: Caller, signal: AbortSignal): Promise<number> {
  // With a predictable host, anyone who claimed it would receive the call and its data instead of the function.
  const target = callTargetOf(call, gateway, `cron-${randomBytes(8).toString('hex')}`);
  if (target === null) throw new Error('the operator has no address of the proxies; set --function-gateway');
  const { route, timeout, coldStart } = call.spec;
  const [first = 'POST'] = route.methods;
  const options = {
    path: target.path.replace(/[^!-~]+/gu, (text) => encodeURIComponent(text)),
    method: route.methods.includes('POST') ? 'POST' : first,
    headers: { Host: target.host, [cronTokenHeader]: cronTokenOf(cronKey.value, call), ...headersOf(call) },
    agent: false,
    signal: AbortSignal.any([signal, timeoutSignal(durationMs(timeout) + durationMs(coldStart.timeout) + marginMs)]),
  };
  // The certificate is the tenant's and may come from any CA. The address is our own, as it is for plain HTTP.
  const tls = { servername: isIP(target.host) === 0 ? target.host : '', rejectUnauthorized: false };
  const url = new URL(`${target.tls ? 'https' : 'http'}://${joinHostPort(target.address, target.port)}`);
  // The target is one of our proxies, so the call never goes through a company's HTTP proxy.
  const insideCluster = new Outbound(allowAll, { has: () => true });
  const response = await responseTo(insideCluster.open(url, { ...options, ...tls }), call.data);
  await finished(response.resume());
  return response.statusCode ?? 0;
}

function headersOf({ namespace, name, spec, trigger, data, scheduled }: CronCall): OutgoingHttpHeaders {
  const time = `${new Date(scheduled).toISOString().slice(0, 19)}Z`;
  const event = {
    'ce-specversion': '1.0',
    'ce-type': cronEventType,
    'ce-source': `/namespaces/${namespace}/functions/${name}`,
    'ce-id': `${time}-${trigger}`,
    'ce-time': time,
  };
  return {
    'User-Agent': cronUserAgent,
    'X-Trigger': 'cron',
    'X-Scheduled-Time': time,
    'Content-Length': Buffer.byteLength(data),
    ...(data === ''
      ? {}
      : { 'Content-Type': tryJson(data) !== undefined ? 'application/json' : 'text/plain; charset=utf-8' }),
    ...(spec.invoke === 'cloudevent' ? event : {}),
  };
}
