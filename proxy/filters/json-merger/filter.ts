// JSONMerger: reads the responses of several namespaces at once, and merges them in the order of its parts.

import { parseExactly } from '#proxy/common/primitives/exact-json.ts';
import { listOf } from '#proxy/common/primitives/mapping.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { answerWith, rejection } from '#proxy/pipeline/answers.ts';
import { wholeResponse } from '#proxy/pipeline/bodies/whole-body.ts';
import { keepBuilt, maxBuiltBytes, refusalToKeep } from '#proxy/pipeline/assembly/built-memory.ts';
import { defineFilter, type FilterScope, type RequestContext } from '#proxy/pipeline/filter.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { forbidStoring } from '#proxy/protocols/exchange/no-store.ts';
import {
  answerFailedCall,
  inheritCaching,
  jsonProblemOf,
  jsonTextOf,
  statusAfter,
} from '#proxy/toolkit/steps/combining.ts';
import { type FailedBranch, failedBranchesSlot, skippedNamespacesSlot } from '#proxy/pipeline/workflow-slots.ts';
import { jsonMergerSchema, type PartSpec } from './schema.ts';
import { compileShape, insertedInto, isObject, merged } from './values.ts';

interface Part extends PartSpec {
  readonly shape: (value: unknown) => unknown;
}

/** Why a part is missing, and the status that the client gets unless the part is optional. */
class Failure {
  readonly reason: string;
  readonly status: number;
  /** The step that has ended the part's branch. The client then gets the failure of that step. */
  readonly step: FailedBranch['step'];

  constructor(reason: string, status = 502, step: FailedBranch['step'] = null) {
    this.step = step;
    this.reason = reason;
    this.status = status;
  }
}

interface Received {
  readonly headers: HeaderList;
  readonly data: Buffer;
}

/**
 * The outcome of reading one branch's response. Null stands for a skipped step or a successful response without a
 * body, which add nothing to the merged result.
 */
type Reading = Received | Failure | null;

const tooManyValues = new Error('the JSON needs too much memory');
const late = new ProxyError('UpstreamTimeout', 'the body took too long');

export const jsonMerger = defineFilter({
  schema: jsonMergerSchema,
  create(spec, scope) {
    const parts = spec.parts.map((part) => ({ ...part, shape: compileShape(part) }));
    const namespaces = [...new Set(parts.map(({ namespace }) => namespace))];
    const timeoutMs = durationMs(spec.timeout);
    return {
      handlesFailedBranches: true,
      bodyTimeout: timeoutMs,
      readsResponse: (namespace) => namespaces.includes(namespace),
      async handle(ctx) {
        const pending = new Set(namespaces);
        const cancel = (): void => pending.forEach((name) => ctx.responses.get(name)?.body?.cancel(late));
        const stopTimer = timeoutMs > 0 ? scope.timer(timeoutMs, cancel) : undefined;
        const readings = await Promise.all(
          namespaces.map(
            async (name) => [name, await read(ctx, name, namespaces).finally(() => pending.delete(name))] as const,
          ),
        );
        stopTimer?.();
        return ctx.aborted === null ? answer(ctx, scope, parts, new Map(readings)) : '';
      },
    };
  },
});

async function read(ctx: RequestContext, namespace: string, parts: readonly string[]): Promise<Reading> {
  // The response of a finished step is used although its branch has failed, if the unfinished steps only fetch other
  // parts. Any other unfinished step may have been a permission check for this response.
  const branch = ctx
    .get(failedBranchesSlot)
    .find(
      ({ namespaces, unfinished }) =>
        namespaces.includes(namespace) && unfinished.some((name) => name === namespace || !parts.includes(name)),
    );
  if (branch?.step) return new Failure('did not finish', branch.step.status, branch.step);
  const response = ctx.responses.get(namespace);
  if (response === undefined)
    return branch === undefined && ctx.get(skippedNamespacesSlot).includes(namespace)
      ? null
      : new Failure('gave no response');
  const { status, headers, isAccepted = false } = response;
  if (!isAccepted && (status < 200 || status > 299)) return new Failure(`answered ${status}`, statusAfter(status));
  if (branch !== undefined) return new Failure('did not finish');
  if (isAccepted || status === 204) return null;
  return new Promise((resolve) => {
    wholeResponse(response, (error, data) => {
      if (error === null) resolve(data.length === 0 ? null : { headers, data });
      else resolve(new Failure(`sent no whole body (${error.code})`, error.status === 504 ? 504 : 502));
    });
  });
}

function answer(
  ctx: RequestContext,
  scope: FilterScope,
  parts: readonly Part[],
  readings: ReadonlyMap<string, Reading>,
): '' | 'partFailed' {
  const received = [...readings.values()].flatMap((one) => (one === null || one instanceof Failure ? [] : [one]));
  const room = { bytes: maxBuiltBytes(new Map(received.map((one) => [one, one.data]))) };
  const missing: string[] = [];
  let result: unknown = parts.some(({ key }) => key !== undefined) ? {} : undefined;
  for (const part of parts) {
    const { namespace, optional } = part;
    const reading = readings.get(namespace) ?? null;
    if (reading === null) continue;
    let value = reading instanceof Failure ? reading : valueOf(reading, part, room);
    if (!(value instanceof Failure)) value = withPart(result, value, part);
    if (!(value instanceof Failure)) {
      result = value;
      continue;
    }
    if (!optional || missing.length === parts.length - 1) return fail(ctx, scope, namespace, value);
    missing.push(encodeURIComponent(namespace.toWellFormed()));
    ctx.addTag(`${scope.name}: ${value.step?.detail ?? `${namespace} ${value.reason}`}`);
  }
  const body = Buffer.from(JSON.stringify(result ?? {}));
  if (refusalToKeep(ctx, body.length) !== null)
    return fail(ctx, scope, 'the answer', new Failure('needs more memory than is free', 503));
  keepBuilt(ctx, body.length);
  const headers = HeaderList.of(['Content-Type', 'application/json']);
  if (missing.length > 0) {
    scope.count('partial');
    headers.append('X-Partial-Response', missing.join(', '));
  }
  for (const part of received) inheritCaching(headers, part.headers);
  if (missing.length > 0) forbidStoring(headers);
  // A later filter may set a lifetime that is meant for complete answers.
  if (missing.length > 0) ctx.onResponse((response) => forbidStoring(response.headers));
  answerWith(ctx, 200, body, headers);
  return '';
}

/** The answer with the value of one more part, or a Failure. */
function withPart(result: unknown, value: unknown, { key, into }: Part): unknown {
  if (into !== undefined)
    return (
      insertedInto(result, into.split('.'), listOf(value)) ?? new Failure(`does not match the items of \`${into}\``)
    );
  if (key !== undefined) return merged(result, { [key]: value }, 1);
  const fits = Array.isArray(value) ? !isObject(result) : isObject(value) && !Array.isArray(result);
  return fits ? merged(result, value, 0) : new Failure('sent a type of value that needs a `key`');
}

/** The reshaped value, or a Failure. `room` is the memory that the remaining parts may take. */
function valueOf({ headers, data }: Received, { shape }: Part, room: { bytes: number }): unknown {
  try {
    const reserve = (size: number): void => {
      if (size > room.bytes) throw tooManyValues;
      room.bytes -= size;
    };
    const value = shape(parseExactly(jsonTextOf(headers, data), reserve));
    return value === undefined ? new Failure('sent other fields than expected') : value;
  } catch (error) {
    return new Failure(`sent ${error === tooManyValues ? 'too many values' : jsonProblemOf(error)}`);
  }
}

function fail(
  ctx: RequestContext,
  scope: FilterScope,
  namespace: string,
  { reason, status, step }: Failure,
): 'partFailed' {
  const detail = step?.detail ?? `${namespace} ${reason}`;
  const isOfServer = status === 502 || status === 504;
  scope.count('failed');
  const error = isOfServer
    ? new ProxyError(status === 504 ? 'UpstreamTimeout' : 'UpstreamProtocol', detail)
    : rejection(scope, status, detail);
  answerFailedCall(ctx, step?.namespace ?? namespace, error, detail);
  return 'partFailed';
}
