// Schemas for settings whose value is a comma-separated list.

import { z } from 'zod';
import { areNetworks } from '#proxy/common/primitives/net/ip.ts';

export function listField() {
  return z.string().transform((text) => text.split(',').filter((item) => item !== ''));
}

export function networksField() {
  return listField().refine(areNetworks, 'IP addresses and CIDR networks, separated by commas');
}
