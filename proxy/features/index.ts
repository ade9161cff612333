// The list of features. Nothing in the core imports them.

import { l4 } from '#proxy/features/l4/feature.ts';
import type { ProxyFeature } from '#proxy/runtime/feature.ts';
import { aiGateway } from './ai-gateway/feature.ts';
import { http3 } from './http3/feature.ts';
import { logins } from './logins/feature.ts';
import { meshIdentity } from './mesh/feature.ts';
import { mqtt } from './mqtt/feature.ts';
import { openApi } from './openapi/feature.ts';
import { waf } from './waf/feature.ts';
import { waitingRoom } from './waiting-room/feature.ts';

export const features: readonly ProxyFeature[] = [
  aiGateway,
  http3,
  l4,
  logins,
  meshIdentity,
  mqtt,
  openApi,
  waf,
  waitingRoom,
];
