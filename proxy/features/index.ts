// The list of features. Nothing in the core imports them.

import type { ProxyFeature } from '#proxy/runtime/feature.ts';
import { http3 } from './http3/feature.ts';
import { meshIdentity } from './mesh/feature.ts';
import { mqtt } from './mqtt/feature.ts';

export const features: readonly ProxyFeature[] = [http3, meshIdentity, mqtt];
