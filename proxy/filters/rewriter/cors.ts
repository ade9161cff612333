// Recognises steps that implement CORS, as those of the annotation `enable-cors` do, so that refusals can be logged.

import { scopeOfUnit } from '#proxy/common/contract/units/names.ts';
import type { CorsSettings } from '#proxy/toolkit/fields/cors-refusal.ts';
import type { Action, Step } from './schema.ts';

const ofIngress: CorsSettings = {
  origin: 'the annotation `cors-allow-origin`, or the snippet that handles CORS',
  method: 'the annotation `cors-allow-methods`, or the snippet that handles CORS',
  header: 'the annotation `cors-allow-headers`, or the snippet that handles CORS',
};
const ofSteps: CorsSettings = {
  origin: 'the step that sets `Access-Control-Allow-Origin`',
  method: 'the step that sets `Access-Control-Allow-Methods`',
  header: 'the step that sets `Access-Control-Allow-Headers`',
};

/** Null if no step allows an origin. `unit` begins with the name of the pipeline's unit. */
export function corsSettingsOf(steps: readonly Step[], unit: string): CorsSettings | null {
  if (!steps.some((step) => step.do.some(allowsOrigin))) return null;
  return scopeOfUnit(unit) === 'Ingress' ? ofIngress : ofSteps;
}

function allowsOrigin({ responseHeader }: Action): boolean {
  return responseHeader?.name.toLowerCase() === 'access-control-allow-origin' && responseHeader.value !== '';
}
