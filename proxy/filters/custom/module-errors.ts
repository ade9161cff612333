// Describes the errors of a user's module in that user's terms: with the files and lines of the source rather than of
// the bundle, with their causes, and without the filter's secrets.

import { fileURLToPath } from 'node:url';
import type { Bundle } from '#proxy/common/contract/bundled-code.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { withoutValue } from '#proxy/common/primitives/schema/redact.ts';
import { framesOf } from '#proxy/common/process/stacks.ts';
import { importedPlaceOf, positionsIn } from './load-module.ts';

export interface LoadedModule {
  /** As in the manifest. Empty if an error may come from any module, so that none must be named. */
  readonly name: string;
  /** Absolute path. */
  readonly file: string;
  readonly placeOf: Bundle['placeOf'];
}

const maxCauses = 4;

/** The result has no `cause`, because logging an error also logs its cause, which is not redacted. */
export function placedError(error: unknown, module: LoadedModule, secrets: readonly string[], prefix = ''): Error {
  const { name, file } = module;
  const stack = stackOf(error);
  const message = secrets.reduce(withoutValue, messageWithCauses(error).replaceAll(file, name));
  const parts = [placeIn(stack, module), importedPlaceOf(stack, file), message];
  const placed = new Error(prefix + parts.filter((part) => part !== '').join(': '));
  const frames = framesOf(callers.get(Object(error)) ?? error).flatMap((frame) => sourceFrame(frame, module) ?? []);
  // The log limits repeats by the first frame, so an error without frames must still differ from those of other modules.
  const origin = name === '' ? 'an unknown module' : file;
  placed.stack = [`Error: ${placed.message}`, ...(frames.length === 0 ? [origin] : frames)].join('\n    at ');
  return placed;
}

/** The innermost `file:line` of the stack in the module's source, or else the name of the module. */
export function placeIn(stack: string, { name, file, placeOf }: LoadedModule): string {
  const positions = positionsIn(stack, file);
  const place = placeOf === undefined ? positions[0] && { file: name, line: positions[0][0] } : placeOf(positions);
  return place == null ? name : `${place.file}:${place.line}`;
}

/** `fetch` only says that it has failed. The address and the reason are in the cause. */
function messageWithCauses(error: unknown, depth = 0): string {
  const message = messageOf(error);
  if (!(error instanceof Error && error.cause instanceof Error) || depth === maxCauses) return message;
  const cause = messageWithCauses(error.cause, depth + 1);
  return message.includes(cause) ? message : `${message}: ${cause}`;
}

/** Null for a frame of the gateway, of Node or of a package. Lines of a bundle mean nothing to its author. */
function sourceFrame(frame: string, { file, placeOf }: LoadedModule): string | null {
  const [, caller = '', url = '', position = ''] = moduleFrame.exec(frame) ?? [];
  if (url === '') return null;
  const source = fileURLToPath(url);
  if (placeOf === undefined || source !== file) return `${caller}(${source}${position})`;
  const place = placeOf(positionsIn(frame, file));
  return place && `${caller}(./${place.file}:${place.line})`;
}

const moduleFrame = /^(.*?)\(?(file:\/\/\/[^\s?]+)\?easegress=[\w-]*(:\d+:\d+)/;

/** Maps the error of a failed `fetch` to an error whose stack shows where `fetch` was called. */
const callers = new WeakMap<object, Error>();
let isFetchTraced = false;

export function stackOf(error: unknown): string {
  return error instanceof Error ? ((callers.get(error) ?? error).stack ?? '') : '';
}

/** The errors of Node's `fetch` lack the frames of their caller, which this records. The gateway never uses `fetch`. */
export function traceFetch(): void {
  if (isFetchTraced) return;
  isFetchTraced = true;
  const nodeFetch = fetch;
  globalThis.fetch = (...call) => {
    const caller = new Error('fetch');
    return nodeFetch(...call).catch((error: unknown) => {
      if (error instanceof Error) callers.set(error, caller);
      throw error;
    });
  };
}
