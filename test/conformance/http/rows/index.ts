// All rows of the checklist. A missing or duplicate row number fails the run.

import type { LaterRow, Row } from '../row.ts';
import { caching } from './caching.ts';
import { chunked } from './chunked.ts';
import { drain } from './drain.ts';
import { forwarding } from './forwarding.ts';
import { hopByHop } from './hop-by-hop.ts';
import { hostAndTarget } from './host-and-target.ts';
import { http2Origin } from './http2-origin.ts';
import { http2 } from './http2.ts';
import { interim } from './interim.ts';
import { limits } from './limits.ts';
import { methods } from './methods.ts';
import { proxyProtocol } from './proxy-protocol.ts';
import { requestFraming } from './request-framing.ts';
import { responseFraming } from './response-framing.ts';
import { tls } from './tls.ts';
import { tunnels } from './tunnels.ts';

export const rows: readonly Row[] = [
  ...hopByHop,
  ...hostAndTarget,
  ...requestFraming,
  ...chunked,
  ...interim,
  ...responseFraming,
  ...methods,
  ...tunnels,
  ...limits,
  ...forwarding,
  ...caching,
  ...proxyProtocol,
  ...http2,
  ...http2Origin,
  ...drain,
  ...tls,
];

export const laterRows: readonly LaterRow[] = [];
