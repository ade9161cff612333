// Limits of an HTTP/1.1 connection. Listeners and pools can override the defaults.

import type { Detail } from '#proxy/protocols/exchange/error.ts';

/** The settings that raise the limits of a head, and where users find them. */
const settingPlaces = {
  'limits.headerFields': 'the HTTPServer (chart: in `proxy.ports`)',
  serverMaxHeaderFields: 'the Proxy filter',
};
type LimitSetting = keyof typeof settingPlaces;

export interface ParserLimits {
  /** Maximum size of a head in bytes, and separately of a trailer section. */
  readonly maxHeaderBytes: number;
  /** Maximum number of fields in a head, and separately in a trailer section. */
  readonly maxFields: number;
  readonly maxTargetBytes: number;
  /** `cookie` fields of HTTP/2, which are joined into one (RFC 9113 8.2.3). */
  readonly maxCrumbs: number;
  readonly setting: LimitSetting;
}

export interface ConnectionLimits extends ParserLimits {
  /** Timeout from the first byte of a request to the end of its head, in milliseconds. */
  readonly headerTimeout: number;
  /** Idle timeout while receiving a request body, in milliseconds. */
  readonly bodyTimeout: number;
  /**
   * Milliseconds until the response for a half-closed client must start. Such a client has usually disconnected, and the
   * upstream server should learn of it within a second (nginx, Envoy and Go abort the request at once).
   */
  readonly halfCloseTimeout: number;
  /** Minimum rate of a request body until its response starts, in bytes per second over `rateWindow` ms; 0 disables it. */
  readonly minBodyRate: number;
  readonly rateWindow: number;
  /** Maximum age of a connection in milliseconds; it then closes after its next response. 0 disables the limit. */
  readonly connectionLifetime: number;
  /** Maximum time that a client may stop reading, in milliseconds. */
  readonly writeTimeout: number;
  /** An unused request body is read and discarded up to this size and time. */
  readonly lingerBytes: number;
  readonly lingerTimeout: number;
  /** Unsent bytes at which the source of a response is paused. */
  readonly maxBuffered: number;
  /** Idle timeout of tunnels in milliseconds; 0 disables it. Longer than usual ping intervals. */
  readonly tunnelTimeout: number;
  /** Milliseconds that a tunnel has to close after its client was asked to. */
  readonly tunnelCloseTimeout: number;
  /** Maximum number of waiting connections above `maxConnections`. They are not read. */
  readonly maxWaiting: number;
}

const leastHeaderBytes = 64 * 1024;
/** Average size of a field in large heads, most of which are cookies. */
const bytesPerField = 256;
const crumbsPerField = 2;
const leastTargetBytes = 16 * 1024;
/** The target may take up a quarter of the head. */
const targetBytesPerField = bytesPerField / 4;

function headLimits(maxFields: number, setting: LimitSetting): ParserLimits {
  const maxHeaderBytes = Math.max(leastHeaderBytes, maxFields * bytesPerField);
  const maxTargetBytes = Math.max(leastTargetBytes, maxFields * targetBytesPerField);
  return { maxHeaderBytes, maxFields, maxTargetBytes, maxCrumbs: maxFields * crumbsPerField, setting };
}

export function requestHeadLimits(maxFields: number): ParserLimits {
  return headLimits(maxFields, 'limits.headerFields');
}

export function answerHeadLimits(maxFields: number): ParserLimits {
  return headLimits(maxFields, 'serverMaxHeaderFields');
}

export const parserLimits: ParserLimits = requestHeadLimits(100);
export const answerLimits: ParserLimits = answerHeadLimits(1000);

export function tooManyFieldsMessage({ maxFields, setting }: ParserLimits): Detail {
  return overLimit(`more than ${maxFields} header fields`, setting, ' to allow more');
}

export function tooManyBytesMessage({ maxHeaderBytes, setting }: ParserLimits): Detail {
  return overLimit(
    `header fields with more than ${maxHeaderBytes} bytes in total`,
    setting,
    `, which allows ${bytesPerField} bytes per field`,
  );
}

export function targetTooLongMessage({ maxTargetBytes, setting }: ParserLimits): Detail {
  return overLimit(
    `request target with more than ${maxTargetBytes} bytes`,
    setting,
    `, which allows ${targetBytesPerField} bytes per field`,
  );
}

export function tooManyCookiesMessage({ maxCrumbs, setting }: ParserLimits): Detail {
  return overLimit(`more than ${maxCrumbs} cookie fields`, setting, `, which allows ${crumbsPerField} per field`);
}

function overLimit(problem: string, field: LimitSetting, result: string): Detail {
  return { problem, remedy: { field, text: `raise \`${field}\` of ${settingPlaces[field]}${result}` } };
}

export const connectionLimits: ConnectionLimits = {
  ...parserLimits,
  headerTimeout: 15_000,
  bodyTimeout: 60_000,
  minBodyRate: 240,
  rateWindow: 10_000,
  connectionLifetime: 0,
  halfCloseTimeout: 500,
  writeTimeout: 60_000,
  lingerBytes: 64 * 1024,
  lingerTimeout: 1000,
  maxBuffered: 64 * 1024,
  tunnelTimeout: 3_600_000,
  tunnelCloseTimeout: 5_000,
  maxWaiting: 1024,
};

/** Pipelined requests to handle before other connections get their turn. */
export const headsPerTurn = 32;
/** How long idle connections stay open while the listener closes, for requests that are already on their way. */
export const idleWhenClosing = 1000;
/** The shortest delay in milliseconds, for a check that repeats as soon as the connection clock allows. */
export const nextSweep = 1;
