// Why a request does not fit its API. Clients get it as `application/problem+json` (RFC 9457).

import type { ParameterRules } from '#proxy/common/contract/api-rules.ts';
import { abridged } from '#proxy/common/primitives/text/wording.ts';
import { type SchemaError, validationLimits } from './json-schema/validation.ts';

export interface RequestError extends SchemaError {
  readonly in: ParameterRules['in'] | 'body';
  /** Of the parameter. */
  readonly name?: string;
}

export interface Problem {
  readonly status: number;
  readonly detail: string;
  readonly errors?: readonly RequestError[];
  readonly header?: readonly [name: string, value: string];
}

/** The problem details that describe the errors of a request. Null without errors. */
export function problemOf(errors: readonly RequestError[], status = 400): Problem | null {
  const [first] = errors;
  if (first === undefined) return null;
  return { status, detail: `${placeOf(first)} ${first.detail}`, errors: errors.slice(0, validationLimits.errors) };
}

/** Such as `query parameter page`, or `body /items/0/price`. */
export function placeOf(error: RequestError): string {
  return [error.in, error.name && `parameter ${error.name}`, abridged(error.pointer, 200)].filter(Boolean).join(' ');
}
