// The flag of the web console, for `easegress operator` and `easegress run`.

import { z } from 'zod';
import { isLoopback } from '#operator/console/local-guard.ts';

export interface ConsoleAddress {
  readonly host: string;
  readonly port: number;
}

export const consoleFields = {
  console: z
    .string()
    .regex(/^(?:true|false|(?:.*:)?\d{1,5})$/, 'a port, or an address such as 127.0.0.1:9092')
    .transform(addressOf)
    .refine((address) => address === null || address.port <= 65535, 'a port up to 65535')
    .nullable()
    .default(null)
    .describe('port or address of the web console; without a value, a free port on loopback; default: off'),
};

function addressOf(text: string): ConsoleAddress | null {
  if (text === 'false') return null;
  if (text === 'true') return { host: '127.0.0.1', port: 0 };
  const colon = text.lastIndexOf(':');
  const host = colon === -1 ? '127.0.0.1' : text.slice(0, colon).replace(/^\[|\]$/g, '');
  return { host, port: Number(text.slice(colon + 1)) };
}

/** Without a cluster, nothing can check who a person on another machine is. */
export function consoleFault(settings: {
  readonly kubernetes?: boolean;
  readonly console: ConsoleAddress | null;
}): { path: string[]; message: string } | null {
  if (settings.kubernetes === true || settings.console === null || isLoopback(settings.console.host)) return null;
  return { path: ['console'], message: 'a loopback address such as 127.0.0.1:9092; others need --kubernetes' };
}

export const consoleSettingsSchema = z.strictObject(consoleFields).superRefine((settings, context) => {
  const fault = consoleFault(settings);
  if (fault !== null) context.addIssue({ code: 'custom', ...fault });
});
