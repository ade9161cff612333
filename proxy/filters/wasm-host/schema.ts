// Fields of WasmHost, which runs a WebAssembly module.

import { z } from 'zod';
import { defineFilterSchema, type FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { durationField, durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { flag, integer, map, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import {
  namesSource,
  sourced,
  type SourcedText,
  type ValueSource,
} from '#proxy/common/primitives/schema/sourced-text.ts';
import { ModuleError } from '#proxy/toolkit/wasm/binary.ts';
import { isServerUrl } from '#proxy/toolkit/fields/url-text.ts';
import { checkModule, isEncodedModule } from './abi.ts';

/** A run blocks the other requests of the thread. */
export const maxTimeoutMs = 1000;

export const moduleResults = Array.from({ length: 9 }, (_, n) => `wasmResult${n + 1}`);

export function isUrl(code: SourcedText): boolean {
  return typeof code === 'string' && /^[a-z][a-z0-9+.-]*:\/\//i.test(code);
}

/** Null for a URL and for base64. */
export function sourceOf(code: SourcedText): ValueSource | null {
  if (typeof code !== 'string') return code.valueFrom;
  return isUrl(code) || isEncodedModule(code) || code.length > 1024 ? null : { file: code };
}

const spec = z.strictObject({
  code: namesSource(
    sourced(
      requiredText(
        'The module: a path relative to the manifest, a URL, base64, or `valueFrom`. It may be compressed with gzip.',
        8_388_608,
      ).meta({ server: true }),
      { secrets: true },
    ),
    sourceOf,
  ),
  digest: text('SHA-256 of the module, as `sha256sum` prints it. Required for a URL.', 71)
    .refine((digest) => /^(?:(?:sha256:)?[0-9a-f]{64})?$/i.test(digest), {
      error: '64 hexadecimal digits, with or without `sha256:` in front',
    })
    .meta({ protects: true })
    .optional(),
  parameters: map(text('Value.', 65_536), 256, 'Passed to `wasm_init`.').default({}),
  timeout: durationField('CPU time of one run, at most 1s. Then it is stopped with `wasmError`.').default('100ms'),
  maxConcurrency: integer('Runs at the same time in one proxy. Others wait.', 1, 1024).default(10),
  maxMemoryMiB: integer('Memory of the module in each data thread.', 1, 512).default(64),
  readBody: flag('Buffers the bodies that the module can ask for. With `false` they stream.').default(true),
  sharedData: z
    .strictObject({
      version: text('Any text. When it changes, the module gets new, empty data.', 253).default(''),
      values: map(
        text('Value.', 8192),
        256,
        'Keys that are set at first, and again when you change their value here.',
      ).default({}),
    })
    .meta({ description: 'Controls the data that all threads and proxies share.' })
    .optional(),
});
export type WasmHostSpec = z.infer<typeof spec>;

export const wasmHostSchema = defineFilterSchema({
  kind: 'WasmHost',
  description: 'Runs a WebAssembly module.',
  spec,
  results: ['outOfVM', 'wasmError', ...moduleResults],
  answers: moduleResults,
  status: 'stable',
  identifies: true,
  untrusted: 'yes',
  since: '0.1.0',
  hasBinaryValues: true,
  events: ['runs', 'errors', 'timeouts', 'unavailable', 'instances', 'logs_dropped'],
  check: (fields) => [...checkCode(fields), ...checkTimeout(fields)],
  checkValue: ({ digest }, _field, base64) =>
    faultsOf(Buffer.from(base64, 'base64'), digest).map((fault) => [`cannot be used: ${fault}`]),
});

type Findings = ReturnType<NonNullable<FilterSchema['check']>>;

function checkCode({ code, digest = '' }: WasmHostSpec): Findings {
  if (typeof code !== 'string' || sourceOf(code) !== null) return [];
  if (!isUrl(code)) return faultsOf(Buffer.from(code, 'base64'), digest).map((fault) => ['code', fault]);
  if (!isServerUrl(code)) return [['code', 'the URL must start with `https://` or `http://` and have no password']];
  return digest === '' ? [['digest', 'a module from a URL needs `digest`; get it with `curl -L URL | sha256sum`']] : [];
}

function checkTimeout({ timeout }: WasmHostSpec): Findings {
  const ms = durationMs(timeout);
  if (ms > 0 && ms <= maxTimeoutMs) return [];
  const message = `\`timeout\` is ${timeout}, but a run is stopped after 1s because other requests wait for it; write 1s or less`;
  return [['timeout', message, 'SuspiciousValue']];
}

function faultsOf(stored: Buffer, digest: string | undefined): string[] {
  try {
    checkModule(stored, digest);
    return [];
  } catch (error) {
    if (error instanceof ModuleError) return [error.message];
    throw error;
  }
}
