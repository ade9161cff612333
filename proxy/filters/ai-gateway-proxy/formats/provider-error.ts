// Reads a provider's error, and decides whose fault it is. The status alone is not enough: providers report an empty account
// or a bad key with 400, an oversized request with 429, and errors in a stream without any status.

import { isMapping, listOf, mappingOf, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { ApiError, type Fault, statusOfErrorType } from './apis.ts';

/** The first pattern that matches an error's type, code and message applies. `status` is for errors that state none. */
const knownErrors: readonly (readonly [pattern: RegExp, fault: Fault, status: number])[] = [
  [/request too large for|larger than .{0,40}(?:limit|quota)|exceeds? .{0,20}maximum .{0,20}per minute/i, 'size', 429],
  [/insufficient_quota|rate_limit_exceeded|too_many_requests/, 'target', 429],
  [
    /credit balance|insufficient.(?:balance|credit|funds)|(?:usage|spend|spending) limit|billing_|arrearage/i,
    'target',
    402,
  ],
  [/api.key.(?:not valid|invalid|expired)|(?:valid|incorrect).api.key/i, 'target', 401],
  [/(?:organization|account) has been (?:disabled|suspended)|location is not supported/i, 'target', 403],
  [/model.not.(?:found|exist)|model_decommissioned|invalid.model|model identifier is invalid/i, 'target', 404],
  [/server_is_overloaded|slow_down/, 'target', 503],
  [/context_length_exceeded|invalid_prompt|invalid_image|content_policy_violation|content_filter/, 'client', 400],
];

const clientStatuses = [400, 413, 422];

/** The names of fields that explain an error, in the order of preference. */
const reasonFields = [
  /^(?:error_?|status_)?(?:message|msg)$/i,
  /^(?:error_)?(?:details?|description|reason)$/i,
  /^(?:errors?|title)$/i,
];
/** Validation errors repeat parts of the request in these fields. */
const echoFields: ReadonlySet<string> = new Set(['input', 'ctx', 'body']);
const maxReasonLength = 4096;

/** `body` is that of a response with `status`, or the data of an event. */
export function providerError(body: unknown, status?: number): ApiError {
  const outer: unknown = Array.isArray(body) ? body[0] : body;
  const error = memberOf(outer, 'error') ?? outer;
  const { message = error, ...extraFields } = mappingOf(error);
  const { type, code } = extraFields;
  const text =
    (reasonIn(error) || reasonIn(outer) || otherTextIn(error)).slice(0, maxReasonLength) || 'the provider failed';
  // Only the type, code and message are matched. Other fields can quote the request, so a client could use them to get
  // a provider marked as failing.
  const summary = `${textOf(type)} ${textOf(code)} ${textOf(message).slice(0, maxReasonLength)}`;
  const [, fault, usualStatus] = knownErrors.find(([pattern]) => pattern.test(summary)) ?? [];
  const isStatus = typeof code === 'number' && Number.isInteger(code) && code >= 400 && code < 600;
  const final = status ?? (isStatus ? code : (usualStatus ?? statusOfErrorType(type) ?? 502));
  return new ApiError(final, 'provider_error', text, {
    extraFields,
    fault: fault ?? (clientStatuses.includes(final) ? 'client' : 'target'),
  });
}

/** The explanation in a text, a list of errors or a mapping, or `` if there is none. */
function reasonIn(value: unknown, depth = 0): string {
  if (typeof value === 'string' || depth > 4) return textOf(value);
  const reasonsIn = (values: readonly unknown[]) =>
    values
      .slice(0, 20)
      .map((one) => reasonIn(one, depth + 1))
      .filter(Boolean);
  if (Array.isArray(value)) return reasonsIn(value).join('; ');
  const fields = Object.entries(mappingOf(value));
  const [reason = ''] = reasonsIn(
    [
      ...reasonFields.flatMap((pattern) => fields.filter(([name]) => pattern.test(name))),
      ...fields.filter(([name, member]) => isMapping(member) && !echoFields.has(name)),
    ].map(([, member]) => member),
  );
  // Pydantic, which many providers use, names the invalid field in `loc`.
  const place = listOf(memberOf(value, 'loc')).filter((step) => typeof step !== 'object');
  return reason !== '' && place.length > 0 ? `${place.join('.')}: ${reason}` : reason;
}

/** Describes an error that has none of the usual fields, by listing all its string fields with their names. */
function otherTextIn(error: unknown): string {
  return Object.entries(mappingOf(error))
    .flatMap(([name, member]) => (textOf(member) === '' || echoFields.has(name) ? [] : [`${name}: ${textOf(member)}`]))
    .join(', ');
}

/** Some providers report a failure only as the `finish_reason` of a chat. */
export function finishError(reason: unknown): ApiError | null {
  return reason === 'error' || reason === 'abort' || reason === 'insufficient_system_resource'
    ? new ApiError(502, 'provider_error', `the provider broke off its answer (${reason})`)
    : null;
}
