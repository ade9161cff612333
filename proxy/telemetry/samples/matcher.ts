// Builds the function that compares a request with a filter expression. It reads values as redact.ts shows them.

import {
  unescaped,
  withoutPort,
  type Comparison,
  type NumberField,
  type RequestFilter,
  type TextField,
} from '#proxy/common/contract/reports/request-filter.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { keyOfUnit } from '#proxy/common/contract/units/names.ts';
import { codeOf, cut, layerOf, shownHeader, shownHost, shownPath } from './redact.ts';

export type Matcher = (record: RequestRecord) => boolean;

const texts: Readonly<Record<TextField, (record: RequestRecord, header: string) => string>> = {
  method: ({ method }) => cut(method),
  host: (record) => withoutPort(shownHost(record)),
  path: (record) => unescaped(shownPath(record)),
  scheme: ({ scheme }) => cut(scheme),
  version: ({ version }) => version,
  pipeline: ({ pipeline }) => keyOfUnit(pipeline),
  server: ({ upstreams }) => cut(upstreams.at(-1)?.endpoint ?? ''),
  error: codeOf,
  layer: layerOf,
  requestId: ({ requestId }) => cut(requestId),
  traceId: ({ traceId }) => traceId,
  'header.NAME': ({ requestHeaders }, header) => shownHeader(requestHeaders.get(header) ?? ''),
};

const numbers: Readonly<Record<NumberField, (record: RequestRecord) => number>> = {
  status: ({ status }) => status,
  duration: ({ durationMs }) => durationMs,
  attempts: ({ upstreams }) => upstreams.length,
  bytesIn: ({ bytesIn }) => bytesIn,
  bytesOut: ({ bytesOut }) => bytesOut,
};

const comparisons: Readonly<Record<Comparison, (a: number, b: number) => boolean>> = {
  '==': (a, b) => a === b,
  '<': (a, b) => a < b,
  '<=': (a, b) => a <= b,
  '>': (a, b) => a > b,
  '>=': (a, b) => a >= b,
};

export function matcherOf(filter: RequestFilter): Matcher {
  switch (filter.kind) {
    case 'and':
    case 'or': {
      const parts = filter.parts.map(matcherOf);
      const decisive = filter.kind === 'or';
      return (record) => {
        for (const part of parts) if (part(record) === decisive) return decisive;
        return !decisive;
      };
    }
    case 'not': {
      const part = matcherOf(filter.part);
      return (record) => !part(record);
    }
    case 'text': {
      const read = texts[filter.field];
      const fits = wildcardOf(filter.pieces);
      return (record) => fits(read(record, filter.header).toLowerCase());
    }
    case 'number': {
      const read = numbers[filter.field];
      const compare = comparisons[filter.operator];
      return (record) => compare(read(record), filter.value);
    }
    case 'client':
      return ({ realIp }) => filter.network.has(realIp);
    default:
      return filter satisfies never;
  }
}

/** Takes the first occurrence of each piece, so it never backtracks. */
function wildcardOf([first = '', ...middle]: readonly string[]): (text: string) => boolean {
  const last = middle.pop();
  if (last === undefined) return (text) => text === first;
  return (text) => {
    if (!text.startsWith(first)) return false;
    let at = first.length;
    for (const piece of middle) {
      const found = text.indexOf(piece, at);
      if (found === -1) return false;
      at = found + piece.length;
    }
    return text.length - at >= last.length && text.endsWith(last);
  };
}
