// What marks a request as the call of a cron trigger. The operator sends these, and proxies keep clients from sending them.

import { objectUnit } from './units/names.ts';

/** Proves that the operator makes the call. The function never gets this header. */
export const cronTokenHeader = 'Easegress-Cron-Token';
export const cronUserAgent = 'easegress-cron';
/** The type of the call as a CloudEvent. */
export const cronEventType = 'com.megaease.easegress.cron';

/** The pipeline unit that checks the token of a function's cron calls. */
export function cronGuardUnit(namespace: string, name: string): string {
  return objectUnit('pipeline', { kind: 'FunctionSpec', namespace, name }, 'cron');
}
