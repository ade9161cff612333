import { z } from 'zod';
import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { oneOf } from '#proxy/common/process/flags.ts';
import { switchField } from '#proxy/settings.ts';
import { commandFields } from '../input/arguments.ts';

export const testSettings = z
  .strictObject({
    junit: z.string().default('').describe('file to write the results to, as JUnit XML'),
    failOn: oneOf('failure', 'unreached')
      .prefault('failure')
      .describe('failure, or unreached to fail also if no test reaches a route'),
    timeout: z
      .string()
      .transform((text) => Math.ceil(parseDuration(text) ?? 0))
      .refine((ms) => ms > 0 && ms <= 3_600_000, 'a duration such as 30s, up to 1h')
      .prefault('10s')
      .describe('time for each request'),
    showSteps: switchField.prefault('false').describe('print the calls of steps also for the tests that pass'),
    realIpFrom: z
      .string()
      .default('')
      .describe('as for `run`; with 127.0.0.1, X-Forwarded-For sets the client address'),
    trustedPeers: z
      .string()
      .default('')
      .describe('as for `run`; with 127.0.0.1, all forwarding headers of a test are trusted'),
    ...commandFields,
  })
  .omit({ kubernetes: true, kubeconfig: true, context: true, release: true })
  .omit({ output: true, tenancy: true, fleetPorts: true });
